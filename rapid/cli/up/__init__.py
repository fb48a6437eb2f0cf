"""The command `rapid up`."""
