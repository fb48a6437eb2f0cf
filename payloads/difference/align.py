"""Align images of many exposures in position and flux, before they are averaged.

Each image is matched to the stars of the images aligned before it. Images calibrated against a reference catalogue are
processed first, so that they define the astrometric and photometric reference. Otherwise the first image defines it.
"""

import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray
from scipy.spatial import cKDTree

from payloads.astrometry.matching import match_points
from payloads.astrometry.projections import project
from payloads.difference.detector_wcs import DetectorWcs, find_overlapping_tiles
from payloads.difference.tiles import Tile
from payloads.quantiles import median
from rapid.definitions.camera.models import Camera, Detector

MAX_POINTING_OFFSET_ARCSEC = 30.0
"""Maximum difference between the pointings of two headers."""
DUPLICATE_RADIUS_ARCSEC = 1.0
MIN_STARS_TO_REJECT = 10
"""Minimum number of reference stars on a detector for a failed match to mean that its pointing is wrong."""
MIN_STARS_FOR_FLUX_SCALE = 5

ImagePlanes = tuple[NDArray[np.float32], NDArray[np.float32], NDArray[np.int32]]
"""The image, variance and mask of a calibrated image."""


@dataclass(frozen=True)
class InputImage:
    """A calibrated image that is an input for templates.

    Attributes
    ----------
    stars : ndarray of shape (n, 3), float64
        x, y [px] and total flux [electron] of its PSF stars, brightest first.
    load
        A function that reads the image, variance and mask.
    zero_point_mag, zero_point_system
        Photometric zero point of this image and its magnitude system; None if not measured.
    is_solved
        Whether its astrometry was solved against a reference catalogue.
    product_key
        Key of the stored product from which the image is read, for the provenance.
    """

    exposure_id: int
    camera: Camera
    detector: Detector
    exposure_time_s: float
    detector_wcs: DetectorWcs
    stars: NDArray[np.float64]
    fwhm_arcsec: float
    load: Callable[[], ImagePlanes]
    zero_point_mag: float | None = None
    zero_point_system: str | None = None
    is_solved: bool = False
    product_key: str = ""

    @property
    def pixel_arcsec(self) -> float:
        """The pixel scale [arcsec]."""
        return self.camera.plate_scale_arcsec_per_mm * self.detector.pixel_mm


@dataclass(frozen=True)
class AlignedImage:
    """An image with its position and flux scale relative to the others.

    Attributes
    ----------
    scale
        Factor that converts the image's electrons to the templates' unit.
    zero_point_mag, zero_point_system
        Zero point of that unit, the same for all images.
    scale_method
        Method that gave ``scale``: ``zero point``, ``stars`` or ``exposure time``.
    """

    input_image: InputImage
    detector_wcs: DetectorWcs
    scale: float
    zero_point_mag: float | None
    zero_point_system: str | None
    scale_method: str

    @cached_property
    def tiles(self) -> list[Tile]:
        """The tiles that the image overlaps."""
        return find_overlapping_tiles(self.detector_wcs)

    def provenance_entry(self) -> dict[str, Any]:
        """Return the image's entry in the provenance."""
        input_image = self.input_image
        return {
            "exposure": input_image.exposure_id,
            "detector": input_image.detector.name,
            "source": input_image.product_key,
            "scale": self.scale,
            "scale_from": self.scale_method,
            "is_solved": input_image.is_solved,
            "fwhm_arcsec": input_image.fwhm_arcsec,
        }


@dataclass(frozen=True)
class RejectedImage:
    """An image that is not used for templates, with the reason."""

    exposure_id: int
    detector_name: str
    reason: str


class _ReferenceStars:
    """Stars of the images aligned so far: right ascension, declination and flux in the common unit."""

    def __init__(self) -> None:
        self.stars = np.zeros((0, 3))

    def around(
        self, detector_wcs: DetectorWcs, points: NDArray[np.float64]
    ) -> tuple[NDArray[np.float64], NDArray[np.float64]]:
        """Return tangent-plane coordinates and fluxes of the reference stars on or near a detector, brightest first."""
        if not len(self.stars) or not len(points):
            return np.zeros((0, 2)), np.zeros(0)
        reference_points = project(
            self.stars[:, 0],
            self.stars[:, 1],
            centre_ra_deg=detector_wcs.centre_ra_deg,
            centre_dec_deg=detector_wcs.centre_dec_deg,
        )
        low, high = points.min(axis=0) - MAX_POINTING_OFFSET_ARCSEC, points.max(axis=0) + MAX_POINTING_OFFSET_ARCSEC
        near = ((reference_points >= low) & (reference_points <= high)).all(axis=1)
        order = np.flatnonzero(near)[np.argsort(-self.stars[near, 2], kind="stable")]
        return reference_points[order], self.stars[order, 2]

    def add(self, detector_wcs: DetectorWcs, stars: NDArray[np.float64], flux: NDArray[np.float64]) -> None:
        """Add the stars that are not in the list yet."""
        points = detector_wcs.to_plane(stars[:, 0], stars[:, 1])
        reference_points, _ = self.around(detector_wcs, points)
        is_new = np.ones(len(points), dtype=bool)
        if len(reference_points):
            is_new = np.asarray(cKDTree(reference_points).query(points)[0]) > DUPLICATE_RADIUS_ARCSEC
        ra, dec = detector_wcs.to_sky(stars[is_new, 0], stars[is_new, 1])
        self.stars = np.concatenate((self.stars, np.column_stack((ra, dec, flux[is_new]))))


