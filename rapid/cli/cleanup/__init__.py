"""The command `rapid cleanup`."""
