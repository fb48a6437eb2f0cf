"""Approximate a detector's WCS by a few coefficients, from which the viewer computes sky coordinates in the browser."""

import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

import numpy as np
from numpy.typing import NDArray
from pydantic import Field

from payloads.astrometry.distortion import fit_distortion
from payloads.astrometry.mirrored_tables import correct_positions
from payloads.astrometry.projections import Pointing, project, unproject
from payloads.difference.detector_wcs import (
    DetectorWcs,
    fit_detector_wcs,
    make_detector_wcs_from_header,
    make_detector_wcs_from_pointing,
)
from rapid.definitions.camera.geometry import focal_plane_to_detector
from rapid.definitions.camera.models import Camera, Detector
from rapid.definitions.exposure.models import RawWcs
from rapid.documents import FrozenModel
from rapid.errors import NotFoundError, PayloadError
from rapid.stores.products.store import ProductsStore

if TYPE_CHECKING:
    from payloads.plugin import Frame

N_GRID_POINTS = 9
"""Number of grid points per axis to which the approximation is fitted."""


class TangentPlaneWcs(FrozenModel):
    """A tangent-plane (gnomonic) approximation of a detector's WCS, centred on the detector.

    A pixel at (x, y) is ``east[0] * (x - x0) + east[1] * (y - y0)`` arcsec to the east of the centre on that plane, and
    likewise to the north.
    """

    ra_deg: float = Field(description="Right ascension of the centre, ICRS.")
    dec_deg: float
    x0: float = Field(description="Column of the centre, in the detector's own frame [px].")
    y0: float
    east: tuple[float, float] = Field(description="Eastward offset per pixel in x and per pixel in y [arcsec].")
    north: tuple[float, float] = Field(description="Northward offset per pixel in x and per pixel in y [arcsec].")
    distortion: tuple[tuple[int, int, float, float], ...] = Field(
        default=(),
        description="Polynomial terms (p, q, east, north). Each adds east and north [arcsec], multiplied by "
        "(x / x0 - 1)^p (y / y0 - 1)^q.",
    )


def make_header_wcs(
    camera: Camera, detector: Detector, header_values: Mapping[str, Any], wcs: RawWcs | None
) -> DetectorWcs | None:
    """Return a detector's WCS from its raw's header, or else from the exposure's pointing; None if both are missing."""
    if wcs is not None:
        return make_detector_wcs_from_header(camera, detector, wcs)
    ra_deg, dec_deg = header_values.get("ra_deg"), header_values.get("dec_deg")
    if not isinstance(ra_deg, int | float) or not isinstance(dec_deg, int | float):
        return None
    pointing = Pointing(ra_deg, dec_deg, header_values.get("rotator_angle_deg") or 0.0, camera.parity)
    return make_detector_wcs_from_pointing(camera, detector, pointing)


def fit_to_stars(header_wcs: DetectorWcs, stars: Mapping[str, Any]) -> DetectorWcs:
    """Fit a WCS to the pixel and sky positions in a star table. With too few stars, return the header's WCS."""
    centre = {"ra_deg": header_wcs.centre_ra_deg, "dec_deg": header_wcs.centre_dec_deg}
    try:
        return fit_detector_wcs(header_wcs.camera, header_wcs.detector, **centre, stars=stars)
    except (PayloadError, ValueError):
        return header_wcs


def read_stars(store: ProductsStore, products: Mapping[str, str], camera: Camera, detector: int) -> Mapping[str, Any]:
    """Return the columns of a detector's star table; empty if it is missing or damaged."""
    try:
        return correct_positions(json.loads(store.get(products["stars"])), camera, camera.by_id[detector])
    except (KeyError, NotFoundError, ValueError):
        return {}


