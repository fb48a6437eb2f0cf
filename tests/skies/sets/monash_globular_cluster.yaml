about: Three clear nights on NGC 3201 in four filters, with the biases, darks and weak twilight flats that their owners chose.
  Blends raise the axis ratios. Fluxes are relative to the same night.
instrument: Monash 0.28 m, SBIG ST-7
credit:
  repository: https://github.com/evgenyneu/asp3231_project
  commit: 59e8e3c87bd7a585e9678d1ce8ba5a573af10997
  licence: not checked
labels: model-labelled
frames:
- file: Bias_-4.82C_00001663.fit
  path: code/010_bias_and_dark/bias/Bias_-4.82C_00001663.fit
  blob: e34c9287a16dab14e2193fa4f85f527a8aeeb595
  checksum: d0670b7b3c61e5fcc692021ffe2d769e
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Bias_-4.82C_00001667.fit
  path: code/010_bias_and_dark/bias/Bias_-4.82C_00001667.fit
  blob: 0148743736129f04b57fbdf1d64881b92992c87e
  checksum: 90f7ea244554187ef214475836ce170b
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Bias_-4.82C_00001670.fit
  path: code/010_bias_and_dark/bias/Bias_-4.82C_00001670.fit
  blob: 90ec43d0e72997044ef284e9d16f70c55d2d06cc
  checksum: b30b3b63ef9d4ba94fb3bf125b3835f0
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Bias_-4.82C_00001671.fit
  path: code/010_bias_and_dark/bias/Bias_-4.82C_00001671.fit
  blob: 3acc9820f738edc1e2ca382ec0872abc9130f04b
  checksum: 7f9f4a1ebac5575e18bf9e8c303c9550
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Bias_-4.82C_00001672.fit
  path: code/010_bias_and_dark/bias/Bias_-4.82C_00001672.fit
  blob: 36ee0ea2e27b5362b4dcc906b73552c24758ad83
  checksum: 824bbc1b264501067c622bec6fc7c70d
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Bias_-4.82C_00001675.fit
  path: code/010_bias_and_dark/bias/Bias_-4.82C_00001675.fit
  blob: e62ea7a0fdcfe2d4b84bc4d9ca9db64bffef1390
  checksum: af086065d9d8c5312e11b3ba32336b10
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Bias_-4.82C_00001676.fit
  path: code/010_bias_and_dark/bias/Bias_-4.82C_00001676.fit
  blob: 79b3037b9a53f6504d7e0dec5696069fa6e8a9e1
  checksum: 68f7ee582d1ff03f8c58ee0c4980d227
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Bias_-4.82C_00001677.fit
  path: code/010_bias_and_dark/bias/Bias_-4.82C_00001677.fit
  blob: 5a87e9a7002801c3733d2e391a7eabbb5438fda7
  checksum: 44614df1cea743c93cfb5e40b8d5b630
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Bias_-4.82C_00001678.fit
  path: code/010_bias_and_dark/bias/Bias_-4.82C_00001678.fit
  blob: 950746d0ab86db4d43eebb8a6bc840b1c4199b8c
  checksum: b55fdde17e076edc7e3570f79064e063
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Bias_-4.82C_00001679.fit
  path: code/010_bias_and_dark/bias/Bias_-4.82C_00001679.fit
  blob: 054b5c46f1edb9833e19f9d261056bbccc37503e
  checksum: 3e5d5bdb60492c8825cf0e6488f635f8
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Bias_-4.82C_00001681.fit
  path: code/010_bias_and_dark/bias/Bias_-4.82C_00001681.fit
  blob: 33af5dbc5fc69747bf2f28074aee52a3cc8fd6f2
  checksum: 67352c7a73d1c050af773a52ae55dc9a
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Bias_-4.82C_00001682.fit
  path: code/010_bias_and_dark/bias/Bias_-4.82C_00001682.fit
  blob: fa2fd496fa6414581b4e61d9f3aa19a73e6fe6a0
  checksum: fd6f2f1b26cd21320c5ec70423d3dca5
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Bias_-4.82C_00001683.fit
  path: code/010_bias_and_dark/bias/Bias_-4.82C_00001683.fit
  blob: 21c27bda476ee1459b7d0a7bb9a1a432c9330783
  checksum: af94732719e1451fb0129771fe7d84a8
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Bias_-4.82C_00001684.fit
  path: code/010_bias_and_dark/bias/Bias_-4.82C_00001684.fit
  blob: 333442cfe8c3ca75b538062e4a899ddc541bf648
  checksum: 8660d537fd997dc0d58fe7e4c3d487c2
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Bias_-4.82C_00001688.fit
  path: code/010_bias_and_dark/bias/Bias_-4.82C_00001688.fit
  blob: f39d9578552e50989fab0ba8121e60d83d400d36
  checksum: 9bfd0cdb081c343d81899be992ada80e
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Bias_-4.82C_00001691.fit
  path: code/010_bias_and_dark/bias/Bias_-4.82C_00001691.fit
  blob: 364e2019ec2763f264eb62fb99eb2e2cdba43cda
  checksum: 68563f89d9c00b49a86e79206bfaf26a
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Bias_-4.82C_00001692.fit
  path: code/010_bias_and_dark/bias/Bias_-4.82C_00001692.fit
  blob: d72720a3b70ea89f1e12565fb966835870370136
  checksum: e4328aee18605675f968ab8eb20f6032
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Bias_-4.82C_00001722.fit
  path: code/010_bias_and_dark/bias/Bias_-4.82C_00001722.fit
  blob: 2e553857cb43e3390bdeae43933b0e51bc6ad5cf
  checksum: 82000c9dcc0257341665cf80ec9083ba
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Bias_-4.82C_00001723.fit
  path: code/010_bias_and_dark/bias/Bias_-4.82C_00001723.fit
  blob: d90599a87e906e393a446201dcc24ef7443a9c2f
  checksum: 98c35b94a9b690a105ffb712c9501f49
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Bias_-4.82C_00001724.fit
  path: code/010_bias_and_dark/bias/Bias_-4.82C_00001724.fit
  blob: 381e53ef17e8e352fdb047c59d6ff919045226c3
  checksum: 91e07134e5910b72ee572c9d0bec535a
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Bias_-4.82C_00001725.fit
  path: code/010_bias_and_dark/bias/Bias_-4.82C_00001725.fit
  blob: e0c8c9181a56f5009044c61a70161e2eac588cf9
  checksum: a6b6b6ee8adfe4a1731e32fb6d4eab91
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Bias_-4.82C_00001726.fit
  path: code/010_bias_and_dark/bias/Bias_-4.82C_00001726.fit
  blob: 7fd40a5527803e95983906dc8400c5b5a08a576f
  checksum: 29042af4c0c97178fbf0d55130798587
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Bias_-4.82C_00001727.fit
  path: code/010_bias_and_dark/bias/Bias_-4.82C_00001727.fit
  blob: 2e634d4cc6da788bc5007b98814b8f1c25530b76
  checksum: 926493403dfa5577be0afcc49ea2a93d
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Bias_-4.82C_00001728.fit
  path: code/010_bias_and_dark/bias/Bias_-4.82C_00001728.fit
  blob: 2b0648f02f6c9b0a18d2a40332015d5c6c385068
  checksum: 73da04cb5eae20787d0c08726cfb398c
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Bias_-4.82C_00001729.fit
  path: code/010_bias_and_dark/bias/Bias_-4.82C_00001729.fit
  blob: e065d8815615f9426ab8133b3d5830897f79d897
  checksum: dfa1bbd37ba8ab35c5bd97d0dc319c48
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Bias_-4.82C_00001730.fit
  path: code/010_bias_and_dark/bias/Bias_-4.82C_00001730.fit
  blob: f03d6740362f7f5f04f358ffb244746fed6b8859
  checksum: ba7ea027735c3ac36162626688f75f24
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Bias_-4.82C_00001731.fit
  path: code/010_bias_and_dark/bias/Bias_-4.82C_00001731.fit
  blob: b7221b1e6ccd95ea9501a0663eeda27c2ee35e0f
  checksum: 7ac6ad24d62b11c9108e6f847f95d218
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Dark_600.000secs_-5.23C_00002340.fit
  path: code/010_bias_and_dark/dark/Dark_600.000secs_-5.23C_00002340.fit
  blob: 8c5a3e50af4db29a07ab5ae30553e3c36fda622d
  checksum: 2d42265af7caf8556f8efbee3b4c428b
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Dark_600.000secs_-5.23C_00002341.fit
  path: code/010_bias_and_dark/dark/Dark_600.000secs_-5.23C_00002341.fit
  blob: 500a0d6d513e570a498428949f233186699b0535
  checksum: e5f1c7d2f4c2d5aaffd17d0743067593
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Dark_600.000secs_-5.23C_00002342.fit
  path: code/010_bias_and_dark/dark/Dark_600.000secs_-5.23C_00002342.fit
  blob: 47b0ed1c75a4bb781582cb61c521c3a092dfd270
  checksum: a54be5d0de28551074dfa9ab180af677
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Dark_600.000secs_-5.23C_00002345.fit
  path: code/010_bias_and_dark/dark/Dark_600.000secs_-5.23C_00002345.fit
  blob: ffc86d687134add45cbc08021156432698fc6b95
  checksum: 3eefc8594f6fe8f000e179dd610741d7
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Dark_600.000secs_-5.23C_00002346.fit
  path: code/010_bias_and_dark/dark/Dark_600.000secs_-5.23C_00002346.fit
  blob: bc6daa69b18dd34f867f52aa6361e92d12bcb1fc
  checksum: 05aa006f551193101cf934914a4d0547
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Dark_600.000secs_-5.23C_00002347.fit
  path: code/010_bias_and_dark/dark/Dark_600.000secs_-5.23C_00002347.fit
  blob: c935e09d5c92f61c28a269deb85d9257a533101e
  checksum: b813c5c20076c06ced440acd85966b3b
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Dark_600.000secs_-5.23C_00002349.fit
  path: code/010_bias_and_dark/dark/Dark_600.000secs_-5.23C_00002349.fit
  blob: 89f96b06ce7e4ea6b58d6e1144b7a9ee6049fa66
  checksum: 6e0662cd85a56b05b001b9e02eccc9d1
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Dark_600.000secs_-5.23C_00002351.fit
  path: code/010_bias_and_dark/dark/Dark_600.000secs_-5.23C_00002351.fit
  blob: e6eb0ef05406e1256c35d0b96a105da4ed9dcbce
  checksum: a2e920e36fba29f3ac656e887c0cb065
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Dark_600.000secs_-5.23C_00002353.fit
  path: code/010_bias_and_dark/dark/Dark_600.000secs_-5.23C_00002353.fit
  blob: fe952e5c97db7cfe8f056467b70a83190df4ed79
  checksum: 20b3da6fe81dfbd4e212e1432bd6ad59
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Dark_600.000secs_-5.23C_00002354.fit
  path: code/010_bias_and_dark/dark/Dark_600.000secs_-5.23C_00002354.fit
  blob: 5e76af9ab3c7a44a1e7197e32173a0825d2d6d15
  checksum: fd077576e6d3cbde764ea7cb6bea6a43
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Dark_600.000secs_-5.23C_00002355.fit
  path: code/010_bias_and_dark/dark/Dark_600.000secs_-5.23C_00002355.fit
  blob: b367c4b2cf0fde71eaa34dfa3b5dd05f70bbb427
  checksum: c2b67c18f4c1ad205429cfa3df45baa4
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Dark_600.000secs_-5.23C_00002359.fit
  path: code/010_bias_and_dark/dark/Dark_600.000secs_-5.23C_00002359.fit
  blob: 5923f44c44e0c0f00b0f78c42e48f418c43cab92
  checksum: 4319fc1cb2c7d4f7d734295953326c8f
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Dark_600.000secs_-5.23C_00002360.fit
  path: code/010_bias_and_dark/dark/Dark_600.000secs_-5.23C_00002360.fit
  blob: 0a273589e3f95434e910af2e09bbdb81f4bc336c
  checksum: 8f5d7e20542b9fab7c81084425cd431d
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Dark_600.000secs_-5.23C_00002365.fit
  path: code/010_bias_and_dark/dark/Dark_600.000secs_-5.23C_00002365.fit
  blob: d9762fee622f873188a3357e31f3c212491de374
  checksum: 7b35c76f56832e2e7940504ba2866910
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Dark_600.000secs_-5.23C_00002367.fit
  path: code/010_bias_and_dark/dark/Dark_600.000secs_-5.23C_00002367.fit
  blob: 3da3e1f7381b835eb08dab9a0d221406dc1c6b8a
  checksum: 1f52c992818fe4a876359176522cf463
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Dark_600.000secs_-5.23C_00002368.fit
  path: code/010_bias_and_dark/dark/Dark_600.000secs_-5.23C_00002368.fit
  blob: 4f9fd5b47d0d45bda19691781efe367e93e1a350
  checksum: 645f866fa00a0342d850607829ec70cf
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Dark_600.000secs_-5.23C_00002369.fit
  path: code/010_bias_and_dark/dark/Dark_600.000secs_-5.23C_00002369.fit
  blob: 5f56af70444d7166da57deb5031ed74da47cc552
  checksum: 0494282a5c9c0227798b0076bec91617
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Dark_600.000secs_-5.23C_00002371.fit
  path: code/010_bias_and_dark/dark/Dark_600.000secs_-5.23C_00002371.fit
  blob: 22322f930811eb86e63dcf88666795c07990ccb0
  checksum: 849912cbd78433b17f9ae424ff3a851d
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Dark_600.000secs_-5.23C_00002377.fit
  path: code/010_bias_and_dark/dark/Dark_600.000secs_-5.23C_00002377.fit
  blob: 9a363fb4dac3e6ce24a779f24ff0c2b24a866b37
  checksum: b0550fb3ddbd9735263304207de57737
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Dark_600.000secs_-5.23C_00002380.fit
  path: code/010_bias_and_dark/dark/Dark_600.000secs_-5.23C_00002380.fit
  blob: 0cc3dae862249791e7a08bd69940f488fbc2ac74
  checksum: 9f7e083059388e8790e293c555ada543
  seen: an ordinary calibration
  allowed:
  - good
  - usable
  pause_s: 8
