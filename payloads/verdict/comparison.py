"""Compare the features of an exposure with their baselines, for both the grading and the diagnosis of causes."""

import math
import statistics
from bisect import bisect_left
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import timedelta
from functools import cached_property
from operator import attrgetter
from typing import NamedTuple

from payloads.focus.night import NightFocus
from payloads.verdict.baselines import (
    BAD_FWHM_RATIO,
    MAX_GOOD_FWHM_RATIO,
    MIN_BASELINE_EXPOSURES,
    MIN_ESTABLISHED_NIGHTS,
    Baseline,
    BaselineQuantity,
    ExposureHistory,
    learn_long_term_baseline,
    learn_tonight_baseline,
    select_comparable,
)
from payloads.verdict.expected_background import ExpectedBackground, find_best_lasting, predict_background
from payloads.verdict.extinction import find_clear_sky_level, has_fainter_stars, is_damaged, measure_extinction
from payloads.verdict.features.models import BlurBudget, Estimate, Features, Region, RegionKind
from payloads.verdict.focus_points import read_focus_points
from payloads.verdict.optics import has_optical_design
from payloads.verdict.requirements import LimitedQuantity, Requirement, RequirementContext, Requirements
from payloads.verdict.star_shapes import is_out_of_focus, read_star_size

MAX_REPEAT_INTERVAL = timedelta(minutes=30)
"""Time within which exposures of one field are expected to have the same background, unless the sun or the moon rises."""
MIN_NEW_DEFICIT, MIN_UNEVENNESS_GROWTH = 0.005, 2.5
"""How much the background must differ from earlier exposures of the field: the increase of `Structure.deficit` that
shows a shadow, and the growth factor of `Structure.excess_e` that shows stray light."""
MIN_UNEVENNESS, DEFICIT_MARGIN = 0.01, 1.3
"""Minimum unevenness that is assumed for any background, as a fraction of its level; and the factor by which a pointing
drift or a darker sky can raise the `Structure.deficit` that an extended target causes."""
MAX_SHADOWED_SKY_RATIO = 2.0
"""Maximum level of the darker areas, relative to the brighter ones before, for a shadow. Above it, light was added."""
MAX_TARGET_LOSS, MAX_TARGET_DETECTORS = 0.2, 4
"""In a new field, extra light may be an extended target up to this loss of effective exposure time or this many CCDs."""
STEADY_SKY_TOLERANCE = 0.04
"""Maximum rise of the unshadowed background, for a shadow that is found from the background alone."""
MIN_EXPOSURES_FOR_KNOWN_FAULT = 5
"""Number of exposures after which a fault that an amplifier has had in all of them counts as known."""


@dataclass(frozen=True)
class Deviation:
    """How far a quantity is from its baseline.

    Attributes
    ----------
    is_from_series
        Whether the baseline is that of the recent exposures of the same field, instead of the whole night.
    """

    value: float
    baseline: Baseline
    error: float
    is_significant: bool
    is_from_series: bool = False

    @property
    def excess(self) -> float:
        """The value minus the usual value."""
        return self.value - self.baseline.value

    @property
    def sigma(self) -> float:
        """The excess in units of its error."""
        return self.excess / self.error


class BackgroundStructureChange(NamedTuple):
    """Whether a part of the background has become brighter, or darker, than the rest."""

    is_brighter: bool
    is_darker: bool


class BackgroundShadow(NamedTuple):
    """The growth of `BackgroundStructure.deficit` and of `BackgroundStructure.dark_fraction` in a field."""

    deficit: float = 0.0
    dark_fraction: float = 0.0


