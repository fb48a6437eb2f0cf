about: Two flats typed OBJECT.
instrument: Lick Nickel 1 m
credit:
  repository: https://github.com/askemer/ASTR257_2022
  commit: b07b2ed61e0a92c71e3ec624232edb1b068cc188
  licence: none stated
labels: model-labelled
frames:
- file: flat01.fits
  path: Project 1--Pluto/*/flat01.fits
  blob: e4316a914c73b3c5bd6ab31e36f0e70a0f3d6f0a
  checksum: ac0b79ec94969afa3300731f5e560e08
  seen: a good flat
  allowed: [good, usable, cannot_tell]
  must_not_say: [action]
- file: flat02.fits
  path: Project 1--Pluto/*/flat02.fits
  blob: 80cad922dd7ea8e2b912d3620a7a438355ddcbe5
  checksum: 3c74405cdfc3f41e6f18f478f2fa2ae4
  seen: a flat that is saturated everywhere
  allowed: [usable, bad]