def align_images(input_images: Sequence[InputImage]) -> tuple[list[AlignedImage], list[RejectedImage]]:
    """Align images with each other.

    Parameters
    ----------
    input_images
        Images of one band, in any order.

    Returns
    -------
    aligned
        The usable images, by exposure and detector.
    left_out
        The rejected images, with the reasons.
    """
    sorted_images = sorted(
        input_images,
        key=lambda input_image: (
            input_image.zero_point_mag is None,
            not input_image.is_solved,
            input_image.exposure_id,
            input_image.detector.id,
        ),
    )
    reference_stars = _ReferenceStars()
    aligned: list[AlignedImage] = []
    left_out: list[RejectedImage] = []
    for input_image in sorted_images:
        reference_image = sorted_images[0]
        points = input_image.detector_wcs.to_plane(input_image.stars[:, 0], input_image.stars[:, 1])
        reference_points, fluxes = reference_stars.around(input_image.detector_wcs, points)
        match = match_points(points, reference_points, radius_arcsec=MAX_POINTING_OFFSET_ARCSEC)
        if (
            match is None
            and not input_image.is_solved
            and _count_inside(reference_points, points) >= MIN_STARS_TO_REJECT
        ):
            left_out.append(
                RejectedImage(
                    input_image.exposure_id, input_image.detector.name, "its stars do not match those of the others"
                )
            )
            continue
        detector_wcs = input_image.detector_wcs if match is None else input_image.detector_wcs.apply_correction(match)
        scale, scale_method = 1.0 / input_image.exposure_time_s, "exposure time"
        is_same_system = input_image.zero_point_system == reference_image.zero_point_system
        if input_image.zero_point_mag is not None and reference_image.zero_point_mag is not None and is_same_system:
            scale *= 10.0 ** (0.4 * (reference_image.zero_point_mag - input_image.zero_point_mag))
            scale_method = "zero point"
        elif match is not None and len(match.point_indices) >= MIN_STARS_FOR_FLUX_SCALE:
            scale = median(fluxes[match.reference_indices] / input_image.stars[match.point_indices, 2])
            scale_method = "stars"
        reference_stars.add(detector_wcs, input_image.stars, input_image.stars[:, 2] * scale)
        aligned.append(
            AlignedImage(
                input_image,
                detector_wcs,
                scale,
                reference_image.zero_point_mag,
                reference_image.zero_point_system,
                scale_method,
            )
        )
    aligned.sort(key=lambda image: (image.input_image.exposure_id, image.input_image.detector.id))
    return aligned, left_out


def _count_inside(reference_points: NDArray[np.float64], points: NDArray[np.float64]) -> int:
    """Count the reference stars within the bounding box of a detector's stars."""
    if not len(points) or not len(reference_points):
        return 0
    inside = (reference_points >= points.min(axis=0)) & (reference_points <= points.max(axis=0))
    return int(np.count_nonzero(inside.all(axis=1)))


def extract_psf_stars(table: Mapping[str, Any], *, aperture_loss_mag: float | None) -> NDArray[np.float64]:
    """Return x, y [px] and total flux [electron] of a star table's PSF stars, shape (n, 3), brightest first."""
    aperture_correction = 10.0 ** (0.4 * aperture_loss_mag) if aperture_loss_mag is not None else 1.0
    rows = [
        (x, y, flux * aperture_correction)
        for x, y, flux, is_psf in zip(table["x"], table["y"], table["flux_e"], table["is_psf_star"], strict=True)
        if is_psf and flux is not None and math.isfinite(flux) and flux > 0
    ]
    star_table = np.array(rows, np.float64).reshape(-1, 3)
    return star_table[np.argsort(-star_table[:, 2], kind="stable")]
