"""The ingest role, which registers every new raw, and other files, in a Butler repository."""
