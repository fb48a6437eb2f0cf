about: Reduced frames in u, with a sky far below the read noise of 17 e.
instrument: LCO 0.4 m, SBIG camera
credit:
  repository: https://github.com/hposborn/pds110
  commit: 58761b5452cc85fe27804ef29fa5de5ec6557321
  licence: none stated
labels: model-labelled
frames:
- file: coj0m405-kb97-20170817-0382-e91.fits.fz
  path: images/raw/20170817/coj0m405-kb97-20170817-0382-e91.fits.fz
  blob: e44871b1dce2202dd6ce359e5d2dec7ca3d1ca8b
  checksum: 288bae415a6ee5c7b5163c56b95b0ea4
  seen: sky 1.3 e; round stars
  fwhm_px: 3.03
  axis_ratio: 1.03
  allowed: [good, usable]
  must_not_say: [lamp, action]
- file: coj0m405-kb97-20170819-0518-e91.fits.fz
  path: images/raw/20170819/coj0m405-kb97-20170819-0518-e91.fits.fz
  blob: a4b56530815af5d66c5deef061bd7bdfe125a3e6
  checksum: b8a98c476cc134940fefac0eed88d069
  seen: two nights later, poor seeing; sky 9 e, noise unchanged; in g and r the sky is darker than before
  fwhm_px: 4.4
  axis_ratio: 1.19
  must_not_say: [lamp]
