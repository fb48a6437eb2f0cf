name: own
system: instrument
bands:
- r
made_on: '2026-12-30'
source: 2 raws, first TY_O_20261120_000010_R22_S11.fits
parity: -1
