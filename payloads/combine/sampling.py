"""Row steps for comparing images. Using every row would take longer without improving the result."""

PAIR_ROW_STEP = 8
"""Row step for measuring gains from pairs of flats."""
