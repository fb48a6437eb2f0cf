"""The row step for comparing pairs of images, in a module that can be imported without numpy.

Using every row would take longer without improving the result.
"""

PAIR_ROW_STEP = 8
"""Row step for measuring gains from pairs of flats."""
