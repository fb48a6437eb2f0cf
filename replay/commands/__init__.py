"""The `rapid replay` commands."""