- file: Flat_B_4.000secs_00001397.fit
  path: code/020_flat/data/flats/Flat_B_4.000secs_00001397.fit
  blob: 7f4e7b5043f204382dc5b573ec2ce03c125081d3
  checksum: eac2cc53c6fc6852a5b8e4ce75cb74d7
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Flat_B_4.000secs_00001398.fit
  path: code/020_flat/data/flats/Flat_B_4.000secs_00001398.fit
  blob: 1bdb03c3a90256c8b8993448b31e6d1f92e7b746
  checksum: ae4f41532647baf2cfa7f858fecb7f25
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Flat_B_4.000secs_00001399.fit
  path: code/020_flat/data/flats/Flat_B_4.000secs_00001399.fit
  blob: ca382dfa7fb66c8715a021078935dbd1ae9d5d9a
  checksum: 9ae1aaa34d3a2d7e1e447e912ad8ebf9
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Flat_B_4.000secs_00001400.fit
  path: code/020_flat/data/flats/Flat_B_4.000secs_00001400.fit
  blob: af3ee6904d2db2625dc92133c1fefe40e8825de5
  checksum: 45541ef7de1eb6ce38f111adc3d7f45e
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Flat_B_4.000secs_00001401.fit
  path: code/020_flat/data/flats/Flat_B_4.000secs_00001401.fit
  blob: 824bce2b730dd4901c165dac12f25a8db402eab1
  checksum: 3099c58f81d562861b9fddb8eb67e9d3
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Flat_V_4.000secs_00001413.fit
  path: code/020_flat/data/flats/Flat_V_4.000secs_00001413.fit
  blob: 52aa8fc3c20d1a352d0ee606126eb28d0c987eb4
  checksum: 9bd2e04ae9fb5da4de5449236cc299fa
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Flat_V_4.000secs_00001414.fit
  path: code/020_flat/data/flats/Flat_V_4.000secs_00001414.fit
  blob: 974b18e1436c414c0891917909b1f9ac75de7aff
  checksum: d727c4c761c3be3682b4d65d9e40de6b
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Flat_V_4.000secs_00001415.fit
  path: code/020_flat/data/flats/Flat_V_4.000secs_00001415.fit
  blob: 032f2d337c346f944edc30062334c3d8d643fcad
  checksum: 2bc9bbfb7d702f7b575e623c810552d8
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Flat_V_4.000secs_00001416.fit
  path: code/020_flat/data/flats/Flat_V_4.000secs_00001416.fit
  blob: 735375efcd18b8c5b3a1e9b90f85ac2b0592880c
  checksum: 021ce09d2c93dfa5d542faa0610bf721
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Flat_V_4.000secs_00001417.fit
  path: code/020_flat/data/flats/Flat_V_4.000secs_00001417.fit
  blob: 6611539f65c11956a65f0a9ac317955394912110
  checksum: 2da05ffbce4da5886f6941557500f5d2
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Flat_R_4.000secs_00001427.fit
  path: code/020_flat/data/flats/Flat_R_4.000secs_00001427.fit
  blob: dae83adcb91d5d5adaa1179464be2d744c7e48a8
  checksum: 42563c0b98dba0c93de489853ac194b1
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Flat_R_4.000secs_00001428.fit
  path: code/020_flat/data/flats/Flat_R_4.000secs_00001428.fit
  blob: 33fd18d70cf8467658d26e9c4dd007a2497fe3a6
  checksum: 3b943389271f387d7b51c4492e030689
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Flat_R_4.000secs_00001429.fit
  path: code/020_flat/data/flats/Flat_R_4.000secs_00001429.fit
  blob: 9e9607ecaf1bc7b6a55846ad31e6f804c81d01f3
  checksum: 6b91e91bfc9ed33e9452cad406cacd4e
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Flat_R_4.000secs_00001430.fit
  path: code/020_flat/data/flats/Flat_R_4.000secs_00001430.fit
  blob: 4c202704951d7be2c9b358072166f6fad9ae6d0b
  checksum: 7a6b0e68725b010571a540686538ecdf
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Flat_R_4.000secs_00001431.fit
  path: code/020_flat/data/flats/Flat_R_4.000secs_00001431.fit
  blob: c25172e591fb2c8675bb7e0db0cacdb984aa1a07
  checksum: 2593721f3f6f8fb24c9ea7d9aeaea1a4
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Flat_I_4.000secs_00001451.fit
  path: code/020_flat/data/flats/Flat_I_4.000secs_00001451.fit
  blob: b9207602fbefe294ae9bf73d61f2b16ec7f7102e
  checksum: d2929509db5b88a83232cd688f114bf1
  seen: a twilight flat of only 900 ADU
