"""Find the trace of a slitless spectrum and extract it."""
