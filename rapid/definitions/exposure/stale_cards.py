"""Compare the cards of a Rubin header that say the same thing, because any one of them can be stale.

The cards come from several services, and one that misses an event keeps its last value. Rubin's note "Common Metadata
Problems Found in Raw LSSTCam Files" lists the known cases. Each function returns the value that most cards support, and adds a
sentence to ``conflicts`` if they disagree.
"""

import math

from rapid.definitions.exposure.header_values import HeaderValues

Position = tuple[float, float]
"""Right ascension and declination [deg]."""

SAME_POINTING_DEG = 1.0 / 60.0
"""Distance within which two positions lead to the same stars of a catalogue."""
MAX_OFFSET_DEG = 1.0
"""Largest usual offset from the commanded position, which RA and DEC lack. Dithers reach 0.2 degrees."""
TIME_TOLERANCE, TIME_TOLERANCE_S = 0.05, 0.5
"""Relative and absolute difference within which the measured and the requested exposure time agree."""


def read_position(values: HeaderValues, ra_key: str, dec_key: str) -> Position | None:
    """Return a position if the header has both of its angles."""
    ra_deg = values.angle_deg(ra_key, low=-360.0, high=720.0, hours=True)
    dec_deg = values.angle_deg(dec_key, low=-90.0, high=90.0)
    if ra_deg is None or dec_deg is None:
        return None
    return ra_deg % 360.0, dec_deg


def _measure_distance_deg(first: Position, second: Position) -> float:
    first_ra, first_dec, second_ra, second_dec = map(math.radians, (*first, *second))
    cosine = math.sin(first_dec) * math.sin(second_dec)
    cosine += math.cos(first_dec) * math.cos(second_dec) * math.cos(first_ra - second_ra)
    return math.degrees(math.acos(max(-1.0, min(cosine, 1.0))))


def list_pointings(values: HeaderValues, conflicts: dict[str, str]) -> list[Position]:
    """Return the distinct positions in the header of a sky image, the most credible first."""
    start = read_position(values, "RASTART", "DECSTART")
    end = read_position(values, "RAEND", "DECEND")
    commanded = read_position(values, "RA", "DEC")
    if commanded == (0.0, 0.0):  # The telescope was sent to an azimuth and an elevation.
        commanded = None

    candidates = [start, commanded, end]
    if start and commanded and (distance_deg := _measure_distance_deg(start, commanded)) > MAX_OFFSET_DEG:
        conflicts["pointing"] = f"RASTART and DECSTART are {distance_deg:.1f}° from RA and DEC."
        if end and _measure_distance_deg(end, commanded) <= MAX_OFFSET_DEG:
            candidates = [end, commanded, start]

    pointings: list[Position] = []
    for position in filter(None, candidates):
        if all(_measure_distance_deg(position, other) > SAME_POINTING_DEG for other in pointings):
            pointings.append(position)
    return pointings


def check_exposure_time(values: HeaderValues, measured_s: float | None, conflicts: dict[str, str]) -> float | None:
    """Return the exposure time of a sky image. If SHUTTIME and EXPTIME differ, the dark time decides between them."""
    requested_s = values.number("EXPTIME", low=0.0, high=1e5)
    dark_time_s = values.number("DARKTIME", low=0.0, high=1e5)
    if not (measured_s and requested_s and dark_time_s):
        return measured_s
    if math.isclose(measured_s, requested_s, rel_tol=TIME_TOLERANCE, abs_tol=TIME_TOLERANCE_S):
        return measured_s

    chosen_s = min(measured_s, requested_s, key=lambda time_s: abs(time_s - dark_time_s))
    conflicts["exposure_time"] = (
        f"SHUTTIME is {measured_s:.4g} s and EXPTIME is {requested_s:.4g} s; {chosen_s:.4g} s is nearer to DARKTIME, and is used."
    )
    return chosen_s


def is_science_with_stale_type(values: HeaderValues, conflicts: dict[str, str]) -> bool:
    """Return whether TESTTYPE, the shutter, the dome and the reason all contradict an IMGTYPE that is not for stars."""
    image_type = (values.text("IMGTYPE") or "").upper()
    if image_type not in {"BIAS", "DARK", "FLAT", "CWFS"} or values.text("TESTTYPE") != "OBJECT":
        return False
    is_open = bool(values.number("SHUTTIME")) and values.text("VIGN_MIN") == "NO"
    reason = (values.text("REASON") or "").upper()
    if not is_open or any(word in reason for word in (image_type, "INTRA", "EXTRA", "CBP")):
        return False
    conflicts["image_type"] = (
        f"IMGTYPE is {image_type}, but TESTTYPE, the shutter and the dome show an image of the sky."
    )
    return True