- file: Flat_I_4.000secs_00001453.fit
  path: code/020_flat/data/flats/Flat_I_4.000secs_00001453.fit
  blob: 6683fe8a119f2ca255ea97d770cbe163d2990ca6
  checksum: f009f9e03ad32cfee498cfe6b2f9621d
  seen: a twilight flat of only 900 ADU
- file: Flat_I_4.000secs_00001454.fit
  path: code/020_flat/data/flats/Flat_I_4.000secs_00001454.fit
  blob: fdea9eb20e2dd549c68496936e8a433bd01b5f90
  checksum: 0e62b8b9023f35cd9e09717d72c2033a
  seen: a twilight flat of only 900 ADU
- file: Flat_I_4.000secs_00001457.fit
  path: code/020_flat/data/flats/Flat_I_4.000secs_00001457.fit
  blob: 2e5ae10d356979f1a117edab5a9b2dab5738d854
  checksum: 58bdec6eee7947d2efc6b53d2ecb6e46
  seen: a twilight flat of only 900 ADU
- file: Flat_I_4.000secs_00001458.fit
  path: code/020_flat/data/flats/Flat_I_4.000secs_00001458.fit
  blob: 3a81c10ea281c808dbea26fb69512b876511d363
  checksum: 70da980f8dc5df2fd51b1506907cbc25
  seen: a twilight flat of only 900 ADU
  pause_s: 8
- file: NGC_3201_R_60.000secs_00001563.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_R_60.000secs_00001563.fit
  blob: a17aa8c4cd3b8b552e215a968e9fce1f064cd4de
  checksum: 4f80e2685461db31bf4cc61f1309da3a
  seen: keep
  fwhm_px: 4.91
  axis_ratio: 1.24
  check_fwhm: false
  relative_flux: 0.98
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_R_60.000secs_00001564.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_R_60.000secs_00001564.fit
  blob: 19681608c5ce335feda680c2bcd801d4c4cc5eb9
  checksum: 538c6ee996bdc70396648acf7f27100a
  seen: keep
  fwhm_px: 5.16
  axis_ratio: 1.28
  check_fwhm: false
  relative_flux: 0.97
  allowed:
  - good
  - usable
- file: NGC_3201_R_60.000secs_00001565.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_R_60.000secs_00001565.fit
  blob: bf6e45d088acc9fe0766b28379d0204e2d4d69d3
  checksum: b9691b6bf081028297d9ab8eafa54434
  seen: keep
  fwhm_px: 4.89
  axis_ratio: 1.05
  check_fwhm: false
  relative_flux: 0.98
  allowed:
  - good
  - usable
- file: NGC_3201_R_60.000secs_00001566.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_R_60.000secs_00001566.fit
  blob: fda7dd01ae27c5d4201399c315f4eda257fcf3a5
  checksum: 8ab8c0c3178fa5f63961c7de1b337578
  seen: keep
  fwhm_px: 5.14
  axis_ratio: 1.32
  check_fwhm: false
  relative_flux: 0.98
  allowed:
  - good
  - usable
- file: NGC_3201_R_60.000secs_00001567.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_R_60.000secs_00001567.fit
  blob: e82e822cd429dc06bb587cff964a71ae78764e03
  checksum: 417ef5af98d2097a4a1ec1245293a9fe
  seen: keep
  fwhm_px: 5.06
  axis_ratio: 1.3
  check_fwhm: false
  relative_flux: 0.98
  allowed:
  - good
  - usable
- file: NGC_3201_R_60.000secs_00001568.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_R_60.000secs_00001568.fit
  blob: 31964600c8601edfea0b891123867c65a4ae0bd1
  checksum: cafa20f48cc93eb0cc5a68e13a6472d4
  seen: keep
  fwhm_px: 5.23
  axis_ratio: 1.31
  check_fwhm: false
  relative_flux: 0.98
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_R_60.000secs_00001569.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_R_60.000secs_00001569.fit
  blob: bbb8c0cb7227f05437cfa63d3ec163bbd488dce9
  checksum: 65834e6740e1a8c13167ddb22f36d0ca
  seen: keep
  fwhm_px: 4.51
  axis_ratio: 1.2
  check_fwhm: false
  relative_flux: 0.98
  allowed:
  - good
  - usable
- file: NGC_3201_R_60.000secs_00001570.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_R_60.000secs_00001570.fit
  blob: 1db11e674ff996bb4734c3eb9e9625a458f2a3e4
  checksum: 2653d258917fc9a423e75afc5eeebcca
  seen: keep
  fwhm_px: 4.99
  axis_ratio: 1.17
  check_fwhm: false
  relative_flux: 0.98
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_R_60.000secs_00001571.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_R_60.000secs_00001571.fit
  blob: 1119c8d7d496d3809d660bcbc9db54cd60019572
  checksum: 3f7a995e81ca9151b49d89cd1e3a0827
  seen: keep
  fwhm_px: 4.73
  axis_ratio: 1.07
  check_fwhm: false
  relative_flux: 0.98
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_I_60.000secs_00001581.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_I_60.000secs_00001581.fit
  blob: 353cfad2058f4ffd18a70d61406fbcbc995be93e
  checksum: 6ae2c0d6b77d6406012f193516c4dcaa
  seen: keep
  fwhm_px: 3.64
  axis_ratio: 1.3
  check_fwhm: false
  relative_flux: 0.95
  allowed:
  - good
  - usable
- file: NGC_3201_I_60.000secs_00001584.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_I_60.000secs_00001584.fit
  blob: 2793b6014b39984d796ea3a287900f1c9aa0827e
  checksum: c1de56685110d9e829e3fc3d6e918bdb
  seen: between the limits
  fwhm_px: 4.22
  axis_ratio: 1.39
  check_fwhm: false
  relative_flux: 0.98
