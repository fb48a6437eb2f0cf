"""Choose the strips of rows that are measured when, to save time, only a fraction of a CCD is processed."""

from rapid.definitions.camera.models import Detector

N_STRIPS = 8
"""Minimum number of strips of a CCD.

If a quarter of the rows is measured, the unmeasured rows between two strips then span less than a tenth of the CCD.
"""
MIN_STRIP_ROWS = 96
"""Minimum height of a strip. It must be generous, because a margin of at least 16 px at each edge is unusable for stars."""
MAX_STRIP_FRACTION = 0.7
"""Maximum fraction of the rows in strips. Above it, strips save too little time, and all rows are measured."""
STRIP_ALIGNMENT_ROWS = 8
"""Strips start and end at multiples of this number of rows, so that they cover whole rows of the binned image."""


def choose_strips(detector: Detector, fraction: float) -> tuple[range, ...]:
    """Return equal, evenly spaced strips of an amp's imaging rows, in readout order; none if all rows must be used.

    All amps have the same strips, because crosstalk acts between the rows that are read at the same time. On small
    CCDs, more than ``fraction`` of the rows is measured, because a strip has at least `MIN_STRIP_ROWS` rows.

    Examples
    --------
    >>> from rapid.definitions.camera.store import load_camera
    >>> choose_strips(load_camera("LATISS").detectors[0], 0.25)
    (range(184, 312), range(688, 816), range(1184, 1312), range(1688, 1816))
    """
    amp_rows = detector.amps[0].data.height
    n_strips = -(-N_STRIPS * amp_rows // detector.height)
    strip_spacing = amp_rows / n_strips
    n_rows = max(_round_to_binned_rows(fraction * strip_spacing), MIN_STRIP_ROWS)
    is_grid = {amp.trimmed.y0 for amp in detector.amps} == set(range(0, detector.height, amp_rows))
    has_uniform_rows = len({(amp.trimmed.y0, amp.flip_y) for amp in detector.amps}) == detector.height / amp_rows
    if n_rows > MAX_STRIP_FRACTION * strip_spacing or not (is_grid and has_uniform_rows):
        return ()
    starts = (_round_to_binned_rows((n + 0.5) * strip_spacing - n_rows / 2) for n in range(n_strips))
    return tuple(range(start, start + n_rows) for start in starts)


def measured_fraction(detector: Detector, fraction: float) -> float:
    """Return the fraction of the rows that is really measured if ``fraction`` is requested."""
    return sum(map(len, choose_strips(detector, fraction))) / detector.amps[0].data.height or 1.0


def _round_to_binned_rows(n_rows: float) -> int:
    return STRIP_ALIGNMENT_ROWS * round(n_rows / STRIP_ALIGNMENT_ROWS)
