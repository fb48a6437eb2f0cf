"""Read the stars of an exposure from the results of its detectors, and place them on the sky."""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property, lru_cache
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.astrometry.projections import Pointing
from payloads.measured import get_number
from payloads.quality.area_grid import Array
from payloads.verdict.features.inputs import DetectorLike, read_gain
from payloads.verdict.features.units import find_ratio
from rapid.definitions.camera.geometry import detector_to_focal_plane, focal_plane_to_field_angle
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.stored_metadata import StoredMetadata

MAX_MATCHED_STARS = 1000
"""Number of brightest stars that are used to find the shift and rotation between two exposures."""

SINGLE_STAR_ERROR_MAG = 0.015
"""Minimum error of one star, from scintillation and errors of the flat."""

STAR_COLUMNS = ("star_x", "star_y", "star_mag", "star_core_mag")

APERTURE_SIGMAS = 4.7
"""Radius of the photometric aperture in units of the PSF's sigma: two FWHM."""


@dataclass(frozen=True)
class StarList:
    """The sources that `payloads.quality.areas` has listed for an exposure, brightest first.

    Attributes
    ----------
    row : ndarray of shape (n,)
        Index of the result that lists the source.
    plane : ndarray of shape (n, 2)
        Positions in a tangent plane of the sky [arcsec].
    field_deg : ndarray of shape (n, 2)
        Field angles.
    """

    row: NDArray[np.intp]
    plane: Array
    mag: Array
    core_mag: Array
    error_mag: Array
    field_deg: Array
    gain: float | None

    @classmethod
    def from_rows(cls, rows: Sequence[DetectorLike], info: Mapping[str, Any], camera: Camera) -> "StarList":
        """Read the stars. Those of a reference exposure, which serves many later ones, are read only once."""
        arguments = read_pointing(info, camera), StoredMetadata(info).exposure_time_s
        return _read_stars_once(_SameObjects(rows, camera), *arguments)

    @classmethod
    def read(
        cls, rows: Sequence[DetectorLike], camera: Camera, pointing: Pointing, exposure_time_s: float | None
    ) -> "StarList":
        """Read the stars without the cache."""
        tables = [np.zeros((5, 0))]
        for index, row in enumerate(rows):
            if row.areas.get("star_x") and row.detector in camera.by_id:
                x, y, *magnitudes = np.array([row.areas[name] for name in STAR_COLUMNS], dtype=np.float64)
                position_mm = detector_to_focal_plane(camera.by_id[row.detector], x, y)
                tables.append(np.array((np.full(len(x), index), *position_mm, *magnitudes)))
        table = np.concatenate(tables, axis=1)
        indices, x_mm, y_mm, mag, core_mag = table[:, np.argsort(table[4], kind="stable")]
        row_indices, field_deg = indices.astype(np.intp), focal_plane_to_field_angle(camera, x_mm, y_mm)
        plane, error_mag = pointing.to_plane(*field_deg), predict_errors(rows, row_indices, mag, exposure_time_s)
        return cls(row_indices, plane, mag, core_mag, error_mag, np.column_stack(field_deg), read_gain(rows, camera))

    def at_gain(self, gain: float | None) -> "StarList":
        """Return the stars with the magnitudes that another gain would have given."""
        offset_mag = 2.5 * math.log10(find_ratio(gain, self.gain))
        return replace(self, mag=self.mag - offset_mag, core_mag=self.core_mag - offset_mag) if offset_mag else self

    @cached_property
    def measured(self) -> NDArray[np.intp]:
        """The indices of the brightest sources whose flux was measured, which are certainly stars."""
        return np.flatnonzero(np.isfinite(self.mag))[:MAX_MATCHED_STARS]

    def find_measured(self, is_chosen_row: Sequence[bool]) -> NDArray[np.intp]:
        """Return what `measured` would be if there were only some of the results."""
        is_chosen = np.array(is_chosen_row, np.bool_)[self.row]
        return np.flatnonzero(np.isfinite(self.mag) & is_chosen)[:MAX_MATCHED_STARS]


class _SameObjects:
    """The results of an exposure and their camera, as a key that equals only one with the very same objects."""

    def __init__(self, rows: Sequence[DetectorLike], camera: Camera) -> None:
        self.rows, self.camera = tuple(rows), camera  # kept alive, so that no other object can get one of their ids
        self._ids = tuple(map(id, (camera, *rows)))

    def __hash__(self) -> int:
        return hash(self._ids)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, _SameObjects) and self._ids == other._ids


@lru_cache(maxsize=4)
def _read_stars_once(objects: _SameObjects, pointing: Pointing, exposure_time_s: float | None) -> StarList:
    return StarList.read(objects.rows, objects.camera, pointing, exposure_time_s)


def read_or_zero(rows: Sequence[DetectorLike], metric: str) -> Array:
    """Return a metric of each result, with 0 where it was not measured."""
    return np.array([get_number(row.metrics, metric) or 0.0 for row in rows])


def predict_errors(
    rows: Sequence[DetectorLike], row: NDArray[np.intp], mag: Array, exposure_time_s: float | None
) -> Array:
    """Return the errors of aperture magnitudes, from the background noise in the result with each one's index ``row``."""
    noise_e, sigma_px = (read_or_zero(rows, name)[row] for name in ("sky_noise_e", "psf_sigma_px"))
    flux_e = 10.0 ** (-0.4 * mag) * (exposure_time_s or 1.0)
    return np.asarray(
        np.hypot(1.3 * noise_e * math.sqrt(math.pi) * APERTURE_SIGMAS * sigma_px / flux_e, SINGLE_STAR_ERROR_MAG)
    )


def read_pointing(info: Mapping[str, Any], camera: Camera) -> Pointing:
    """Return the pointing in an exposure's metadata, with 0 for missing values."""
    header = StoredMetadata(info)
    return Pointing(header.ra_deg or 0.0, header.dec_deg or 0.0, header.rotator_angle_deg or 0.0, camera.parity)
