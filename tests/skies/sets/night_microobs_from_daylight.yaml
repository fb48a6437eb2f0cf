about: A whole transit of TRES-3 that begins before sunset, with the folder of bad images that came with it. Each read-out,
  also of the darks, has three bright rows in changing places, so shapes are labelled from the pictures.
instrument: MicroObservatory 0.15 m (Ben), unguided
credit:
  repository: https://github.com/kailashchanel/treehacks-2025-backend
  commit: 7b8687fcc59a68e139385c5ed4c790e3a48aa3ac
  licence: not checked
labels: model-labelled
median_fwhm_px: 1.86
max_alerts: 2
frames:
- file: Dark-B-100912041522.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/darks/Dark-B-100912041522.FITS.gz
  blob: 1e852c77564238077ca53b521e01d31c4cffbff1
  checksum: d9cd9883f0604b2e73fd3e04d633b4d6
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Dark-B-100912041814.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/darks/Dark-B-100912041814.FITS.gz
  blob: 338cff9e72f7ce75f5b0061fead00f47d26b4a70
  checksum: e22a13f3e2a8c7c9689f1088f990d261
  seen: an ordinary calibration
  allowed:
  - good
  - usable
  pause_s: 8
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912005856.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912005856.FITS.gz
  blob: 63c9ca6fc166400244a24caac13cdb0135f3c725
  checksum: 071d3b2ec0b011fbbef47a2fdd0fddf3
  seen: the twilight sky saturates every pixel
  allowed:
  - bad
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - dome
  - camera_fault
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912010037.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912010037.FITS.gz
  blob: 9e54f3315db46cfd94f38612db29bf179b720fa9
  checksum: 071d3b2ec0b011fbbef47a2fdd0fddf3
  seen: the twilight sky saturates every pixel
  allowed:
  - bad
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - dome
  - camera_fault
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912010314.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912010314.FITS.gz
  blob: 4983908199408f74f19f56313455d33e99e2ddc6
  checksum: 071d3b2ec0b011fbbef47a2fdd0fddf3
  seen: the twilight sky saturates every pixel
  allowed:
  - bad
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - dome
  - camera_fault
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912010614.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912010614.FITS.gz
  blob: 8c1c385b6bc091174ce1ec82c6fedd1e7775e722
  checksum: 071d3b2ec0b011fbbef47a2fdd0fddf3
  seen: the twilight sky saturates every pixel
  allowed:
  - bad
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - dome
  - camera_fault
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912010914.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912010914.FITS.gz
  blob: 1eacdefa4822013e1cc86dba3b25fc05ec748a4f
  checksum: 071d3b2ec0b011fbbef47a2fdd0fddf3
  seen: the twilight sky saturates every pixel
  allowed:
  - bad
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - dome
  - camera_fault
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912011214.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912011214.FITS.gz
  blob: 117d81c8c94021ce24a364ea13e9658131bb7a87
  checksum: 071d3b2ec0b011fbbef47a2fdd0fddf3
  seen: the twilight sky saturates every pixel
  allowed:
  - bad
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - dome
  - camera_fault
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912011514.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912011514.FITS.gz
  blob: 91d52f5e9cfbfb209ce7d71c7308e738902d3684
  checksum: 071d3b2ec0b011fbbef47a2fdd0fddf3
  seen: the twilight sky saturates every pixel
  allowed:
  - bad
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - dome
  - camera_fault
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912011814.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912011814.FITS.gz
  blob: 0c387f02a54108224c279c03ce34ebb879a52237
  checksum: 071d3b2ec0b011fbbef47a2fdd0fddf3
  seen: the twilight sky saturates every pixel
  allowed:
  - bad
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - dome
  - camera_fault
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912012114.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912012114.FITS.gz
  blob: de9c9e4afa0399c5064167f0700124a670ef2ca4
  checksum: 071d3b2ec0b011fbbef47a2fdd0fddf3
  seen: the twilight sky saturates every pixel
  allowed:
  - bad
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - dome
  - camera_fault
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912012414.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912012414.FITS.gz
  blob: b904b302221c9d7659e9ccc543250b221bd91b67
  checksum: 071d3b2ec0b011fbbef47a2fdd0fddf3
  seen: the twilight sky saturates every pixel
  allowed:
  - bad
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - dome
  - camera_fault
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912012714.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912012714.FITS.gz
  blob: a1b6e3b50033413e0b48c48a5f7fe01747c44e29
  checksum: 071d3b2ec0b011fbbef47a2fdd0fddf3
  seen: the twilight sky saturates every pixel
  allowed:
  - bad
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - dome
  - camera_fault
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912013014.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912013014.FITS.gz
  blob: 3c1a970f86c54ad1b09e94f494cff536fe795a02
  checksum: 071d3b2ec0b011fbbef47a2fdd0fddf3
  seen: the twilight sky saturates every pixel
  allowed:
  - bad
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - dome
  - camera_fault
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912013314.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912013314.FITS.gz
  blob: b9757ec8c268fbfd5a21633f68802b8f3c6b9aa0
  checksum: 071d3b2ec0b011fbbef47a2fdd0fddf3
  seen: the twilight sky saturates every pixel
  allowed:
  - bad
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - dome
  - camera_fault
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912013614.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912013614.FITS.gz
  blob: eb18803c2b9336e40e1549e593f576cfd8c9263d
  checksum: 071d3b2ec0b011fbbef47a2fdd0fddf3
  seen: the twilight sky saturates every pixel
  allowed:
  - bad
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - dome
  - camera_fault
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912013914.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912013914.FITS.gz
  blob: c018135075e5b631002eaff54f8bad02c7734ea7
  checksum: 071d3b2ec0b011fbbef47a2fdd0fddf3
  seen: the twilight sky saturates every pixel
  allowed:
  - bad
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - dome
  - camera_fault
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912014214.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912014214.FITS.gz
  blob: b169eddef17424871a8dd482ad3aa2d2f8b1a9c0
  checksum: 071d3b2ec0b011fbbef47a2fdd0fddf3
  seen: the twilight sky saturates every pixel
  allowed:
  - bad
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - dome
  - camera_fault
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912014514.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912014514.FITS.gz
  blob: 631966c37ce664a8c1bc4d607dd3491fb60a73c9
  checksum: 071d3b2ec0b011fbbef47a2fdd0fddf3
  seen: the twilight sky saturates every pixel
  allowed:
  - bad
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - dome
  - camera_fault
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912014814.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912014814.FITS.gz
  blob: 88b23eb48bb1a0495ae0a85d3ab26c8e191ede93
  checksum: 071d3b2ec0b011fbbef47a2fdd0fddf3
  seen: the twilight sky saturates every pixel
  allowed:
  - bad
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - dome
  - camera_fault
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912015114.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912015114.FITS.gz
  blob: 620cec2f76c2e477a6adce49d8c3b7548fc00157
  checksum: 071d3b2ec0b011fbbef47a2fdd0fddf3
  seen: the twilight sky saturates every pixel
  allowed:
  - bad
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - dome
  - camera_fault
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912015414.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912015414.FITS.gz
  blob: f73243082ac8eaff49d15da483112c0d87c904f8
  checksum: 071d3b2ec0b011fbbef47a2fdd0fddf3
  seen: the twilight sky saturates every pixel
  allowed:
  - bad
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - dome
  - camera_fault
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912015714.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912015714.FITS.gz
  blob: b0039446c573233e3e8bcfd05861f1b6764643a1
  checksum: 8b08323430483dd5ba3581f613df4af5
  seen: the twilight sky saturates every pixel
  allowed:
  - bad
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - dome
  - camera_fault
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912020014.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912020014.FITS.gz
  blob: 79d2fdbdd70f45f8022ef673f9c1b2d528113cca
  checksum: 862a373c63f43b9944e635caf74310ae
  seen: the twilight sky saturates every pixel
  allowed:
  - bad
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - dome
  - camera_fault
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912020314.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912020314.FITS.gz
  blob: 02cc92768531d0aff3af55795a89804ee38406b6
  checksum: 061d43df6da9be5600fe7ab8ea77ed85
  seen: the twilight sky saturates every pixel
  allowed:
  - bad
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - dome
  - camera_fault
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912020614.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912020614.FITS.gz
  blob: 074ebae96f955f3fb0f804ee2ddbe12d73a1f707
  checksum: 277f09ca04c550c847501d47068c3500
  seen: the twilight sky saturates every pixel
  allowed:
  - bad
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - dome
  - camera_fault
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912020914.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912020914.FITS.gz
  blob: b13ed87e0f3babec39ae11ed60a33e965f1d6f62
  checksum: 6ceb6f75de27d99ddb702becdc978b37
  seen: 'twilight: the sky is over ten times as bright as at night, and most stars are lost'
  allowed:
  - usable
  - bad
  must_not_say:
  - cloud_or_light
  - dome
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912021214.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912021214.FITS.gz
  blob: a579abf21752dec1223e6de5cdd819e48e59938e
  checksum: eb2e688957f4c5c84757ff82d095f5c6
  seen: 'twilight: the sky is over ten times as bright as at night, and most stars are lost'
  allowed:
  - usable
  - bad
  must_not_say:
  - cloud_or_light
  - dome
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912021514.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912021514.FITS.gz
  blob: 1ec91691763a783ec596b88b23a1b1a591bfd6a0
  checksum: 5f6144bf9d122c736ffc9c5806abb539
  seen: late twilight
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912021814.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912021814.FITS.gz
  blob: 61b0f48f88b67beb782643fc7334fb9ee93b0c75
  checksum: 30d907513453969840d743aa2183763b
  seen: late twilight
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912022114.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912022114.FITS.gz
  blob: 08f2cf1b924839770330fd45fb9fc95de53d7780
  checksum: cbc1daedddd1c51846b7142c07f20336
  seen: late twilight
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912022414.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912022414.FITS.gz
  blob: 5f7b4c0e13808b904a4d9b20b1442177bbbce76f
  checksum: 40e9ef303f0dcc12821c18fe2882826a
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912022714.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912022714.FITS.gz
  blob: fa98071f00e0a8b708a1de7edf6a111d52e5ce11
  checksum: d887d2d668c1652b4d3dbd812b6bd676
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912023014.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912023014.FITS.gz
  blob: 3da29d448daafd61dd3ac9f5a661f7e95a9e5782
  checksum: d975103c094130e580c8cea688c10dba
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912023313.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912023313.FITS.gz
  blob: 60b45ad1767cc5b904ee41883d5167bdf609ff34
  checksum: 6b13b4e1f4a4e1c8dd93a6dfc0d2190f
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912023614.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912023614.FITS.gz
  blob: 8fd8a71a14555a4e86654a9318b6a792b0268648
  checksum: 6773d3959fb1b8625769c53aae5c8452
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912023914.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912023914.FITS.gz
  blob: 12127ffbe6eaf03b19bb261b1c6d5f30be09a122
  checksum: c7431441a59599b73d84a0f81592cb5d
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912024214.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912024214.FITS.gz
  blob: e9fd59672df990aea7bfa8083cd4da331ffbd067
  checksum: fb71da6a2d6770164d9d6ff9f64c859d
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912024514.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912024514.FITS.gz
  blob: 71912f605f0d9af6afa47a10aaaf1c1df49507dd
  checksum: b86eace255bc1bdbaf029b4fc510e36c
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912024813.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912024813.FITS.gz
  blob: 890bb8af9f0dcb06d8371151f8e8494c5f64e9a5
  checksum: 589d764637f34e9c1172d8e704352fec
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912025114.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912025114.FITS.gz
  blob: 54edd5ba14f445b63ea8d79e39036cf4bbc41a98
  checksum: 34f9f30158cee03106437599aa050ded
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912025414.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912025414.FITS.gz
  blob: 86701448d0ab3b9036b91b4b2be90e1321d1ec65
  checksum: f30ea4e445cad92b053b75ae42363ad5
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912025714.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912025714.FITS.gz
  blob: 1d2dd55ccec7bfbcfb1e29eecd5c7f47943f4a33
  checksum: d7afca726fc2328d07dda74eab4c66de
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912030014.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912030014.FITS.gz
  blob: 408e09b4b468057f7208277d1472c4dfc97ac4c8
  checksum: b33892ddd0f7c0c1f3ac5d1fb2635bee
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912030314.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912030314.FITS.gz
  blob: bb8892a47097fb00972a598d5d185a74a9e6ca23
  checksum: fd358f3ec2a9254b56528287addf329e
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912030614.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912030614.FITS.gz
  blob: 722ca649e053fb01bebb1cecd61ddbd45fe61ebb
  checksum: 2e352b0e6d8fb4ca2a07bca7b5989893
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912030914.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912030914.FITS.gz
  blob: ec62e056389d883045c762bac57bb62ec4397ede
  checksum: 3133fddf8102fad3f9690ab10404fa84
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912031214.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912031214.FITS.gz
  blob: 85391ac6667ae5da23d0b1ad7f3e94d402cced6a
  checksum: 48e2641c007a227ba9414cbc987dac70
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912031514.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912031514.FITS.gz
  blob: 36cd25f9a006f79833e14b24fc37df16cc4431d9
  checksum: 2ce79bc20005770cf6088eb8af3631f1
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912031813.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912031813.FITS.gz
  blob: ae44b2ad31e1c3fddde0628cadf1a2ed29528aa8
  checksum: 9e1c4e99a1a510ba8773d95fa69fdb6e
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912032114.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912032114.FITS.gz
  blob: 2868d6a43423e243e8f1c1a92804201a33a2a038
  checksum: a39deecb23da3eabb148dc040dd8cc8d
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912032414.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912032414.FITS.gz
  blob: d4b74c251966b9fdfdea6c4e04c2d330112ee2dc
  checksum: 6d1cbc493e8c55b6f4d263b5f9c8cc82
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912032714.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912032714.FITS.gz
  blob: 64b77d1d2bd371e8ed4daa0b40501de1d67421f4
  checksum: a38ca756f5ae371efb82570398ea803a
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912033014.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912033014.FITS.gz
  blob: 4c7f70b21017c6c6a5173d6307fa104afb85dce9
  checksum: 2aba12750044c92cedf0ffc06e3716b1
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912033314.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912033314.FITS.gz
  blob: c9009268c309179134d16af3f135afb19aca3abb
  checksum: 9d731e3a0631c9dc434c047cac1f2fbb
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912033614.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912033614.FITS.gz
  blob: cf7675ead29216e40b7574628128db3bcd01baf2
  checksum: 6efd6e9b9cfffc19f8546b7fc62c8ee0
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912033914.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912033914.FITS.gz
  blob: f44915814408ad89b898b776c6dafdbbe6deff4a
  checksum: 9dc5890c1e5521f74e1056c31079f778
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912034214.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912034214.FITS.gz
  blob: aa60de7ce241f42cdd695699ea5ee739528521a9
  checksum: 70f6741261b8fefaa25d2bc5fd4331e5
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912034514.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912034514.FITS.gz
  blob: 791a01210508f82c817cd73983c49276cb541e15
  checksum: c081e30ca8df8834c1359cb47192f301
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912034814.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912034814.FITS.gz
  blob: 0196652a39b3a008e7bddcebca0579ad1648c31c
  checksum: f781e239e45a5e9e824a20260c41c4d1
  seen: thin cloud
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912035114.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912035114.FITS.gz
  blob: c85b9852558b0080f9c6da702154df95b44ba255
  checksum: eb96ee1ace8614e74e87d8ae2f3ea5b9
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912035414.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912035414.FITS.gz
  blob: 18d4c5850096bc58ca16c2281aec7a2a4bcca632
  checksum: a73d8f5bbf70cb6ef58667915183d4d4
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912035713.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912035713.FITS.gz
  blob: 2f063072aee97710cc1ecd6839b682f3af89ed46
  checksum: 5c7d37718c405834cc4b1890301ef729
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912040014.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912040014.FITS.gz
  blob: b4553ef3a2f71725325a73b006a64e2c7712d0f7
  checksum: 8ff14fb75a051903c109926ce4d0371b
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912040314.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912040314.FITS.gz
  blob: 44c61df64c5e8fd8fef2bd5798e5889f350e98aa
  checksum: 2d65b538ae409f09043d0563a92c7473
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912040614.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912040614.FITS.gz
  blob: e3cb3de5809b7a905917d12aea0e81972b67142a
  checksum: ad642ac188ddb095e888df401ce4b87f
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912040914.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912040914.FITS.gz
  blob: b0fc32c187129cec63c92a62e6514ea94d2df577
  checksum: f320db53af80e92c3726f5d25cf09642
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
- file: MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912041214.FITS.gz
  path: exotic_backend/api/static/TRES-3b_20100911/MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912041214.FITS.gz
  blob: 2267e1073f0748cdd9f425a07d8baf03afe2ba0e
  checksum: 5f70bf307c523a7962e0c8b7dc89e200
  seen: 'keep: round stars, and 90 to 100 % of the light'
  allowed:
  - good
  - usable
  must_not_say:
  - streak
