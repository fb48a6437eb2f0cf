"""Statistics of a night: observing efficiency, image quality and lost time."""
