about: The mount does not track. There are hot pixels, a few hits and one faint trail, but no star.
instrument: iTelescope T17 0.43 m, FLI
credit:
  repository: https://github.com/austinpower1258/yspa_research
  commit: 208992d956bbe9a7381c16fc714be4df0f6cf4de
  licence: none stated
labels: model-labelled
frames:
- file: untracked.fits
  path: 2020nif/20200723 -unusable/raw-t17-*-sn2020nif-20200722-200729-sg-bin1-w-060-004.fit.zip
  blob: 144a6325b1973903be30fd3a35d4a09933970204
  checksum: f607e793a00399a839548b8e416e23ed
  seen: 'reject: no stars'
  allowed: [usable, bad, cannot_tell]
