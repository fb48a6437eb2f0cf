"""Send metrics to Sasquatch, the observatory's time-series service, and export them for `lsst.verify`."""
