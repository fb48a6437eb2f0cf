"""Measure the motion and PSF of a guide star during an exposure. A guider file holds a series of small images (stamps)."""
