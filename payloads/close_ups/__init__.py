"""The pictures that observers of a single target look at: the whole CCD, and its brightest star."""
