"""The command `rapid publish`."""
