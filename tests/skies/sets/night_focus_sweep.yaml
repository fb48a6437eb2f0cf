about: A real focus sweep on one star, in a window of 65 x 85 px, 3 s. The step is only in the file name. A hyperbola puts
  the best focus at 603.4. Keep up to 1.5 times, reject from 3 times the best width.
instrument: Newtonian, Atik 383L
credit:
  repository: https://github.com/carsten0x51h/focus_finder
  commit: d6e90b00ce1a5d6dfd1d22b4f38d0551202681b7
  licence: see LICENSE of the repository; nothing separate for the data
labels: model-labelled
max_alerts: 3
frames:
- file: focus_test_570.fit
  path: test_data/focus_test/focus_test_570.fit
  blob: c34f4cd7755425ca89d3e8d5a7fb4652ecf909bd
  checksum: b41e58c260b79bbbc2ec034306b5ff2e
  seen: 'reject: a disc or ring, half-flux diameter 30.73 px'
  allowed: [usable, bad]
  must_lead_with: focus|wide
  must_say: [focus]
- file: focus_test_573.fit
  path: test_data/focus_test/focus_test_573.fit
  blob: 3bac7a0d41475c18709351bfe8c51c49696a0ae6
  checksum: ae0d7b0d139ac2009c533daf3dc2c37a
  seen: 'reject: a disc or ring, half-flux diameter 28.86 px'
  allowed: [usable, bad]
  must_lead_with: focus|wide
  must_say: [focus]
- file: focus_test_576.fit
  path: test_data/focus_test/focus_test_576.fit
  blob: e3cc2bc9629d8599775fc29a54408e5116ef60f2
  checksum: cbf511456857551c06005054ec56a07c
  seen: 'reject: a disc or ring, half-flux diameter 27.11 px'
  allowed: [usable, bad]
  must_lead_with: focus|wide
  must_say: [focus]
- file: focus_test_579.fit
  path: test_data/focus_test/focus_test_579.fit
  blob: dc6f47ad52291b35d60dc22636a949f9bff04979
  checksum: d36156b5119866ffcfa6b73ad10f57d1
  seen: 'reject: a disc or ring, half-flux diameter 24.72 px'
  allowed: [usable, bad]
  must_lead_with: focus|wide
  must_say: [focus]
- file: focus_test_582.fit
  path: test_data/focus_test/focus_test_582.fit
  blob: 84a3bd2f89cf8e8e0dc7b1597493f06e76851e24
  checksum: f460ce26e79f6cb4b20b017b5249dea0
  seen: 'reject: a disc or ring, half-flux diameter 21.54 px'
  allowed: [usable, bad]
  must_lead_with: focus|wide
  must_say: [focus]
- file: focus_test_585.fit
  path: test_data/focus_test/focus_test_585.fit
  blob: df9065d891723661bc21b582f45389d80b2f1899
  checksum: 0c7a8e6fccdfab151e606cc876c4113a
  seen: 'reject: a disc or ring, half-flux diameter 18.66 px'
  allowed: [usable, bad]
  must_lead_with: focus|wide
  must_say: [focus]
- file: focus_test_588.fit
  path: test_data/focus_test/focus_test_588.fit
  blob: 227c89c8dbf80d9e214af367920bf9824aa03b46
  checksum: 6b955c7f11761734526e863e6ac5706a
  seen: 'reject: a disc or ring, half-flux diameter 15.11 px'
  allowed: [usable, bad]
  must_lead_with: focus|wide
  must_say: [focus]
- file: focus_test_591.fit
  path: test_data/focus_test/focus_test_591.fit
  blob: ef985322d9e550ce57f2b9ce7130681a17618ac2
  checksum: 65eeeec8610a488892e0cfb5f7e93ca1
  seen: 'reject: a disc or ring, half-flux diameter 12.52 px'
  allowed: [usable, bad]
  must_lead_with: focus|wide
- file: focus_test_594.fit
  path: test_data/focus_test/focus_test_594.fit
  blob: f08263c88f8fe75b9dc2ae51d6e187e107eac7ce
  checksum: bebcc84a9a4c6454a7f4a93e50d717ac
  seen: between the limits, half-flux diameter 9.87 px
- file: focus_test_597.fit
  path: test_data/focus_test/focus_test_597.fit
  blob: 0d32ad396dbd4b01f197d94e43b1b1e492432ffa
  checksum: 4259af5a9fe9b4458eb4f8119ee04bee
  seen: between the limits, half-flux diameter 6.37 px
