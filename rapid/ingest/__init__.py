"""The ingest role: register every new raw, and other files, in a Butler repository (Rubin's data repository)."""
