"""Step 1 of the verdict: reduce the results of an exposure's detectors to one record of features."""
