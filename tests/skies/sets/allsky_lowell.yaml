about: Clear and overcast skies, compressed with bzip2.
instrument: all-sky camera of the Lowell Discovery Telescope
credit: {repository: 'https://github.com/mommermi/cloudynight', commit: 6fcc72e4844075f65610b5dfb96857e87c507cf6, licence: BSD for the repository; nothing separate
    for the data}
labels: model-labelled
frames:
- file: 003.fits.bz2
  path: example_data/images/003.fits.bz2
  blob: 0bf6614bc3bc9542276e022e2de9759907b59b96
  checksum: 1162d10695dff6ccde4e32696e11e96a
  seen: overcast
  allowed: [usable, bad, cannot_tell]
  must_not_say: [elongated_or_moved, streak, focus, camera_fault]
- file: 014.fits.bz2
  path: example_data/images/014.fits.bz2
  blob: 2511bd2b41d2d1abb465d758d5c7cbc737497a7f
  checksum: 42124f4fafaf7bc8c297be960aa89a27
  seen: overcast
  allowed: [usable, bad, cannot_tell]
  must_not_say: [elongated_or_moved, streak, focus, camera_fault]
- file: 000.fits.bz2
  path: example_data/images/000.fits.bz2
  blob: c4b3316d8c47dee0a6586317f904f29c69f90957
  checksum: b8bb0d4bdf689b0ead536da316d4fd73
  seen: overcast
  allowed: [usable, bad, cannot_tell]
  must_not_say: [elongated_or_moved, streak, focus, camera_fault]
- file: 012.fits.bz2
  path: example_data/images/012.fits.bz2
  blob: 2782daa13530c8f0bcf2dcf10adb84a2a3360e4d
  checksum: a83a41849da9f7e6c953673fa2e5e24b
  seen: overcast
  allowed: [usable, bad, cannot_tell]
  must_not_say: [elongated_or_moved, streak, focus, camera_fault]
- file: 005.fits.bz2
  path: example_data/images/005.fits.bz2
  blob: b1e45c63a3ad9d7a8a6abd119c622e543d65a619
  checksum: a3932a97bc92d8f41ad44956dd46b578
  seen: clear, with the Milky Way and trees
  allowed: [good, usable, cannot_tell]
  must_not_say: [elongated_or_moved, streak, focus, camera_fault, cloud_or_light]
- file: 008.fits.bz2
  path: example_data/images/008.fits.bz2
  blob: a23a10d24dedf2ed835c988e78088e1134884c0a
  checksum: cbd60d7191125f8aea0cbe7ca6594fcb
  seen: clear, with the Milky Way and trees
  allowed: [good, usable, cannot_tell]
  must_not_say: [elongated_or_moved, streak, focus, camera_fault, cloud_or_light]
- file: 007.fits.bz2
  path: example_data/images/007.fits.bz2
  blob: 678cb29fe989b1c91bf0046ae71dab62b536d5ae
  checksum: c4708cb30d44de850ad2cc7ce13d46cf
  seen: overcast
  allowed: [usable, bad, cannot_tell]
  must_not_say: [elongated_or_moved, streak, focus, camera_fault]
- file: 016.fits.bz2
  path: example_data/images/016.fits.bz2
  blob: c75d0c6dd9e00778a86b6f7be19a5cc405c1c439
  checksum: 7566cd0b9aa9960aee9f09e82ecd2fc5
  seen: clear, with the Milky Way and trees
  allowed: [good, usable, cannot_tell]
  must_not_say: [elongated_or_moved, streak, focus, camera_fault, cloud_or_light]
