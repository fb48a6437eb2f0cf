"""Whether one calib can be applied to an exposure, and how well it fits. This module has no I/O."""

import contextlib
import math
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import date, datetime, timedelta
from typing import NamedTuple, cast

from rapid.definitions.calib_admission import COMPARED_KINDS, Standing
from rapid.definitions.calib_kinds import calib_kind
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.calib_conditions import (
    DARK_DOUBLING_C,
    MAX_TEMPERATURE_DIFFERENCE_C,
    ROTATOR_TOLERANCE_DEG,
    TIME_TOLERANCE,
    CalibConditions,
    angle_between_deg,
)
from rapid.definitions.exposure.calib_keys import calib_key, select_mode
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.definitions.exposure.models import ExposureInfo, is_on_sky
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.stores.results.models import CalibRecord

MAX_DARK_SCALE = 10.0
"""Maximum factor by which a dark is scaled up. Its noise is scaled with it."""

MAX_FLAT_DARK_TIME_S = 10.0
"""Exposure time up to which a dark is mostly an offset, so that its temperature does not matter where it serves as one."""

MAX_FRESH_AGE_DAYS = 30
"""Age up to which a calib is preferred to older ones that fit as well. Dust and hot pixels change within months."""

TEMPERATURE_TIER_C = 2.0
"""Darks whose temperatures differ from that of an exposure by less than this rank equally."""

MIN_REFERENCE_AGE = timedelta(hours=6)
"""Age from which an unconfirmed flat grades single flats. A series that is repeated at once must not pass by its own fault."""


class Reason(NamedTuple):
    """Why a calib is not applied: a stable code, and a clause for users."""

    code: str
    text: str


@dataclass(frozen=True)
class CalibNeed:
    """An exposure that needs a calib of one kind.

    Attributes
    ----------
    at
        Start of the exposure [TAI].
    has_bias
        Whether it gets a master bias. Only then can a dark that includes the bias be scaled.
    refused
        The calibs that made this exposure worse when they were tried, with the reason, by id.
    key
        The key that a calib without conditions must have. By default, it is that of the exposure.
    """

    kind: str
    exposure: ExposureInfo | StoredMetadata
    at: datetime
    has_bias: bool
    refused: Mapping[str, str]
    camera: Camera | None = None
    key: str = ""

    @property
    def shows_sky(self) -> bool:
        """Whether its pixels can compare calibs. A lamp in the closed dome would prefer the flats that it has lit."""
        values = self.exposure.stored if isinstance(self.exposure, StoredMetadata) else vars(self.exposure)
        return self.kind in COMPARED_KINDS and is_on_sky(self.exposure.image_type or "", values)


class Rank(NamedTuple):
    """How well a calib fits, in the order of importance. Lower is better."""

    yields_to_import: bool = False
    is_unrated: bool = False
    removes_only_offset: bool = False
    has_other_temperature: bool = False
    telescope_tier: int = 0
    time_tier: int = 0
    temperature_tier: int = 0
    is_old: bool = False
    rotator_tier: int = 0
    age_days: int = 0
    is_later: bool = False
    distance: timedelta = timedelta()
    negative_version: int = 0
    time_mismatch: float = 0.0
    current_mismatch: float = 0.0

    @property
    def tier(self) -> tuple[int, ...]:
        """How well it fits, apart from the night on which it was taken."""
        return cast("tuple[int, ...]", self[: self._fields.index("age_days")])


