about: The background rises from 4300 ADU to saturation, as at dawn.
instrument: NEOSSat 0.15 m, in orbit
credit:
  repository: https://github.com/ameliebarsoum/NEOSSAT_Image_Processor
  commit: 32d5d2e40118a3465505211f232dd6573d341b3a
  licence: none stated
labels: model-labelled
frames:
- file: NEOS_SCI_2023311005808.fits
  path: n1fits/mission/image/fits_cleaner/data/images/ASTRO/2023/311/NEOS_SCI_2023311005808.fits
  blob: 60d544017708204ca3cb22ebc1162aac5ebc4a02
  checksum: a01f5d20b87c727f3031b9524ab98d2a
  seen: 'keep: among the best of the night'
  fwhm_px: 1.95
  axis_ratio: 1.16
  relative_flux: 0.99
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
  check_fwhm: false
- file: NEOS_SCI_2023311010022.fits
  path: n1fits/mission/image/fits_cleaner/data/images/ASTRO/2023/311/NEOS_SCI_2023311010022.fits
  blob: 0b06ff0906f1f1f0f36393d7ea074bcc994f5714
  checksum: 083f01b10c0fa6add126ade214cf3dae
  seen: 'keep: among the best of the night'
  fwhm_px: 1.9
  axis_ratio: 1.2
  relative_flux: 0.98
  allowed: [good, usable]
  must_not_say: [action]
  check_fwhm: false
- file: NEOS_SCI_2023311010236.fits
  path: n1fits/mission/image/fits_cleaner/data/images/ASTRO/2023/311/NEOS_SCI_2023311010236.fits
  blob: bff8a2b01062b1127e295c01b6e967b5cbd84a97
  checksum: 60f54eaff51b758f328c6a9af1fb1aa7
  seen: 'keep: among the best of the night'
  fwhm_px: 1.91
  axis_ratio: 1.2
  relative_flux: 1.0
  allowed: [good, usable]
  must_not_say: [cloud_or_light, action]
  check_fwhm: false
- file: NEOS_SCI_2023311010450.fits
  path: n1fits/mission/image/fits_cleaner/data/images/ASTRO/2023/311/NEOS_SCI_2023311010450.fits
  blob: 4a3014790046edee697b9809ddeb195a8acb223c
  checksum: a11c89e983e9f58fc4ce15d2d3119ea0
  seen: the background rises
- file: NEOS_SCI_2023311010704.fits
  path: n1fits/mission/image/fits_cleaner/data/images/ASTRO/2023/311/NEOS_SCI_2023311010704.fits
  blob: 1cdda7ac5a0ea6ba1a6fb9d2032a8ae8d5c9558a
  checksum: 6fc057f28539a13b31b57e3ba673e2b4
  seen: the background rises
- file: NEOS_SCI_2023311010918.fits
  path: n1fits/mission/image/fits_cleaner/data/images/ASTRO/2023/311/NEOS_SCI_2023311010918.fits
  blob: affa2225ad61157d5e2b0a82fc2f8a138598c2ed
  checksum: 1df6a97dca202dce070cbcbfca7ad339
  seen: the background rises
- file: NEOS_SCI_2023311011132.fits
  path: n1fits/mission/image/fits_cleaner/data/images/ASTRO/2023/311/NEOS_SCI_2023311011132.fits
  blob: 7cafe31df89638e718ffa96fd037e33c9a36c1fe
  checksum: 8d51d54d666b975e90215fff60b73eca
  seen: the background rises
- file: NEOS_SCI_2023311011346.fits
  path: n1fits/mission/image/fits_cleaner/data/images/ASTRO/2023/311/NEOS_SCI_2023311011346.fits
  blob: 2a9e9c2ba0b43d4cd6a7e6263d3a50b4a92ae935
  checksum: 28bd1b9a64ee09cfd80945b13a16a457
  seen: the background rises
- file: NEOS_SCI_2023311011600.fits
  path: n1fits/mission/image/fits_cleaner/data/images/ASTRO/2023/311/NEOS_SCI_2023311011600.fits
  blob: 1d301ebcf32927224a93fc09c8bee4113270da83
  checksum: f9ba1407fb97eae57dab6cd00e3370b2
  seen: 'reject: ten times the background of the start, or more'
  allowed: [usable, bad]
- file: NEOS_SCI_2023311011814.fits
  path: n1fits/mission/image/fits_cleaner/data/images/ASTRO/2023/311/NEOS_SCI_2023311011814.fits
  blob: 972f901432d04bc8228fcdd106968df48bc8205d
  checksum: d479d6bc3906654e4fbd2179d8fdaef1
  seen: 'reject: ten times the background of the start, or more'
  allowed: [usable, bad]
- file: NEOS_SCI_2023311012028.fits
  path: n1fits/mission/image/fits_cleaner/data/images/ASTRO/2023/311/NEOS_SCI_2023311012028.fits
  blob: f2032161bd42f662afb511c18709abfe450f8a41
  checksum: 9bae3649fa5ac4be2af4ee5c3c4d9d38
  seen: 'reject: ten times the background of the start, or more'
  allowed: [usable, bad]
- file: NEOS_SCI_2023311012242.fits
  path: n1fits/mission/image/fits_cleaner/data/images/ASTRO/2023/311/NEOS_SCI_2023311012242.fits
  blob: aa414768a00a9232ba9bd8b65080da1a679a6d5e
  checksum: ce77d0736c9e9c10bd87d44867d18773
  seen: 'reject: ten times the background of the start, or more'
  allowed: [usable, bad]
- file: NEOS_SCI_2023311012456.fits
  path: n1fits/mission/image/fits_cleaner/data/images/ASTRO/2023/311/NEOS_SCI_2023311012456.fits
  blob: 8c0a9499e5b52b01b28ebee86974d7446e05756b
  checksum: dc218209dc0f66ad6660e12c95cc8d72
  seen: 'reject: saturated all over'
  allowed: [usable, bad]
