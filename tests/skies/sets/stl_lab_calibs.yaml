about: Biases, darks, and flats typed Light Frame.
instrument: SBIG STL-1001
credit:
  repository: https://github.com/CelestialGoonSquad/AST443
  commit: 5e6bb5c86963179b5b631929547a9a8206ef47a3
  licence: not checked
labels: model-labelled
frames:
- file: biases-Neg5-Vis.00000000.BIAS.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/biases-Neg5-Vis.00000000.BIAS.FIT
  blob: 35fc4b7ca618ad9cdc0bef6275e85dd3933a08be
  checksum: ba70327e94a4c825ee2237f7c095bfa5
  seen: an ordinary calibration
  allowed: [good, usable]
- file: biases-Neg5-Vis.00000001.BIAS.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/biases-Neg5-Vis.00000001.BIAS.FIT
  blob: 6ce38ffb089cefc9f576bbe03f555758b3ccb6b1
  checksum: 192ceb4bb096a7dbe70dbddcd3357588
  seen: an ordinary calibration
  allowed: [good, usable]
- file: biases-Neg5-Vis.00000002.BIAS.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/biases-Neg5-Vis.00000002.BIAS.FIT
  blob: 2230cb81eeea27fa0a03595188a38a31a3ff0da1
  checksum: d4f4e2d4d18ef945a1acaa55dbef9f9a
  seen: an ordinary calibration
  allowed: [good, usable]
- file: biases-Neg5-Vis.00000003.BIAS.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/biases-Neg5-Vis.00000003.BIAS.FIT
  blob: 2e75154d06251773e30ccc45ec75aadea23689f6
  checksum: 4ea4ae67c6daf8041d4969c1b320ae62
  seen: an ordinary calibration
  allowed: [good, usable]
- file: biases-Neg5-Vis.00000004.BIAS.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/biases-Neg5-Vis.00000004.BIAS.FIT
  blob: 26ec40c4fe5c8193d323988fddbb2fcb0f92447e
  checksum: 0121f6143285ce112a5b59be1d07c5bf
  seen: an ordinary calibration
  allowed: [good, usable]
- file: biases-Neg5-Vis.00000005.BIAS.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/biases-Neg5-Vis.00000005.BIAS.FIT
  blob: b03f1bd5fda01f2fbe013467049d66aa63241045
  checksum: 7d16042bbf552582fbce6f1cb236fa90
  seen: an ordinary calibration
  allowed: [good, usable]
- file: biases-Neg5-Vis.00000006.BIAS.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/biases-Neg5-Vis.00000006.BIAS.FIT
  blob: 62e22e65458aeb6d3788630c1c6a897ac6fae3e5
  checksum: 4610400a253e5952bb859daa4b5c31be
  seen: an ordinary calibration
  allowed: [good, usable]
- file: biases-Neg5-Vis.00000007.BIAS.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/biases-Neg5-Vis.00000007.BIAS.FIT
  blob: 663d9b8c8f165c81f2aa9a671a228fecb764e2ba
  checksum: 44aec6848aef3d3f1aa872289acfdcc6
  seen: an ordinary calibration
  allowed: [good, usable]
- file: biases-Neg5-Vis.00000008.BIAS.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/biases-Neg5-Vis.00000008.BIAS.FIT
  blob: 80bb61b0dfa64965d4e749df80ccc33526cfec52
  checksum: 4166fee1b282fd7d7cbc3a1af8fb53d9
  seen: an ordinary calibration
  allowed: [good, usable]
- file: biases-Neg5-Vis.00000009.BIAS.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/biases-Neg5-Vis.00000009.BIAS.FIT
  blob: 7703bd1125dc00e02a8afacb9db3f515195778f6
  checksum: eda0e3b1f33cd7dd2d1228f5ea44596e
  seen: an ordinary calibration
  allowed: [good, usable]
  pause_s: 10
- file: darks-expos1-Neg5-Vis.00000000.DARK.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/darks-expos1-Neg5-Vis.00000000.DARK.FIT
  blob: 9b5577a334ebc16bdb377911975c42990b8a30c5
  checksum: 8140373147f9f1df30d974283007fb95
  seen: an ordinary calibration
  allowed: [good, usable]
- file: darks-expos1-Neg5-Vis.00000001.DARK.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/darks-expos1-Neg5-Vis.00000001.DARK.FIT
  blob: aead6a67ace0dc578d990f5b1e722fe40c4f0963
  checksum: e3bf7e59fced10f0507a69c7e463c952
  seen: an ordinary calibration
  allowed: [good, usable]
