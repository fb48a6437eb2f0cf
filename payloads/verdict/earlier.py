"""Compare an exposure with an earlier one of the same field and camera, where no reference catalogue gives its light.

The earlier exposure's stars take the place of the catalogue: light, missing stars and wrong fields are then found by the
same rules. The telescope may have dithered, rotated the camera, or flipped at the meridian in between.
"""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.measured import number_of
from payloads.quality import area_grid
from payloads.quality.area_grid import EDGE_PX, MIN_STARS, Array
from payloads.quality.astrometry import Pointing, match_points, pixels_to_field_angle, project, unproject
from payloads.quantiles import median
from payloads.verdict.light import MIN_STARS_OF_FIELD
from payloads.verdict.recent import has_similar_time
from rapid.definitions.camera.models import Camera, Detector
from rapid.definitions.exposure.stored_facts import StoredFacts

SEARCHES = ((60.0, 1.0), (60.0, 3.0), (300.0, 3.0))
"""Largest error of the headers' pointing, and of the stars' places, in each try: arcsec, or pixels if these are larger."""
MATCHED_PART = 0.15
"""Least part of the stars that a match pairs. On CCDs smaller than the search, chance pairs a few."""
N_MATCHED = 1000
"""Brightest stars of the field that give the shift and rotation between two exposures."""
USUAL_EXTINCTION_MAG = 0.15
"""Light that a further airmass takes, in the middle of the bands. Fields are repeated at similar airmasses."""
N_MATCHED_SURELY = 12
"""Number of stars from which the same field is always recognised."""
THICK_MAG = 0.7
"""Least loss that unmatched stars can show: other stars than before may be saturated, or off the CCDs."""
LOST_PART = 0.3
"""Stars with a shape, relative to the earlier exposure, below which they are lost."""
CLEARER = 1.12
"""Light, relative to the earlier exposure, from which that one was not clear, and cannot serve as a reference."""
SAME_LIGHT_MAG = 0.03
"""Change of the median star within which two exposures have the same filter: colours alone change it by more."""
STAR_COLUMNS = ("star_x", "star_y", "star_mag", "star_core_mag")


@dataclass(frozen=True)
class Row:
    """The result of a detector, with numbers from the comparison."""

    detector: int
    metrics: dict[str, Any]
    amps: dict[str, dict[str, Any]] = field(default_factory=dict)
    areas: dict[str, list[float | None]] = field(default_factory=dict)


@dataclass(frozen=True)
class Earlier:
    """An earlier exposure of the field: the results of its detectors, and facts and metrics of its summary."""

    rows: list[Any]
    metrics: Mapping[str, Any]
    info: Mapping[str, Any]


@dataclass(frozen=True)
class Comparison:
    """The results of the detectors after a comparison, and the reason if they still lack the light.

    Attributes
    ----------
    has_lost_stars
        Whether the field must have the earlier stars, and has too few to recognise them or to name another field.
    """

    rows: list[Any]
    why_not: str = ""
    has_lost_stars: bool = False


@dataclass(frozen=True)
class _Stars:
    """The listed sources of an exposure, brightest first, as in `payloads.quality.areas`.

    Attributes
    ----------
    pixels, plane : ndarray of shape (n, 2)
        Place on the detector [px], and in a tangent plane of the sky [arcsec].
    """

    detector: NDArray[np.int64]
    pixels: Array
    plane: Array
    mag: Array
    core_mag: Array

    @classmethod
    def of(cls, rows: Sequence[Any], camera: Camera, pointing: Pointing) -> "_Stars":
        parts = [np.zeros((0, 7))]
        for row in rows:
            areas = getattr(row, "areas", {})
            if areas.get("star_x") and row.detector in camera.by_id:
                x, y, mag, core_mag = np.array([areas[name] for name in STAR_COLUMNS], dtype=np.float64)
                plane = pointing.to_plane(*pixels_to_field_angle(camera, camera.by_id[row.detector], x, y))
                parts.append(np.column_stack((np.full(len(x), row.detector), x, y, plane, mag, core_mag)))
        table = np.concatenate(parts)
        table = table[np.argsort(table[:, 6], kind="stable")]
        return cls(table[:, 0].astype(np.int64), table[:, 1:3], table[:, 3:5], table[:, 5], table[:, 6])

    @property
    def measured(self) -> NDArray[np.intp]:
        """The brightest of those whose light was measured: surely stars."""
        return np.flatnonzero(np.isfinite(self.mag))[:N_MATCHED]


