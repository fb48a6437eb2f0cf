"""Compute defocus from the diameter of a donut."""

import math


def beam_slope(f_ratio: float) -> float:
    """Return the tangent of the marginal ray's angle, which is the radius of a donut per unit of defocus.

    Examples
    --------
    >>> round(1.5 / 0.010 * beam_slope(1.2335), 1)  # radius [px] of a donut 1.5 mm out of focus, 10 um pixels
    66.5

    Notes
    -----
    1 / sqrt(4 N^2 - 1). An aplanatic telescope obeys the sine condition, sin u = 1 / (2 N); the paraxial 1 / (2 N)
    itself is 9 % too small at f/1.2 (and right to 0.04 % at f/18). The observatory's wavefront pipeline does the same.
    """
    return 1.0 / math.sqrt(4.0 * f_ratio**2 - 1.0)


def defocus_from_diameter_um(diameter_px: float, *, f_ratio: float, pixel_mm: float) -> float:
    """Return the distance from focus of a donut, without sign [um].

    Examples
    --------
    >>> round(defocus_from_diameter_um(133.03, f_ratio=1.2335, pixel_mm=0.010))
    1500
    """
    return diameter_px / 2.0 * pixel_mm * 1000.0 / beam_slope(f_ratio)


def focus_offset_um(intra_diameter_px: float, extra_diameter_px: float, *, f_ratio: float, pixel_mm: float) -> float:
    """Return the distance of focus from the middle of an intra/extra pair with equal and opposite defocus [um].

    Positive if the extra-focal donut is larger: the middle is then on the extra-focal side, and must move by this
    distance towards the intra-focal side.

    Examples
    --------
    >>> round(focus_offset_um(131.0, 135.0, f_ratio=1.2335, pixel_mm=0.010), 1)
    22.6
    """
    half_difference = (extra_diameter_px - intra_diameter_px) / 2.0
    return defocus_from_diameter_um(half_difference, f_ratio=f_ratio, pixel_mm=pixel_mm)
