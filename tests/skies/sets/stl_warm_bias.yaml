about: Ten biases at 0 C, darks, and one bias at 10 C.
instrument: SBIG STL-1001
credit:
  repository: https://github.com/ylo0803/ast443-nyc
  commit: 5deb43d07816aa0a487d470932f362226e0eb405
  licence: not checked
labels: model-labelled
frames:
- file: bias_series_0c.00000001.BIAS.FIT
  path: lab0/data/bias_series_0c.00000001.BIAS.FIT
  blob: d23fff5efb985f170a3f488c7ab860a1927347c1
  checksum: e4be052acefe6c15fdf544eb33dc5429
  seen: an ordinary calibration
  allowed: [good, usable]
- file: bias_series_0c.00000002.BIAS.FIT
  path: lab0/data/bias_series_0c.00000002.BIAS.FIT
  blob: 7fff401868218a9ff2569ca38655a7b535f2377f
  checksum: dc96fc505297a8ab6364c605d94dda09
  seen: an ordinary calibration
  allowed: [good, usable]
- file: bias_series_0c.00000003.BIAS.FIT
  path: lab0/data/bias_series_0c.00000003.BIAS.FIT
  blob: 1c06b912230e9a748f7f2de17ba5a8657711fb02
  checksum: 6fc1d024369bdc59dd71dc037fda39ae
  seen: an ordinary calibration
  allowed: [good, usable]
- file: bias_series_0c.00000004.BIAS.FIT
  path: lab0/data/bias_series_0c.00000004.BIAS.FIT
  blob: 1177686ef74c5a3de7dc591b1f71f3eab2a32e2d
  checksum: 45b324c3d12e752b068c228f87a9df15
  seen: an ordinary calibration
  allowed: [good, usable]
- file: bias_series_0c.00000005.BIAS.FIT
  path: lab0/data/bias_series_0c.00000005.BIAS.FIT
  blob: b1ef20a2b3f1f899b0f7d6bffdf3f84e3af894b7
  checksum: c783dd9fccf4649d8d15e6c7a9fbb544
  seen: an ordinary calibration
  allowed: [good, usable]
- file: bias_series_0c.00000006.BIAS.FIT
  path: lab0/data/bias_series_0c.00000006.BIAS.FIT
  blob: d7332420a76322df9a0d2d792473d7ed7b8406ad
  checksum: 3bdd1d03c49a37a18928841c1f622e39
  seen: an ordinary calibration
  allowed: [good, usable]
- file: bias_series_0c.00000007.BIAS.FIT
  path: lab0/data/bias_series_0c.00000007.BIAS.FIT
  blob: 2b67bc1cc81bbf70317041e77d48ac8d70bdab5f
  checksum: 2b51e50cf847d2143f9164c13157c9c0
  seen: an ordinary calibration
  allowed: [good, usable]
- file: bias_series_0c.00000008.BIAS.FIT
  path: lab0/data/bias_series_0c.00000008.BIAS.FIT
  blob: a50493b55b63b9b0e4b723d12cda9239e59f4827
  checksum: 4fa70c2986020cf9bd1aa51c04ea56a5
  seen: an ordinary calibration
  allowed: [good, usable]
- file: bias_series_0c.00000009.BIAS.FIT
  path: lab0/data/bias_series_0c.00000009.BIAS.FIT
  blob: acff692d4f68569ac9678ccfc23cd0c0b0091b5e
  checksum: ae04406be1ee067248c5bfd4d71dadf7
  seen: an ordinary calibration
  allowed: [good, usable]
- file: bias_series_0c.00000010.BIAS.FIT
  path: lab0/data/bias_series_0c.00000010.BIAS.FIT
  blob: 5ebee9ab6a6c6a67f3889847dacaf0e85f32f702
  checksum: 4d800edb2b34efdc70830db65e20bfd1
  seen: an ordinary calibration
  allowed: [good, usable]
  pause_s: 10
