"""The command `rapid camera`."""
