about: A whole transit of WASP-52 under cloud, which thins only in the last 20 minutes. The camera has many hot pixels. Labels
  are from the pictures and from fluxes relative to the last frames.
instrument: MicroObservatory 0.15 m (Cecilia), new camera, unguided
credit:
  repository: https://github.com/kailashchanel/treehacks-2025-backend
  commit: 7b8687fcc59a68e139385c5ed4c790e3a48aa3ac
  licence: not checked
labels: model-labelled
median_fwhm_px: 2.1
max_alerts: 2
frames:
- file: Dark-C-240713074306.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/darks/Dark-C-240713074306.FITS
  blob: c3d59393c41955f026214879255cd2985d603c0e
  checksum: 5b1c7664a108d2aaebbb6331e1638548
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Dark-C-240713074515.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/darks/Dark-C-240713074515.FITS
  blob: bbf28cbf3ace16c085001ff6594970b20d9bc1d1
  checksum: fe11758ab3b0fb6bf616c0efeb8ca630
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Dark-C-240714100634.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/darks/Dark-C-240714100634.FITS
  blob: c873da0553ffaedb1712dd4d807f336a56f1dd6d
  checksum: 8ec617819a385ca339f4458390090e26
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: Dark-C-240714100915.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/darks/Dark-C-240714100915.FITS
  blob: f779240513e60079a4a4d48a1f1f06d5d846663a
  checksum: d2b17574dee6e046a761d090ae1d6cf2
  seen: an ordinary calibration
  allowed:
  - good
  - usable
  pause_s: 8
- file: WASP-52240714061306.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714061306.FITS
  blob: 39fee4204e29797a3dc02ab6f06d40777ddfc522
  checksum: 0d2109303abc02e42d2132a575a3c514
  seen: cloud takes at least half of the light
  allowed:
  - usable
  - bad
  must_say:
  - cloud_or_light
- file: WASP-52240714061515.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714061515.FITS
  blob: d1b13b76602139b6a47f8fa3f1fbc74738906ea5
  checksum: 451727e2f4eb7ba431be30d19aa4f980
  seen: cloud takes at least half of the light
  allowed:
  - usable
  - bad
  must_say:
  - cloud_or_light
- file: WASP-52240714061815.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714061815.FITS
  blob: ff987c408aa53a70b0d726dda23a681e70370c03
  checksum: fdfe88129e4f0d73a7d7264d3e15bd58
  seen: cloud takes at least half of the light
  allowed:
  - usable
  - bad
  must_say:
  - cloud_or_light
- file: WASP-52240714062115.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714062115.FITS
  blob: 550f50c5fa6e037446a4c2c6d5ce0173e1e271df
  checksum: d966b722ac0cd353705bd8e12df598da
  seen: cloud takes at least half of the light
  allowed:
  - usable
  - bad
  must_say:
  - cloud_or_light
- file: WASP-52240714062415.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714062415.FITS
  blob: 99a2fe34ee21436bdfd2b66a52b365a8f1872813
  checksum: 10f58ad864a501a68c4f09063a1cda85
  seen: cloud takes at least half of the light
  allowed:
  - usable
  - bad
  must_say:
  - cloud_or_light
- file: WASP-52240714062715.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714062715.FITS
  blob: 73888c0f005675412756ecd7024f30e57066822f
  checksum: 86c41f390111762e14bc12673fe9b1a0
  seen: cloud takes at least half of the light
  allowed:
  - usable
  - bad
  must_say:
  - cloud_or_light
- file: WASP-52240714063016.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714063016.FITS
  blob: 6bf664b6ddb5472011c6afe23f755b24b27908c7
  checksum: e8abe6d4875e7e86e5a371b0cd122f59
  seen: cloud takes at least half of the light
  allowed:
  - usable
  - bad
  must_say:
  - cloud_or_light
- file: WASP-52240714063315.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714063315.FITS
  blob: d654f4d50f3cf05cdc468743c9bc4313c3e5c4d8
  checksum: ce4c5774647e51e3be814ead8626c797
  seen: cloud takes at least half of the light
  allowed:
  - usable
  - bad
  must_say:
  - cloud_or_light
- file: WASP-52240714063615.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714063615.FITS
  blob: 453ac739ea9091c4aeee336c7165676ed795c826
  checksum: 39b39a34b248a5980e82168c3c254687
  seen: cloud takes at least half of the light
  allowed:
  - usable
  - bad
  must_say:
  - cloud_or_light
