"""Mask planes, with the usual names and bits of the LSST software.

SAT is saturated, INTRP interpolated, CR a cosmic ray, SUSPECT nearly saturated, and UNMASKEDNAN not a finite number.
ITL_DIP marks the dark columns that bright stars cause in CCDs from the vendor ITL.
"""

__all__ = [
    "BAD",
    "CR",
    "CROSSTALK",
    "EDGE",
    "INTRP",
    "MASK_PLANES",
    "NOT_FOR_STATISTICS",
    "NO_DATA",
    "SAT",
    "SUSPECT",
    "UNMASKEDNAN",
]

MASK_PLANES: dict[str, int] = {
    "BAD": 0,
    "SAT": 1,
    "INTRP": 2,
    "CR": 3,
    "EDGE": 4,
    "DETECTED": 5,
    "DETECTED_NEGATIVE": 6,
    "SUSPECT": 7,
    "NO_DATA": 8,
    "CROSSTALK": 9,
    "ITL_DIP": 10,
    "UNMASKEDNAN": 11,
    "VIGNETTED": 12,
}
"""Bit number of every plane."""

BAD = 1 << MASK_PLANES["BAD"]
SAT = 1 << MASK_PLANES["SAT"]
INTRP = 1 << MASK_PLANES["INTRP"]
CR = 1 << MASK_PLANES["CR"]
EDGE = 1 << MASK_PLANES["EDGE"]
SUSPECT = 1 << MASK_PLANES["SUSPECT"]
NO_DATA = 1 << MASK_PLANES["NO_DATA"]
CROSSTALK = 1 << MASK_PLANES["CROSSTALK"]
UNMASKEDNAN = 1 << MASK_PLANES["UNMASKEDNAN"]

NOT_FOR_STATISTICS = BAD | SAT | NO_DATA | UNMASKEDNAN
"""Pixels without information about the sky."""

MIN_BLEED_LEVEL = 0.4
"""Fraction of the nominal saturation level below which no CCD is expected to bleed."""