- file: dark_series_0c_10s.00000001.DARK.FIT
  path: lab0/data/dark_series_0c_10s.00000001.DARK.FIT
  blob: e388c1da1d0cbe4530e69f5d0942910409305a5c
  checksum: 14e8c9d5a428223d7e220d93e7016bd5
  seen: an ordinary calibration
  allowed: [good, usable]
- file: dark_series_0c_1m.00000002.DARK.FIT
  path: lab0/data/dark_series_0c_1m.00000002.DARK.FIT
  blob: 27e210cd8f87b032e9212ad955ae45d80b494701
  checksum: 208b82f749d1bbbc2d1572be72c3f23c
  seen: an ordinary calibration
  allowed: [good, usable]
- file: dark_series_0c_1m30s.00000001.DARK.FIT
  path: lab0/data/dark_series_0c_1m30s.00000001.DARK.FIT
  blob: be9cad8a78c513f8f6ab9446447eb5c590ca9555
  checksum: dd7615c06ab09a7114896b4ba78ae90d
  seen: an ordinary calibration
  allowed: [good, usable]
- file: dark_series_0c_2m.00000001.DARK.FIT
  path: lab0/data/dark_series_0c_2m.00000001.DARK.FIT
  blob: 8f050a87b94847596f5cb259fc2cdcc25726a2b2
  checksum: 450a782f691665ea19dc31f83c73024e
  seen: an ordinary calibration
  allowed: [good, usable]
- file: dark_series_0c_2m30s.00000001.DARK.FIT
  path: lab0/data/dark_series_0c_2m30s.00000001.DARK.FIT
  blob: 26def902074b86650bebccf844a4b18a3d35f088
  checksum: b3cd4519ee263b11638ca30759ee8c34
  seen: an ordinary calibration
  allowed: [good, usable]
- file: dark_series_0c_3m.00000001.DARK.FIT
  path: lab0/data/dark_series_0c_3m.00000001.DARK.FIT
  blob: 8789023bb404a07cb6e0758022fdb393e943eb10
  checksum: 0fd8d34e4e10dec281de1a0bf1c2cd8e
  seen: an ordinary calibration
  allowed: [good, usable]
- file: dark_series_0c_3m30s.00000001.DARK.FIT
  path: lab0/data/dark_series_0c_3m30s.00000001.DARK.FIT
  blob: f0eda74b2672d515e30987891598c853256409b4
  checksum: d398f4a32c987edf1a5b8808723be9b1
  seen: an ordinary calibration
  allowed: [good, usable]
- file: dark_series_0c_4m.00000001.DARK.FIT
  path: lab0/data/dark_series_0c_4m.00000001.DARK.FIT
  blob: 5cef0484f4409fe0361427a60d04b3d96618e5ea
  checksum: 6161a8d66816ad5d2a4215387cb63d85
  seen: an ordinary calibration
  allowed: [good, usable]
- file: dark_series_0c_4m30s.00000001.DARK.FIT
  path: lab0/data/dark_series_0c_4m30s.00000001.DARK.FIT
  blob: 6a9774dd5d7619df066fa14d3fded56462d08595
  checksum: 3957eefa4ca851df88fee407129aeea2
  seen: an ordinary calibration
  allowed: [good, usable]
- file: dark_series_0c_5m.00000002.DARK.FIT
  path: lab0/data/dark_series_0c_5m.00000002.DARK.FIT
  blob: ac7a66b01db821e4c3ef61ef2b1e028e8a2bc6a2
  checksum: caab015f6c47b3a6a179e853eaefd622
  seen: an ordinary calibration
  allowed: [good, usable]
- file: dark_10series_0c_0m30s.00000001.DARK.FIT
  path: lab0/data/dark_10series_0c_0m30s.00000001.DARK.FIT
  blob: 8c3f9a51006e2404ca0e16a454dc11a58c2ec823
  checksum: 309b57bec861c155b0dad4e7bda1f238
  seen: an ordinary calibration
  allowed: [good, usable]