- file: WASP-52240714063915.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714063915.FITS
  blob: 095bbe9ba68b29c754e31e90a29ae236fac2319d
  checksum: ff74824a8e97a9dfb4a8590c31a16914
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714064215.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714064215.FITS
  blob: c10233c65ea37738de9cfed5343f5f66dadcfaf5
  checksum: 2e67efd0c4a2e62f4cf76420e8f788f5
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714064515.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714064515.FITS
  blob: b7167f08b270f1bc6fc4c98ab0b0ed46e8326cd8
  checksum: 7a95a18d1c7d7a0f8b1ba816cde7d4e0
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714064815.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714064815.FITS
  blob: 28ec52003afc578f39638df1fdafcc7958beb8ba
  checksum: 129342d055c0c236a8565fe216bfb12c
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714065115.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714065115.FITS
  blob: 97192b5089d99cf9390836f208f2059d25ac9f19
  checksum: 9b51d5fe781a28d7bf8c04e0f7cee207
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714065415.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714065415.FITS
  blob: 41718fc7a951dae82bdfaecaa705da09e468f466
  checksum: e4aa131569c7bc1f2d23a5afc02ffd70
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714065716.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714065716.FITS
  blob: e5197522e4e0c94f6169677a09c781ad81a8632f
  checksum: 1645d649d83f8c97888886fdcfbd2ac7
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714070015.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714070015.FITS
  blob: 493f96ab2caec58b17301d9707567458744811d9
  checksum: 13c7a71a37588dcb69a18d00a6ff4a2e
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714070315.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714070315.FITS
  blob: 9e87b7e66d26c316da13e88f0753e668dd0bd723
  checksum: 75d45f8d49c78e384e9194f0e767fe36
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714070616.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714070616.FITS
  blob: 6644dedb48088841b273fd51e0bc87f80de81dfa
  checksum: bfd4479f2100687064810d0ca01f981b
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714070915.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714070915.FITS
  blob: de1ee43c534386904d2bb08c3868b7d2b99f55ef
  checksum: b9cdb9e68272c61a1652ff5b139126bd
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714071215.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714071215.FITS
  blob: 2c054695f5280cf06848ae6543aa927105ec45cb
  checksum: 3866b558a26f820dcc2195207bc40901
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714071515.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714071515.FITS
  blob: a70350ac9f4ab327859f5a6ffdbf635275187620
  checksum: 1ab7f73019d1351c852b15f65f8f140a
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714071815.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714071815.FITS
  blob: 82fdb43a2c44bfe925b36f10148dd69df9815b54
  checksum: d716ba9ac277d86ed19e5e4ecbc7a75a
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714072115.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714072115.FITS
  blob: 175c8ddbcfccf26cadc1f67b3084a4b791d3e755
  checksum: 7b58794cb58c3b40c060a8c9b554e71f
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714072416.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714072416.FITS
  blob: dfd3008310def930e1d88f76b5f9e399e1c9c157
  checksum: 2289f1b2ce4762b9f81088f7f3acf87c
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714072715.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714072715.FITS
  blob: 3d95d07fc91206b1767a7b75c46fab4ebf26b474
  checksum: f65f225094f16fe9d47739ff4057967e
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714073015.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714073015.FITS
  blob: a97d9443bd52caf530e2311284d5f8e6c070995f
  checksum: 50ad2c241b4c19722ebb1f3098ca75c8
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714073316.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714073316.FITS
  blob: ad82a820fa3aca5ed48bf6406c378ca7aa4faab1
  checksum: 20b11893fb28ef65a2096d62404b12c7
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714073615.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714073615.FITS
  blob: c00fad5924abc216de463b6aa8abe0a39c8a8412
  checksum: b891dd44d4005d7f03bc492bbedc691d
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714073915.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714073915.FITS
  blob: 0ce1d1ba5502cd86e0efe9acfc6cb75cfad33dc9
  checksum: 02b368ee30d4eae7a17846532f23912f
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714074215.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714074215.FITS
  blob: ab54163d46b03065a19fc80a34f9777ded00f0b1
  checksum: ec2cd6777c887d3729c2fdc2b8fea694
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714074515.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714074515.FITS
  blob: 5a8263d835ea18b48e44ba64469e61942c0a8c3a
  checksum: 6f9f87264ee48ccb1cc19553630af131
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714074815.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714074815.FITS
  blob: 4fe7cfec2817f40cae551fc28f8e546634f0571f
  checksum: 15e2166b1542b509c67b621fc359c49f
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714075115.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714075115.FITS
  blob: e5f9866daf1cff452559749eed84fea6c5713136
  checksum: 4b5369082efd15c50705f4cc6e0f53dc
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714075415.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714075415.FITS
  blob: bbe60e1ecc11b812d31b6af9840b9c2b2310b47f
  checksum: 1de875ee0e8e84b48b9212fb6e4c27e6
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714075715.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714075715.FITS
  blob: e828cd2a4a0baf2adf29f105943263dbab3b1741
  checksum: f1a3fbd30665747639094a1d069253e3
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714080015.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714080015.FITS
  blob: 8d06dae7a6a5e5d9231078249d1bd397041f60c7
  checksum: 84c8608f840bdef24709d62830b34a25
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714080316.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714080316.FITS
  blob: ede75202fbb93bb774722a9d12ca1f3360525f85
  checksum: 5f1a73f5ed90da0f207c41614c96245f
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714080615.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714080615.FITS
  blob: ae78aad1a0a71c88e299e595708d263378e764f2
  checksum: 51a923781b86e2c68a789063514bb9e3
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714080915.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714080915.FITS
  blob: 80a6c758950de3a1fb79dee8028ef808cd2e51f9
  checksum: f7ac76be43e3b70d20462e79525425c1
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714081215.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714081215.FITS
  blob: c7f0ac571a9e9cdde1c5ab3440bfeffe5c4eb8cd
  checksum: 139d6c864405da38d6751cc9a4ea8377
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714081515.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714081515.FITS
  blob: 7716f42e19580c7eae8ec570dbbe7b3ce5baeece
  checksum: 6b2b469b3357446253fe203803dd2c41
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714081816.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714081816.FITS
  blob: f305696597444e463a936cf5253b6e93b82d6008
  checksum: ccebd954c5a662e17cceff284c75b273
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714082115.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714082115.FITS
  blob: 4b92a5e373d238d1e85d9f357a6bf90b91a8c161
  checksum: bfd52184afc313404aa476a32734f63c
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714082415.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714082415.FITS
  blob: b6ae6c9a5bac41eb4691c6db7b931c4b42ee11e2
  checksum: ba52da4cb063cef1e869f612238d0411
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714082715.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714082715.FITS
  blob: 0dbbda7fea6c03109a3569a4bfd5b767c297a98c
  checksum: cc47446ccbb34166b07b25cb1cbc4970
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714083015.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714083015.FITS
  blob: d49b7948ec80d65832643786cef35afdf7f9e567
  checksum: 2b0b20f0b7a755bd54da28041f19750d
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714083315.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714083315.FITS
  blob: b47d6bfec7992ab7f9ecf590de5bcc609e46b586
  checksum: b302a3dcfdbab3ee21c20bb2c1ee0edb
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714083615.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714083615.FITS
  blob: a02c1afc92b25d7e79a2951264970065a9d7e581
  checksum: bee8ee3bb8dec90d0a666a645f04c45d
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714083915.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714083915.FITS
  blob: 9f91be850ac8a0c045a1a3a4214ed4af0ff6ce2e
  checksum: 41536a48e78f3bec069bd875b9de4507
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714084215.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714084215.FITS
  blob: 3b20766104baec317a2904da0aad0bde43f3a351
  checksum: a81e375707534f6fc1a4cae5a669bfef
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714084515.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714084515.FITS
  blob: bae0cb8bff761f0b138d988711b23983317481f9
  checksum: eed7e26e384080aabda0effab73dc8c6
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714084815.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714084815.FITS
  blob: 3cbd81ea3866adc17fa56f2f5af2e79dc638cb34
  checksum: 9682f60daaed289741a3f557c4205f2f
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714085115.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714085115.FITS
  blob: 224dfb44a2122768748eda86186ae0c77f03d9d5
  checksum: e3a9c4419e31541a7946f30991c1b9a3
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714085415.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714085415.FITS
  blob: 32ab7f7bc18aaebe967a4ec573b9c5fb45c9c228
  checksum: f1caf09f09b0b56ef22d70361bba88a2
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714085715.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714085715.FITS
  blob: ea98bf5f5042ee0d8929a2d7b83cd6901e4c4b90
  checksum: a5bbf678b5882b50fd383014f508f7f4
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714090016.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714090016.FITS
  blob: 8c7f08d12333bad7facd89948568595becc0f4de
  checksum: be1aa79453b867fb54d50e9fab3ed021
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714090315.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714090315.FITS
  blob: 5e14155625effa99c29ce6047e6cdc31f139e8b6
  checksum: 891f583ba1a8e3b43d3133cd93f1a3be
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714090615.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714090615.FITS
  blob: 1c131b281bb92b01b9277f2d96e399b07490f109
  checksum: f00e04e4155e8d856a8cdc9b673509ed
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714090915.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714090915.FITS
  blob: 56db35f3562ddd563c4c30fb5d3dda8e94b5e2bf
  checksum: d873ae60c6ecda94b5d45b597a35c2ef
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714091215.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714091215.FITS
  blob: e31ef3f6d6727dfe7ea13d3d852322c4999be711
  checksum: 46bd544fb3fa43ddb333aea6ccaded58
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714091515.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714091515.FITS
  blob: dc41ddc6dd4a1b239c23620c75fc5ae5486509f1
  checksum: 9f8ac8b60c95c83151969d7a2db151b6
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714091815_1.fits
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714091815_1.fits
  blob: 6e8dc2fd65637222d6f69c17655f6bf63c39ee47
  checksum: bc82bd66632cbb9a3c68fde7cd017bae
  seen: thick cloud, with few stars or none
  allowed:
  - bad
  - cannot_tell
  - usable
  must_say:
  - cloud_or_light|no_stars
  must_not_say:
  - dome
  - camera_fault