- file: focus_test_600.fit
  path: test_data/focus_test/focus_test_600.fit
  blob: ed592f8bdce7495c95ac24121a0e52d9e6bd12d2
  checksum: fc81a8c0f5fe314d30434892452cfc84
  seen: 'keep: near focus, half-flux diameter 4.42 px'
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: focus_test_602.fit
  path: test_data/focus_test/focus_test_602.fit
  blob: 5f4dec6cc4410f6d4222171526c393be2dc25555
  checksum: 57eb283e2ddf713cd4f56d131bf10c3a
  seen: 'keep: near focus, half-flux diameter 3.72 px'
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: focus_test_603.fit
  path: test_data/focus_test/focus_test_603.fit
  blob: 331d892156e92b8fa8d692d11d7d0806a29bdba6
  checksum: 212eba24298102c7023e301843f0feb9
  seen: 'keep: near focus, half-flux diameter 3.55 px'
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: focus_test_604.fit
  path: test_data/focus_test/focus_test_604.fit
  blob: b2e574a8e7d59c8d51732177db8cbf763e1acc7f
  checksum: a78034ec3b144a85d2dd3d5f1bd8b883
  seen: 'keep: near focus, half-flux diameter 3.59 px'
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: focus_test_606.fit
  path: test_data/focus_test/focus_test_606.fit
  blob: 339f156327db4a4305dada2c4b6ca2faad008160
  checksum: 3be90fd5de632a424eef4a9cabb8907f
  seen: 'keep: near focus, half-flux diameter 4.27 px'
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: focus_test_609.fit
  path: test_data/focus_test/focus_test_609.fit
  blob: 38de250986dbf3806120805d7627c1cd9aa9324e
  checksum: a9e35dc2dbaf284a2ee1a9e3ef1d44fa
  seen: between the limits, half-flux diameter 6.34 px
- file: focus_test_612.fit
  path: test_data/focus_test/focus_test_612.fit
  blob: 7dc32c52ed326c38a67519777a925dadd965aa5f
  checksum: ef1ee3d53d6c7f5500039641476fcee3
  seen: between the limits, half-flux diameter 8.8 px
- file: focus_test_615.fit
  path: test_data/focus_test/focus_test_615.fit
  blob: e7cbf9413e4d2104ee6b731211177b053da3d509
  checksum: 03f942f7ba474d8f225fdcd49963e67d
  seen: 'reject: a disc or ring, half-flux diameter 11.88 px'
  allowed: [usable, bad]
  must_lead_with: focus|wide
- file: focus_test_618.fit
  path: test_data/focus_test/focus_test_618.fit
  blob: a826388bb6182fa5daefa0d4a9695c5939af966c
  checksum: 778c3f815a24f060d5a066fdb88a02ec
  seen: 'reject: a disc or ring, half-flux diameter 14.71 px'
  allowed: [usable, bad]
  must_lead_with: focus|wide
- file: focus_test_621.fit
  path: test_data/focus_test/focus_test_621.fit
  blob: 4af95809e8fc530da098d8074b962b0690893396
  checksum: 80e5de09d1fe6a1cafc18e66462a5b86
  seen: 'reject: a disc or ring, half-flux diameter 17.25 px'
  allowed: [usable, bad]
  must_lead_with: focus|wide
  must_say: [focus]
- file: focus_test_624.fit
  path: test_data/focus_test/focus_test_624.fit
  blob: 91022f180971b4735d85f99c164fcaf4851fcd78
  checksum: d6a578990d910c4b8c0f6df30842d0fd
  seen: 'reject: a disc or ring, half-flux diameter 19.92 px'
  allowed: [usable, bad]
  must_lead_with: focus|wide
  must_say: [focus]
- file: focus_test_627.fit
  path: test_data/focus_test/focus_test_627.fit
  blob: 02bbe8947802638d51070146216fd15b858bb1c5
  checksum: f4d987a415e1a32824c601f19e129e73
  seen: 'reject: a disc or ring, half-flux diameter 22.88 px'
  allowed: [usable, bad]
  must_lead_with: focus|wide
  must_say: [focus]
- file: focus_test_630.fit
  path: test_data/focus_test/focus_test_630.fit
  blob: 79396d114a596e6ea34dcee6985cae63ceb4ff0a
  checksum: 7d6af578beddd7675acf0eaf5ea60275
  seen: 'reject: a disc or ring, half-flux diameter 26.79 px'
  allowed: [usable, bad]
  must_lead_with: focus|wide
  must_say: [focus]