- file: NGC_3201_I_60.000secs_00001585.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_I_60.000secs_00001585.fit
  blob: 9d628859fafc78d9a1210692477615469ae12a4f
  checksum: 74ca38a6a099c994ab72d6184c2b78a7
  seen: keep
  fwhm_px: 4.03
  axis_ratio: 1.24
  check_fwhm: false
  relative_flux: 0.98
  allowed:
  - good
  - usable
- file: NGC_3201_I_60.000secs_00001586.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_I_60.000secs_00001586.fit
  blob: a9f7163580dd680cdb359c55438e7b58bcde5814
  checksum: 82f0f3f026fd1c9cf4f975a60a382603
  seen: keep
  fwhm_px: 4.32
  axis_ratio: 1.21
  check_fwhm: false
  relative_flux: 0.98
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_I_60.000secs_00001587.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_I_60.000secs_00001587.fit
  blob: 276fceefeb8d2f453f77f1637ee35f1d747a39db
  checksum: 6ef32d51a4669e5f0916ebce04281a47
  seen: keep
  fwhm_px: 4.38
  axis_ratio: 1.1
  check_fwhm: false
  relative_flux: 0.98
  allowed:
  - good
  - usable
- file: NGC_3201_I_60.000secs_00001588.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_I_60.000secs_00001588.fit
  blob: 194e78e3209def86a4b18ed469c5a2c38435d452
  checksum: 00aac2111e55687d8e5a508f43b83d9b
  seen: keep
  fwhm_px: 4.68
  axis_ratio: 1.11
  check_fwhm: false
  relative_flux: 0.98
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_I_60.000secs_00001589.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_I_60.000secs_00001589.fit
  blob: 5c1b019da820af2313e0df41b8102348d532032e
  checksum: c66a769f8cd5fb4e81da9d5001473541
  seen: keep
  fwhm_px: 4.56
  axis_ratio: 1.13
  check_fwhm: false
  relative_flux: 0.98
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_I_60.000secs_00001590.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_I_60.000secs_00001590.fit
  blob: 0438fcebff720356655743c3a851da3690ecbeae
  checksum: 588ff76de2c3261c1313abecb3f82c8f
  seen: keep
  fwhm_px: 4.69
  axis_ratio: 1.32
  check_fwhm: false
  relative_flux: 1.0
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_I_60.000secs_00001591.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_I_60.000secs_00001591.fit
  blob: d16950e52a1bddbbf0417d6025239736411a8818
  checksum: f09667a1ff12a217951885177c87b7b5
  seen: keep
  fwhm_px: 5.04
  axis_ratio: 1.07
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_I_60.000secs_00001592.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_I_60.000secs_00001592.fit
  blob: 424b7b791ee0f6c1798f2682de1980104fff7d39
  checksum: 77765abb7dfc31533e7894ae9580ce50
  seen: keep
  fwhm_px: 4.56
  axis_ratio: 1.08
  check_fwhm: false
  relative_flux: 0.98
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_I_60.000secs_00001593.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_I_60.000secs_00001593.fit
  blob: e75f81d34351e39e936042016a64830fda3631de
  checksum: 1c1b910ee8dea799b3dca39bf49f30c6
  seen: keep
  fwhm_px: 4.16
  axis_ratio: 1.26
  check_fwhm: false
  relative_flux: 0.98
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_V_60.000secs_00001594.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_V_60.000secs_00001594.fit
  blob: a20cc5e28b9345979c9fe6a17ad4c1b92c017ff3
  checksum: d8ebcce860a9fcf52e6c509b9e9a7b5f
  seen: keep
  fwhm_px: 4.59
  axis_ratio: 1.18
  check_fwhm: false
  relative_flux: 1.02
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_V_60.000secs_00001595.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_V_60.000secs_00001595.fit
  blob: 231efbe9ad0244e50a12afc54219873577cba807
  checksum: 3d6a0c6283537c8b51c2f07a4a278173
  seen: keep
  fwhm_px: 4.27
  axis_ratio: 1.28
  check_fwhm: false
  relative_flux: 1.0
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_V_60.000secs_00001596.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_V_60.000secs_00001596.fit
  blob: 83cbc74a34678e6ecf79d7081cf9537dd3fed3d3
  checksum: 8b7ba2def8cb26c4fb05d6fe4537d255
  seen: keep
  fwhm_px: 3.92
  axis_ratio: 1.31
  check_fwhm: false
  relative_flux: 0.98
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_V_60.000secs_00001597.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_V_60.000secs_00001597.fit
  blob: f13e453ce5997f257621601d658fbcdabec9c101
  checksum: 6873f678f74c9a32ebd40eb4cd46a129
  seen: keep
  fwhm_px: 3.79
  axis_ratio: 1.23
  check_fwhm: false
  relative_flux: 0.97
  allowed:
  - good
  - usable
  must_not_say:
  - action
- file: NGC_3201_V_60.000secs_00001599.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_V_60.000secs_00001599.fit
  blob: f2ee73c3c8cf6cb54bce3c4552d269ab2609325f
  checksum: 4d6670ba9a6b704a7017fb19914f6708
  seen: keep
  fwhm_px: 3.75
  axis_ratio: 1.3
  check_fwhm: false
  relative_flux: 0.97
  allowed:
  - good
  - usable
- file: NGC_3201_V_60.000secs_00001600.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_V_60.000secs_00001600.fit
  blob: ad7731a50ad20725ce66745fd33129fb0d2c2e71
  checksum: bc50117386619486887fa84e0128f117
  seen: keep
  fwhm_px: 3.89
  axis_ratio: 1.21
  check_fwhm: false
  relative_flux: 0.97
  allowed:
  - good
  - usable
  must_not_say:
  - action
- file: NGC_3201_V_60.000secs_00001601.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_V_60.000secs_00001601.fit
  blob: aaee73081369d5658acee3de1d08d726c1633bb0
  checksum: 259308cda024564faa70657006b6f158
  seen: between the limits
  fwhm_px: 3.62
  axis_ratio: 1.4
  check_fwhm: false
  relative_flux: 0.97
- file: NGC_3201_V_60.000secs_00001602.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_V_60.000secs_00001602.fit
  blob: 3c63192b4efc1dd0de9cd9d0833717d8c59299ee
  checksum: e5063160b0d402ec5f55a705d46714ba
  seen: between the limits
  fwhm_px: 3.61
  axis_ratio: 1.4
  check_fwhm: false
  relative_flux: 0.97
- file: NGC_3201_V_60.000secs_00001603.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_V_60.000secs_00001603.fit
  blob: b1245e9d8c69af4e5f137978bd6b883a160b187a
  checksum: 929133287dd623f6fc8fcf0c16c3ac36
  seen: keep
  fwhm_px: 3.78
  axis_ratio: 1.19
  check_fwhm: false
  relative_flux: 0.97
  allowed:
  - good
  - usable
  must_not_say:
  - action
- file: NGC_3201_B_60.000secs_00001604.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_B_60.000secs_00001604.fit
  blob: 791524c69875b6377fefa52ffc55caddf56694c0
  checksum: f31b1bc1c14312e4b5f832fe01cb42c6
  seen: between the limits
  fwhm_px: 4.07
  axis_ratio: 1.37
  check_fwhm: false
  relative_flux: 1.0
- file: NGC_3201_B_60.000secs_00001605.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_B_60.000secs_00001605.fit
  blob: cdd7accff444935a639e637c62f723cba3f0ee1b
  checksum: 7b2215569657d0419832ccff824a8671
  seen: keep
  fwhm_px: 3.3
  axis_ratio: 1.3
  check_fwhm: false
  relative_flux: 0.95
  allowed:
  - good
  - usable
- file: NGC_3201_B_60.000secs_00001606.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_B_60.000secs_00001606.fit
  blob: d6bfbb04b895c67ce3acb382f1c9ba240bc0b0f5
  checksum: 9c2eedfcdf50fa084e4c633a9d087805
  seen: keep
  fwhm_px: 4.67
  axis_ratio: 1.19
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_B_60.000secs_00001607.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_B_60.000secs_00001607.fit
  blob: d01ebc6a75cd6661e5800c66692774fea24642d3
  checksum: 0c363471a5755c9fac69aa574f01150e
  seen: keep
  fwhm_px: 3.96
  axis_ratio: 1.3
  check_fwhm: false
  relative_flux: 0.98
  allowed:
  - good
  - usable
