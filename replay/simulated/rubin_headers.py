"""Add the keywords by which the headers of Rubin's three cameras differ from those of the other simulated cameras.

They follow the real headers of 2024 to 2026 in ``tests/headers`` of lsst/obs_lsst.
"""

import math

from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.header_words import filter_to_band
from rapid.definitions.exposure.models import ImageType
from replay.simulated.fits_writer import CardValue
from replay.simulated.plan import PlannedExposure
from replay.simulated.rubin_scripts import RUBIN_CAMERAS

PRESSURE_PA = 74_300.0
SHUTTER_ERROR_S = 0.001
"""Amount by which the measured time of LSSTCam's shutter exceeds the requested one, and by which it scatters."""


def make_rubin_cards(exposure: PlannedExposure, camera: Camera) -> dict[str, CardValue]:
    """Return the cards that are added to the common ones or replace them; none for another observatory's camera."""
    if camera.name not in RUBIN_CAMERAS:
        return {}
    cards: dict[str, CardValue] = {
        "OBS-LONG": camera.longitude_deg,
        "OBS-LAT": camera.latitude_deg,
        "OBS-ELEV": camera.elevation_m,
        "RAEND": exposure.ra_deg,
        "DECEND": exposure.dec_deg,
        "TRACKSYS": "RADEC" if exposure.sees_sky else "AZEL",
        "RADESYS": "ICRS" if exposure.sees_sky else None,
        "VIGNETTE": describe_vignetting(exposure),
        "FILTBAND": filter_to_band(exposure.physical_filter),
        "PRESSURE": PRESSURE_PA,
    }
    if exposure.azimuth_deg is not None:
        cards["AZSTART"] = cards["AZEND"] = math.remainder(exposure.azimuth_deg, 360.0)
    if camera.name == "LSSTCam":
        cards["SHUTTIME"] = _measure_shutter_time(exposure)
    if camera.name == "LATISS":
        cards["TRACKSYS"] = None
        cards["TELESCOP"] = "LSST AuxTelescope"
        if exposure.physical_filter is not None:
            filter_name, _, grating = exposure.physical_filter.partition("~")
            cards |= {"FILTER": filter_name, "GRATING": "empty_1" if grating in {"", "empty"} else grating}
    return cards


def _measure_shutter_time(exposure: PlannedExposure) -> float:
    if exposure.image_type in {ImageType.BIAS, ImageType.DARK}:
        return 0.0
    return exposure.exposure_time_s + SHUTTER_ERROR_S * (1.0 + math.sin(2.3 * exposure.seq_num))


def describe_vignetting(exposure: PlannedExposure) -> str:
    """Return how much of the beam the dome blocks, in the words of VIGNETTE and VIGN_MIN."""
    if not exposure.sees_sky or exposure.causes.dome_vignetting == 1.0:
        return "FULLY"
    return "PARTIALLY" if exposure.causes.dome_vignetting else "NO"