class BaselineComparison:
    """The features of one exposure, together with their baselines and the requirements that apply to it."""

    def __init__(self, features: Features, history: ExposureHistory, requirements: Requirements) -> None:
        self.features, self.history, self.setup = features, history.in_units(features.setup.units), features.setup
        self.thresholds = requirements.thresholds
        setup = features.setup
        purpose = RequirementContext(
            camera=setup.camera,
            image_type=setup.image_type,
            band=setup.band,
            physical_filter=setup.physical_filter,
            program=setup.program,
            target=setup.target,
            pixel_arcsec=setup.pixel_arcsec,
        )
        self.requirements: dict[LimitedQuantity, Requirement] = requirements.select(
            purpose, exposure_limits=setup.limits
        )
        self._baselines: dict[BaselineQuantity, Baseline | None] = {}
        self._long_term_baselines: dict[BaselineQuantity, Baseline | None] = {}

    def long_term_baseline(self, quantity: BaselineQuantity) -> Baseline | None:
        """Return the baseline of a quantity for this telescope and filter, over several nights."""
        if quantity not in self._long_term_baselines:
            self._long_term_baselines[quantity] = learn_long_term_baseline(quantity, self.features, self.history)
        return self._long_term_baselines[quantity]

    def deviation(self, quantity: BaselineQuantity, *, error: float = 0.0) -> Deviation | None:
        """Return how a quantity differs from this night's baseline; None if either is unknown.

        Parameters
        ----------
        error
            The uncertainty of the measurement. The larger of this and the baseline's scatter is used, because that
            scatter already includes the typical uncertainty of a measurement.
        """
        if quantity not in self._baselines:
            self._baselines[quantity] = learn_tonight_baseline(quantity, self.features, self.history)
        value, baseline = quantity.value.read(self.features), self._baselines[quantity]
        return None if value is None or baseline is None else self.compare(value, baseline, error=error)

    def compare(self, value: float, baseline: Baseline, *, error: float, is_from_series: bool = False) -> Deviation:
        """Return how a value differs from a baseline; ``error`` is used as in `deviation`."""
        error = max(error, baseline.scatter)
        is_significant = self.is_significant(abs(value - baseline.value), error)
        return Deviation(value, baseline, error, is_significant, is_from_series)

    def is_significant(self, excess: float, error: float) -> bool:
        """Return whether an excess stands out from its uncertainty."""
        return excess > self.thresholds.significance * error

    @cached_property
    def comparable_exposures_tonight(self) -> list[Features]:
        """The other exposures of this night in the same filter and readout mode, oldest first."""
        return select_comparable(self.history.tonight, self.setup.configuration)

    def select_earlier(self, records: Iterable[Features]) -> list[Features]:
        """Return those of some records, oldest first, from before this exposure. With hindsight, the history also has later ones."""
        ordered = list(records)
        return ordered[: bisect_left(ordered, self.features.position, key=attrgetter("position"))]

    @cached_property
    def undimmed_exposures(self) -> list[Features]:
        """The `comparable_exposures_tonight` with the same calibs whose stars were not clearly fainter than these."""
        return [
            record
            for record in self.comparable_exposures_tonight
            if self.setup.corrections == record.setup.corrections and not has_fainter_stars(record, self.features)
        ]

    @cached_property
    def identical_exposures(self) -> list[Features]:
        """The `undimmed_exposures` with the same pointing and exposure time."""
        return [
            record
            for record in self.undimmed_exposures
            if self.setup.has_same_pointing(record.setup)
            and self.setup.has_similar_exposure_time(record.setup, max_ratio=1.05)
        ]

    @cached_property
    def recent_identical_exposures(self) -> list[Features]:
        """The `identical_exposures` of the last half hour."""
        begin = self.setup.begin
        return [
            record
            for record in self.select_earlier(self.identical_exposures)
            if begin is None or record.setup.begin is None or abs(begin - record.setup.begin) <= MAX_REPEAT_INTERVAL
        ]

    def find_best_lasting(self, values: Mapping[int, float]) -> float:
        """Return the usual value of a quantity that faults raise, from its values by `Features.position`, oldest first."""
        return find_best_lasting(values, self.features.position)

    @cached_property
    def expected_background(self) -> ExpectedBackground | None:
        """The highest background that is no fault, from the exposures whose stars were intact."""
        intact = [record for record in self.undimmed_exposures if record.psf and not is_damaged(record)]
        return predict_background(self.features, intact)

    @cached_property
    def background_shadow(self) -> BackgroundShadow:
        """How much of the background has become darker while the rest has not become brighter. It needs no stars."""
        sky, change = self.features.background, self.background_structure_change
        others = {
            record.position: record.background.structure
            for record in self.identical_exposures
            if record.background and record.background.structure
        }
        if not (sky and sky.structure and sky.shows_sky and change and change.is_darker and others):
            return BackgroundShadow()
        ceiling_e = statistics.median(other.ceiling_e for other in list(others.values())[-MIN_BASELINE_EXPOSURES:])
        if len(others) < MIN_BASELINE_EXPOSURES or sky.structure.ceiling_e > (1.0 + STEADY_SKY_TOLERANCE) * ceiling_e:
            return BackgroundShadow()
        usual = (
            self.find_best_lasting({key: getattr(other, name) for key, other in others.items()})
            for name in BackgroundShadow._fields
        )
        present = (sky.structure.deficit, sky.structure.dark_fraction)
        return BackgroundShadow(*(max(value - before, 0.0) for value, before in zip(present, usual, strict=True)))

    @cached_property
    def regions(self) -> dict[RegionKind, Region]:
        """The regions of the field whose loss of effective exposure time is significantly above its baseline."""
        return {kind: region for kind, region in self.features.regions.items() if self._is_abnormal(kind, region)}

    def _is_abnormal(self, kind: RegionKind, region: Region) -> bool:
        if kind is RegionKind.STREAK:
            return True
        deviation = self.deviation(BaselineQuantity[kind.name], error=region.loss.error)
        if deviation is None or not deviation.is_significant or deviation.excess < 0:
            return False
        if region.loss.error and deviation.excess < self.thresholds.min_loss:
            return False  # A loss that is measured on stars varies with the seeing, so a small one is not reported.
        if kind is RegionKind.BLURRED:  # Unknown optics may always be blurred at the edge, so a baseline is needed.
            return deviation.baseline.n > 0 or has_optical_design(self.setup.camera)
        change = self.background_structure_change
        if kind is RegionKind.SHADOW:  # The sky around an extended target looks like a shadow, but does not change.
            return change is None or change.is_darker
        if kind is RegionKind.GLOW:
            # In a new field, extra light may be the target itself, unless it is too large and the dark sky is known.
            is_large = region.loss.value > MAX_TARGET_LOSS and len(region.detectors) > MAX_TARGET_DETECTORS
            return is_large and self.sky_over_dark_sky is not None if change is None else change.is_brighter
        return True

    @cached_property
    def background_structure_change(self) -> BackgroundStructureChange | None:
        """How the unevenness of the background differs from earlier exposures of the field; None without any.

        The unevenness of the earlier exposures is attributed to an extended target, which scales with the exposure time,
        or to vignetting, which scales with the background. The larger of the two predictions is used.
        """
        structure = self.features.background.structure if self.features.background else None
        others = {
            record.position: (
                record.background.structure,
                (self.setup.exposure_time_s or 1.0) / (record.setup.exposure_time_s or 1.0),
            )
            for record in (*self.history.same_field, *self.comparable_exposures_tonight)
            if record.background and record.background.structure and record.psf
            if self.setup.has_same_pointing(record.setup) and not has_fainter_stars(record, self.features)
        }
        if structure is None or not others:
            return None
        others = dict(sorted(others.items()))
        expected_e = self.find_best_lasting(
            {
                key: max(other.excess_e, MIN_UNEVENNESS * other.floor_e)
                * max(time_ratio, structure.floor_e / other.floor_e)
                for key, (other, time_ratio) in others.items()
            }
        )
        deficit = self.find_best_lasting({key: other.deficit for key, (other, _) in others.items()})
        ceiling_e = max(other.ceiling_e * max(time_ratio, 1.0) for other, time_ratio in others.values())
        is_less_even = structure.deficit > DEFICIT_MARGIN * deficit + MIN_NEW_DEFICIT
        return BackgroundStructureChange(
            is_brighter=structure.excess_e > MIN_UNEVENNESS_GROWTH * expected_e,
            is_darker=is_less_even and structure.floor_e < MAX_SHADOWED_SKY_RATIO * ceiling_e,
        )

    @cached_property
    def budget(self) -> BlurBudget | None:
        """The contributions to the FWHM; without those of the optics if a blurred region has misled their fit."""
        budget = self.features.psf.budget if self.features.psf else None
        if budget is None or not (budget.is_fit_suspect and RegionKind.BLURRED in self.regions):
            return budget
        has_donuts = budget.focus_offset is not None and budget.focus_offset.is_from_donuts
        return budget.model_copy(update={"tilt": None, "aberrations": None} | ({} if has_donuts else {"focus": None}))

    @cached_property
    def equally_defocused_series(self) -> list[Features]:
        """The other exposures of this target if it is steadily out of focus and has never been sharp; otherwise empty."""
        size = read_star_size(self.features)
        if size is None or not is_out_of_focus(self.features):
            return []
        series = [record for record in self.comparable_exposures_tonight if self.setup.has_same_pointing(record.setup)]
        equal = [record for record in series if is_out_of_focus(record) and _has_size(record, size)]
        was_sharp = any(
            (read_star_size(record) or size) < size / BAD_FWHM_RATIO for record in series if not record.has_doubtful_psf
        )
        return equal if len(equal) >= MIN_BASELINE_EXPOSURES and not was_sharp else []

    @cached_property
    def focus(self) -> NightFocus:
        """The focuser's positions and the sweeps of this night, up to this exposure."""
        return NightFocus(read_focus_points([*self.select_earlier(self.history.tonight), self.features]))

    @cached_property
    def is_defocus_declared(self) -> bool:
        """Whether the header, the site's limit on the FWHM or an observer says that stars of this size are intended."""
        entry, size = self.requirements.get(LimitedQuantity.IMAGE_QUALITY), read_star_size(self.features) or 0.0
        return (
            self.setup.is_deliberately_defocused
            or (entry is not None and entry.is_declared and (entry.limit or math.inf) >= size / 2)
            or any(
                self.setup.has_same_pointing(record.setup) and is_out_of_focus(record) and _has_size(record, size)
                for record in self.history.accepted
            )
        )

    @cached_property
    def is_motion_declared(self) -> bool:
        """Whether the header says that the telescope follows a moving target, or the program requires no round stars."""
        entry = self.requirements.get(LimitedQuantity.ELLIPTICITY)
        return self.setup.is_moving_target or bool(entry and entry.limit is None and (entry.programs or entry.targets))

    @cached_property
    def fwhm_limit(self) -> float:
        """The configured limit on the delivered FWHM [arcsec]; infinite without one."""
        entry = self.requirements.get(LimitedQuantity.IMAGE_QUALITY)
        return ((entry and entry.limit) or math.inf) / self.setup.zenith_factor

    @cached_property
    def expected_fwhm(self) -> Baseline | None:
        """The usual FWHM [arcsec], raised for the airmass and the wavelength; for a steady defocus, that of its series."""
        if widths := [record.psf.fwhm_arcsec.value for record in self.equally_defocused_series if record.psf]:
            return Baseline(value=statistics.median(widths), scatter=0.0, n=len(widths))
        delivered = self.long_term_baseline(BaselineQuantity.LOG_FWHM)
        if delivered is None or (self.is_defocus_declared and is_out_of_focus(self.features)):
            return None
        zenith = self.long_term_baseline(BaselineQuantity.LOG_ZENITH_FWHM)
        value = max(math.exp(delivered.value), math.exp(zenith.value) / self.setup.zenith_factor if zenith else 0.0)
        return Baseline(value=value, scatter=value * delivered.scatter, n=delivered.n)

    @cached_property
    def clear_sky_dimming_mag(self) -> Baseline | None:
        """The value of `Photometry.dimming_mag` that this exposure would have under a clear sky; None if it is unknown."""
        return find_clear_sky_level(self.features, self.history)

    @cached_property
    def extinction(self) -> Estimate | None:
        """The dimming of the median star relative to a clear sky [mag]; None if it cannot be determined."""
        level, significance = self.clear_sky_dimming_mag, self.thresholds.significance
        return measure_extinction(self.features, self.history, level, significance=significance) if level else None

    @cached_property
    def uniform_extinction(self) -> Estimate | None:
        """The `extinction` of the unaffected part of the field. The losses of `regions` are relative to that part."""
        extinction, photometry = self.extinction, self.features.photometry
        if extinction is None or photometry is None or self.regions.keys() <= {RegionKind.STREAK}:
            return extinction
        return Estimate(value=extinction.value + photometry.best_region_mag, error=extinction.error)

    @cached_property
    def sky_over_dark_sky(self) -> float | None:
        """The background relative to a dark sky; None if the level of a dark sky is not known for this camera.

        After several nights in this filter, the darker of them take the place of the configured level.
        """
        sky, quantity = self.features.background, BaselineQuantity.LOG_SKY_EXCESS
        nights = (night for night in self.history.nights if night.configuration == self.setup.configuration)
        excesses = sorted(usual.value for night in nights if (usual := night.quantities.get(quantity.name)))
        excess = (
            min(excesses[len(excesses) // 4], quantity.value.maximum)
            if len(excesses) >= MIN_ESTABLISHED_NIGHTS
            else 0.0
        )
        return sky.level_e / sky.dark_level_e / math.exp(excess) if sky and sky.dark_level_e else None

    @cached_property
    def sky_ratio(self) -> float | None:
        """The background relative to a dark sky, or else to the lower quartile of this night's equally long exposures."""
        if self.sky_over_dark_sky is not None:
            return self.sky_over_dark_sky
        sky = self.features.background
        backgrounds = [
            record.background
            for record in self.undimmed_exposures
            if record.background and record.psf and self.setup.has_similar_exposure_time(record.setup, max_ratio=1.05)
        ]
        if sky is None or not backgrounds:
            return None
        lower_quartile = sorted(backgrounds, key=lambda background: background.level_e)[len(backgrounds) // 4]
        return sky.level_e / lower_quartile.level_e if lower_quartile.shows_sky else None

    @cached_property
    def known_faulty_amplifiers(self) -> frozenset[str]:
        """The amplifiers whose fault is not new: it was present in the previous night.

        Without an earlier night, these are the amplifiers that were faulty in all of this night's first exposures.
        """
        if nights := self.history.nights:
            previous_night = [night for night in nights if night.day_obs == nights[-1].day_obs]
            return frozenset(name for night in previous_night for name in night.faulty_amplifiers)
        first_exposures = [record.electronics for record in self.history.tonight[:MIN_EXPOSURES_FOR_KNOWN_FAULT]]
        if len(first_exposures) < MIN_EXPOSURES_FOR_KNOWN_FAULT:
            return frozenset()
        return frozenset.intersection(
            *(
                frozenset({*electronics.dead, *electronics.noisy, *electronics.unstable})
                for electronics in first_exposures
            )
        )

    @cached_property
    def working_fraction(self) -> float:
        """The fraction of the expected field that is neither a missing CCD nor a faulty amplifier."""
        electronics = self.features.electronics
        n_faulty = sum(len(self.faulty_amplifiers(fault)) for fault in ("dead", "noisy", "unstable"))
        n_lost = (
            len(electronics.missing) + min(n_faulty / max(electronics.n_amplifiers, 1), 1.0) * electronics.n_results
        )
        return 1.0 - n_lost / max(electronics.n_expected, 1)

    def faulty_amplifiers(self, fault: str) -> tuple[str, ...]:
        """Return the amplifiers that are ``dead``, ``noisy`` or ``unstable``.

        If the read noises in the camera definition are guesses, an amplifier counts as noisy or unstable only if it was
        normal in the first exposures of the night.
        """
        names: tuple[str, ...] = getattr(self.features.electronics, fault)
        if fault == "dead" or not self.features.electronics.is_nominal_guessed:
            return names
        earlier_faults = [
            getattr(record.electronics, fault)
            for record in self.comparable_exposures_tonight[:MIN_EXPOSURES_FOR_KNOWN_FAULT]
        ]
        return tuple(
            name
            for name in names
            if len(earlier_faults) >= MIN_BASELINE_EXPOSURES
            and not any(name in faulty_names for faulty_names in earlier_faults)
        )


def _has_size(record: Features, size: float) -> bool:
    """Return whether the stars of an exposure are about as large as ``size`` [arcsec]."""
    return size / MAX_GOOD_FWHM_RATIO < (read_star_size(record) or 0.0) < size * MAX_GOOD_FWHM_RATIO