- file: NGC_3201_B_60.000secs_00001608.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_B_60.000secs_00001608.fit
  blob: 462b1bfbbac9f9ffe3c40d953525cdd623cbc2fa
  checksum: 9b334137ed113ed9e5beab4c475911a2
  seen: keep
  fwhm_px: 4.0
  axis_ratio: 1.29
  check_fwhm: false
  relative_flux: 0.97
  allowed:
  - good
  - usable
- file: NGC_3201_B_60.000secs_00001609.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_B_60.000secs_00001609.fit
  blob: b751b72a09dfb745c69dee998298e2a9c0e4e5ca
  checksum: 6130e67728b9601731480d10c7f3e86a
  seen: between the limits
  fwhm_px: 3.93
  axis_ratio: 1.39
  check_fwhm: false
  relative_flux: 0.98
- file: NGC_3201_B_60.000secs_00001610.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_B_60.000secs_00001610.fit
  blob: 0b5173ea0087eab010343e21b524342173984d0d
  checksum: 43b2e6710ef921f0c115ac0596792e69
  seen: keep
  fwhm_px: 4.39
  axis_ratio: 1.14
  check_fwhm: false
  relative_flux: 0.98
  allowed:
  - good
  - usable
- file: NGC_3201_B_60.000secs_00001611.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_B_60.000secs_00001611.fit
  blob: 40105b8249d85c990b8b36e195604673629a18df
  checksum: a5a84febeaa2c8dd820ac5eb4e359c3e
  seen: between the limits
  fwhm_px: 3.96
  axis_ratio: 1.41
  check_fwhm: false
  relative_flux: 0.98
- file: NGC_3201_B_60.000secs_00001612.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_B_60.000secs_00001612.fit
  blob: e48841d8a6a70057ff93b1e864a9ae87a677f915
  checksum: a4010583e5c19e86a5e3d91c47ac08a3
  seen: between the limits
  fwhm_px: 4.0
  axis_ratio: 1.42
  check_fwhm: false
  relative_flux: 0.98
- file: NGC_3201_B_60.000secs_00001613.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_B_60.000secs_00001613.fit
  blob: 749909d7fb59a4f80f1448c8eefef03ab4956715
  checksum: 3693a5a9fc0e89f15d8d518a285bad9b
  seen: keep
  fwhm_px: 3.99
  axis_ratio: 1.29
  check_fwhm: false
  relative_flux: 0.97
  allowed:
  - good
  - usable
- file: NGC_3201_I_60.000secs_00001615.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_I_60.000secs_00001615.fit
  blob: 5b52f7857b8a7d7c829277afd1f87b88eb3deb72
  checksum: 1ff8718eea2c5985869d14872e06220a
  seen: keep
  fwhm_px: 4.81
  axis_ratio: 1.16
  check_fwhm: false
  relative_flux: 1.0
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_I_60.000secs_00001616.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_I_60.000secs_00001616.fit
  blob: f6c83053e15f32e4a8022ab48194c3bdfb3a695a
  checksum: 4e3cb7e2dce4d4d02518940040948d72
  seen: keep
  fwhm_px: 4.79
  axis_ratio: 1.28
  check_fwhm: false
  relative_flux: 1.0
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_I_60.000secs_00001617.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_I_60.000secs_00001617.fit
  blob: 7a3dc14209f2d46bb5fc64d6d157ed4fdc3648d7
  checksum: 1b09de25e673ac0fcba4b4e566a2349c
  seen: keep
  fwhm_px: 4.36
  axis_ratio: 1.25
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_I_60.000secs_00001618.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_I_60.000secs_00001618.fit
  blob: 66161f6e6b97697104523eb5600282ac6e2f4788
  checksum: f95beca107aed9d74db8894aad7e362a
  seen: keep
  fwhm_px: 4.55
  axis_ratio: 1.21
  check_fwhm: false
  relative_flux: 1.0
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_I_60.000secs_00001619.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_I_60.000secs_00001619.fit
  blob: 35f65ff2aef6ab8836f46719350439ff61fdcd41
  checksum: 6fe71c4a5c62f2c05d6c7fa2e728a244
  seen: keep
  fwhm_px: 4.26
  axis_ratio: 1.29
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_I_60.000secs_00001620.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_I_60.000secs_00001620.fit
  blob: 1d40fabd25f0282fd57c07a7ca452459b40dc6a8
  checksum: 12d30801508a3acaedffadd6248958d1
  seen: between the limits
  fwhm_px: 4.2
  axis_ratio: 1.38
  check_fwhm: false
  relative_flux: 0.99
- file: NGC_3201_I_60.000secs_00001621.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_I_60.000secs_00001621.fit
  blob: 6b9d95f7e7763f9d2f626078515b3841aa8446cc
  checksum: 03293324cce1f30c6f42638e93f32c3a
  seen: between the limits
  fwhm_px: 4.43
  axis_ratio: 1.38
  check_fwhm: false
  relative_flux: 1.0
- file: NGC_3201_I_60.000secs_00001622.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_I_60.000secs_00001622.fit
  blob: 92dacea5cdcab339e0d80644edef597146c43920
  checksum: 167875732abe9f33660ac714597993dd
  seen: keep
  fwhm_px: 4.4
  axis_ratio: 1.16
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_I_60.000secs_00001623.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_I_60.000secs_00001623.fit
  blob: f2812900374adb130fc2c213fdaf9d81b2f68725
  checksum: 4602a0f1b6faee74a1a0552571979f4a
  seen: keep
  fwhm_px: 4.06
  axis_ratio: 1.35
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_R_60.000secs_00001624.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_R_60.000secs_00001624.fit
  blob: da6da806e677ebd854ce93be632774312d9b3ae8
  checksum: 92e5fc688c7bd0e5f1f2d9dba01856ac
  seen: keep
  fwhm_px: 4.6
  axis_ratio: 1.31
  check_fwhm: false
  relative_flux: 1.0
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_R_60.000secs_00001625.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_R_60.000secs_00001625.fit
  blob: e5a248624487f0915f20c2d2508a226d714d94d7
  checksum: 330651fabccd4302c452b0ba19bc7d66
  seen: keep
  fwhm_px: 4.14
  axis_ratio: 1.29
  check_fwhm: false
  relative_flux: 1.0
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_R_60.000secs_00001626.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_R_60.000secs_00001626.fit
  blob: 1ec5bb3a0a7f7796b2be358c4674fb014a799f9e
  checksum: cdcdd084f5f939702b6972d677cff1a8
  seen: keep
  fwhm_px: 4.85
  axis_ratio: 1.07
  check_fwhm: false
  relative_flux: 1.0
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_R_60.000secs_00001627.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_R_60.000secs_00001627.fit
  blob: 960f7e2871051ab9de6685a07c40f11352254490
  checksum: 7eb1398d21165dd2faa294be93b90c56
  seen: keep
  fwhm_px: 4.1
  axis_ratio: 1.17
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_R_60.000secs_00001629.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_R_60.000secs_00001629.fit
  blob: fb917f85d0b20f21e5d2938e1b2336391a40aaac
  checksum: 44a96842a9209037b3e96a54ea122f94
  seen: keep
  fwhm_px: 4.4
  axis_ratio: 1.21
  check_fwhm: false
  relative_flux: 1.0
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_R_60.000secs_00001630.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_R_60.000secs_00001630.fit
  blob: 441e9bff09b13cd61227d1e7e4ca66a05a19d8a9
  checksum: c263df1b3e0f523eb6eb952f14440b35
  seen: keep
  fwhm_px: 4.89
  axis_ratio: 1.14
  check_fwhm: false
  relative_flux: 1.0
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_R_60.000secs_00001631.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_R_60.000secs_00001631.fit
  blob: bab7b4600f6b82975473bfe93621b7b6783e7fc3
  checksum: c25ec0fefa795fb0b719dd9abad60838
  seen: keep
  fwhm_px: 4.3
  axis_ratio: 1.14
  check_fwhm: false
  relative_flux: 1.0
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_R_60.000secs_00001632.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_R_60.000secs_00001632.fit
  blob: abc9bdd0dae912903e9ba3883c9f916d675a7b91
  checksum: 237450b44dda1c4ca2cada43b7424240
  seen: keep
  fwhm_px: 3.96
  axis_ratio: 1.32
  check_fwhm: false
  relative_flux: 1.0
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_R_60.000secs_00001633.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_R_60.000secs_00001633.fit
  blob: 6e58045317899c8a82fcf70bf4e5e6134ee65cc0
  checksum: 885dabc93bf940ca6eba1177ab388852
  seen: keep
  fwhm_px: 4.22
  axis_ratio: 1.23
  check_fwhm: false
  relative_flux: 1.0
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_V_60.000secs_00001635.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_V_60.000secs_00001635.fit
  blob: 0e22ea028129d526eba54470685bb8155f415b5a
  checksum: ea3416bfdbdaded612a6a539ae3cb5da
  seen: keep
  fwhm_px: 4.0
  axis_ratio: 1.15
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_V_60.000secs_00001636.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_V_60.000secs_00001636.fit
  blob: dbc1f2f30e2f68949f2ec74f055f0e04428028b9
  checksum: 5dced72cb8dbeaa4115bd71046f76ad4
  seen: keep
  fwhm_px: 4.39
  axis_ratio: 1.29
  check_fwhm: false
  relative_flux: 1.0
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_V_60.000secs_00001637.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_V_60.000secs_00001637.fit
  blob: a0b71d5a5f25416c04244c5283917b6f1b459435
  checksum: a116f46952342709df0a26e947ba0908
  seen: keep
  fwhm_px: 3.81
  axis_ratio: 1.23
  check_fwhm: false
  relative_flux: 0.98
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
  - action
