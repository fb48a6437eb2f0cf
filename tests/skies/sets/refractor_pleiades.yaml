about: Pleiades in u.
instrument: 0.15 m refractor, SBIG ST-2000
credit:
  repository: https://github.com/vterron/lemon
  commit: 73a88f93a0e50b93051a0942d5d349aebb49e157
  licence: GPL-3.0-or-later for the repository; nothing separate for the data
labels: model-labelled
frames:
- file: HD23642_20200222_0050u.fit
  path: test/test_data/fits/HD23642_20200222_0050u.fit
  blob: 12a543b6a9f6358eaad4e2a217684a24b5b53962
  checksum: 46d95dccafbc015d3fc2f62d72f89877
  seen: good frame; one saturated star with a halo
  fwhm_px: 2.2
  axis_ratio: 1.04
  allowed: [good, usable]
  must_not_say: [lamp, action]
