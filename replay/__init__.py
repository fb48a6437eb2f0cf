"""Replay: simulate nights, record them, and play them through the real system."""
