"""The one place that makes the current verdict on an exposure, for every page, command and script."""
