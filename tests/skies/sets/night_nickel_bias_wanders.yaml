about: Ten ordinary biases, twilight flats typed OBJECT, and six targets.
instrument: Lick Nickel 1 m, direct camera
credit:
  repository: https://github.com/allisoneto/pipnick
  commit: d610f383ea69254e9bef8f98f4675f073a69c605
  licence: not checked
labels: model-labelled
max_alerts: 1
frames:
- file: d1001.fits
  path: examples/data_example/raw/d1001.fits
  blob: 6235d89927aec613555cdcfc8fb985a1d1a095ec
  checksum: 3714ae72a5581d37e0b9239778ff6134
  seen: an ordinary calibration
  allowed: [good, usable]
- file: d1002.fits
  path: examples/data_example/raw/d1002.fits
  blob: edf3856196c8fe6b45f6811c3d8ef76b7ce9e173
  checksum: db7d2929f186b33db364967fdb2ca905
  seen: an ordinary calibration
  allowed: [good, usable]
- file: d1003.fits
  path: examples/data_example/raw/d1003.fits
  blob: 42bd0f80590c6607b40d24eb765512cb96aba24f
  checksum: 12edaaaf061082a24644a0f9ce220920
  seen: an ordinary calibration
  allowed: [good, usable]
- file: d1004.fits
  path: examples/data_example/raw/d1004.fits
  blob: 7e7d33523187b5b7fcf5de32b80b4c4f779a5aca
  checksum: 92026f9348c24446bb832fd4de1f0626
  seen: an ordinary calibration
  allowed: [good, usable]
- file: d1005.fits
  path: examples/data_example/raw/d1005.fits
  blob: 99ac36c2e7924f44396a3f1b885f674db290fe3a
  checksum: da73545d04bef61c175c4b7bdb2dd7f5
  seen: an ordinary calibration
  allowed: [good, usable]
- file: d1006.fits
  path: examples/data_example/raw/d1006.fits
  blob: de1347b3775b889aae873b1536022f4ee27436f3
  checksum: 18331b2d3924462aab63fb24cee6e08d
  seen: an ordinary calibration
  allowed: [good, usable]
- file: d1007.fits
  path: examples/data_example/raw/d1007.fits
  blob: 00008663991038ea5e034e8685d644d0595ef8cc
  checksum: 943b47e933935f88b5ae0b0c3e3c84c7
  seen: an ordinary calibration
  allowed: [good, usable]
- file: d1008.fits
  path: examples/data_example/raw/d1008.fits
  blob: 787734bbf5f974c7185e61d966d3a2699062b7be
  checksum: e3beca1bcb6dbc1f4ea7f6b8438f5095
  seen: an ordinary calibration
  allowed: [good, usable]
- file: d1009.fits
  path: examples/data_example/raw/d1009.fits
  blob: eb6c2d11c264f350c24e414508a1a5811578302b
  checksum: 697e2ad63e539a307151f780c81173ad
  seen: an ordinary calibration
  allowed: [good, usable]
- file: d1010.fits
  path: examples/data_example/raw/d1010.fits
  blob: 9031322d4639b16c5bce9b1f7d01359b6147d529
  checksum: eab1956a980b1f560a6a29a69b4a89a7
  seen: an ordinary calibration
  allowed: [good, usable]
  pause_s: 10
- file: d1035.fits
  path: examples/data_example/raw/d1035.fits
  blob: dbd71380f822e9223131d08e51375cd6f9c66a23
  checksum: 4d4af3785912f6ad1860ca5425328880
  seen: an ordinary calibration
  allowed: [good, usable]
- file: d1036.fits
  path: examples/data_example/raw/d1036.fits
  blob: 8370d67f40e9528bf82ed8ea78cf2b8193000898
  checksum: 6f89514fdec53de88f9e316332d304ee
  seen: an ordinary calibration
  allowed: [good, usable]
- file: d1037.fits
  path: examples/data_example/raw/d1037.fits
  blob: f4bd6c847561468387b80c05285bc98b010fd77d
  checksum: c9b0a1685854365d7ced196d19cf531e
  seen: an ordinary calibration
  allowed: [good, usable]
- file: d1047.fits
  path: examples/data_example/raw/d1047.fits
  blob: c72396747e50f4c5207dec80591d072ca691c497
  checksum: 6991f46b3364934d83e2973d009069f4
  seen: keep
  fwhm_px: 7.47
  axis_ratio: 1.11
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
- file: d1048.fits
  path: examples/data_example/raw/d1048.fits
  blob: 2727f53138e057c1a5f8ec46f6b7a6f1dab40801
  checksum: 1d448b43800ce53568246658e94b97fa
  seen: keep
  fwhm_px: 6.59
  axis_ratio: 1.19
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: d1074.fits
  path: examples/data_example/raw/d1074.fits
  blob: c7756420489584347be801c4ce9a74dce7b1fec2
  checksum: 0531e868296482e7048089ba2f477252
  seen: keep
  fwhm_px: 6.4
  axis_ratio: 1.18
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
- file: d1083.fits
  path: examples/data_example/raw/d1083.fits
  blob: 8ab9dd0057eae17b92727555e834ad49ff7ec9d5
  checksum: 74636a8605b1e91c299654b12754f4e5
  seen: keep
  fwhm_px: 8.69
  axis_ratio: 1.1
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light]
