"""The command `rapid night`."""