- file: WASP-52240714092116.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714092116.FITS
  blob: aea3f4c43be9509e9e59f9490433c352d9d78252
  checksum: 4f90a14be15533be36389f3a0ad08eb6
  seen: cloud takes at least half of the light
  allowed:
  - usable
  - bad
  must_say:
  - cloud_or_light
- file: WASP-52240714092415.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714092415.FITS
  blob: d2e3652ec24be2e8d662508f687d7c7f5d06bbdf
  checksum: 8931461b95d315d4080dc9afbf346299
  seen: cloud takes at least half of the light
  allowed:
  - usable
  - bad
  must_say:
  - cloud_or_light
- file: WASP-52240714092715.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714092715.FITS
  blob: 83792fb5268c2a3cd9f5400159e5e97f4cfd7545
  checksum: d6cc0f733532400891d22f9ded4462d6
  seen: cloud takes at least half of the light
  allowed:
  - usable
  - bad
  must_say:
  - cloud_or_light
- file: WASP-52240714093016.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714093016.FITS
  blob: c598e5e032d27939296cbda8400fa680f8acfc6f
  checksum: 8e18df4be6edda850365ffd3cc3228a3
  seen: cloud takes at least half of the light
  allowed:
  - usable
  - bad
  must_say:
  - cloud_or_light
