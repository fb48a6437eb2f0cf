"""Recognise from a header that the telescope followed a moving target, so that the stars are trailed on purpose."""

import re

from rapid.definitions.exposure.header_values import HeaderValues

_TARGET_TYPE_KEYS = (
    "SRCTYPE",
    "TARGTYPE",
    "OBJTYPE",
    "TRACKSYS",
    "TRACKING",
    "TRACKMOD",
    "TRAKMODE",
    "TRK_MODE",
    "TEL-TRAC",
)
_MOVING_TARGET_PATTERN = re.compile(
    r"non[ _-]?sid|(minor|major)[ _-]?planet|^planet$|asteroid|comet|satellite|moving|ephem|^lunar|^solar",
    re.IGNORECASE,
)
_NON_SIDEREAL_FLAG_KEYS = ("NONSIDER", "NONSID", "NON_SID", "NON-SID", "MTFLAG", "MOVTARG")
_RA_RATE_KEYS = ("RATRACK", "RARATE", "RA_RATE", "RA-RATE", "TRKRATRA", "DRACOSD", "ESO TEL TARG ADDVELALPHA")
_DEC_RATE_KEYS = ("DECTRACK", "DECRATE", "DEC_RATE", "DEC-RATE", "TRKRATDE", "ESO TEL TARG ADDVELDELTA")

SIDEREAL_ARCSEC_PER_S = 15.041
"""Rate at which the right ascension of a telescope at rest grows."""

SIDEREAL_DEG_PER_S = SIDEREAL_ARCSEC_PER_S / 3600

_SIDEREAL_RATES = (SIDEREAL_ARCSEC_PER_S, SIDEREAL_DEG_PER_S, 1.0)
"""The sidereal rate in arcsec/s, in deg/s, and in units of itself.

Some mounts write the total tracking rate in right ascension, so these values mean ordinary sidereal tracking.
"""
_MIN_RATE = 1e-4
"""Smaller rates are rounding errors in any of the usual units."""


def is_moving_target(values: HeaderValues) -> bool:
    """Return whether a header declares non-sidereal tracking.

    Examples
    --------
    >>> [is_moving_target(HeaderValues(keys)) for keys in ({"SRCTYPE": "MINORPLANET"}, {"DECTRACK": -0.2}, {"RARATE": 15.04})]
    [True, True, False]
    """
    if values.number("TRACFRAC") == 0.0:  # Las Cumbres: the target moves, but the telescope follows the stars
        return False
    ra_rate, dec_rate = (abs(values.number(*keys) or 0.0) for keys in (_RA_RATE_KEYS, _DEC_RATE_KEYS))
    is_sidereal = ra_rate < _MIN_RATE or any(abs(ra_rate / rate - 1.0) < 0.005 for rate in _SIDEREAL_RATES)
    return (
        not is_sidereal
        or dec_rate >= _MIN_RATE
        or any(values.is_set(key) for key in _NON_SIDEREAL_FLAG_KEYS)
        or any(_MOVING_TARGET_PATTERN.search(values.text(key) or "") for key in _TARGET_TYPE_KEYS)
    )
