# The story of `rapid demo --small`: a galaxy under a passing cloud, a drift of the focus, and then a cluster of stars.
# After each sweep, the demo sets the focuser to the position that it has measured.
camera: cameras/Reflector.yaml
day_obs: 20260614
seed: 11
cadence_s: 20
stars_per_detector: 200
best_focus_mm: 12.4
air: von_karman
one_folder: true
header_cards: {TELESCOP: Simulated 0.5 m, PROGRAM: null, SEEING: null}
blocks:
  - &galaxy {kind: science, n: 2, physical_filter: r, exposure_time_s: 120, seeing_arcsec: 2.0, sky_e_s: 5, field: M 83, ra_deg: 204.25, dec_deg: -29.87, target: galaxy}
  - {kind: bias, n: 3}
  - {kind: flat, n: 3, physical_filter: r, level_e: 30000}
  - &sweep {kind: focus_sweep, positions_mm: [12.0, 12.2, 12.4, 12.6, 12.8], physical_filter: r, seeing_arcsec: 2.0, sky_e_s: 5}
  - {<<: *galaxy, n: 5}
  - {<<: *galaxy, n: 2, transparency: 0.3}
  - {<<: *galaxy, n: 2}
  - {<<: *galaxy, n: 2, causes: {focus_offset_um: 200}}
  - {<<: *galaxy, n: 2, causes: {focus_offset_um: 340}}
  - {<<: *galaxy, n: 2, causes: {focus_offset_um: 480}}
  - {<<: *sweep, positions_mm: [11.5, 11.7, 11.9, 12.1, 12.3]}
  - &cluster {<<: *galaxy, n: 5, field: M 4, ra_deg: 245.9, dec_deg: -26.53, target: globular_cluster}
  - {<<: *cluster, n: 1, causes: {drift_arcsec: [8.0, 3.0]}}
  - {<<: *cluster, n: 2}
