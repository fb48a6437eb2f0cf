"""The command `rapid exclude`."""
