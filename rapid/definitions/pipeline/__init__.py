"""Pipeline definitions, which say which payloads run on which images."""
