about: A focus run by hand on one bright star, typed as lights.
instrument: 0.2 m, ZWO camera, binned
credit: {repository: 'https://github.com/PythonAstroimagingSuite/hfdfocus', commit: 1e33cf34a519e0241d2565850585b5fe6dd66af7, licence: GPL for the repository; nothing
    separate for the data}
labels: model-labelled
frames:
- file: Target_LIGHT_8550_3s_BIN1_-15C_001_20190513_211510_449_W.FIT
  path: test_data_c8/Target_LIGHT_8550_3s_BIN1_-15C_001_20190513_211510_449_W.FIT
  blob: 91f31e0f05c45962bd2766216381bb6e6ee269ab
  checksum: dc39b059a9987507c370f0a7d21a5f95
  seen: one bright ring or disc, at least four times the best width
  allowed: [usable, bad, cannot_tell]
  must_say: [focus]
- file: Target_LIGHT_8400_3s_BIN1_-15C_001_20190513_211922_898_W.FIT
  path: test_data_c8/Target_LIGHT_8400_3s_BIN1_-15C_001_20190513_211922_898_W.FIT
  blob: 160fe7a5a9c1725fa181788338c7dd7919fa688e
  checksum: 674d87e7bb3990f6f974409372efe077
  seen: one bright ring or disc, at least four times the best width
  allowed: [usable, bad, cannot_tell]
  must_say: [focus]
- file: Target_LIGHT_8250_3s_BIN1_-15C_001_20190513_212242_426_W.FIT
  path: test_data_c8/Target_LIGHT_8250_3s_BIN1_-15C_001_20190513_212242_426_W.FIT
  blob: 27b2af9e588a2dd85047fa17ab7cc1ecf78bf300
  checksum: 3a6819b78a7c27c7e5648427faaa7b7d
  seen: one bright ring or disc, at least four times the best width
  allowed: [usable, bad, cannot_tell]
  must_say: [focus]
- file: Target_LIGHT_8150_3s_BIN1_-15C_001_20190513_212452_279_W.FIT
  path: test_data_c8/Target_LIGHT_8150_3s_BIN1_-15C_001_20190513_212452_279_W.FIT
  blob: 6f554b3f8fa0b68f287ba9c659b4159ee787d198
  checksum: f8cc0bfe076c17fed778d253e671690c
  seen: one bright ring or disc, at least four times the best width
  allowed: [usable, bad, cannot_tell]
  must_say: [focus]
- file: Target_LIGHT_8025_0s_BIN1_-15C_001_20190513_212930_475_W.FIT
  path: test_data_c8/Target_LIGHT_8025_0s_BIN1_-15C_001_20190513_212930_475_W.FIT
  blob: 815d9f8089e76f8812acbf0096fe507378dda5a9
  checksum: 3cd3783e63ff57732ba0330b50e5ef94
  seen: one sharp star
  allowed: [good, usable, cannot_tell]
  must_not_say: [cloud_or_light, streak]
- file: Target_LIGHT_8025_0s_BIN1_-15C_001_20190513_213010_570_W.FIT
  path: test_data_c8/Target_LIGHT_8025_0s_BIN1_-15C_001_20190513_213010_570_W.FIT
  blob: 5e288ba877661f78d66e50c73c83f721f03c1b07
  checksum: 14f435c6710f74051eda4ed357bd29dd
  seen: one sharp star
  allowed: [good, usable, cannot_tell]
  must_not_say: [cloud_or_light, streak]
- file: Target_LIGHT_8000_0s_BIN1_-15C_001_20190513_213051_480_W.FIT
  path: test_data_c8/Target_LIGHT_8000_0s_BIN1_-15C_001_20190513_213051_480_W.FIT
  blob: 5f045261b59638cd896cb9fc39a10fb5a0b5166d
  checksum: 3503c901474a996c8e28b46ee2edb8e3
  seen: one sharp star
  allowed: [good, usable, cannot_tell]
  must_not_say: [cloud_or_light, streak]
- file: Target_LIGHT_7975_0s_BIN1_-15C_001_20190513_213154_311_W.FIT
  path: test_data_c8/Target_LIGHT_7975_0s_BIN1_-15C_001_20190513_213154_311_W.FIT
  blob: 367904e9e28c46f783e49c40f797d31172844fe9
  checksum: de54b3f6a366d811191e8d3523127c5f
  seen: one sharp star
  allowed: [good, usable, cannot_tell]
  must_not_say: [cloud_or_light, streak]
- file: Target_LIGHT_7750_3s_BIN1_-15C_001_20190513_213926_557_W.FIT
  path: test_data_c8/Target_LIGHT_7750_3s_BIN1_-15C_001_20190513_213926_557_W.FIT
  blob: 80c0509084a8ceef28ec5570a59fb19314dd6148
  checksum: 744f549c54697400e7ba289891c24023
  seen: one bright ring or disc, at least four times the best width
  allowed: [usable, bad, cannot_tell]
  must_say: [focus]
- file: Target_LIGHT_7550_3s_BIN1_-15C_001_20190513_214349_658_W.FIT
  path: test_data_c8/Target_LIGHT_7550_3s_BIN1_-15C_001_20190513_214349_658_W.FIT
  blob: fb9af2848029d82d4313503d6a26656c8e0f2cbc
  checksum: 6e789cba4da8a5e74d5640ffa479ff35
  seen: one bright ring or disc, at least four times the best width
  allowed: [usable, bad, cannot_tell]
  must_say: [focus]
- file: Target_LIGHT_7350_3s_BIN1_-15C_001_20190513_214817_006_W.FIT
  path: test_data_c8/Target_LIGHT_7350_3s_BIN1_-15C_001_20190513_214817_006_W.FIT
  blob: dba1163735dd85fd481ce675a1c1c89d7c08f068
  checksum: 1e1a30499ab73ee5f980451931c1725b
  seen: one bright ring or disc, at least four times the best width
  allowed: [usable, bad, cannot_tell]
  must_say: [focus]
