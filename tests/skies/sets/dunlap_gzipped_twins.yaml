about: Two sharp frames with a dark and a flat for each. The gzipped copy of each file and a normalised master flat are left
  out here.
instrument: Dunlap Institute 0.5 m, Apogee, binned
credit:
  repository: https://github.com/Andromedanita/AST326
  commit: 900cee266f2faf3e4db491968ea05e4e1f5272f4
  licence: not checked
labels: model-labelled
frames:
- file: Dark-S001-R003-C003-B2.fts
  path: Lab3/NGC7331/Dark-S001-R003-C003-B2.fts
  blob: 8b3417fc58e468f706dd1ce6a3dc9357f72506a2
  checksum: de10a7abf4e044eaa67bb4e778a65aa9
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Dark-S001-R001-C001-B2.fts
  path: Lab3/asteroid-30-urania/Dark-S001-R001-C001-B2.fts
  blob: d153347192dde79b6916af1aec47879a72eb2dec
  checksum: 3a297587c2813f88f8fe1493f5cda07a
  seen: an ordinary calibration
  allowed:
  - good
  - usable
  pause_s: 8
- file: AutoFlat-Dusk-r-Bin2-001.fts
  path: Lab3/asteroid-30-urania/AutoFlat-Dusk-r-Bin2-001.fts
  blob: fd703df1feb5ebdb3b62a70601143c300458683b
  checksum: 65057c2405396dc8bc8efab37035bc2f
  seen: an ordinary calibration
  allowed:
  - good
  - usable
  pause_s: 8
- file: NGC7331-S001-R001-C001-r.fts
  path: Lab3/NGC7331/NGC7331-S001-R001-C001-r.fts
  blob: 8820315d6140f986827515fd57ee2a00ffeeeaf7
  checksum: 0e39a96812e2681463a26fe7fd5f7356
  seen: sharp and round
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
  - action
- file: 30Urania-S001-R001-C001-r.fts
  path: Lab3/asteroid-30-urania/30Urania-S001-R001-C001-r.fts
  blob: dd9d36fb8d4cf68683e8dc00834a1d1ea0699b38
  checksum: 83cef6f8b9ab496d2cf8b6d395d968f6
  seen: sharp and round
  allowed:
  - good
  - usable
  must_not_say:
  - cloud_or_light
  - action
