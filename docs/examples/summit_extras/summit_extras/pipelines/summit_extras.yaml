pipelines:
  - name: quicklook
    extends: quicklook
    needs: previous
    afterburner:
      - payload: persistence
    gather:
      - step: psf_panel
        rubintv_channel: psf_panel

analyses:
  - {name: fwhm_against_wind, every_s: 600}
