"""Decide which CCDs and areas are sound. All features of the sky are measured only on these.

A fault of the electronics changes a whole amplifier or CCD, and leaves its neighbours as they are. It would pass for a
shadow, a cloud or a blur. So it is named in `ElectronicsFeatures`, which alone accounts for its area.
"""

from collections import Counter
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from hashlib import blake2s

import numpy as np

from payloads import quantiles
from payloads.quality.area_grid import AREAS_PER_SIDE, N_AREAS, Array
from payloads.verdict.features.areas import MIN_NORMAL_FLUX, MIN_SKY_E, Mask
from payloads.verdict.features.detectors import list_known_faulty_amps
from payloads.verdict.features.groups.electronics import ElectronicsFeatures
from payloads.verdict.features.inputs import DetectorLike, PlainDetector, is_sky_level_known, read_column
from payloads.verdict.features.models import Features
from payloads.verdict.features.reference import MAX_FOREIGN_MATCHES, MIN_OWN_MATCHES
from payloads.verdict.features.star_matching import MIN_STARS_TO_RECOGNISE
from rapid.definitions.camera.models import Camera, Detector

MIN_BROKEN_FRACTION = 0.5
"""Fraction of faulty amplifiers at which nothing is measured on a CCD."""
MIN_OUTLIER_DISTANCE = 8.0
"""Distance of a faulty part from the median of all, relative to the median of such distances."""
MIN_GAIN_RATIO = 1.2
"""Smallest change of a gain that the sky alone shows. Without a flat, amplifiers differ by a tenth."""
MIN_SHIFT_PX = 8.0
"""Offset of a CCD's stars from those of the others that no error of the camera's geometry explains."""
N_EARLIER_EXPOSURES = 20
"""Number of earlier exposures whose pixels a CCD may repeat."""

AREA_COLUMNS = ("usable", "sky_e", "fwhm_arcsec", "light", "core", "n_expected", "n_found", "n_smeared")


@dataclass(frozen=True)
class SoundParts:
    """The state of the electronics, and the faulty areas of each CCD that has any, by its number."""

    electronics: ElectronicsFeatures
    faulty_areas: dict[int, Mask]
    left_out: frozenset[int]

    def select(self, rows: Sequence[DetectorLike]) -> list[DetectorLike]:
        """Return the results of the sound CCDs, without the measurements of their faulty areas."""
        return [self._clear(row) for row in rows if row.detector not in self.left_out]

    def _clear(self, row: DetectorLike) -> DetectorLike:
        if (is_faulty := self.faulty_areas.get(row.detector)) is None:
            return row
        areas = row.areas | {"dark": []}  # Beside a fault, the normal sky looks like extra light.
        for name in AREA_COLUMNS:
            if len(values := areas.get(name, [])) == N_AREAS:
                areas[name] = [None if faulty else value for value, faulty in zip(values, is_faulty, strict=True)]
        return PlainDetector(row.detector, row.metrics, row.amps, areas)


def find_sound_parts(
    rows: Sequence[DetectorLike], camera: Camera, electronics: ElectronicsFeatures, earlier: Sequence[Features]
) -> SoundParts:
    """Return the sound parts of an exposure. If no CCD is sound, none is left out.

    Parameters
    ----------
    rows
        The results of the CCDs, after their stars have been compared with known ones.
    electronics
        The faults that the amplifiers' overscans and levels show by themselves.
    earlier
        The night's earlier exposures, oldest first.
    """
    detectors = [camera.by_id[row.detector] for row in rows]
    known = list_known_faulty_amps(camera)
    amps = [[f"{detector.name} {amp}" for amp in row.amps] for detector, row in zip(detectors, rows, strict=True)]
    all_amps = [name for names in amps for name in names]
    scaled = [all_amps[index] for index in np.flatnonzero(_find_wrong_gains(rows))]
    silent = [name for index in np.flatnonzero(_find_silent(rows)) for name in amps[index]]
    dead = tuple(dict.fromkeys((*electronics.dead, *(name for name in silent if name not in known.union(scaled)))))

    noisy = {*electronics.noisy, *electronics.unstable}
    if electronics.is_nominal_guessed:  # Only a change is then a fault.
        noisy = noisy.difference(earlier[0].electronics.faulty) if earlier else set()
    named = {*known, *dead, *noisy}
    off_gain = tuple(name for name in scaled if name not in named)
    faulty = named.union(off_gain)

    fingerprints = list(map(_take_fingerprint, rows)) if len(camera.science_ids) > 1 else []
    faults = {"repeated": _find_repeated(fingerprints, earlier), "shifted": _find_shifted(rows, camera)}
    faults["foreign"] = _find_foreign(rows)
    unsound: dict[str, str] = {}
    faulty_areas = {}
    for fault, is_affected in reversed(faults.items()):
        unsound |= {detectors[index].name: fault for index in np.flatnonzero(is_affected)}
    for detector, names in zip(detectors, amps, strict=True):
        if own := faulty.intersection(names):
            faulty_areas[detector.id] = _find_areas(detector, own)
            if len(own) >= MIN_BROKEN_FRACTION * len(names):
                unsound[detector.name] = "amplifiers"

    found = {
        "dead": dead,
        "off_gain": off_gain,
        "unsound": unsound,
        "fingerprints": " ".join(filter(None, fingerprints)),
    }
    left_out = frozenset(camera.by_name[name].id for name in unsound if len(unsound) < len(rows))
    return SoundParts(electronics.model_copy(update=found), faulty_areas, left_out)