- file: darks-expos1-Neg5-Vis.00000002.DARK.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/darks-expos1-Neg5-Vis.00000002.DARK.FIT
  blob: b8e72b2d01377afa4e8a5fd3c5330a04749bdeca
  checksum: 75b2cda92e061ac53353431abcfd508e
  seen: an ordinary calibration
  allowed: [good, usable]
- file: darks-expos1-Neg5-Vis.00000003.DARK.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/darks-expos1-Neg5-Vis.00000003.DARK.FIT
  blob: ea28357c1ead834d85d7dcb40f05969bee9bcb5b
  checksum: 88efac6093bdc16bd165fb534a7ce1e2
  seen: an ordinary calibration
  allowed: [good, usable]
- file: darks-expos1-Neg5-Vis.00000004.DARK.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/darks-expos1-Neg5-Vis.00000004.DARK.FIT
  blob: 27ccfc744a367976f69e9a3fc9c1b20b8bc6a876
  checksum: 6cd122e038f3950fbedaa67f3e102e2b
  seen: an ordinary calibration
  allowed: [good, usable]
- file: darks-expos1-Neg5-Vis.00000005.DARK.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/darks-expos1-Neg5-Vis.00000005.DARK.FIT
  blob: 545cf00d2a9e9e34232a19cbe4417d3aa9ab4c14
  checksum: b327900f5c24309f4744c23015a25997
  seen: an ordinary calibration
  allowed: [good, usable]
- file: darks-expos1-Neg5-Vis.00000006.DARK.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/darks-expos1-Neg5-Vis.00000006.DARK.FIT
  blob: ca9df57ccd2761f49e2d3a8d1f43fb93d2b0528d
  checksum: 4dce7beb420b62667865298903cb3c8c
  seen: an ordinary calibration
  allowed: [good, usable]
- file: darks-expos1-Neg5-Vis.00000007.DARK.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/darks-expos1-Neg5-Vis.00000007.DARK.FIT
  blob: e5cc11790a5fc482921b4643d9e42dd68c081eba
  checksum: af64b2ecb9ebc7ce983ecaff50e7f991
  seen: an ordinary calibration
  allowed: [good, usable]
- file: darks-expos1-Neg5-Vis.00000008.DARK.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/darks-expos1-Neg5-Vis.00000008.DARK.FIT
  blob: 116a120773b340bc14b5bb11ece1ae041e55d4af
  checksum: 4a0b4f7895a7b51ed33465174624bc65
  seen: an ordinary calibration
  allowed: [good, usable]
- file: darks-expos1-Neg5-Vis.00000009.DARK.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/darks-expos1-Neg5-Vis.00000009.DARK.FIT
  blob: 05229cce88add86a413b3f1feda2de1c0677012b
  checksum: 7c0a8884d116ef6807b8b3ca80fd2bfe
  seen: an ordinary calibration
  allowed: [good, usable]
- file: darks-expos10s-Neg5-Vis.00000000.DARK.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/darks-expos10s-Neg5-Vis.00000000.DARK.FIT
  blob: a8287a1c81c49ec1893361ced43d436ba3c90ff6
  checksum: d51357cdbde18adf138c4b73c3729e1f
  seen: an ordinary calibration
  allowed: [good, usable]
- file: darks-expos20s-Neg5-Vis.00000000.DARK.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/darks-expos20s-Neg5-Vis.00000000.DARK.FIT
  blob: 7133da3d0b3663220e023cef1d16ea3f1fb1cf0c
  checksum: 2c3a1a02a274b069b7c714ab6f237bff
  seen: an ordinary calibration
  allowed: [good, usable]
- file: darks-expos30s-Neg5-Vis.00000000.DARK.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/darks-expos30s-Neg5-Vis.00000000.DARK.FIT
  blob: 6d991458a877fde14efe6a8e05f8fe87ca9feb70
  checksum: bbdc89cacb3512480354f0d09f8084f1
  seen: an ordinary calibration
  allowed: [good, usable]
- file: darks-expos60s-Neg5-Vis.00000000.DARK.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/darks-expos60s-Neg5-Vis.00000000.DARK.FIT
  blob: f430888a0e88a078adceca22b22ae0eae3ce4237
  checksum: a49f39d615cd552b995bae376a2d9f6e
  seen: an ordinary calibration
  allowed: [good, usable]
- file: darks-expos150s-Neg5-Vis.00000000.DARK.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/darks-expos150s-Neg5-Vis.00000000.DARK.FIT
  blob: 96c2a558c3191fb40c62e6865e6d8e2beb183fd3
  checksum: 0399110177d53b01a55d2ec0c78afbc7
  seen: an ordinary calibration
  allowed: [good, usable]
