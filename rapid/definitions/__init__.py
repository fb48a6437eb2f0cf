"""The definitions of exposures, cameras, detector selections (patterns), pipelines and metrics."""
