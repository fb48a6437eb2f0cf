"""The command `rapid judge`."""