def find_misfit(record: CalibRecord, need: CalibNeed, wanted: CalibConditions) -> Reason | None:
    """Return why a calib cannot be applied to an exposure; None if it can."""
    conditions = record.conditions
    if conditions is None:
        if (key := record.physical_filter or "") != (wanted_key := need.key or calib_key(need.kind, need.exposure)):
            code = "filter" if calib_kind(need.kind).is_per_filter else "readout_mode"
            return Reason(code, f"it is for {key or 'the default'}, and not for {wanted_key or 'the default'}")
    elif misfit := _compare_set_up(need.kind, conditions, wanted):
        return misfit
    if not record.is_sound:
        return Reason("state", ": ".join(filter(None, (f"it was {record.status}", record.state_reason))))
    if misfit := _compare_corrections(record, need):
        return misfit
    if record.valid_to is not None and record.valid_to <= need.at and record.standing is not Standing.SPARE:
        return Reason("validity", f"its validity ended at {record.valid_to:%Y-%m-%dT%H:%M:%S} TAI")
    is_for_verification = need.exposure.image_type == need.kind
    accepts_later = need.camera is None or need.camera.apply_late_calibs
    if need.at < record.valid_from and (conditions is None or is_for_verification or not accepts_later):
        return Reason("validity", f"its validity starts later, at {record.valid_from:%Y-%m-%dT%H:%M:%S} TAI")
    if conditions is None:
        return None
    is_outdated = need.kind == "flat" and (need.at - record.valid_from).days > MAX_FRESH_AGE_DAYS
    is_too_new = record.standing is Standing.UNCONFIRMED and need.at - record.moment < MIN_REFERENCE_AGE
    if is_for_verification and (is_outdated or is_too_new or not _is_comparable(need, conditions, wanted)):
        text = "a calibration exposure is compared only with recent masters that were taken like it"
        return Reason("not_comparable", text)
    return _compare_dark(need, conditions, wanted) if need.kind == "dark" else None


def _compare_corrections(record: CalibRecord, need: CalibNeed) -> Reason | None:
    """Return the reason if a calib would repeat what was done to an exposure before it arrived."""
    applied = need.exposure.applied_calibs
    if need.kind in applied:
        return Reason("applied", f"the header says that the exposure needs no {need.kind}")
    if "bias" in applied and record.conditions is not None and record.conditions.includes_bias:
        return Reason("applied", "it includes the bias, which the header says was subtracted")
    return None


def _compare_set_up(kind: str, conditions: CalibConditions, wanted: CalibConditions) -> Reason | None:
    if calib_kind(kind).is_per_filter and conditions.physical_filter != wanted.physical_filter:
        names = [each.physical_filter or "none" for each in (conditions, wanted)]
        return Reason("filter", f"its filter is {names[0]}, and that of the exposure is {names[1]}")
    modes = [select_mode(kind, each.readout_mode) or "the default" for each in (conditions, wanted)]
    if modes[0] != modes[1]:
        return Reason("readout_mode", f"its readout mode is {modes[0]}, and that of the exposure is {modes[1]}")
    if kind == "flat" and conditions.has_other_optics(wanted):
        optics = [each.optics.description for each in (conditions, wanted) if each.optics]
        return Reason("telescope", f"it is for a telescope with {optics[0]}, and the exposure has {optics[1]}")
    return None


def _is_comparable(need: CalibNeed, conditions: CalibConditions, wanted: CalibConditions) -> bool:
    """Return whether a calibration exposure should equal a master of its own kind, apart from noise."""
    if conditions.is_imported or wanted.is_imported or conditions.is_upside_down_for(wanted.row_order):
        return False
    if need.kind == "dark":
        is_same_time = conditions.mixes_times or _is_unscaled(conditions, wanted)
        return is_same_time and not (conditions.includes_bias and need.has_bias)
    is_same_angle = angle_between_deg(conditions.rotator_deg, wanted.rotator_deg) <= ROTATOR_TOLERANCE_DEG
    return need.kind != "flat" or (is_same_angle and not conditions.count_telescope_differences(wanted))


def _dark_scale(conditions: CalibConditions, wanted: CalibConditions) -> float:
    """Return the ratio of an exposure's dark time to that of a dark."""
    return (wanted.dark_time_s or 0.0) / (conditions.dark_time_s or math.inf)


def _is_unscaled(conditions: CalibConditions, wanted: CalibConditions) -> bool:
    return abs(_dark_scale(conditions, wanted) - 1.0) <= TIME_TOLERANCE


