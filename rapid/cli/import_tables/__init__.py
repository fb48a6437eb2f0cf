"""The command `rapid import`."""
