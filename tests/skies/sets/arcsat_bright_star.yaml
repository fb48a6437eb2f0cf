about: Beta Com (V 4.2), without calibrations.
instrument: ARCSAT 0.5 m
credit:
  repository: https://github.com/jbostock03/uw-astr480-arcsat
  commit: f1e90f441815831f25b65a040f6ae0843ad9df93
  licence: none stated
labels: model-labelled
frames:
- file: 43Bet_Com_z_20250602_033902.fits
  path: data/20250601/43Bet Com_z_20250602_033902.fits
  blob: 219e01414767722c3deabff9a5d77c942c93f42b
  checksum: 938b907293c43e5bff53fb6ae3ceb2d7
  seen: a saturated star with its halo; normal
  fwhm_px: 4.07
  axis_ratio: 1.06
  allowed: [good, usable]
  must_not_say: [lamp, dome, action]
