"""Add the keywords by which the headers of Rubin's three cameras differ from those of the other simulated cameras.

They follow the real headers of 2024 to 2026 in ``tests/headers`` of lsst/obs_lsst.
"""

from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.translate import filter_to_band
from replay.simulated.fits_writer import CardValue
from replay.simulated.plan import PlannedExposure

RUBIN_CAMERAS = ("LSSTCam", "LSSTComCam", "LATISS")
PRESSURE_PA = 74_300.0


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
        "TRACKSYS": "RADEC" if exposure.sees_sky else None,
        "RADESYS": "ICRS" if exposure.sees_sky else None,
        "VIGNETTE": describe_vignetting(exposure),
        "FILTBAND": filter_to_band(exposure.physical_filter),
        "PRESSURE": PRESSURE_PA,
    }
    if camera.name == "LATISS":
        cards["TELESCOP"] = "LSST AuxTelescope"
        if exposure.physical_filter is not None:
            filter_name, _, grating = exposure.physical_filter.partition("~")
            cards |= {"FILTER": filter_name, "GRATING": "empty_1" if grating in {"", "empty"} else grating}
    return cards


def describe_vignetting(exposure: PlannedExposure) -> str:
    """Return how much of the beam the dome blocks, in the words of VIGNETTE and VIGN_MIN."""
    if not exposure.sees_sky:
        return "FULLY"
    return "PARTIALLY" if exposure.causes.dome_vignetting else "NO"
