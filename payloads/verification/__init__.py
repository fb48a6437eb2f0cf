"""Verify calibration exposures and calibs against dated thresholds."""