class _Pair:
    """The stars of an exposure and of an earlier one, in the tangent plane of the later."""

    def __init__(self, rows: Sequence[Any], info: Mapping[str, Any], earlier: Earlier, camera: Camera) -> None:
        self.camera, self.pointing = camera, _pointing(info, camera)
        then = _pointing(earlier.info, camera)
        self.now, self.before = _Stars.of(rows, camera, self.pointing), _Stars.of(earlier.rows, camera, then)
        airmass, airmass_before = (number_of(facts.get("airmass")) for facts in (info, earlier.info))
        self.extinction_mag = USUAL_EXTINCTION_MAG * (airmass - airmass_before) if airmass and airmass_before else 0.0
        # If only one of them was measured in strips, most stars of the other are in its gaps.
        parts = sorted(_measured_part(these) for these in (rows, earlier.rows))
        self.expected, self.gain_mag = self._match(then, shared_part=parts[0] / parts[1])

    def _match(self, then: Pointing, *, shared_part: float) -> tuple[Array, Array]:
        """Return where the earlier stars are now, and how much brighter the matched ones are; empty without a match."""
        unit = max(1.0, self.camera.pixel_scale_arcsec)
        new, old = self.now.measured, self.before.measured
        least = MATCHED_PART * min(len(old), len(new))
        least = min(least, max(shared_part * least, N_MATCHED_SURELY))
        for flip in (1.0, -1.0):
            sky = unproject(flip * self.before.plane, centre_ra_deg=then.ra_deg, centre_dec_deg=then.dec_deg)
            places = project(*sky, centre_ra_deg=self.pointing.ra_deg, centre_dec_deg=self.pointing.dec_deg) / unit
            for radius, cell in SEARCHES if np.isfinite(places).all() else ():
                match = match_points(places[old], self.now.plane[new] / unit, radius_arcsec=radius, cell_arcsec=cell)
                if match is not None and len(match.first) >= least:
                    gain_mag = self.before.mag[old[match.first]] - self.now.mag[new[match.second]]
                    return unit * match.apply(places), gain_mag + self.extinction_mag
        return np.zeros((0, 2)), np.zeros(0)

    def expected_on(self, detector: Detector, measured_rows: Sequence[float]) -> tuple[NDArray[np.intp], Array]:
        """Return the earlier stars that fall on the measured rows of a detector, and their places there [px]."""
        corners = np.array([[0.2, 0.2], [0.8, 0.2], [0.2, 0.8], [0.8, 0.8]]) * (detector.width, detector.height)
        plane = self.pointing.to_plane(*pixels_to_field_angle(self.camera, detector, *corners.T))
        to_pixels = np.linalg.lstsq(np.column_stack((plane, np.ones(4))), corners, rcond=None)[0]
        pixels = self.expected @ to_pixels[:2] + to_pixels[2]
        near = np.flatnonzero(np.abs(pixels[:, 0] - detector.width / 2) < detector.width / 2 - EDGE_PX)
        first, last = np.reshape(measured_rows or (0, detector.height), (-1, 2)).T
        y = pixels[near, 1:]
        inside = near[((y > first + EDGE_PX) & (y < last - EDGE_PX)).any(axis=1)]
        return inside, pixels[inside]

    def compare(self, row: Any) -> Row:
        """Return the result of a detector with the light and the missing stars of its areas."""
        now, before, detector = self.now, self.before, self.camera.by_id[row.detector]
        known, pixels = self.expected_on(detector, row.areas.get("measured_rows", ()))
        mine = np.flatnonzero(now.detector == row.detector)
        if not len(mine) or not len(known):
            return _with_light(row, None, n_matched=0, n_known=len(known))
        width = number_of(row.metrics.get("psf_fwhm_arcsec")) or 0.0
        away2 = area_grid.squared_distances(self.expected[known], now.plane[mine])
        partner, is_found = mine[away2.argmin(axis=1)], away2.min(axis=1) <= max(area_grid.NEAR_ARCSEC, width) ** 2
        gain_mag = np.where(is_found, before.mag[known] - now.mag[partner], np.nan)
        matched = gain_mag[np.isfinite(gain_mag)]
        if len(matched) < MIN_STARS:
            # With stars enough of its own, it overlaps little, or the camera's geometry is not exact.
            has_own = np.isfinite(now.mag[mine]).sum() > np.isfinite(before.mag[known]).sum() / 2
            return _with_light(row, None, n_matched=0, n_known=0 if has_own else len(known))
        usual_mag = median(matched)
        expected_mag = before.core_mag[known] - usual_mag
        brightest, faintest = np.array(row.areas["star_range_mag"], dtype=np.float64)
        # A source without all its light may have been a hot pixel or a piece of a streak.
        is_sure = np.isfinite(before.mag[known]) & (expected_mag < faintest) & ~(expected_mag < brightest)
        is_sure &= area_grid.is_single(self.expected[known], width=width)
        core = np.where(is_found, 10.0 ** (0.4 * (expected_mag - now.core_mag[partner])), 0.0)
        areas = area_grid.tally_known_stars(
            area_grid.area_of(pixels[:, 0], pixels[:, 1], (detector.height, detector.width)),
            light=10.0 ** (0.4 * (gain_mag - usual_mag)),
            core=np.where(is_sure, core, np.nan),
        )
        light = 10.0 ** (0.4 * (usual_mag + self.extinction_mag))
        return _with_light(row, light, n_matched=len(matched), n_known=len(known), areas=areas)

    def light_by_rank(self) -> float | None:
        """Return the light behind a cloud so thick that too few stars are left to match; None for any other exposure."""
        new, old = (stars.mag[stars.measured] for stars in (self.now, self.before))
        if not MIN_STARS <= len(new) < min(len(old) / 2, N_MATCHED_SURELY):
            return None
        loss_mag = median(new - old[: len(new)]) - self.extinction_mag
        return 10.0 ** (-0.4 * loss_mag) if loss_mag > THICK_MAG else None


