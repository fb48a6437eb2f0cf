about: A slit spectrum of Betelgeuse.
instrument: amateur spectrograph
credit:
  repository: https://github.com/icweaver/UCAN
  commit: f1540a40a231c8cdd59732d6c7f67cfcd6ce91d0
  licence: none stated
labels: model-labelled
frames:
- file: Betelgeuse.fit
  path: spectroscopy/data/Betelgeuse.fit
  blob: 9cdd5588b319d3b6e41cd5806bee4de35c93a9d8
  checksum: a3421e2900e5429a69b8dea68db7f921
  seen: a good stellar spectrum
  allowed: [good, usable, cannot_tell]
  must_not_say: [streak, elongated_or_moved, action]
