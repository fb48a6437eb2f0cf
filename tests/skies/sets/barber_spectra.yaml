about: Six spectra of a star, two arcs typed as lights, and five darks.
instrument: Barber 0.5 m, spectrograph with SBIG STT-1603
credit:
  repository: https://github.com/frog9800/astropy
  commit: b85328304e6cf57d21072938aecdc7120499c36b
  licence: not checked
labels: model-labelled
frames:
- file: 201103dark-01.fit
  path: SampleFITS/201103dark-01.fit
  blob: 6e7337b9d71d7a04c23962b0e550a3726edd4b5d
  checksum: 2447850b8779d6342ac2fc859b63a9c7
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: 201103dark-02.fit
  path: SampleFITS/201103dark-02.fit
  blob: 813efbdd35ab5cbd11d381eb0b205f69a4df80af
  checksum: 8c39f484277497cf97c5b9021a21f58c
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: 201103dark-03.fit
  path: SampleFITS/201103dark-03.fit
  blob: 43bd5641c444474ce5d272d6d02d32798bb1fb69
  checksum: edf196432b1d80a069837d7cf4b977ec
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: 201103dark-04.fit
  path: SampleFITS/201103dark-04.fit
  blob: 9d82e7845678a9d833a80cbf04b6854565a1048c
  checksum: f3419136c066e42532f5540da31f8630
  seen: an ordinary calibration
  allowed:
  - good
  - usable
- file: 201103dark-05.fit
  path: SampleFITS/201103dark-05.fit
  blob: 6fdfca8ec3e6b84e143381eb3bb6a7abc4daaf94
  checksum: 0d2bf684fec88b9c0e81e266eb6ed122
  seen: an ordinary calibration
  allowed:
  - good
  - usable
  pause_s: 8
- file: 201102hg-16.fit
  path: SampleFITS/201102hg-16.fit
  blob: c1408d6fc3858e5dce88b896646e9709417166e5
  checksum: ada1cb4aef99830d7878d2d4fe29bb54
  seen: lines of an arc lamp
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - streak
  - elongated_or_moved
  - action
- file: 201103hr8047-10.fit
  path: SampleFITS/201103hr8047-10.fit
  blob: ab8463b0d2d5668f0bd3e301a4593a6082468285
  checksum: 6c755f0bb5341ea292e1b1b520303a22
  seen: a well exposed spectrum of a star
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - streak
  - elongated_or_moved
  - action
- file: 201103hr8047-11.fit
  path: SampleFITS/201103hr8047-11.fit
  blob: 3667c3784e4645fad23317a94a2f6635be1f2d2b
  checksum: 6edfe3222be0cfe8d9ede7a4250c1d27
  seen: a well exposed spectrum of a star
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - streak
  - elongated_or_moved
  - action
- file: 201103hr8047-12.fit
  path: SampleFITS/201103hr8047-12.fit
  blob: d377f47c4505325829574ad7277dba1125b5dd6c
  checksum: 0d48c105a61456a9a955e0e46c300b59
  seen: a well exposed spectrum of a star
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - streak
  - elongated_or_moved
  - action
- file: 201103ne-13.fit
  path: SampleFITS/201103ne-13.fit
  blob: 6169a5b349a1c9035af811b315277551e1f535c8
  checksum: d4d6f9e434d09e4c64295b72bc93c54e
  seen: lines of an arc lamp
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - streak
  - elongated_or_moved
  - action
- file: 201103hr8047-17.fit
  path: SampleFITS/201103hr8047-17.fit
  blob: 26d02b06a012481dfac4ddfe999dff0275d23d20
  checksum: 9f568d4fde8366bde0b2c324a9769a6d
  seen: a well exposed spectrum of a star
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - streak
  - elongated_or_moved
  - action
- file: 201103hr8047-18.fit
  path: SampleFITS/201103hr8047-18.fit
  blob: ebeda8d41fa96e0db80f7e419026b5a00a3cfd32
  checksum: c5f58e3d5dca969cd05498854952423e
  seen: a well exposed spectrum of a star
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - streak
  - elongated_or_moved
  - action
- file: 201103hr8047-19.fit
  path: SampleFITS/201103hr8047-19.fit
  blob: 7195328803faf932b5f2e9356adcf93f29209627
  checksum: 6813c9ef287004520ada1e33ba65bddd
  seen: a well exposed spectrum of a star
  allowed:
  - good
  - usable
  - cannot_tell
  must_not_say:
  - cloud_or_light
  - streak
  - elongated_or_moved
  - action
