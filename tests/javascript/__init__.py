"""Checks of the JavaScript of the display."""
