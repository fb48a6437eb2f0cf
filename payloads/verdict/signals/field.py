"""The signals of the field's parts: regions with a loss, and the state of the amplifiers, the readout and the header."""

from functools import cached_property

from payloads.verdict.baselines import BaselineQuantity
from payloads.verdict.estimators import MIN_BASELINE_EXPOSURES, N_LASTING_EXPOSURES
from payloads.verdict.features.models import Region, RegionKind
from payloads.verdict.optics import has_optical_design
from payloads.verdict.peers import Night
from payloads.verdict.requirements import Thresholds
from payloads.verdict.signals.sky import SkySignals
from payloads.verdict.signals.usual import UsualValues

MAX_TARGET_LOSS, MAX_TARGET_DETECTORS = 0.2, 4
"""In a new field, extra light may be an extended target up to this loss of effective exposure time or this many CCDs."""


class FieldSignals:
    """The parts of an exposure's field that are worse than usual.

    Attributes
    ----------
    regions
        The regions whose loss of effective exposure time is significantly above its baseline.
    faulty_amplifiers
        The amplifiers that are ``dead``, ``noisy`` or ``unstable``.
    working_fraction
        The fraction of the expected field that is neither a missing CCD nor a faulty amplifier.
    """

    def __init__(self, night: Night, usual: UsualValues, sky: SkySignals, thresholds: Thresholds) -> None:
        self._night, self._usual, self._sky, self._thresholds = night, usual, sky, thresholds
        regions, electronics = night.features.regions, night.features.electronics
        self.regions = {kind: region for kind, region in regions.items() if self._is_abnormal(kind, region)}
        self.is_even = self.regions.keys() <= {RegionKind.STREAK}
        self.faulty_amplifiers = {fault: self._find_faulty(fault) for fault in ("dead", "noisy", "unstable")}
        faulty_fraction = min(sum(map(len, self.faulty_amplifiers.values())) / max(electronics.n_amplifiers, 1), 1.0)
        n_lost = len(electronics.missing) + faulty_fraction * electronics.n_results
        self.working_fraction = 1.0 - n_lost / max(electronics.n_expected, 1)

    def _is_abnormal(self, kind: RegionKind, region: Region) -> bool:
        if kind is RegionKind.STREAK:
            return True
        deviation = self._usual.deviation(BaselineQuantity[kind.name], error=region.loss.error)
        # A loss that is measured on stars varies with the seeing, so a small one is not reported.
        if not deviation.is_significant or (region.loss.error and deviation.excess < self._thresholds.min_loss):
            return False
        if kind is RegionKind.BLURRED:  # Unknown optics may always be blurred at the edge, so a baseline is needed.
            return deviation.n > 0 or has_optical_design(self._night.features.setup.camera)
        # In a new field, extra light may be the target itself, unless it is too large and the dark sky is known.
        is_large = region.loss.value > MAX_TARGET_LOSS and len(region.detectors) > MAX_TARGET_DETECTORS
        is_brighter, is_darker = self._sky.uneven_change or (is_large and self._sky.is_dark_sky_known, True)
        # The sky around an extended target looks like a shadow, but does not change.
        return {RegionKind.GLOW: is_brighter, RegionKind.SHADOW: is_darker}.get(kind, True)

    @property
    def unlit_regions(self) -> list[RegionKind]:
        """The regions in one part of the field that have lost starlight, if the background is too faint to show a shadow.

        The edge of a cloud crosses a small field within seconds, so a shadow is more likely.
        """
        kinds: list[RegionKind] = [kind for kind in (RegionKind.DIMMED, RegionKind.STARLESS) if kind in self.regions]
        return kinds if not self._sky.can_show_shadow and any(self.regions[kind].place for kind in kinds) else []

    def _find_faulty(self, fault: str) -> tuple[str, ...]:
        """If the nominal read noises are guesses, an amplifier is noisy or unstable only if it was normal at first."""
        electronics = self._night.features.electronics
        names: tuple[str, ...] = getattr(electronics, fault)
        if not names or fault == "dead" or not electronics.is_nominal_guessed:
            return names
        first = self._night.table.select(self._night.peers.comparable)[:N_LASTING_EXPOSURES]
        known = {name for record in first for name in getattr(record.electronics, fault)}
        return tuple(name for name in names if name not in known) if len(first) >= MIN_BASELINE_EXPOSURES else ()

    @cached_property
    def known_faulty_amplifiers(self) -> frozenset[str]:
        """The amplifiers that were faulty in the previous night, or without one in all of this night's first exposures."""
        if nights := self._night.earlier_nights:
            return frozenset(
                name for night in nights if night.day_obs == nights[-1].day_obs for name in night.faulty_amplifiers
            )
        first = self._night.table.select(self._night.peers.tonight)[:N_LASTING_EXPOSURES]
        faults = [frozenset(record.electronics.faulty) for record in first]
        return frozenset.intersection(*faults) if len(first) == N_LASTING_EXPOSURES else frozenset()

    @property
    def usable_fraction(self) -> float | None:
        """The fraction of the expected field that is usable; None if nothing is known of any detector."""
        electronics = self._night.features.electronics
        if not electronics.n_expected or not electronics.has_details:
            return None
        unusable = min(max(sum(region.unusable for region in self.regions.values()), self._sky.shadow[1]), 1.0)
        return max(self.working_fraction - unusable * electronics.n_results / electronics.n_expected, 0.0)

    @property
    def repeated_exposure(self) -> int | None:
        """The id of a recent exposure whose measurements are all exactly the same, as they are only for the same pixels."""
        table, rows = self._night.table, self._night.peers.comparable & self._night.peers.earlier
        rows[rows.nonzero()[0][:-MIN_BASELINE_EXPOSURES]] = False
        for column in (table.level_e, table.noise_e, table.fwhm, table.ellipticity):
            rows &= column == self._night.own(column)
        return next((record.exposure_id for record in table.select(rows)), None)

    @property
    def new_header_conflicts(self) -> list[str]:
        """The contradictions in the header that no earlier exposure of the night had."""
        earlier = self._night.table.select(self._night.peers.tonight & self._night.peers.earlier)
        known = {code for record in earlier for code in record.setup.header_conflicts}
        return [text for code, text in self._night.features.setup.header_conflicts.items() if code not in known]
