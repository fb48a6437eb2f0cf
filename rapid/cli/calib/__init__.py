"""The command `rapid calib`."""