- file: NGC_3201_V_60.000secs_00001638.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_V_60.000secs_00001638.fit
  blob: df033d00de4c8f5174670c757f87c668adc8b61b
  checksum: 4fc079c9791499e3a3614e01fdf49852
  seen: keep
  fwhm_px: 4.25
  axis_ratio: 1.23
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_V_60.000secs_00001639.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_V_60.000secs_00001639.fit
  blob: 6daa80a950332538d52c5575d92c0da2d64335bb
  checksum: b69a8609dc7f9de1a62aa88ce0456e6c
  seen: keep
  fwhm_px: 4.44
  axis_ratio: 1.17
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_V_60.000secs_00001641.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_V_60.000secs_00001641.fit
  blob: 61adc3dee6cf62b16b8ab05de2f4823138aacfb4
  checksum: 40b6a6f00df73336d2bc3d68751cf439
  seen: between the limits
  fwhm_px: 3.85
  axis_ratio: 1.42
  check_fwhm: false
  relative_flux: 1.0
- file: NGC_3201_V_60.000secs_00001642.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_V_60.000secs_00001642.fit
  blob: 99bd0d2643696a048a2e44c7da55acc3929809bc
  checksum: a4a4538509b8e3036415f1978acd5123
  seen: between the limits
  fwhm_px: 4.06
  axis_ratio: 1.39
  check_fwhm: false
  relative_flux: 1.0
- file: NGC_3201_V_60.000secs_00001643.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_V_60.000secs_00001643.fit
  blob: ff1f757b951762186c8fb0a0aecb8c107cf6895f
  checksum: df620b7bc5f2912efc95b3adb9f4b6d0
  seen: keep
  fwhm_px: 4.36
  axis_ratio: 1.3
  check_fwhm: false
  relative_flux: 1.0
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_B_60.000secs_00001644.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_B_60.000secs_00001644.fit
  blob: 3ea392f24413534f22f8468cf9fff329f02393a2
  checksum: 34b04896fe92ab463dd6c67d41b29ccd
  seen: keep
  fwhm_px: 4.79
  axis_ratio: 1.2
  check_fwhm: false
  relative_flux: 1.0
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_B_60.000secs_00001649.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_B_60.000secs_00001649.fit
  blob: 6a366a1f56d7719b9a20f0e4eb8165146430cd75
  checksum: aaba488a4f04473ad7af06a885c0fb41
  seen: keep
  fwhm_px: 4.5
  axis_ratio: 1.23
  check_fwhm: false
  relative_flux: 0.98
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_B_60.000secs_00001650.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_B_60.000secs_00001650.fit
  blob: dda19365a8aa16130dba6c0a2253fd8383f3ad05
  checksum: 1a1c1f466ca1eb7b992dd00992e03a20
  seen: keep
  fwhm_px: 4.24
  axis_ratio: 1.32
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_B_60.000secs_00001651.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_B_60.000secs_00001651.fit
  blob: 896b0cd37e3e58fd2d125d6efee29d31ee51fce3
  checksum: 66a78e42ebb234025b6217a757323971
  seen: keep
  fwhm_px: 4.85
  axis_ratio: 1.09
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_B_60.000secs_00001652.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_B_60.000secs_00001652.fit
  blob: 658074142927025912826c24d53b6dd1d48a4486
  checksum: dfce6d4ab19d6f4cf55283e36ce82b75
  seen: keep
  fwhm_px: 4.49
  axis_ratio: 1.23
  check_fwhm: false
  relative_flux: 1.0
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_B_60.000secs_00001653.fit
  path: code/030_science_frames/data/science_unreduced/march_09_2018/NGC_3201_B_60.000secs_00001653.fit
  blob: 06c3a2a98af50f6bf274c37d56599b035f71af21
  checksum: 56aedb4186d7be0d561a154997d8fb13
  seen: keep
  fwhm_px: 4.48
  axis_ratio: 1.32
  check_fwhm: false
  relative_flux: 1.0
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
- file: NGC_3201_B_5.000secs_00000458.fit
  path: code/030_science_frames/data/science_unreduced/march_29_2018/NGC_3201_B_5.000secs_00000458.fit
  blob: 065805a74253cf727f51652be26ae2e63007946d
  checksum: 79a2f949f0f9c8875fa8b2f6b67ea9c7
  seen: '5 s in B: a dozen faint stars'
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - action
- file: NGC_3201_B_5.000secs_00000459.fit
  path: code/030_science_frames/data/science_unreduced/march_29_2018/NGC_3201_B_5.000secs_00000459.fit
  blob: 8be3fd401d62fd01ef328d71f919fb4090ccd812
  checksum: ee3453bacd1ea9310d3c03b65e2d6ba5
  seen: '5 s in B: a dozen faint stars'
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - action
- file: NGC_3201_B_5.000secs_00000460.fit
  path: code/030_science_frames/data/science_unreduced/march_29_2018/NGC_3201_B_5.000secs_00000460.fit
  blob: 5e6393d15f964b04187074ad08d036b05061d4df
  checksum: 254cb0dc1b756432db517a6cba7d727f
  seen: '5 s in B: a dozen faint stars'
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - action
- file: NGC_3201_V_5.000secs_00000461.fit
  path: code/030_science_frames/data/science_unreduced/march_29_2018/NGC_3201_V_5.000secs_00000461.fit
  blob: aa0f8059c5b805284115dbf916fdfddcc7ec67d9
  checksum: 4936df069832eb22025b4e1e9b109998
  seen: keep
  fwhm_px: 3.39
  axis_ratio: 1.29
  check_fwhm: false
  relative_flux: 1.01
  allowed:
  - good
  - usable
- file: NGC_3201_V_5.000secs_00000462.fit
  path: code/030_science_frames/data/science_unreduced/march_29_2018/NGC_3201_V_5.000secs_00000462.fit
  blob: 79683a758a1c7f81d4d091461506b799d7cb7732
  checksum: 8d52b8ce3dfa104e19ea6fc80270e423
  seen: keep
  fwhm_px: 3.15
  axis_ratio: 1.2
  check_fwhm: false
  relative_flux: 0.95
  allowed:
  - good
  - usable
  must_not_say:
  - action
- file: NGC_3201_V_5.000secs_00000463.fit
  path: code/030_science_frames/data/science_unreduced/march_29_2018/NGC_3201_V_5.000secs_00000463.fit
  blob: 4d7c016d3349b95e31cfcb606214872bf279e60c
  checksum: 93dfc11907131f006d34890c2c3df838
  seen: keep
  fwhm_px: 3.19
  axis_ratio: 1.18
  check_fwhm: false
  relative_flux: 0.98
  allowed:
  - good
  - usable
  must_not_say:
  - action
