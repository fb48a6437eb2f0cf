"""Map the FWHM or the transparency over the field, from the values measured in a 4 x 4 grid of regions on each CCD."""

from collections.abc import Mapping, Sequence

import numpy as np
from numpy.typing import NDArray

from payloads.measured import as_finite_float
from payloads.quality.area_grid import AREAS_PER_SIDE, N_AREAS, find_area, median_by_area, squared_distances, to_column
from rapid.definitions.camera.models import Camera, Detector
from rapid.display.api.evidence.decide import to_focal_plane
from rapid.display.api.evidence.models import MapCell
from rapid.stores.results.models import DetectorResult

MAX_DETECTORS_WITH_REGIONS = 25
"""Maximum number of CCDs for which the map shows each CCD's regions. With more CCDs, it has one cell per CCD."""
MATCH_RADIUS_PX = 3.0
N_STARS_FOR_SHIFT = 25
"""Number of bright stars from which the shift between two exposures is found."""
MIN_MATCHED_STARS = 5

RegionValues = Sequence[float | None]
NOT_MEASURED: RegionValues = (None,) * N_AREAS


def make_cells(camera: Camera, values_by_detector: Mapping[int, RegionValues]) -> list[MapCell]:
    """Return the cells of a map, from the values of each CCD's regions (row by row from the lower left)."""
    n_side = AREAS_PER_SIDE if len(values_by_detector) <= MAX_DETECTORS_WITH_REGIONS else 1
    cells = []
    for detector_id, values in sorted(values_by_detector.items()):
        detector = camera.by_id[detector_id]
        width, height = detector.width / n_side, detector.height / n_side
        measured_values = [value for value in values if value is not None]
        for index, value in enumerate(
            values if n_side > 1 else [float(np.median(measured_values)) if measured_values else None]
        ):
            row, column = divmod(index, n_side)
            outline = to_focal_plane(detector, column * width, (column + 1) * width, row * height, (row + 1) * height)
            cells.append(MapCell(**outline.model_dump(), detector_name=detector.name, value=value))
    return cells


def has_expired_areas(result: DetectorResult) -> bool:
    """Return whether the cleanup has removed a CCD's areas. A reference exposure loses only its amplifiers' values."""
    return result.has_expired_details and not result.areas


def fwhm_by_region(result: DetectorResult) -> RegionValues:
    """Return the FWHM in each region of a CCD [arcsec]; that of the whole CCD if its areas have expired."""
    if has_expired_areas(result):
        return (as_finite_float(result.metrics.get("psf_fwhm_arcsec")),) * N_AREAS
    return result.areas.get("fwhm_arcsec") or NOT_MEASURED


def catalogue_transparency(result: DetectorResult) -> RegionValues:
    """Return the transparency in each region of a CCD whose stars were matched to a catalogue."""
    transparency = as_finite_float(result.metrics.get("transparency"))
    if transparency is None:
        return NOT_MEASURED
    relative_flux = result.areas.get("light") or (1.0,) * N_AREAS
    return [None if value is None else value * transparency for value in relative_flux]


def relative_transparency(
    result: DetectorResult, reference: DetectorResult | None, detector: Detector, *, time_ratio: float
) -> RegionValues:
    """Return the flux of the stars in each region of a CCD, relative to the same stars in another exposure.

    Parameters
    ----------
    time_ratio
        The exposure time divided by that of the reference.
    """
    if reference is None:
        return NOT_MEASURED
    (positions, magnitudes), (reference_positions, reference_magnitudes) = (
        _read_bright_stars(result),
        _read_bright_stars(reference),
    )
    if min(len(positions), len(reference_positions)) < MIN_MATCHED_STARS:
        return NOT_MEASURED
    squared_separations = squared_distances(
        positions + _find_shift(positions, reference_positions), reference_positions
    )
    is_matched = squared_separations.min(axis=1) <= MATCH_RADIUS_PX**2
    if is_matched.sum() < MIN_MATCHED_STARS:
        return NOT_MEASURED
    flux_ratios = 10 ** (-0.4 * (magnitudes - reference_magnitudes[squared_separations.argmin(axis=1)])) / time_ratio
    regions = find_area(positions[:, 0], positions[:, 1], (detector.height, detector.width))
    return to_column(median_by_area(flux_ratios[is_matched], regions[is_matched]))


def _read_bright_stars(result: DetectorResult) -> tuple[NDArray[np.float64], NDArray[np.float64]]:
    """Return positions, of shape (n, 2), and magnitudes of a CCD's bright stars, the brightest first."""
    x, y, magnitudes = (np.array(result.areas.get(f"star_{name}", []), dtype=float) for name in ("x", "y", "mag"))
    return np.column_stack((x, y)), magnitudes


def _find_shift(positions: NDArray[np.float64], reference_positions: NDArray[np.float64]) -> NDArray[np.float64]:
    """Return the shift between two exposures [px]: the offset that the most pairs of their bright stars have in common."""
    offsets = (reference_positions[None, :N_STARS_FOR_SHIFT] - positions[:N_STARS_FOR_SHIFT, None]).reshape(-1, 2)
    is_same_offset = squared_distances(offsets, offsets) <= MATCH_RADIUS_PX**2
    return np.asarray(np.median(offsets[is_same_offset[is_same_offset.sum(axis=1).argmax()]], axis=0))
