# The pipelines that come with Rapid Analysis, and the images they are for.
# A site adds its own files through RAPID_PIPELINE_PATH; a pipeline of the same name replaces or extends the packaged one, and its rules come first.
pipelines:
  - name: assemble
    version: "1"
    description: Assemble the amps and trim the overscan; the counts are not changed.
    steps:
      - payload: assemble

  - name: quicklook
    kind: stars
    version: "1"
    description: Calibrate a sky image with the available calibs and measure its quality.
    steps:
      - payload: isr
      - payload: quality

  - name: difference
    version: "1"
    description: The quick look plus difference imaging with the templates of RAPID_TEMPLATES; no packaged rule selects it.
    time_limit_s: 120
    steps:
      - payload: isr
      - payload: quality
      - payload: difference

  - name: donut
    version: "1"
    description: Calibrate a defocused image and measure its donuts.
    steps:
      - payload: isr
      - payload: donut

  - name: wavefront
    version: "1"
    description: Calibrate an image with donuts and fit their wavefronts; it takes seconds and has its own workers.
    pool: wavefront
    time_limit_s: 300
    steps:
      - payload: isr
      - payload: wavefront

  - name: wavefront_fam
    version: "1"
    description: Fit the wavefront of one donut per detector, for a whole focal plane on either side of focus.
    pool: wavefront
    time_limit_s: 300
    steps:
      - payload: isr
      - payload: wavefront
        config: {n_donuts: 1}

  - name: bias
    version: "1"
    description: Check a bias exposure as it arrives.
    verifies: bias
    steps:
      - payload: isr
        config: {bias: false, dark: false, flat: false, crosstalk: false}
      - payload: calib_stats

  - name: dark
    version: "1"
    description: Check a dark exposure as it arrives.
    verifies: dark
    steps:
      - payload: isr
        config: {dark: false, flat: false}
      - payload: calib_stats

  - name: flat
    version: "1"
    description: Check a flat exposure as it arrives.
    verifies: flat
    steps:
      - payload: isr
        config: {flat: false}
      - payload: calib_stats

  - name: spectrum
    kind: spectrum
    version: "1"
    description: Calibrate, then find and extract the brightest slitless spectrum.
    steps:
      - payload: isr
      - payload: spectrum

  - name: guider
    kind: guider
    version: "2"
    description: Measure the star in each stamp of a guider file, and make a movie of it.
    steps:
      - payload: assemble
      - payload: guider_trend

  # Each kind in rapid/definitions/calib_kinds.py also has a pipeline: build_bias, build_dark, ...
  - name: build_gains
    version: "1"
    description: Measure gains from pairs of flats at one level; no calib is built.
    pool: build
    builds: gains
    time_limit_s: 600
    steps:
      - payload: build_flat
        config: {gains_only: true}

rules:
  # Wavefronts take seconds, so they run beside the quick look on separate workers, and no summary waits for them.
  - pipeline: wavefront
    beside: true
    needs: [batoid, danish>=1.1]
    cameras: [LSSTCam]
    purposes: [WAVEFRONT]
    image_types: [science, acq, engtest]
  - pipeline: wavefront_fam
    beside: true
    needs: [batoid, danish>=1.1]
    cameras: [LSSTCam, LSSTComCam]
    purposes: [SCIENCE]
    image_types: [cwfs]

  - {pipeline: guider, guider: true}
  - {pipeline: bias, image_types: [bias]}
  - {pipeline: dark, image_types: [dark]}
  - {pipeline: flat, image_types: [flat]}
  - {pipeline: donut, image_types: [cwfs]}
  # The halves of the wavefront sensors are 1.5 mm out of focus, so every sky image shows donuts there.
  - {pipeline: donut, purposes: [WAVEFRONT]}
  # With a grating or hologram in the beam, PSF and zero point have no meaning.
  - pipeline: spectrum
    cameras: [LATISS]
    image_types: [science, acq, engtest]
    header:
      GRATING: [{like: "*holo*"}, {like: "*ronchi*"}, {like: "*lpmm*"}]
  - pipeline: spectrum
    cameras: [LATISS]
    image_types: [science, acq, engtest]
    header:
      FILTER: [{like: "*holo*"}, {like: "*ronchi*"}, {like: "*lpmm*"}]
  - {pipeline: quicklook}

# The focal-plane steps of all pipelines. Each passes over the summaries that it has nothing to add to.
gather:
  - {step: donut_pair, after_verdict: false}
  - {step: joint_wavefront, after_verdict: false}
  - {step: seeing_monitor, after_verdict: false}
  - {step: focus_sweep, after_verdict: false}
  - {step: guiders, after_verdict: false}
  - {step: verification, after_verdict: false}
