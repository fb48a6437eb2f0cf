"""The command `rapid process`."""