- file: darks-expos300s-Neg5-Vis.00000000.DARK.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/darks-expos300s-Neg5-Vis.00000000.DARK.FIT
  blob: 36ae4e3f440b3910ead727f605450b1e34c9c2b3
  checksum: 6d06619f86a9fe332794390a990685a1
  seen: an ordinary calibration
  allowed: [good, usable]
  pause_s: 10
- file: bias-Neg10-Vis.00000000.BIAS.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/bias-Neg10-Vis.00000000.BIAS.FIT
  blob: 58843687802207ba9ff45d61605e0990c3e0a73b
  checksum: 4e76b619c987b084425ae30ae34b4917
  seen: an ordinary calibration
  allowed: [good, usable]
- file: bias-Neg10-Vis.00000001.BIAS.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/bias-Neg10-Vis.00000001.BIAS.FIT
  blob: 6344b28fdbad5f2fc0311204b523e444b8e6cf27
  checksum: 4da30b9930624fafea07f9e920d1de94
  seen: an ordinary calibration
  allowed: [good, usable]
- file: bias-Neg10-Vis.00000002.BIAS.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/bias-Neg10-Vis.00000002.BIAS.FIT
  blob: 9a48b9f04470a2848f87a1d9c1dd89be8db29e35
  checksum: c00b30e8694b2595ea2791208f13ce30
  seen: an ordinary calibration
  allowed: [good, usable]
- file: bias-Neg10-Vis.00000003.BIAS.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/bias-Neg10-Vis.00000003.BIAS.FIT
  blob: 53eaadb2e2409f8df65fa1156e73cb70e8dfbe97
  checksum: 1105eead72d6bafe15738e0c8a74676d
  seen: an ordinary calibration
  allowed: [good, usable]
- file: bias-Neg10-Vis.00000004.BIAS.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/bias-Neg10-Vis.00000004.BIAS.FIT
  blob: b106d5f7c9d0a05eb3fda2b3e195412e02d48312
  checksum: d8f4f579808f5eee84168557f3688a2b
  seen: an ordinary calibration
  allowed: [good, usable]
- file: bias-Neg10-Vis.00000005.BIAS.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/bias-Neg10-Vis.00000005.BIAS.FIT
  blob: bedad5c147a6d27cc4ace6f53ee62b01c2a3ed5c
  checksum: b630cfa80107a69a53c3124e7e57eddd
  seen: an ordinary calibration
  allowed: [good, usable]
- file: bias-Neg10-Vis.00000006.BIAS.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/bias-Neg10-Vis.00000006.BIAS.FIT
  blob: b6dfea782b501a7eeab47e9481a724ea1bd3484b
  checksum: a42dc1fa0a0c2c6ccefd8a3eda2859ec
  seen: an ordinary calibration
  allowed: [good, usable]
- file: bias-Neg10-Vis.00000007.BIAS.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/bias-Neg10-Vis.00000007.BIAS.FIT
  blob: 62969497e84b97d4eaf57a166ccedb1dd80e3691
  checksum: 7a75fb4aeb2aec69c4d9d96d6b7475d5
  seen: an ordinary calibration
  allowed: [good, usable]
- file: bias-Neg10-Vis.00000008.BIAS.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/bias-Neg10-Vis.00000008.BIAS.FIT
  blob: 9892615aea44860e90397f2d97a9b27fb35cb4d0
  checksum: b77b95114911c7dc7bf38b42d2f2660a
  seen: an ordinary calibration
  allowed: [good, usable]
- file: bias-Neg10-Vis.00000009.BIAS.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/bias-Neg10-Vis.00000009.BIAS.FIT
  blob: fcce343c800e83f34babfbf344a7a2d1395b5a8d
  checksum: ca0f513c1bb6e17fb2173ea8a2471c11
  seen: an ordinary calibration
  allowed: [good, usable]
  pause_s: 10
- file: darks-expos300s-Neg10-Vis.00000000.DARK.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/darks-expos300s-Neg10-Vis.00000000.DARK.FIT
  blob: d91817131129e11c2f12221fe962c690bedd8da4
  checksum: a927f88af1681fdd363951030ef6f569
  seen: an ordinary calibration
  allowed: [good, usable]
- file: darks-expos150s-Neg10-Vis.00000000.DARK.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/darks-expos150s-Neg10-Vis.00000000.DARK.FIT
  blob: db7337e2411c582a440263d5b0c3f81a527bf068
  checksum: cdca7838bc0a7708f4cd490ca620c6c3
  seen: an ordinary calibration
  allowed: [good, usable]
- file: darks-expos60s-Neg10-Vis.00000000.DARK.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/darks-expos60s-Neg10-Vis.00000000.DARK.FIT
  blob: 84703c51c30e9c212adbbf5a2b488c7b758cccf9
  checksum: 45da258ffd4b7f23427bf4576dc09fe6
  seen: an ordinary calibration
  allowed: [good, usable]
