"""Recognise numbers, and bring them into a range. Numba kernels cannot call these functions."""

from typing import Any, TypeGuard, TypeVar

Number = TypeVar("Number", int, float)
Angle = TypeVar("Angle")


def is_number(value: object) -> TypeGuard[int | float]:
    """Return whether a value is an integer or a float. A boolean is neither.

    Examples
    --------
    >>> [is_number(value) for value in (3, float("nan"), True, "3", None)]
    [True, True, False, False, False]
    """
    return isinstance(value, int | float) and not isinstance(value, bool)


def clamp(value: Number, low: Number, high: Number) -> Number:
    """Return a value, or the limit that it exceeds. NaN stays NaN, and ``high`` prevails if it is below ``low``.

    Examples
    --------
    >>> [clamp(value, 0.0, 1.0) for value in (-0.5, 0.5, 1.5, float("nan"))]
    [0.0, 0.5, 1.0, nan]
    """
    return min(max(value, low), high)


def wrap_to_180_deg(angle_deg: Angle) -> Angle:
    """Return the equivalent of an angle, or of each in an array, from -180 up to 180 degrees.

    Examples
    --------
    >>> [wrap_to_180_deg(angle_deg) for angle_deg in (350.0, 180.0, -190.0)]
    [-10.0, -180.0, 170.0]
    """
    angle: Any = angle_deg
    wrapped_deg: Angle = (angle + 180.0) % 360.0 - 180.0
    return wrapped_deg