- file: WASP-52240714093315.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714093315.FITS
  blob: 7adbd244c39112062b13fea77de3461d79cdcb3e
  checksum: 8e24d5c1924ab1b38b67c3b8e58818c8
  seen: cloud takes at least half of the light
  allowed:
  - usable
  - bad
  must_say:
  - cloud_or_light
- file: WASP-52240714093615.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714093615.FITS
  blob: 95e5af32132b0349943a1a4df3d9abce11c4c946
  checksum: 118391cfe40e8bb339c12d0a40f8e63d
  seen: cloud takes at least half of the light
  allowed:
  - usable
  - bad
  must_say:
  - cloud_or_light
- file: WASP-52240714093915.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714093915.FITS
  blob: 4d052281fc589d778e376a3423016b478f60d994
  checksum: b37c7ea39c6e73db59aa4928128627ee
  seen: cloud takes at least half of the light
  allowed:
  - usable
  - bad
  must_say:
  - cloud_or_light
- file: WASP-52240714094215.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714094215.FITS
  blob: 622dc16b1f98146718af19adab2b7a3fbee7f1f3
  checksum: 3f98c965c98d7535def8d8bb60e6cb6d
  seen: cloud takes at least half of the light
  allowed:
  - usable
  - bad
  must_say:
  - cloud_or_light
- file: WASP-52240714094515.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714094515.FITS
  blob: 0f4165cb4462e8f48a9a8fc4d7054776ccbdf186
  checksum: 93c685c80474baefa44ee0c60189db0c
  seen: thin cloud
- file: WASP-52240714094815.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714094815.FITS
  blob: 90484adfcb93a176365b0ab564785a0412c677bd
  checksum: 06dd55debe32cbb7955470b15b4c5ca5
  seen: thin cloud
- file: WASP-52240714095116.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714095116.FITS
  blob: 15f745f7c15ad1464defcb98fb7c1404a2d735f3
  checksum: 41e5f47195eba5f73769734900f47323
  seen: thin cloud
- file: WASP-52240714095415.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714095415.FITS
  blob: d19b54de198dbd1357da2d7b9c604c30d3cc1dcf
  checksum: 186ade3162c051ccc5a5061809cd07ec
  seen: thin cloud
- file: WASP-52240714095715.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714095715.FITS
  blob: eaec6644f1e8c7db1fcac5f4713649e8d43576e2
  checksum: 4125f183073523cb7d993af10d39418f
  seen: thin cloud
- file: WASP-52240714100015.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714100015.FITS
  blob: 56342d36cbb370e56811fdef6f1106011cba8356
  checksum: a488b9452f33eb7bc2e7e55292d7f9dc
  seen: thin cloud
- file: WASP-52240714100315.FITS
  path: exotic_backend/api/static/WASP-52b_20240714_medium/WASP-52240714100315.FITS
  blob: 99e8c5abed021d8be317914bd16e286fd9127dbd
  checksum: 0571c7fc226e6b3b7874f4b2a8ab50dd
  seen: the clearest frame
  allowed:
  - good
  - usable
