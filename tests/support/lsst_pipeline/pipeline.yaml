description: Subtract the sky, find what is left.
tasks:
  sky:
    class: tests.support.lsst_pipeline.pipeline_tasks.SubtractSkyTask
  peaks:
    class: tests.support.lsst_pipeline.pipeline_tasks.FindPeaksTask
    config: {threshold: 6.0}