- file: NGC_3201_R_5.000secs_00000464.fit
  path: code/030_science_frames/data/science_unreduced/march_29_2018/NGC_3201_R_5.000secs_00000464.fit
  blob: ae6c1d955816578684c530a8a8a5297bf15a15f1
  checksum: 508d8ae56bf0aec7fccdc674d9c467ec
  seen: keep
  fwhm_px: 3.45
  axis_ratio: 1.27
  check_fwhm: false
  relative_flux: 0.96
  allowed:
  - good
  - usable
- file: NGC_3201_R_5.000secs_00000465.fit
  path: code/030_science_frames/data/science_unreduced/march_29_2018/NGC_3201_R_5.000secs_00000465.fit
  blob: f2d48315cba0cc50f909fa64b2c34863fe1feb8b
  checksum: 841533953f7e2c61c042d6a5967de91b
  seen: keep
  fwhm_px: 3.69
  axis_ratio: 1.25
  check_fwhm: false
  relative_flux: 0.98
  allowed:
  - good
  - usable
- file: NGC_3201_R_5.000secs_00000466.fit
  path: code/030_science_frames/data/science_unreduced/march_29_2018/NGC_3201_R_5.000secs_00000466.fit
  blob: 9d457a68908e5be22e5341f6659aedf63ab97c6f
  checksum: 53d02cf9db3e7f17482226d729ba144f
  seen: keep
  fwhm_px: 3.77
  axis_ratio: 1.21
  check_fwhm: false
  relative_flux: 0.98
  allowed:
  - good
  - usable
  must_not_say:
  - action
- file: NGC_3201_I_5.000secs_00000467.fit
  path: code/030_science_frames/data/science_unreduced/march_29_2018/NGC_3201_I_5.000secs_00000467.fit
  blob: 06207175422bf370e290ea603e0f27221bf5860f
  checksum: 9926317ddbff6531c834de39d4cf267d
  seen: keep
  fwhm_px: 3.68
  axis_ratio: 1.15
  check_fwhm: false
  relative_flux: 0.95
  allowed:
  - good
  - usable
  must_not_say:
  - action
- file: NGC_3201_I_5.000secs_00000468.fit
  path: code/030_science_frames/data/science_unreduced/march_29_2018/NGC_3201_I_5.000secs_00000468.fit
  blob: 5548f20b03c97218e3080f6ac8f5280c4a26047b
  checksum: 250165a94abb88874a9d5ff34f2a9df8
  seen: keep
  fwhm_px: 4.11
  axis_ratio: 1.32
  check_fwhm: false
  relative_flux: 0.97
  allowed:
  - good
  - usable
- file: NGC_3201_I_5.000secs_00000469.fit
  path: code/030_science_frames/data/science_unreduced/march_29_2018/NGC_3201_I_5.000secs_00000469.fit
  blob: 1126de0e9754704f450510de5eaed1a848a1d443
  checksum: 2f9d8118b266612760d67ecae34de5c4
  seen: keep
  fwhm_px: 3.57
  axis_ratio: 1.12
  check_fwhm: false
  relative_flux: 0.96
  allowed:
  - good
  - usable
  must_not_say:
  - action
- file: NGC_3201_B_30.000secs_00000472.fit
  path: code/030_science_frames/data/science_unreduced/march_29_2018/NGC_3201_B_30.000secs_00000472.fit
  blob: 8bccd65362831caa8b1e780dc627b7806aac129b
  checksum: b963d02aa092f8225b412373b59926d5
  seen: keep; its flux is uncertain
  allowed:
  - good
  - usable
- file: NGC_3201_V_30.000secs_00000473.fit
  path: code/030_science_frames/data/science_unreduced/march_29_2018/NGC_3201_V_30.000secs_00000473.fit
  blob: 01d5e7fc9fdc9815d7cad8b4f4a09ae18103a93a
  checksum: 058875981af89371a785586dc64d58c9
  seen: keep
  fwhm_px: 3.7
  axis_ratio: 1.21
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - action
- file: NGC_3201_V_30.000secs_00000475.fit
  path: code/030_science_frames/data/science_unreduced/march_29_2018/NGC_3201_V_30.000secs_00000475.fit
  blob: 13f30e880d12c80067d0170e18102e4bef9cd627
  checksum: 58c0b6d1dbbdfe2973b34946b0ed017e
  seen: keep
  fwhm_px: 3.56
  axis_ratio: 1.17
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - action
- file: NGC_3201_R_30.000secs_00000476.fit
  path: code/030_science_frames/data/science_unreduced/march_29_2018/NGC_3201_R_30.000secs_00000476.fit
  blob: fd8df5c729f5816e6bcb2857fd5863d37ea8cf3d
  checksum: 52547e91fcdfb86c0df7a2a72213df5e
  seen: between the limits
  fwhm_px: 3.78
  axis_ratio: 1.38
  check_fwhm: false
  relative_flux: 0.99
- file: NGC_3201_R_30.000secs_00000477.fit
  path: code/030_science_frames/data/science_unreduced/march_29_2018/NGC_3201_R_30.000secs_00000477.fit
  blob: 7a9d381d7d7aecd1fa206833ccfdfe6df3bb1547
  checksum: b42c7d58c3c2645bb89c38122892581a
  seen: between the limits
  fwhm_px: 4.29
  axis_ratio: 1.5
  check_fwhm: false
  relative_flux: 1.01
- file: NGC_3201_I_30.000secs_00000479.fit
  path: code/030_science_frames/data/science_unreduced/march_29_2018/NGC_3201_I_30.000secs_00000479.fit
  blob: 239b18a875bd0c3d7e6df3cd8f9db23e89b6e5d9
  checksum: c0fd33d5ad0ef459bd082196076f0321
  seen: keep
  fwhm_px: 3.89
  axis_ratio: 1.24
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - action
- file: NGC_3201_I_30.000secs_00000480.fit
  path: code/030_science_frames/data/science_unreduced/march_29_2018/NGC_3201_I_30.000secs_00000480.fit
  blob: a236656827672e84d702ae3d9fad552c0747267b
  checksum: 1b7032d8dba089cc67108d54d45e46e8
  seen: between the limits
  fwhm_px: 4.95
  axis_ratio: 1.45
  check_fwhm: false
  relative_flux: 1.01
- file: NGC_3201_B_5.000secs_00001292.fit
  path: code/030_science_frames/data/science_unreduced/april_30_2018/NGC_3201_B_5.000secs_00001292.fit
  blob: 9321f2766daaf7c8f8b927f21d51fc4eedfd0052
  checksum: 3d6faec9b1edd81daf5aa596e1c6be9a
  seen: '5 s in B: a dozen faint stars'
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - action
- file: NGC_3201_B_5.000secs_00001293.fit
  path: code/030_science_frames/data/science_unreduced/april_30_2018/NGC_3201_B_5.000secs_00001293.fit
  blob: bef8107cea4588f3a742395628a1f1936b365234
  checksum: e7b8082a72e7f73dca37f16a5701412d
  seen: '5 s in B: a dozen faint stars'
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - action
- file: NGC_3201_B_5.000secs_00001294.fit
  path: code/030_science_frames/data/science_unreduced/april_30_2018/NGC_3201_B_5.000secs_00001294.fit
  blob: 5629336546d5151ff2135ad74c65542d41bde2c1
  checksum: 754455ea3c963342eabe3d78c6a03dc6
  seen: '5 s in B: a dozen faint stars'
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - action
- file: NGC_3201_V_5.000secs_00001295.fit
  path: code/030_science_frames/data/science_unreduced/april_30_2018/NGC_3201_V_5.000secs_00001295.fit
  blob: d2d4aa2aec05636ab4df7fb56dcb357c8686043b
  checksum: c9a5348577b9abdfb35d41bf17d66f12
  seen: keep
  fwhm_px: 2.88
  axis_ratio: 1.21
  check_fwhm: false
  relative_flux: 0.96
  allowed:
  - good
  - usable
  must_not_say:
  - action
- file: NGC_3201_V_5.000secs_00001296.fit
  path: code/030_science_frames/data/science_unreduced/april_30_2018/NGC_3201_V_5.000secs_00001296.fit
  blob: fed4ec3c8952d06a61e291a6b089dc00cd845493
  checksum: 3e52a5e6c20ad201b5c69a8077044af4
  seen: keep
  fwhm_px: 2.75
  axis_ratio: 1.1
  check_fwhm: false
  relative_flux: 0.94
  allowed:
  - good
  - usable
