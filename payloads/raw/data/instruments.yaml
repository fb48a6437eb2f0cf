# Presets of instruments; payloads/raw/known_instruments.py describes the fields.
# Amps, gains and binning change from night to night, so they always come from the raws.
# tests/unit/rapid/definitions/camera/test_presets.py names the public headers behind each preset.
- name: DECam
  pixel_um: 15.0
  pixel_arcsec: 0.2637
  f_ratio: 2.7
  latitude_deg: -30.1690
  longitude_deg: -70.8063
  elevation_m: 2215

- name: Hyper Suprime-Cam|  # Its early raws have no INSTRUME.
  telescope: Subaru
  pixel_um: 15.0
  pixel_arcsec: 0.168
  f_ratio: 2.25
  latitude_deg: 19.8255
  longitude_deg: -155.4760
  elevation_m: 4139
  headers:
    physical_filter: FILTER01
    time: [UT-STR, UT]

- name: GMOS-S
  pixel_um: 15.0
  pixel_arcsec: 0.0800
  f_ratio: 4.8
  latitude_deg: -30.2407
  longitude_deg: -70.7367
  elevation_m: 2722
  headers: &gmos
    filter_wheels: [FILTER1, FILTER2]
    time: [UTSTART, TIME-OBS, UT]  # the last two are seconds before the shutter opens

- name: GMOS-N
  pixel_um: 15.0
  pixel_arcsec: 0.0807
  f_ratio: 4.8
  latitude_deg: 19.8238
  longitude_deg: -155.4690
  elevation_m: 4213
  headers: *gmos

- name: MegaPrime|MegaCam
  pixel_um: 13.5
  pixel_arcsec: 0.187
  f_ratio: 4.2
  latitude_deg: 19.8253
  longitude_deg: -155.4689
  elevation_m: 4204
  headers:
    seq_num: EXPNUM
    begin: [SHUTOPEN, DATE-OBS, MJD-OBS]

# Sinistro cameras on the 1 m telescopes of Las Cumbres Observatory, whose headers have the site.
- name: f[al]\d\d
  pixel_um: 15.0
  pixel_arcsec: 0.389
  f_ratio: 8.0
  headers:
    physical_filter: FILTER  # FILTER1 to FILTER3 repeat it
    focus: {keys: FOCPOSN, unit: mm}

# The Nordic Optical Telescope, with CCD14.
- name: ALFOSC.*
  pixel_um: 15.0
  pixel_arcsec: 0.2138
  f_ratio: 5.65
  latitude_deg: 28.7573
  longitude_deg: -17.8851
  elevation_m: 2382
  full_adu: 700000
  lit_section: "[51:2098,1:2064]"
  headers:
    filter_wheels: [ALFLTNM, FAFLTNM, FBFLTNM]

# Lick Observatory's 1 m telescope. Its headers have the pixel scale, but no site.
- name: Nickel.*
  f_ratio: 17.0
  latitude_deg: 37.3414
  longitude_deg: -121.6429
  elevation_m: 1283

# The SITe CCDs of the South African Astronomical Observatory, at 12.94 arcsec/mm.
- name: STE[34].*
  telescope: SAAO 1\.0.*
  pixel_um: 24.0
  pixel_arcsec: 0.31
  f_ratio: 16.0
  latitude_deg: -32.38
  longitude_deg: 20.81
  elevation_m: 1800

# Magdalena Ridge Observatory's 2.4 m telescope. The pixel scale is that which LCO's NEOexchange derives from the
# observatory's table of optics, and it implies the focal ratio. The site is that of the observatory's Wikipedia article.
- name: MRO2K
  pixel_um: 13.5
  pixel_arcsec: 0.1324
  f_ratio: 8.8
  latitude_deg: 33.9767
  longitude_deg: -107.185
  elevation_m: 3230

# Cameras for any telescope. INDI, N.I.N.A. and MaxIm DL write optics and site if they know them.
- {name: (ZWO|ASI).*, shifts_counts: true}
- {name: (Canon|QHY|SBIG).*}
