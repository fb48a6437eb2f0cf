"""Write the true stars of simulated fields as a reference catalogue."""

from collections.abc import Sequence
from datetime import date
from pathlib import Path

import numpy as np

from payloads.astrometry.catalogue import write_catalogue
from payloads.astrometry.projections import Pointing, pixels_to_field_angle, unproject
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.header_words import filter_to_band
from replay.simulated.plan import PlannedExposure
from replay.simulated.render import list_field_stars


def write_reference_catalogue(directory: Path, exposures: Sequence[PlannedExposure], camera: Camera) -> int:
    """Write the stars of the exposures' fields into a new or empty directory, and return their number.

    A star has the same magnitude in every band that is observed. Of several fields at one position, only the first is written.
    """
    fields: dict[tuple[float, float], PlannedExposure] = {}
    for exposure in exposures:
        if exposure.ra_deg is not None and exposure.dec_deg is not None:
            fields.setdefault((exposure.ra_deg, exposure.dec_deg), exposure)
    stars = [np.empty((3, 0))]
    for (ra_deg, dec_deg), exposure in fields.items():
        pointing = Pointing(ra_deg, dec_deg, exposure.sky_angle_deg, camera.parity)
        for detector in (camera.by_id[number] for number in exposure.detectors):
            x, y, magnitude = list_field_stars(exposure, camera, detector, exposure.field_seed)
            points = pointing.to_plane(*pixels_to_field_angle(camera, detector, x, y))
            stars.append(np.array([*unproject(points, centre_ra_deg=ra_deg, centre_dec_deg=dec_deg), magnitude]))
    ra, dec, magnitude = np.concatenate(stars, axis=1)
    filters = (exposure.physical_filter for exposure in exposures if exposure.sees_sky)
    magnitudes = {filter_to_band(name) or name or "white": magnitude for name in filters}
    write_catalogue(directory, ra, dec, magnitudes, name="simulated", system="AB", made_on=date(2026, 1, 1))
    return len(ra)
