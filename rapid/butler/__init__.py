"""The import paths that Butler repositories store. The code is in `rapid.outside.butler`."""