@dataclass(frozen=True)
class WcsSources:
    """Everything from which a detector's WCS can come."""

    camera: Camera
    detector: Detector
    header_values: Mapping[str, Any]
    raw_wcs: RawWcs | None
    metrics: Mapping[str, Any]
    read_stars: Callable[[], Mapping[str, Any]]

    @classmethod
    def of(cls, frame: "Frame", metrics: Mapping[str, Any], stars: Mapping[str, Any]) -> "WcsSources":
        """Return the sources for a frame, with what was measured on it."""
        return cls(frame.camera, frame.detector, dict(frame.info), frame.info.wcs, metrics, lambda: stars)

    def find_initial(self) -> tuple[DetectorWcs | None, bool]:
        """Return the WCS from plate solving, the header or the pointing, and whether its rotation angle is known."""
        if "solved_ra_deg" in self.metrics:
            names = {"ra_deg": "solved_ra_deg", "dec_deg": "solved_dec_deg", "rotator_angle_deg": "solved_angle_deg"}
            solution = {key: self.metrics[name] for key, name in names.items()}
            solved_wcs = make_header_wcs(self.camera, self.detector, solution, None)
            return solved_wcs and fit_to_stars(solved_wcs, self.read_stars()), True
        wcs = make_header_wcs(self.camera, self.detector, self.header_values, self.raw_wcs)
        return wcs, self.raw_wcs is not None or self.header_values.get("rotator_angle_deg") is not None

    def find_best(self) -> tuple[DetectorWcs | None, bool]:
        """Return the WCS, fitted to the stars if possible, and whether its angle is known."""
        wcs, is_angle_known = self.find_initial()
        has_match = bool(self.metrics.get("n_astrometry_stars"))
        if wcs is not None and (has_match or self.raw_wcs is None):
            wcs = fit_to_stars(wcs, self.read_stars())
        return wcs, wcs is not None and (is_angle_known or has_match)

    def sample_known(self) -> NDArray[np.float64] | None:
        """Return a grid of the best WCS, as in `RawWcs.points`; None if its angle is a guess."""
        if self.raw_wcs and "solved_ra_deg" not in self.metrics and not self.metrics.get("n_astrometry_stars"):
            return np.array(self.raw_wcs.points)  # A `DetectorWcs` only approximates them.
        wcs, is_angle_known = self.find_best()
        return np.column_stack(_sample(wcs)) if wcs and is_angle_known else None


def _sample(wcs: DetectorWcs) -> tuple[NDArray[np.float64], ...]:
    """Return x, y, right ascension and declination of a grid over the detector."""
    axes = (np.linspace(0, size - 1, N_GRID_POINTS) for size in (wcs.detector.width, wcs.detector.height))
    x, y = (grid.ravel() for grid in np.meshgrid(*axes))
    return x, y, *wcs.to_sky(x, y)


def compute_aim_position_deg(detector_wcs: DetectorWcs) -> tuple[float, float]:
    """Return RA and Dec of the camera's aim point, where targets are placed, or of its boresight if it has none.

    To measure the offset of a star from this point, use the same WCS for both, so that a pointing error cancels.
    """
    aim_point = detector_wcs.camera.aim_point
    if aim_point is None and detector_wcs.distortion is not None and len(detector_wcs.camera.detectors) == 1:
        ra, dec = detector_wcs.to_sky(*focal_plane_to_detector(detector_wcs.detector, 0.0, 0.0))
    elif aim_point is None:
        centre = {"centre_ra_deg": detector_wcs.centre_ra_deg, "centre_dec_deg": detector_wcs.centre_dec_deg}
        ra, dec = unproject(detector_wcs.offset_arcsec[np.newaxis], **centre)
    else:
        ra, dec = replace(detector_wcs, detector=detector_wcs.camera.by_id[aim_point.detector]).to_sky(
            aim_point.x, aim_point.y
        )
    return float(ra[0]), float(dec[0])


def fit_tangent_plane_wcs(exact_wcs: DetectorWcs) -> TangentPlaneWcs:
    """Return the tangent-plane approximation that best fits a detector's WCS."""
    detector = exact_wcs.detector
    x0, y0 = (detector.width - 1) / 2, (detector.height - 1) / 2
    x, y, ra, dec = _sample(exact_wcs)
    centre_index = x.size // 2
    centre = {"centre_ra_deg": float(ra[centre_index]), "centre_dec_deg": float(dec[centre_index])}
    offsets_arcsec = project(ra, dec, **centre)
    slopes = np.linalg.lstsq(np.column_stack((x - x0, y - y0)), offsets_arcsec, rcond=None)[0]
    residuals = offsets_arcsec - np.column_stack((x - x0, y - y0)) @ slopes
    distortion = exact_wcs.distortion and fit_distortion(detector, x, y, residuals, unit_arcsec=1.0)
    terms = zip(distortion.powers.tolist(), distortion.coefficients.tolist(), strict=True) if distortion else ()
    return TangentPlaneWcs(
        distortion=tuple((*powers, *coefficients) for powers, coefficients in terms),
        ra_deg=centre["centre_ra_deg"],
        dec_deg=centre["centre_dec_deg"],
        x0=x0,
        y0=y0,
        east=(float(slopes[0, 0]), float(slopes[1, 0])),
        north=(float(slopes[0, 1]), float(slopes[1, 1])),
    )