def _compare_dark(need: CalibNeed, conditions: CalibConditions, wanted: CalibConditions) -> Reason | None:
    """Return why a dark cannot be applied.

    Without a master bias, a dark that includes the bias is subtracted as it is. A shorter one then removes at least the
    offset. A longer one would remove too much, which only a flat is bright enough to tolerate. A dark of another
    temperature still removes a part of the dark current, and an image of the sky can tell whether that helps.
    """
    if wanted.dark_time_s is None:
        return Reason("exposure_time", "the exposure time is unknown")
    scale, is_flat = _dark_scale(conditions, wanted), need.exposure.image_type == "flat"
    can_be_scaled = need.has_bias or not conditions.includes_bias
    times = f"from {conditions.dark_time_s:g} s to {wanted.dark_time_s:g} s"
    if can_be_scaled and scale > MAX_DARK_SCALE:
        return Reason("exposure_time", f"scaling it {times} would add too much noise")
    if not can_be_scaled and scale < 1.0 - TIME_TOLERANCE and not is_flat:
        return Reason("exposure_time", f"without a master bias it cannot be scaled {times}")
    is_harmful = conditions.measure_warming_c(wanted) >= DARK_DOUBLING_C or not need.shows_sky
    if is_harmful and _has_other_temperature(need, conditions, wanted):
        temperatures = f"{conditions.temperature_c:.0f} °C, and the exposure at {wanted.temperature_c:.0f} °C"
        return Reason("temperature", f"it was taken at a sensor temperature of {temperatures}")
    return None


def _has_other_temperature(need: CalibNeed, conditions: CalibConditions, wanted: CalibConditions) -> bool:
    is_scaled_up = need.exposure.image_type == "flat" or _dark_scale(conditions, wanted) > MAX_DARK_SCALE
    is_offset = (conditions.dark_time_s or 0.0) <= MAX_FLAT_DARK_TIME_S and is_scaled_up
    return abs(conditions.measure_warming_c(wanted)) > MAX_TEMPERATURE_DIFFERENCE_C and not is_offset


def rank_fit(record: CalibRecord, need: CalibNeed, wanted: CalibConditions, *, is_newest: bool) -> Rank:
    """Return how well a calib fits an exposure to which it can be applied."""
    conditions = record.conditions
    if conditions is None:
        # Nothing says how well it fits, so it is the best only until a newer calib arrives.
        return Rank(age_days=-1) if is_newest else Rank(is_unrated=True)
    age_days = _count_nights(record, need)
    rank = Rank(
        is_old=age_days > MAX_FRESH_AGE_DAYS,
        age_days=age_days,
        is_later=record.moment > need.at,
        distance=abs(need.at - record.moment),
        negative_version=-record.version,
    )
    if need.kind == "flat":
        angle_deg = angle_between_deg(conditions.rotator_deg, wanted.rotator_deg)
        return rank._replace(
            telescope_tier=conditions.count_telescope_differences(wanted),
            rotator_tier=int(angle_deg // ROTATOR_TOLERANCE_DEG),
        )
    if need.kind != "dark":
        return rank
    warming_c = conditions.measure_warming_c(wanted)
    rank = rank._replace(
        has_other_temperature=_has_other_temperature(need, conditions, wanted),
        temperature_tier=int(abs(warming_c) // TEMPERATURE_TIER_C),
        current_mismatch=abs(2 ** (warming_c / DARK_DOUBLING_C) - 1),
    )
    if _is_unscaled(conditions, wanted) or (conditions.mixes_times and _dark_scale(conditions, wanted) < 1.0):
        return rank
    # Glow does not grow in proportion to the time, so a dark of the same length is best. Scaling up adds noise, so a
    # longer dark is better than a shorter one. Darks that cannot be scaled are the better the closer they are.
    scale = max(_dark_scale(conditions, wanted), 1e-9)
    if conditions.includes_bias and not need.has_bias:
        n_steps = math.ceil(abs(math.log(scale)) / TIME_TOLERANCE)
        return rank._replace(removes_only_offset=scale > 2.0, time_tier=n_steps)
    return rank._replace(time_tier=math.ceil(scale), time_mismatch=abs(math.log(scale)))


def _count_nights(record: CalibRecord, need: CalibNeed) -> int:
    """Return the number of nights between a calib and an exposure."""
    if record.build_exposure and need.exposure.day_obs and not record.replaces:
        nights = exposure_id_to_day_obs(record.build_exposure), need.exposure.day_obs
        with contextlib.suppress(ValueError):  # The id may not have a date.
            first, second = (date.fromisoformat(str(night)) for night in nights)
            return abs((first - second).days)
    # A night's first calib is valid from its start, so whole days since then count nights.
    return abs((need.at - record.valid_from) // timedelta(days=1))
