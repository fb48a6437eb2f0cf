alerts:
  - name: bright_sky
    summary: sky_level_e_median
    when: {min: 1}
    text: Check the dome lights.
