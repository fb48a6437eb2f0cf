"""Run the tasks of the LSST Science Pipelines that combine the detectors of a visit."""
