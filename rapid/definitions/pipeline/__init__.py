"""Pipeline definitions, which say which payloads (steps of science code) run on which images."""
