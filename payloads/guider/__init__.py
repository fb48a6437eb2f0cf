"""Measure the motion and PSF of a guide star during an exposure, from guider files."""
