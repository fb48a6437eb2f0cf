about: Reduced frame of a near-Earth asteroid (SRCTYPE MINORPLANET).
instrument: LCO 0.4 m, SBIG camera
credit:
  repository: https://github.com/LCOGT/neoexchange
  commit: e0afe7d070102c262689f93935badd434d168310
  licence: GPL-3.0 for the repository; nothing separate for the data
labels: model-labelled
frames:
- file: neoexchange_banzai_test_frame.fits.fz
  path: neoexchange/photometrics/tests/banzai_test_frame.fits.fz
  blob: 32f3ab043ab4711a40d9484f5c8bb60f837407c5
  checksum: 380df973fca9145b68307c085d18836f
  seen: stars are even trails of 20 px (23 arcsec), probably on purpose
  must_say: [elongated_or_moved]
