"""The command `rapid sinks`."""