def _find_areas(detector: Detector, amp_names: Collection[str]) -> Mask:
    """Return the areas of a CCD that some amplifiers touch."""
    is_touched = np.zeros((AREAS_PER_SIDE, AREAS_PER_SIDE), dtype=bool)
    for box in (amp.trimmed for amp in detector.amps if f"{detector.name} {amp.name}" in amp_names):
        bottom, top = (y * AREAS_PER_SIDE // detector.height for y in (box.y0, box.y1 - 1))
        left, right = (x * AREAS_PER_SIDE // detector.width for x in (box.x0, box.x1 - 1))
        is_touched[bottom : top + 1, left : right + 1] = True
    return is_touched.ravel()


def _find_typical(values: Array, percent: float = 50.0) -> float:
    return quantiles.percentiles(values, percent)[0]


def _compare_with_median(values: Array) -> Array:
    """Return the logarithm of each value's ratio to the median; NaN if it is not positive."""
    logarithms = np.log(np.where(values > 0, values, np.nan))
    return logarithms - _find_typical(logarithms)


def _stands_out(distance: Array, at_least: float) -> Mask:
    return distance > max(at_least, MIN_OUTLIER_DISTANCE * _find_typical(distance, 40.0))


def _find_wrong_gains(rows: Sequence[DetectorLike]) -> Mask:
    """Return for all amplifiers whether the gain is wrong. It scales the noise as the signal, and light as its root."""
    amps = [amp for row in rows for amp in row.amps.values()]
    level, scatter = (
        np.array([amp.get(f"image_{name}_electron") for amp in amps], dtype=np.float64) for name in ("median", "stdev")
    )
    sky = _compare_with_median(np.where(is_sky_level_known(rows) & (level > MIN_SKY_E), level, np.nan))

    n_amps = np.array([len(row.amps) for row in rows], dtype=np.intp)
    flux, ccd_noise, noise_change = (
        np.repeat(_compare_with_median(read_column(rows, name)), n_amps)
        for name in ("transparency", "sky_noise_e", "sky_noise_change")
    )
    ccd_noise = np.where(np.isnan(noise_change), ccd_noise, noise_change)  # CCDs differ in their read noise.
    noise = np.where(np.repeat(n_amps == 1, n_amps), ccd_noise, _compare_with_median(scatter))
    flux[np.abs(sky) > 1.5 * np.abs(flux)] = np.nan  # The edge of a shadow has spared the stars.

    is_wrong = np.zeros(len(amps), dtype=bool)
    for signal, its_noise, min_ratio in ((sky, noise, MIN_GAIN_RATIO), (flux, ccd_noise, 1 / MIN_NORMAL_FLUX)):
        is_scaled = np.abs(its_noise - signal) < np.abs(signal) / 4
        is_wrong |= is_scaled & _stands_out(np.abs(signal), np.log(min_ratio))

    # The halo of a bright star raises the scatter too, but fades across the other amplifiers of its CCD.
    ccd = np.repeat(np.arange(len(rows)), n_amps)
    has_halo = np.bincount(ccd, ~is_wrong & (np.abs(sky) > np.log(MIN_GAIN_RATIO) / 2), len(rows)) > 0
    return is_wrong & ~has_halo[ccd]


def _find_silent(rows: Sequence[DetectorLike]) -> Mask:
    """Return the CCDs that have neither stars nor the noise of the sky. A shadow would also reach their neighbours."""
    n_stars, noise, level = (read_column(rows, name) for name in ("n_psf_stars", "sky_noise_e", "sky_level_e"))
    is_empty = (n_stars == 0) & ~(read_column(rows, "n_saturated") > 0) & (n_stars > 0).any()
    is_quiet = is_empty & (noise < _find_typical(noise) / MIN_GAIN_RATIO)

    others = [row.areas.get("sky_e", ()) for row, quiet in zip(rows, is_quiet, strict=True) if not quiet]
    levels = np.array([level for levels in others for level in levels] if is_quiet.any() else [], dtype=np.float64)
    halfway = (_find_typical(levels) + _find_typical(level[is_quiet])) / 2
    has_sharp_edge = _find_typical(levels, 0.0) > halfway
    return np.asarray((is_quiet & has_sharp_edge) | (is_empty & (noise == 0)))


def _take_fingerprint(row: DetectorLike) -> str:
    """Return a short text that only the same pixels give again; empty for a CCD without noise."""
    statistics = [(amp.get("image_mean_electron"), amp.get("image_stdev_electron")) for amp in row.amps.values()]
    if not any(mean and scatter for mean, scatter in statistics):
        return ""
    values = np.array([(row.detector, 0), *statistics], dtype=np.float32)
    return blake2s(values.tobytes(), digest_size=6).hexdigest()


def _find_repeated(fingerprints: Sequence[str], earlier: Sequence[Features]) -> Mask:
    """Return the CCDs that repeat their earlier pixels. If all do, it is a fault of the whole readout."""
    seen = {text for record in earlier[-N_EARLIER_EXPOSURES:] for text in record.electronics.fingerprints.split()}
    is_repeated = np.array([fingerprint in seen for fingerprint in fingerprints], dtype=bool)
    return is_repeated & any(fingerprint and fingerprint not in seen for fingerprint in fingerprints)


def read_seams(rows: Sequence[DetectorLike]) -> list[tuple[int | None, int | None] | None]:
    """Return the row and the column of each CCD's seam, if it has one."""
    seams = [(row.metrics.get("seam_row_px"), row.metrics.get("seam_column_px")) for row in rows]
    return [None if seam == (None, None) else seam for seam in seams]


def _find_shifted(rows: Sequence[DetectorLike], camera: Camera) -> Mask:
    """Return the CCDs whose image has a seam, or matches the catalogue in another place than the others do."""
    seams = read_seams(rows)
    counts = Counter(seams)  # What several CCDs share is a feature of their design, or a fault of the whole readout.
    has_seam = np.array([seam is not None and counts[seam] == 1 < len(rows) for seam in seams], dtype=bool)
    return has_seam | _stands_out(_measure_offsets(rows), MIN_SHIFT_PX * camera.pixel_scale_arcsec)


def _measure_offsets(rows: Sequence[DetectorLike]) -> Array:
    """Return how far each CCD's pointing is from that of the others [arcsec]."""
    east, north = (read_column(rows, f"pointing_offset_{axis}_arcsec") for axis in ("ra", "dec"))
    return np.hypot(east - _find_typical(east), north - _find_typical(north))


def _find_foreign(rows: Sequence[DetectorLike]) -> Mask:
    """Return the CCDs with the usual stars that match neither the catalogue nor the reference, while others do."""
    n_stars, fwhm = read_column(rows, "n_psf_stars"), read_column(rows, "psf_fwhm_arcsec")
    n_known, n_matched = (read_column(rows, name) for name in ("n_catalogue_stars", "n_astrometry_stars"))
    # The known stars include those beside a CCD, and those that are too faint. The matched CCDs show how many count.
    n_expected = n_known * _find_typical(n_matched / np.where(n_matched * n_known > 0, n_known, np.nan))
    in_catalogue = np.where((n_matched > 0) | (n_expected >= MIN_STARS_TO_RECOGNISE), n_matched > 0, np.nan)
    # A wrong angle or scale lets only the CCDs near the axis match, and each gives another pointing.
    is_geometry_right = _find_typical(_measure_offsets(rows)) < 2 * _find_typical(fwhm) and not any(
        row.metrics.get("sky_angle_note") for row in rows
    )
    matched = np.fmax(np.where(is_geometry_right, in_catalogue, np.nan), read_column(rows, "matched_fraction"))

    is_matched = matched > MIN_OWN_MATCHES
    has_usual_stars = n_stars >= _find_typical(n_stars[is_matched]) / 2
    has_usual_stars &= np.abs(_compare_with_median(fwhm)) < np.log(1.5)
    return np.asarray((matched < MAX_FOREIGN_MATCHES) & has_usual_stars & (is_matched.sum() >= 2))