- file: darks-expos30s-Neg10-Vis.00000000.DARK.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/darks-expos30s-Neg10-Vis.00000000.DARK.FIT
  blob: b4c39e707ccbcab460233c86c33fb0976cdb257a
  checksum: d4732d69790d4ba477f1cf6bf4ce7d61
  seen: an ordinary calibration
  allowed: [good, usable]
- file: darks-expos20s-Neg10-Vis.00000000.DARK.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/darks-expos20s-Neg10-Vis.00000000.DARK.FIT
  blob: e6d2200a2998e294a77ba896832624c230f24528
  checksum: 1a06c647c082be63f2ea56b901bcb7b9
  seen: an ordinary calibration
  allowed: [good, usable]
- file: darks-expos10s-Neg10-Vis.00000000.DARK.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/darks-expos10s-Neg10-Vis.00000000.DARK.FIT
  blob: 6f91629d2e1178b466a065fa6a25286cdcc4ed8a
  checksum: 59f737d5a7082bbaf665b1a48cbdd8fe
  seen: an ordinary calibration
  allowed: [good, usable]
  pause_s: 10
- file: flat-expos23s-Neg5-Vis.00000000.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/flat-expos23s-Neg5-Vis.00000000.FIT
  blob: 0d381740e8f0dca220d38509962573ebdc9832c4
  checksum: 017f897aa5beecec2b01fb88afdf47ce
  seen: an ordinary calibration
  allowed: [good, usable]
- file: flat-expos23s-Neg5-Vis.00000001.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/flat-expos23s-Neg5-Vis.00000001.FIT
  blob: a53b8b9685bccf235169916e5b133053337e4304
  checksum: e6df0d07f7cc4e8809f1bb955e921b91
  seen: an ordinary calibration
  allowed: [good, usable]
- file: flat-expos23s-Neg5-Vis.00000002.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/flat-expos23s-Neg5-Vis.00000002.FIT
  blob: 3ae7e196c605632124d541301ffb177ce3c1c9cb
  checksum: 70c40b8ca659a8b94c4fedca829ad405
  seen: an ordinary calibration
  allowed: [good, usable]
- file: flat-expos23s-Neg5-Vis.00000003.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/flat-expos23s-Neg5-Vis.00000003.FIT
  blob: d2ee1dd07431304c0513dd9d1e3ee746296a1164
  checksum: 584e3155ff0a082e28fe3f5b9faf00c0
  seen: an ordinary calibration
  allowed: [good, usable]
- file: flat-expos23s-Neg5-Vis.00000004.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/flat-expos23s-Neg5-Vis.00000004.FIT
  blob: d2d13d03707bce40669986b5cc1aecf4657ea42a
  checksum: 16b1d269075439d0f9e7c2d13d2aa0ba
  seen: an ordinary calibration
  allowed: [good, usable]
- file: flat-expos23s-Neg5-Vis.00000005.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/flat-expos23s-Neg5-Vis.00000005.FIT
  blob: 6f56cd9a6f6cd7a5fc852629916738b0fcf712b5
  checksum: 0a0c70d6b699cc2504aa2d27cad39fa5
  seen: an ordinary calibration
  allowed: [good, usable]
- file: flat-expos23s-Neg5-Vis.00000006.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/flat-expos23s-Neg5-Vis.00000006.FIT
  blob: f2097ff343104c9ae309f78dba1aec219f91441f
  checksum: 14e70a6a992e6be5760b84a97993c05e
  seen: an ordinary calibration
  allowed: [good, usable]
- file: flat-expos23s-Neg5-Vis.00000007.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/flat-expos23s-Neg5-Vis.00000007.FIT
  blob: da55930c7ead7a25eaad82836a01abb30a66f378
  checksum: 52e6c0628efdbbb8e894387bd9043447
  seen: an ordinary calibration
  allowed: [good, usable]
- file: flat-expos23s-Neg5-Vis.00000008.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/flat-expos23s-Neg5-Vis.00000008.FIT
  blob: 806cc55bac90f31c824b642b23c85d7afe07f302
  checksum: f7b1893831555a156995369d00eb2566
  seen: an ordinary calibration
  allowed: [good, usable]
- file: flat-expos23s-Neg5-Vis.00000009.FIT
  path: CGS-GroupData/lab0/BigCCD/bigCCD-data/flat-expos23s-Neg5-Vis.00000009.FIT
  blob: c8ba896e2f60b8721095adedcb7970d3db763557
  checksum: b1ca29ec300edd73bc2e92e5d2f175bf
  seen: an ordinary calibration
  allowed: [good, usable]
