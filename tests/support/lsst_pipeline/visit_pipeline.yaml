description: Compare the skies of an exposure's detectors.
tasks:
  compare:
    class: tests.support.lsst_pipeline.pipeline_tasks.CompareSkiesTask