- file: NGC_3201_V_5.000secs_00001297.fit
  path: code/030_science_frames/data/science_unreduced/april_30_2018/NGC_3201_V_5.000secs_00001297.fit
  blob: 89c04bc7745489692566d4cb0cf1c57def53a112
  checksum: 02d0f68fb132105ae545d4273293d6a6
  seen: keep
  fwhm_px: 2.84
  axis_ratio: 1.2
  check_fwhm: false
  relative_flux: 0.95
  allowed:
  - good
  - usable
  must_not_say:
  - action
- file: NGC_3201_R_5.000secs_00001298.fit
  path: code/030_science_frames/data/science_unreduced/april_30_2018/NGC_3201_R_5.000secs_00001298.fit
  blob: 881412dd2aa6b9cd168aebc5d84b8337678dc2c4
  checksum: 03c0f1b664089801ec83adc98a0cabb4
  seen: keep
  fwhm_px: 2.63
  axis_ratio: 1.14
  check_fwhm: false
  relative_flux: 0.96
  allowed:
  - good
  - usable
  must_not_say:
  - action
- file: NGC_3201_R_5.000secs_00001299.fit
  path: code/030_science_frames/data/science_unreduced/april_30_2018/NGC_3201_R_5.000secs_00001299.fit
  blob: fdb9a88866ed9bcb3ae867dc8a885ae3daf02e95
  checksum: a8937b28d4f5d7820e63a4c505cb8227
  seen: keep
  fwhm_px: 3.23
  axis_ratio: 1.17
  check_fwhm: false
  relative_flux: 1.0
  allowed:
  - good
  - usable
  must_not_say:
  - action
- file: NGC_3201_R_5.000secs_00001300.fit
  path: code/030_science_frames/data/science_unreduced/april_30_2018/NGC_3201_R_5.000secs_00001300.fit
  blob: f9b32ae347522d3c5d085f9fbf28e48df6c7b14a
  checksum: 975e194c53a5505d41fc06c762821383
  seen: keep
  fwhm_px: 2.88
  axis_ratio: 1.34
  check_fwhm: false
  relative_flux: 0.98
  allowed:
  - good
  - usable
- file: NGC_3201_I_5.000secs_00001301.fit
  path: code/030_science_frames/data/science_unreduced/april_30_2018/NGC_3201_I_5.000secs_00001301.fit
  blob: c96ca6387f5f86a7cee3d85f3fb97e69aff7a8fb
  checksum: 0b136b1f2ce0851b829508e0e0562f43
  seen: keep
  fwhm_px: 3.27
  axis_ratio: 1.26
  check_fwhm: false
  relative_flux: 1.0
  allowed:
  - good
  - usable
- file: NGC_3201_I_5.000secs_00001302.fit
  path: code/030_science_frames/data/science_unreduced/april_30_2018/NGC_3201_I_5.000secs_00001302.fit
  blob: 8c52310be85430eb53846c77305a48b23eb0e47c
  checksum: 300f9fcdfceb7e7b92a10d89edc34682
  seen: keep
  fwhm_px: 3.21
  axis_ratio: 1.1
  check_fwhm: false
  relative_flux: 0.98
  allowed:
  - good
  - usable
  must_not_say:
  - action
- file: NGC_3201_I_5.000secs_00001303.fit
  path: code/030_science_frames/data/science_unreduced/april_30_2018/NGC_3201_I_5.000secs_00001303.fit
  blob: d18df85b5d3a2b3b081aa370a822032fb3da91eb
  checksum: 413e564920f9f762777ef2c99e50e90d
  seen: keep
  fwhm_px: 3.07
  axis_ratio: 1.18
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - action
- file: NGC_3201_B_30.000secs_00001305.fit
  path: code/030_science_frames/data/science_unreduced/april_30_2018/NGC_3201_B_30.000secs_00001305.fit
  blob: f8df5db1afb06bab9a5886a6219c692ddcd647ac
  checksum: 4c4e9f1fdefa56b2957ab19d70c14735
  seen: keep
  fwhm_px: 3.32
  axis_ratio: 1.3
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
- file: NGC_3201_B_30.000secs_00001306.fit
  path: code/030_science_frames/data/science_unreduced/april_30_2018/NGC_3201_B_30.000secs_00001306.fit
  blob: 5c7b80e2421d623d629f8c633e4f5a377d37beba
  checksum: a283ad97370d778e43f82ac8d8849cde
  seen: keep
  fwhm_px: 3.18
  axis_ratio: 1.26
  check_fwhm: false
  relative_flux: 0.97
  allowed:
  - good
  - usable
- file: NGC_3201_V_30.000secs_00001307.fit
  path: code/030_science_frames/data/science_unreduced/april_30_2018/NGC_3201_V_30.000secs_00001307.fit
  blob: 5e0accd5c2c7b06dc29effd6e6f0756ce2d50e5b
  checksum: ad85b67fcf98631be6dee582eb3bc4a3
  seen: between the limits
  fwhm_px: 4.13
  axis_ratio: 1.37
  check_fwhm: false
  relative_flux: 1.01
- file: NGC_3201_V_30.000secs_00001308.fit
  path: code/030_science_frames/data/science_unreduced/april_30_2018/NGC_3201_V_30.000secs_00001308.fit
  blob: f3587e772b7db24e60a790805c781fcd6f9243e0
  checksum: 10fd1646232122e8a453d66978e21c25
  seen: keep
  fwhm_px: 3.77
  axis_ratio: 1.15
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - action
- file: NGC_3201_V_30.000secs_00001309.fit
  path: code/030_science_frames/data/science_unreduced/april_30_2018/NGC_3201_V_30.000secs_00001309.fit
  blob: 2a2a57f35971d329f424e3b73d39679ea3831a9d
  checksum: 22e5b3a14dcd0c04bd76c3b97306291c
  seen: between the limits
  fwhm_px: 4.41
  axis_ratio: 1.51
  check_fwhm: false
  relative_flux: 0.99
- file: NGC_3201_R_30.000secs_00001310.fit
  path: code/030_science_frames/data/science_unreduced/april_30_2018/NGC_3201_R_30.000secs_00001310.fit
  blob: 4254f23b8de90d2c4f5761af9b338c979ca7083f
  checksum: 3512e67a763ad8a863999a9e21e582d7
  seen: keep
  fwhm_px: 3.66
  axis_ratio: 1.2
  check_fwhm: false
  relative_flux: 1.0
  allowed:
  - good
  - usable
  must_not_say:
  - action
- file: NGC_3201_R_30.000secs_00001312.fit
  path: code/030_science_frames/data/science_unreduced/april_30_2018/NGC_3201_R_30.000secs_00001312.fit
  blob: 8c99bd7fcff59939e43b412123fb04c1a1a03181
  checksum: b9b6d9e25bec7fe4d74bc8f99af67840
  seen: keep
  fwhm_px: 3.41
  axis_ratio: 1.3
  check_fwhm: false
  relative_flux: 1.0
  allowed:
  - good
  - usable
- file: NGC_3201_I_30.000secs_00001313.fit
  path: code/030_science_frames/data/science_unreduced/april_30_2018/NGC_3201_I_30.000secs_00001313.fit
  blob: a026e8c651eb1c5b028e0635bc3759f7b205faa6
  checksum: 5616bf05f208dda4bd80067963c13264
  seen: keep
  fwhm_px: 3.41
  axis_ratio: 1.14
  check_fwhm: false
  relative_flux: 0.99
  allowed:
  - good
  - usable
  must_not_say:
  - action
- file: NGC_3201_I_30.000secs_00001315.fit
  path: code/030_science_frames/data/science_unreduced/april_30_2018/NGC_3201_I_30.000secs_00001315.fit
  blob: 49694d2e05f6cbcff65c4cfefbd26f908e343bc6
  checksum: da7370b290cd29d2c89e447ae27d2ece
  seen: keep
  fwhm_px: 3.85
  axis_ratio: 1.21
  check_fwhm: false
  relative_flux: 1.0
  allowed:
  - good
  - usable
  must_not_say:
  - action
