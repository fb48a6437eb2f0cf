about: One defocused star for collimation; almost no header.
instrument: amateur reflector
credit:
  repository: https://github.com/twinkle-astronomy/twinkle
  commit: 15911e780db5c04a53608ba8acb13b3209458c3c
  licence: none stated
labels: model-labelled
frames:
- file: file.fits
  path: twinkle/file.fits
  blob: 901d947ba1b448a88565da102bca6d7ec044d87b
  checksum: d4e7a6a18215d7711f71f720a7d355d3
  seen: one ring of 250 px
  allowed: [usable, bad]
  must_lead_with: focus
