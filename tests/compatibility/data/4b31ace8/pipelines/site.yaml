pipelines:
  - name: quicklook
    version: "1"
    description: The quick look; the calibrated images are kept, for templates.
    steps:
      - payload: isr
      - payload: quality
      - payload: keep_calibrated
