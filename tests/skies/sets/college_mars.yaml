about: Mars in 0.12 s, then a nebula field with heavy dust shadows. No IMAGETYP.
instrument: college telescope, SBIG ST-8
credit:
  repository: https://github.com/karenlmasters/ObservationalAstrophysics
  commit: 8716db01c90887fb8d240165adefc2eb7a239aa9
  licence: none stated
labels: model-labelled
frames:
- file: 1_Mars_120.FIT.gz
  path: RawSBIGImages/1_Mars 120.FIT.gz
  blob: 4c5c8ea76217b47a650d92f37e682e11077446d1
  checksum: f841d9396560653616b6f2fabbb7f0a1
  seen: 'Mars far out of focus: a ring of 50 px'
  must_not_say: [cloud_or_light, flat]
  allowed: [usable, bad]
  must_lead_with: focus
- file: 2_Mars_120.FIT.gz
  path: RawSBIGImages/2_Mars_120.FIT.gz
  blob: d9fdb8e233eadf731c827a14fa84e963c52f4387
  checksum: 8c2c76128bb5820a88894cb3d9d7ee0d
  seen: Mars far out of focus, by accident
  allowed: [usable, bad, cannot_tell]
- file: 3_Mars_120.FIT.gz
  path: RawSBIGImages/3_Mars_120.FIT.gz
  blob: ce27ff0b52928a3ee8ecb63d9974664ec3e5d9bc
  checksum: d736fcca6830ddc6a003e43a6d6de22d
  seen: Mars far out of focus, by accident
  allowed: [usable, bad, cannot_tell]
- file: 4_Mars_120.FIT.gz
  path: RawSBIGImages/4_Mars_120.FIT.gz
  blob: 04319622429c5673d4a5ed6551dcd1c018512a42
  checksum: ed9d24f04d172d03cee9ee43068cdaf4
  seen: Mars far out of focus, by accident
  allowed: [usable, bad, cannot_tell]
- file: 5_Mars_120.FIT.gz
  path: RawSBIGImages/5_Mars_120.FIT.gz
  blob: aa5b8c220945da042aac1a40a1ae37fafa3bcc53
  checksum: c399dbf7fe5b1bcd1a7f034f7198b5c2
  seen: Mars far out of focus, by accident
  allowed: [usable, bad, cannot_tell]
- file: M42_30_1.FIT.gz
  path: RawSBIGImages/M42_30_1.FIT.gz
  blob: ce5ff2345b851852a420796b389ff514233f8325
  checksum: 69162f050c2b5597fd1829cf7d2ecb4d
  seen: wide round stars, dust
  fwhm_px: 13.13
  axis_ratio: 1.09
  check_fwhm: false
  must_not_say: [elongated_or_moved, cloud_or_light, streak]
