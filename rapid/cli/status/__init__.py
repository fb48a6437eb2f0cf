"""The command `rapid status`."""
