about: TOI 2248 from orbit, 7 s; steady stars. Two fifths of the columns are overscan. Hot pixels grow in number.
instrument: NEOSSat 0.15 m, in orbit
credit:
  repository: https://github.com/jasminehegazy64/finalGPbegad
  commit: 2397bd1a771d3c0182c8b02e7cade7fb7d54eeb7
  licence: not checked
labels: model-labelled
median_fwhm_px: 3.08
max_alerts: 1
frames:
- file: NEOS_SCI_2022001030508.fits
  path: fits2/OG/NEOS_SCI_2022001030508.fits
  blob: 73a3c44e6a4af9a3db9e97a9b4b512920965952b
  checksum: 529a9e4564cc9f4c413637a8ffcdcf47
  seen: keep
  fwhm_px: 3.07
  axis_ratio: 1.11
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001030535.fits
  path: fits2/OG/NEOS_SCI_2022001030535.fits
  blob: e26c17f91c82145803c8f2b99579b9e16a572181
  checksum: 526b9d05e16dce1a3e98944d0c12468b
  seen: keep
  fwhm_px: 3.06
  axis_ratio: 1.11
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001030602.fits
  path: fits2/OG/NEOS_SCI_2022001030602.fits
  blob: 1308f6d6ca2d530e8dec0779ef97adfb15f08593
  checksum: 694d4168e173efad4ee430d22cec73cf
  seen: keep
  fwhm_px: 3.06
  axis_ratio: 1.11
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001030629.fits
  path: fits2/OG/NEOS_SCI_2022001030629.fits
  blob: c6c42749b0b5fce2890183de3a8e8757af320192
  checksum: 5820c05a223afd26302fbaab968f7dc3
  seen: keep
  fwhm_px: 3.06
  axis_ratio: 1.11
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001030656.fits
  path: fits2/OG/NEOS_SCI_2022001030656.fits
  blob: 3ed3c60eb5a0c643f103754ebf2d0adeb98629f1
  checksum: 2e8429dbf929692c8d0929525f1140c1
  seen: keep
  fwhm_px: 3.07
  axis_ratio: 1.11
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001030723.fits
  path: fits2/OG/NEOS_SCI_2022001030723.fits
  blob: d2d7e6ec6238fd1bf78b404b7ab8abe549c84a64
  checksum: 8f6a7812e4c04d9e8330a91d057c315e
  seen: keep
  fwhm_px: 3.07
  axis_ratio: 1.12
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001030750.fits
  path: fits2/OG/NEOS_SCI_2022001030750.fits
  blob: 5ae36d9bbd5b2f0ce8d7547f18a90a7ad4634ad1
  checksum: 024255ef3a9fe1a5c8bab6a8fb8eb23a
  seen: keep
  fwhm_px: 3.08
  axis_ratio: 1.11
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001030817.fits
  path: fits2/OG/NEOS_SCI_2022001030817.fits
  blob: db7da7e3c1592be8f34bb1f83a4d5ef9defe380c
  checksum: 5364a5b41002863a209add65863f7ec7
  seen: keep
  fwhm_px: 3.08
  axis_ratio: 1.1
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001030844.fits
  path: fits2/OG/NEOS_SCI_2022001030844.fits
  blob: fdce614e6392677575db86fbaecd6ce21eb3becc
  checksum: 0152d1d400d5965e50005203aee1229c
  seen: keep
  fwhm_px: 3.07
  axis_ratio: 1.1
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001030911.fits
  path: fits2/OG/NEOS_SCI_2022001030911.fits
  blob: b551fd6bfc35e45ebc153dc13b3aee6bd593e85e
  checksum: a638c7b5c8517be6fe31d6a0020117f0
  seen: keep
  fwhm_px: 3.08
  axis_ratio: 1.11
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001030938.fits
  path: fits2/OG/NEOS_SCI_2022001030938.fits
  blob: b9a9eff7a006adc26da094430ff3e7f94217317c
  checksum: 830234def96c03029ccba5776ff90909
  seen: keep
  fwhm_px: 3.07
  axis_ratio: 1.1
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001031005.fits
  path: fits2/OG/NEOS_SCI_2022001031005.fits
  blob: 961dedb41c312986083370c7575c0d71c07dfcb4
  checksum: 8ba2eb1994881ffb782f3f4df18d9611
  seen: keep
  fwhm_px: 3.07
  axis_ratio: 1.1
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001031032.fits
  path: fits2/OG/NEOS_SCI_2022001031032.fits
  blob: 9ae33e86d7e72a8781556f7e648a9824b1d5e8e0
  checksum: 19180ecde9ce6d72efe1f176f6658fd4
  seen: keep
  fwhm_px: 3.08
  axis_ratio: 1.11
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001031059.fits
  path: fits2/OG/NEOS_SCI_2022001031059.fits
  blob: a77215eba8a7c08e566f9fcc9629802af0c6e8d9
  checksum: 38b95235a22c5c3bce1750b4d13c7950
  seen: keep
  fwhm_px: 3.08
  axis_ratio: 1.11
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001031126.fits
  path: fits2/OG/NEOS_SCI_2022001031126.fits
  blob: 846884b62453da811f3727774eb91f40db1ed3ca
  checksum: 892da6d3f54274f351c350ea0c08f19d
  seen: keep
  fwhm_px: 3.1
  axis_ratio: 1.11
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001031153.fits
  path: fits2/OG/NEOS_SCI_2022001031153.fits
  blob: 321d3fd792ac58978b8698f760971570c60a8e53
  checksum: 38d4da56f34d5c1995ce095212801d08
  seen: keep
  fwhm_px: 3.08
  axis_ratio: 1.11
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001031220.fits
  path: fits2/OG/NEOS_SCI_2022001031220.fits
  blob: cd620253fc1efba7a3d1f03d47214e2dc8f16694
  checksum: 7bb37cefcd2132ed8a00421538b61b4f
  seen: keep
  fwhm_px: 3.09
  axis_ratio: 1.11
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001031247.fits
  path: fits2/OG/NEOS_SCI_2022001031247.fits
  blob: 7fca7f0d9a4f37d72347f86a37a87d8b8a4c5372
  checksum: 7f4ce0b66c98790b5a1d99ecd21e50e9
  seen: keep
  fwhm_px: 3.07
  axis_ratio: 1.11
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001031314.fits
  path: fits2/OG/NEOS_SCI_2022001031314.fits
  blob: dd55721dadd08ba8f200b8105fbe24bb87521df8
  checksum: 55e494702a96adc9bd04385d78a1f9c0
  seen: keep
  fwhm_px: 3.08
  axis_ratio: 1.1
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001031341.fits
  path: fits2/OG/NEOS_SCI_2022001031341.fits
  blob: d068db0fcc532f33c48931f2a843455007a172b8
  checksum: eda58c77064ac0cd46ead98d41749872
  seen: keep
  fwhm_px: 3.09
  axis_ratio: 1.1
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001031408.fits
  path: fits2/OG/NEOS_SCI_2022001031408.fits
  blob: 79659c52bd1ffe7ede6fdf2558c4d5176abc571c
  checksum: aa03268279de71d2dd7ed4e49fb8528e
  seen: keep
  fwhm_px: 3.08
  axis_ratio: 1.1
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001031435.fits
  path: fits2/OG/NEOS_SCI_2022001031435.fits
  blob: 7538a5efe23387f2e7de50105b5bf9f1a1179189
  checksum: dc811ae0184fc9b69c5554ee2e440e08
  seen: keep
  fwhm_px: 3.09
  axis_ratio: 1.11
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001031502.fits
  path: fits2/OG/NEOS_SCI_2022001031502.fits
  blob: 7c4d75ae3ea8cf8b67e4cc9b56bd5ea70eac6281
  checksum: bdf4cb1ff7ff473a3f653ccced6527a2
  seen: keep
  fwhm_px: 3.09
  axis_ratio: 1.11
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001031529.fits
  path: fits2/OG/NEOS_SCI_2022001031529.fits
  blob: f751eee6a43ccd5dcd5396b34e3f37cab192d0e7
  checksum: 6d2bf5157076a668c1f47646bf656ed9
  seen: keep
  fwhm_px: 3.09
  axis_ratio: 1.1
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001031556.fits
  path: fits2/OG/NEOS_SCI_2022001031556.fits
  blob: 3d3e32c519cacd44066759c20437025a57ba1874
  checksum: 6ab9f6bb81b82414eedaae71826d92a5
  seen: keep
  fwhm_px: 3.07
  axis_ratio: 1.1
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001031623.fits
  path: fits2/OG/NEOS_SCI_2022001031623.fits
  blob: d933eb7aa2aadd82156fdce7181b374709c14c9b
  checksum: f53501075d462f7d27e7107ec72dcca0
  seen: keep
  fwhm_px: 3.09
  axis_ratio: 1.11
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001031650.fits
  path: fits2/OG/NEOS_SCI_2022001031650.fits
  blob: 6c451bb3808de8d8b9d061b68c881a84c6043f4d
  checksum: ab7d87378f08bde9cf8b7608d2e49f0e
  seen: keep
  fwhm_px: 3.09
  axis_ratio: 1.11
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001031717.fits
  path: fits2/OG/NEOS_SCI_2022001031717.fits
  blob: af585eea856f55f3743f3eedac80fe1a3958c87f
  checksum: ada5370809cd562a94f271b6d526adeb
  seen: keep
  fwhm_px: 3.09
  axis_ratio: 1.1
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001031744.fits
  path: fits2/OG/NEOS_SCI_2022001031744.fits
  blob: 76dbe16ef1e8fa60dd5787694ad83952309abff1
  checksum: e71bbfb53b6a5f551a646b8342cc2966
  seen: keep
  fwhm_px: 3.11
  axis_ratio: 1.11
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001031811.fits
  path: fits2/OG/NEOS_SCI_2022001031811.fits
  blob: 588ca4dc9c7957c54403419132449d51a7300c0e
  checksum: 91446b46f0157fdae6d73a7375e2d82a
  seen: keep
  fwhm_px: 3.08
  axis_ratio: 1.11
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001031838.fits
  path: fits2/OG/NEOS_SCI_2022001031838.fits
  blob: db59f294ad4198e2d71a6403a701b30285a371db
  checksum: 06afeb07ab3fe3e7417c329173455424
  seen: keep
  fwhm_px: 3.09
  axis_ratio: 1.1
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001031905.fits
  path: fits2/OG/NEOS_SCI_2022001031905.fits
  blob: eaa311f34ce14743d3ed6d890089f0672ff244b6
  checksum: e6384efe15a58714cf6dbe62c017df24
  seen: keep
  fwhm_px: 3.08
  axis_ratio: 1.1
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001031932.fits
  path: fits2/OG/NEOS_SCI_2022001031932.fits
  blob: fc91eb2c2b58ca1922eca52d323fc2da99b26d5f
  checksum: 5a0fe9aaf93b11c30e34820ee9d7b9c5
  seen: keep
  fwhm_px: 3.1
  axis_ratio: 1.11
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001031959.fits
  path: fits2/OG/NEOS_SCI_2022001031959.fits
  blob: e1e427a44e69748f7aa00e6b506cae049ddb7f89
  checksum: 849c6e1ca2a85be9144d8e965770c07e
  seen: keep
  fwhm_px: 3.09
  axis_ratio: 1.1
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001032026.fits
  path: fits2/OG/NEOS_SCI_2022001032026.fits
  blob: f42df0866a5b964ec64a36cfad63b74bb81c4287
  checksum: f47d305b6b88b6c69585887bf08c174a
  seen: keep
  fwhm_px: 3.08
  axis_ratio: 1.11
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
- file: NEOS_SCI_2022001032053.fits
  path: fits2/OG/NEOS_SCI_2022001032053.fits
  blob: ce16b6044f6958808039f110a16d6195a9e10f79
  checksum: 6d56fbf436eae3279367f708a1f4cfd1
  seen: keep
  fwhm_px: 3.1
  axis_ratio: 1.11
  allowed: [good, usable]
  must_not_say: [action, cloud_or_light, dome]
