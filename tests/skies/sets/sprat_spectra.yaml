about: Long-slit spectra of a pair of stars and of a standard.
instrument: Liverpool Telescope, SPRAT
credit: {repository: 'https://github.com/cylammarco/ASPIRED-example', commit: 4c3a01e0f6c4a967748d16abc9f3f94779656706, licence: not checked}
labels: model-labelled
frames:
- file: v_e_20180810_12_1_0_0.fits.gz
  path: data_reduction_101/sprat_LHS6328_Hiltner102_raw/v_e_20180810_12_1_0_0.fits.gz
  blob: 397b2c7b64a29362c4b61c32365917ce8b5a4b0d
  checksum: 6eedd46e4ebbda67ddd00f0ad53a4e40
  seen: a good stellar spectrum
  allowed: [good, usable, cannot_tell]
  must_not_say: [streak, elongated_or_moved, action]
- file: v_e_20180810_12_2_0_0.fits.gz
  path: data_reduction_101/sprat_LHS6328_Hiltner102_raw/v_e_20180810_12_2_0_0.fits.gz
  blob: f0911e9047f119c115bed47fa7be19f0fc9b4bc1
  checksum: 73b1562069a0a68f8f8424b32324358b
  seen: a good stellar spectrum
  allowed: [good, usable, cannot_tell]
  must_not_say: [streak, elongated_or_moved, action]
- file: v_e_20180810_12_3_0_0.fits.gz
  path: data_reduction_101/sprat_LHS6328_Hiltner102_raw/v_e_20180810_12_3_0_0.fits.gz
  blob: 510bc0bcf68bcd3188fb8102800a5368ca7c1f31
  checksum: 43a22f333307f3095dfbfa9a18d03853
  seen: a good stellar spectrum
  allowed: [good, usable, cannot_tell]
  must_not_say: [streak, elongated_or_moved, action]
- file: v_e_20180810_12_4_0_0.fits.gz
  path: data_reduction_101/sprat_LHS6328_Hiltner102_raw/v_e_20180810_12_4_0_0.fits.gz
  blob: 7499fd5de9bc3373c2e29590be4abc66621a3965
  checksum: 4e6e728f578d12f4d3cc376a7933f351
  seen: a good stellar spectrum
  allowed: [good, usable, cannot_tell]
  must_not_say: [streak, elongated_or_moved, action]
- file: v_e_20180810_12_5_0_0.fits.gz
  path: data_reduction_101/sprat_LHS6328_Hiltner102_raw/v_e_20180810_12_5_0_0.fits.gz
  blob: b591e374dffa9c380a4b8b2015ca56012d8ada0c
  checksum: fdb7f5d492bcfd390ebb519555d59a7b
  seen: a good stellar spectrum
  allowed: [good, usable, cannot_tell]
  must_not_say: [streak, elongated_or_moved, action]
- file: v_s_20180810_27_1_0_0.fits.gz
  path: data_reduction_101/sprat_LHS6328_Hiltner102_raw/v_s_20180810_27_1_0_0.fits.gz
  blob: faf487408fcb867d9f3d92d99c3b261357bc0664
  checksum: d4087e1604c96ce88b52a7e0387b4978
  seen: a good stellar spectrum
  allowed: [good, usable, cannot_tell]
  must_not_say: [streak, elongated_or_moved, action]