def compare_with_earlier(rows: list[Any], info: Mapping[str, Any], earlier: Earlier, camera: Camera) -> Comparison:
    """Add light, expected and found stars, relative to an earlier exposure of the field, to the results of detectors.

    Parameters
    ----------
    rows
        As in `payloads.verdict.sky_exposure.DetectorLike`.
    info
        Facts of their exposure.
    """
    pair = _Pair(rows, info, earlier, camera)
    if len(pair.gain_mag):
        if 10.0 ** (0.4 * np.median(pair.gain_mag)) > CLEARER:
            return Comparison(rows, "it is the clearest exposure of this field so far")
        return Comparison([pair.compare(row) for row in rows])
    if min(len(pair.now.measured), len(pair.before.measured)) < MIN_STARS:
        return Comparison(rows, "too few stars to compare with the earlier exposure")
    are_strips = all(any("measured_rows" in row.areas for row in these) for these in (rows, earlier.rows))
    if are_strips and _has_dithered(pair.pointing, _pointing(earlier.info, camera)):
        return Comparison(rows, "the measured rows have other stars than those of the earlier exposure")
    if not _must_match(info, earlier.info):
        return Comparison(rows, "its stars are not those of the earlier exposure at this place")
    n_now, n_before = (sum(row.metrics.get("n_psf_stars") or 0 for row in these) for these in (rows, earlier.rows))
    light, known = pair.light_by_rank(), pair.before.detector[pair.before.measured]
    return Comparison(
        [
            _with_light(row, light, n_matched=int(bool(light)), n_known=int(np.sum(known == row.detector)))
            for row in rows
        ],
        "its stars are not those of the earlier exposure",
        has_lost_stars=light is None and n_now < min(MIN_STARS_OF_FIELD, LOST_PART * n_before),
    )


def has_same_light(rows: list[Any], info: Mapping[str, Any], earlier: Earlier, camera: Camera) -> bool:
    """Whether an exposure shows the stars of an earlier one, each as bright as it was."""
    gain_mag = _Pair(rows, info, earlier, camera).gain_mag
    return len(gain_mag) >= N_MATCHED_SURELY and median(np.abs(gain_mag)) < SAME_LIGHT_MAG


def _measured_part(rows: Sequence[Any]) -> float:
    """Return the part of their rows that the detectors of an exposure were measured in."""
    return sum(number_of(row.metrics.get("measured_fraction")) or 1.0 for row in rows) / len(rows) if rows else 1.0


def _pointing(info: Mapping[str, Any], camera: Camera) -> Pointing:
    facts = StoredFacts(info)
    return Pointing(facts.ra_deg or 0.0, facts.dec_deg or 0.0, facts.rotator_angle_deg or 0.0, camera.parity)


def _has_dithered(now: Pointing, then: Pointing) -> bool:
    """Whether the headers' pointings differ, so that strips of two exposures may have no star in common."""
    away = project(now.ra_deg, now.dec_deg, centre_ra_deg=then.ra_deg, centre_dec_deg=then.dec_deg)
    return bool(np.linalg.norm(away) > area_grid.NEAR_ARCSEC)


def _must_match(info: Mapping[str, Any], before: Mapping[str, Any]) -> bool:
    """Whether the headers promise the same stars: the same target and depth, and a camera that nobody has turned."""
    now, then = StoredFacts(info), StoredFacts(before)
    is_named = now.ra_deg is not None or bool(now.object_name)
    angle, angle_before = now.rotator_angle_deg, then.rotator_angle_deg
    if angle is None or angle_before is None:
        is_upright = now.day_obs == then.day_obs
    else:  # headers differ in the sign of the angle
        is_upright = abs(math.remainder(angle - angle_before, 180.0)) < 0.5
    is_same_target = is_named and now.object_name == then.object_name
    return is_same_target and is_upright and has_similar_time(info, before)


def _with_light(
    row: Any,
    light: float | None,
    *,
    n_matched: int,
    n_known: int,
    areas: Mapping[str, list[float | None]] | None = None,
) -> Row:
    metrics = {"transparency": light, "n_catalogue_stars": n_known, "n_astrometry_stars": n_matched}
    return Row(row.detector, {**row.metrics, **metrics}, row.amps, {**row.areas, **(areas or {})})
