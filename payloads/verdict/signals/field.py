"""The signals of the field's parts: regions with a loss, and the state of the amplifiers, the readout and the header."""

import math
from functools import cached_property

import numpy as np

from payloads.verdict.baselines import BaselineQuantity
from payloads.verdict.estimators import MIN_BASELINE_EXPOSURES, N_LASTING_EXPOSURES
from payloads.verdict.features.groups.regions import Region, RegionKind
from payloads.verdict.optics import has_optical_design
from payloads.verdict.peers import NightTable
from payloads.verdict.requirements import Thresholds
from payloads.verdict.signals.focus import FocusSignals
from payloads.verdict.signals.sky import SkySignals
from payloads.verdict.signals.usual import Deviation, UsualValues
from rapid.base.runtime.numbers import clamp
from rapid.definitions.exposure.moving_target import SIDEREAL_DEG_PER_S

MAX_TARGET_LOSS, MAX_TARGET_DETECTORS = 0.2, 4
"""In a new field, extra light may be an extended target up to this loss of effective exposure time or this many CCDs."""
MIN_STAR_CLOUD_CROWDING = 5.0
"""Crowding from which the richer parts of a field can have a visibly brighter background."""


class FieldSignals:
    """The parts of an exposure's field that are worse than usual.

    Attributes
    ----------
    regions
        The regions whose loss of effective exposure time is significantly above its baseline.
    faulty_amplifiers
        The amplifiers that are ``dead``, ``noisy``, ``unstable`` or ``off_gain``.
    working_fraction
        The fraction of the expected field that is neither a missing or faulty CCD nor a faulty amplifier.
    """

    def __init__(
        self, night: NightTable, usual: UsualValues, sky: SkySignals, focus: FocusSignals, thresholds: Thresholds
    ) -> None:
        self._night = night
        self._focus = focus
        self._usual = usual
        self._sky = sky
        self._thresholds = thresholds

        regions = night.features.regions
        self.regions = {kind: region for kind, region in regions.items() if self._is_abnormal(kind, region)}
        self.is_even = self.regions.keys() <= {RegionKind.STREAK}

        self.faulty_amplifiers = {
            fault: self._find_faulty(fault) for fault in ("dead", "noisy", "unstable", "off_gain")
        }
        self.working_fraction = self._measure_working_fraction()

    def _measure_working_fraction(self) -> float:
        electronics = self._night.features.electronics
        amplifiers, wrong_ccds = set().union(*self.faulty_amplifiers.values()), electronics.wrong_pixels
        n_faulty = sum(name.partition(" ")[0] not in wrong_ccds for name in amplifiers)
        faulty_fraction = min(n_faulty / max(electronics.n_amplifiers, 1), 1.0)
        n_represented = electronics.n_results + electronics.n_deferred
        n_lost_ccds = (
            len(electronics.missing) - electronics.n_unprocessed + len(wrong_ccds) + faulty_fraction * n_represented
        )
        return 1.0 - n_lost_ccds / max(electronics.n_expected, 1)

    def measure_sigma(self, kind: RegionKind) -> float:
        """Return how far the loss to a region is above its baseline, in units of its uncertainty. A streak has none."""
        return math.inf if kind is RegionKind.STREAK else self._compare_with_usual(kind).sigma

    def _compare_with_usual(self, kind: RegionKind) -> Deviation:
        return self._usual.deviation(BaselineQuantity[kind.name], error=self._night.features.regions[kind].loss.error)

    def _is_abnormal(self, kind: RegionKind, region: Region) -> bool:
        if kind is RegionKind.STREAK:  # What most exposures have belongs to the sensor or to the field.
            has_streak = self._night.table.has_streak[self._night.peers.tonight]
            return len(has_streak) < N_LASTING_EXPOSURES or has_streak.mean() < 0.5

        deviation = self._compare_with_usual(kind)
        # A loss that is measured on stars varies with the seeing. Lost pixels are certain, however few they are.
        loss = deviation.excess if region.loss.error > 0 else 1.0
        if not self._thresholds.is_real_loss(loss, deviation.excess, deviation.error):
            return False

        if kind is RegionKind.BLURRED:
            # Unknown optics may always be blurred at the edge, so a baseline is needed. A sweep has none, because each
            # of its positions puts another part of a tilted or curved field into focus.
            has_baseline = deviation.n > 0 or has_optical_design(self._night.features.setup.camera)
            return has_baseline and self._focus.sweep is None and not self._is_blur_shared()
        if kind is RegionKind.SHADOW:  # The sky around an extended target looks like a shadow, but does not change.
            return self._sky.uneven_change is None or self._sky.uneven_change.is_darker
        return kind is not RegionKind.GLOW or self._is_stray_light(region)

    def _is_blur_shared(self) -> bool:
        """Return whether this is the first exposure of its stars, and the next one is blurred in the same parts.

        That one is measured against this one, so it has a blurred region only if the two differ.
        """
        night = self._night
        later = night.peers.comparable & night.peers.same_system & ~night.peers.earlier
        losses = night.table.blurred_loss[later & (night.table.is_recognised == 1)]
        return not night.features.has_tied_photometry and len(losses) > 0 and losses[0] == 0

    def _is_stray_light(self, glow: Region) -> bool:
        if self._sky.uneven_change is not None:
            return self._sky.uneven_change.is_brighter

        # In a new field, extra light may be the target itself, unless it is too large and the dark sky is known.
        is_large = glow.loss.value > MAX_TARGET_LOSS and len(glow.detectors) > MAX_TARGET_DETECTORS
        has_star_clouds = self._night.own(self._night.table.crowding) > MIN_STAR_CLOUD_CROWDING
        return is_large and self._sky.is_dark_sky_known and not has_star_clouds

    @property
    def unlit_regions(self) -> list[RegionKind]:
        """The regions in one part of the field that have lost starlight, if the background is too faint to show a shadow.

        The edge of a cloud crosses a small field within seconds, so a shadow is more likely.
        """
        kinds: list[RegionKind] = [kind for kind in (RegionKind.DIMMED, RegionKind.STARLESS) if kind in self.regions]
        is_in_one_part = any(self.regions[kind].place for kind in kinds)
        if self._sky.can_show_shadow or not is_in_one_part:
            return []
        return kinds

    def _find_faulty(self, fault: str) -> tuple[str, ...]:
        """If the nominal values are guesses, an amplifier that is not dead is faulty only if it was normal at first."""
        electronics = self._night.features.electronics
        names: tuple[str, ...] = getattr(electronics, fault)
        if not names or fault == "dead" or not electronics.is_nominal_guessed:
            return names

        first = self._night.table.select(self._night.peers.comparable)[:N_LASTING_EXPOSURES]
        if len(first) < MIN_BASELINE_EXPOSURES:
            return ()
        known = {name for record in first for name in getattr(record.electronics, fault)}
        return tuple(name for name in names if name not in known)

    @cached_property
    def known_faulty_amplifiers(self) -> frozenset[str]:
        """The amplifiers that were faulty in the previous night, or without one in all of this night's first exposures."""
        nights = self._night.earlier_nights
        if nights:
            previous = [night for night in nights if night.day_obs == nights[-1].day_obs]
            return frozenset(name for night in previous for name in night.faulty_amplifiers)

        first = self._night.table.select(self._night.peers.tonight)[:N_LASTING_EXPOSURES]
        if len(first) < N_LASTING_EXPOSURES:
            return frozenset()
        return frozenset.intersection(*(frozenset(record.electronics.faulty) for record in first))

    @property
    def usable_fraction(self) -> float | None:
        """The fraction of the expected field that is usable; None if nothing is known of any detector."""
        electronics = self._night.features.electronics
        if not electronics.n_expected or not electronics.has_details:
            return None

        in_regions = sum(region.unusable for region in self.regions.values())
        unusable = clamp(in_regions, self._sky.shadow.dark_fraction, 1.0)
        n_represented = electronics.n_measured + electronics.n_deferred
        return max(self.working_fraction - unusable * n_represented / electronics.n_expected, 0.0)

    @property
    def repeated_exposure(self) -> int | None:
        """The id of an earlier exposure whose measurements are all exactly the same, as they are only for the same pixels."""
        table = self._night.table
        rows = self._night.peers.comparable & self._night.peers.earlier
        for column in (table.level_e, table.noise_e, table.fwhm, table.ellipticity):
            rows &= column == self._night.own(column)
        return next((record.exposure_id for record in table.select(rows)), None)

    @property
    def sidereal_drift(self) -> float:
        """The motion in right ascension since the last exposure: 0 while tracking, 1 at rest, and NaN after a slew."""
        earlier = self._night.table.select(self._night.peers.tonight & self._night.peers.earlier)
        if not earlier:
            return math.nan

        before = earlier[-1].setup
        now = self._night.features.setup
        if before.begin is None or now.begin is None or now.begin <= before.begin:
            return math.nan

        rotation_deg = SIDEREAL_DEG_PER_S * (now.begin - before.begin).total_seconds()
        positions = np.array([[before.ra_deg, before.dec_deg], [now.ra_deg, now.dec_deg]], dtype=np.float64)
        ra_step_deg, dec_step_deg = positions[1] - positions[0]
        if abs(dec_step_deg) > 0.1 * rotation_deg:
            return math.nan
        return math.remainder(ra_step_deg, 360.0) / rotation_deg

    @property
    def new_header_conflicts(self) -> list[str]:
        """The contradictions in the header that no earlier exposure of the night had."""
        earlier = self._night.table.select(self._night.peers.tonight & self._night.peers.earlier)
        known = {code for record in earlier for code in record.setup.header_conflicts}
        return [text for code, text in self._night.features.setup.header_conflicts.items() if code not in known]