- file: dark_10series_0c_0m30s.00000002.DARK.FIT
  path: lab0/data/dark_10series_0c_0m30s.00000002.DARK.FIT
  blob: fe7e6f93ee0ae69e8ca4ff5b63e8eeaea1b781c3
  checksum: a2e8bc70f752fe618f65e2de585c57f7
  seen: an ordinary calibration
  allowed: [good, usable]
- file: dark_10series_0c_0m30s.00000003.DARK.FIT
  path: lab0/data/dark_10series_0c_0m30s.00000003.DARK.FIT
  blob: d2c1b87fd4da3168a2ab3bccfcb96083f633cfd3
  checksum: 07c9c88d99eb6c9baaf02bb3d7c922a2
  seen: an ordinary calibration
  allowed: [good, usable]
- file: dark_10series_0c_0m30s.00000004.DARK.FIT
  path: lab0/data/dark_10series_0c_0m30s.00000004.DARK.FIT
  blob: f72c71a9724b0abe3a7aa0df29800f4e0893d03a
  checksum: d7107a95c2a5808f726653b1a15c2273
  seen: an ordinary calibration
  allowed: [good, usable]
- file: dark_10series_0c_0m30s.00000005.DARK.FIT
  path: lab0/data/dark_10series_0c_0m30s.00000005.DARK.FIT
  blob: 579b43caad66f9b7b96b1f0c7f17a9cbb5e89252
  checksum: cd3f40b1c6d63e7614928c4127f56778
  seen: an ordinary calibration
  allowed: [good, usable]
- file: dark_10series_0c_0m30s.00000006.DARK.FIT
  path: lab0/data/dark_10series_0c_0m30s.00000006.DARK.FIT
  blob: bee01caf83fc2919c3b9527411e81f86f643062e
  checksum: 85cc885a40a7cf0c99b2548f2900e842
  seen: an ordinary calibration
  allowed: [good, usable]
- file: dark_10series_0c_0m30s.00000007.DARK.FIT
  path: lab0/data/dark_10series_0c_0m30s.00000007.DARK.FIT
  blob: 18923d15b353d1e0058b0526142a5a60151c70ba
  checksum: e4049420a811713e77051b9cd7af1c53
  seen: an ordinary calibration
  allowed: [good, usable]
- file: dark_10series_0c_0m30s.00000008.DARK.FIT
  path: lab0/data/dark_10series_0c_0m30s.00000008.DARK.FIT
  blob: 84b34bc754ff9a91ae90077cd9c669e282011c04
  checksum: 107209d08d5582b3a4c8f9481e3f904b
  seen: an ordinary calibration
  allowed: [good, usable]
- file: dark_10series_0c_0m30s.00000009.DARK.FIT
  path: lab0/data/dark_10series_0c_0m30s.00000009.DARK.FIT
  blob: 4b4c1d1055539d7e5ac4f93f46834017b0336b2c
  checksum: 68776620ffd597ef1bb65a3904fb4020
  seen: an ordinary calibration
  allowed: [good, usable]
- file: dark_10series_0c_0m30s.00000010.DARK.FIT
  path: lab0/data/dark_10series_0c_0m30s.00000010.DARK.FIT
  blob: fc4db310e71f03e0652ea42af29f8efb59492f6b
  checksum: d37949b2eeeffaea84a118b188b087d4
  seen: an ordinary calibration
  allowed: [good, usable]
  pause_s: 10
- file: bias_1series_10c_0s.00000001.BIAS.FIT
  path: lab0/data/bias_1series_10c_0s.00000001.BIAS.FIT
  blob: ee0b44e5b17677b1064bb08c275c26ea55ba7231
  checksum: 5366ea313b26bc63eb29a80672d37974
  seen: an ordinary calibration
  allowed: [good, usable]
  pause_s: 10
- file: dark_1series_10c_5m.00000001.DARK.FIT
  path: lab0/data/dark_1series_10c_5m.00000001.DARK.FIT
  blob: 45b2277b0894cae257a1c48eb1dc50c7049b3038
  checksum: fc4082fa6e20ae90517a6208563776cf
  seen: an ordinary calibration
  allowed: [good, usable]
