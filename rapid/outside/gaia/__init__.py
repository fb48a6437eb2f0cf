"""Reference stars from the Gaia archive."""
