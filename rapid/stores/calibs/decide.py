"""The rule that chooses the calibs for an exposure, and that says why the others are not chosen. Pure functions.

A calib *fits* if it is certified and its conditions allow it to be applied. The best of those that fit is chosen. A calib
without `CalibConditions` fits only exposures with its key during its validity, and the newest of them is the best. If the best
one is a spare, its series has only shown that its rival is still right, and that is chosen.
"""

import math
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import NamedTuple

from rapid.definitions.calib_admission import Standing
from rapid.definitions.calib_kinds import calib_kind
from rapid.definitions.exposure.calib_conditions import (
    MAX_TEMPERATURE_DIFFERENCE_C,
    ROTATOR_TOLERANCE_DEG,
    TIME_TOLERANCE,
    CalibConditions,
    angle_between_deg,
)
from rapid.definitions.exposure.calib_keys import calib_key, select_mode
from rapid.definitions.exposure.models import ExposureInfo
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.stores.results.models import CalibRecord, CalibState

MAX_DARK_SCALE = 10.0
"""Maximum factor by which a dark is scaled up. Its noise is scaled with it."""

MAX_FLAT_DARK_TIME_S = 10.0
"""Exposure time up to which a dark is mostly an offset, so that its temperature does not matter where it serves as one."""

MAX_FRESH_AGE_DAYS = 30
"""Age up to which a calib is preferred to all older ones. Dust and hot pixels change within months."""

MAX_REFUSALS = 2
"""Number of calibs of a kind that are tried on one exposure. If all of them harm it, it gets none of that kind."""

TEMPERATURE_TIER_C = 2.0
"""Darks whose temperatures differ from that of an exposure by less than this are equally good."""


class Reason(NamedTuple):
    """Why a calib is not applied: a stable code, and a clause for users."""

    code: str
    text: str


@dataclass(frozen=True)
class CalibChoice:
    """The decision on one calib. Without a reason, it is the chosen one."""

    record: CalibRecord
    reason: Reason | None = None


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
    accepts_later, prefers_imported
        Whether the camera has ``apply_late_calibs``, and lacks ``replace_imported_calibs``.
    accepts_unconfirmed
        Whether unconfirmed calibs count as certified.
    """

    kind: str
    exposure: ExposureInfo | StoredMetadata
    at: datetime
    has_bias: bool
    refused: Mapping[str, str]
    accepts_later: bool = True
    prefers_imported: bool = True
    accepts_unconfirmed: bool = False


@dataclass(frozen=True)
class Rivals:
    """The calibs with which a new master is compared.

    Attributes
    ----------
    should_agree
        Whether the calib in use is known to have been right recently, under the conditions of the new master.
    witnesses
        The latest masters that were built here but are not in use. They can confirm a change.
    """

    in_use: CalibRecord | None = None
    should_agree: bool = False
    witnesses: tuple[CalibRecord, ...] = ()


class _Rank(NamedTuple):
    """How well a calib fits, in the order of importance. Lower is better."""

    yields_to_import: bool = False
    is_unrated: bool = False
    removes_only_offset: bool = False
    telescope_tier: int = 0
    is_old: bool = False
    time_tier: int = 0
    temperature_tier: int = 0
    rotator_tier: int = 0
    age_days: int = 0
    is_later: bool = False
    distance: timedelta = timedelta()
    negative_version: int = 0
    time_mismatch: float = 0.0


_ADVANTAGES = {
    "yields_to_import": Reason("imported", "is from the observatory"),
    "removes_only_offset": Reason("exposure_time", "has a more suitable exposure time"),
    "telescope_tier": Reason("telescope", "agrees better in the name or the focal length of the telescope"),
    "time_tier": Reason("exposure_time", "has a more suitable exposure time"),
    "temperature_tier": Reason("temperature", "is closer in temperature"),
    "rotator_tier": Reason("rotator", "is closer in rotator angle"),
    "negative_version": Reason("version", "is a newer version"),
    "time_mismatch": Reason("exposure_time", "has a more suitable exposure time"),
    "": Reason("age", "fits equally well"),
}
"""What the chosen calib does better, by the first field of `_Rank` that differs. The other fields concern the age."""


def choose_calib(records: Iterable[CalibRecord], need: CalibNeed) -> list[CalibChoice]:
    """Return the decisions on a detector's calibs of one kind: the chosen one if any, those that fit, and the others.

    Parameters
    ----------
    records
        In the order of `CalibRegistry.calibs`, which is the newest first.
    """
    ranked, misfits = _sort_by_fit(records, need)
    chosen = _follow_spares([record for _, record in ranked])
    choices = [CalibChoice(chosen)] if chosen else []
    for rank, record in ranked:
        if chosen is None or record is chosen:
            continue
        if record.standing is Standing.SPARE:
            choices.append(CalibChoice(record, Reason("spare", record.state_reason.removesuffix("."))))
            continue
        differing = (name for name, own, best in zip(rank._fields, rank, ranked[0][0], strict=True) if own != best)
        code, advantage = _ADVANTAGES.get(next(differing, ""), Reason("age", "is closer in time"))
        choices.append(CalibChoice(record, Reason(code, f"{chosen.calib_id} {advantage}")))
    return choices + sorted(misfits, key=_rank_misfit)


def find_best(records: Iterable[CalibRecord], need: CalibNeed) -> CalibRecord | None:
    """Return the calib that `choose_calib` chooses."""
    return _follow_spares([record for _, record in _sort_by_fit(records, need)[0]])


def find_contest(records: Sequence[CalibRecord], need: CalibNeed) -> tuple[CalibRecord, CalibRecord] | None:
    """Return the best calib if it awaits the decision of the sky, together with the best one that does not."""
    contender = find_best(records, replace(need, accepts_unconfirmed=True))
    if contender is None or not contender.standing.awaits_sky:
        return None

    doubted = {record.calib_id for record in records if record.standing.awaits_sky}
    doubted |= {record.calib_id for record in records if _get_preferred_id(record) in doubted}
    in_use = find_best(records, need)
    if in_use is contender:
        in_use = find_best((record for record in records if record.calib_id not in doubted), need)
    return (contender, in_use) if in_use else None


def find_rivals(records: Sequence[CalibRecord], need: CalibNeed) -> Rivals:
    """Return the rivals of a new master whose inputs were taken like the exposure."""
    ranked, _ = _sort_by_fit(records, need)
    in_use = _follow_spares([record for _, record in ranked])
    if in_use is None:
        return Rivals()

    rank = ranked[0][0]
    has_other_conditions = rank.telescope_tier or rank.temperature_tier or rank.rotator_tier or rank.time_tier > 2
    if in_use.conditions is not None and in_use.conditions.includes_bias and not need.has_bias:
        has_other_conditions = has_other_conditions or rank.time_tier

    own = [record for record in records if not record.is_from_observatory]
    latest = (find_best(own, replace(need, accepts_unconfirmed=accepts)) for accepts in (True, False))
    witnesses = {record.calib_id: record for record in latest if record is not None and record is not in_use}
    return Rivals(in_use, not (rank.is_old or has_other_conditions), tuple(witnesses.values()))


def _get_preferred_id(record: CalibRecord) -> str | None:
    """Return the id of the calib to which a spare yields."""
    return record.admission.rival_id if record.admission and record.standing is Standing.SPARE else None


def _follow_spares(fitting: Sequence[CalibRecord]) -> CalibRecord | None:
    """Return the first calib, or the one to which it yields."""
    if not fitting:
        return None
    chosen = fitting[0]
    others = {record.calib_id: record for record in fitting[1:]}
    while preferred := others.pop(_get_preferred_id(chosen) or "", None):
        chosen = preferred
    return chosen


def _sort_by_fit(
    records: Iterable[CalibRecord], need: CalibNeed
) -> tuple[list[tuple[_Rank, CalibRecord]], list[CalibChoice]]:
    """Return the calibs that fit, the best first, and the others with their reasons."""
    wanted = CalibConditions.of(need.exposure)
    misfits = [CalibChoice(record, _find_misfit(record, need, wanted)) for record in records]
    if sum(choice.record.calib_id in need.refused for choice in misfits) >= MAX_REFUSALS:
        untried = Reason("untried", "calibs that fit better have made the exposure worse")
        misfits = [CalibChoice(choice.record, choice.reason or untried) for choice in misfits]
    fitting = [choice.record for choice in misfits if choice.reason is None]
    newest = next((record for record in fitting if record.valid_from <= need.at), None)
    ranked = []
    for record in fitting:
        rank = _rank(record, need, wanted, is_newest=record is newest)
        ranked.append(
            (rank._replace(yields_to_import=need.prefers_imported and not record.is_from_observatory), record)
        )
    return sorted(ranked, key=lambda item: item[0]), [choice for choice in misfits if choice.reason is not None]


def _rank_misfit(choice: CalibChoice) -> int:
    """Return a sort key that puts first the calibs which came closest to being applied."""
    return (
        {"refused": -2, "temperature": -1, "readout_mode": 1, "filter": 2}.get(choice.reason.code, 0)
        if choice.reason
        else 0
    )


def _find_misfit(record: CalibRecord, need: CalibNeed, wanted: CalibConditions) -> Reason | None:
    """Return why a calib cannot be applied to an exposure; None if it can."""
    conditions = record.conditions
    if conditions is None:
        if (key := record.physical_filter or "") != (wanted_key := calib_key(need.kind, need.exposure)):
            code = "filter" if calib_kind(need.kind).is_per_filter else "readout_mode"
            return Reason(code, f"it is for {key or 'the default'}, and not for {wanted_key or 'the default'}")
    elif misfit := _compare_set_up(need.kind, conditions, wanted):
        return misfit
    if record.standing is Standing.UNCONFIRMED:
        if not need.accepts_unconfirmed:
            return Reason("state", "it is unlike the calib before it, and nothing has confirmed it yet")
    elif record.state is not CalibState.CERTIFIED:
        return Reason("state", ": ".join(filter(None, (f"it was {record.state.value}", record.state_reason))))
    if record.calib_id in need.refused:
        return Reason("refused", need.refused[record.calib_id])
    if record.valid_to is not None and record.valid_to <= need.at and record.standing is not Standing.SPARE:
        return Reason("validity", f"its validity ended at {record.valid_to:%Y-%m-%dT%H:%M:%S}")
    is_for_verification = need.exposure.image_type == need.kind
    if need.at < record.valid_from and (conditions is None or is_for_verification or not need.accepts_later):
        return Reason("validity", f"its validity starts later, at {record.valid_from:%Y-%m-%dT%H:%M:%S}")
    if conditions is None:
        return None
    is_outdated = need.kind == "flat" and (need.at - record.valid_from).days > MAX_FRESH_AGE_DAYS
    if is_for_verification and (is_outdated or not _is_comparable(need, conditions, wanted)):
        return Reason(
            "not_comparable", "a calibration exposure is compared only with recent masters that were taken like it"
        )
    return _compare_dark(need, conditions, wanted) if need.kind == "dark" else None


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


def _temperature_difference_c(conditions: CalibConditions, wanted: CalibConditions) -> float:
    if conditions.temperature_c is None or wanted.temperature_c is None:
        return 0.0
    return abs(conditions.temperature_c - wanted.temperature_c)


def _compare_dark(need: CalibNeed, conditions: CalibConditions, wanted: CalibConditions) -> Reason | None:
    """Return why a dark cannot be applied.

    Without a master bias, a dark that includes the bias is subtracted as it is. A shorter one then removes at least the
    offset. A longer one would remove too much, which only a flat is bright enough to tolerate.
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
    is_offset = (conditions.dark_time_s or 0.0) <= MAX_FLAT_DARK_TIME_S and (is_flat or scale > MAX_DARK_SCALE)
    if _temperature_difference_c(conditions, wanted) > MAX_TEMPERATURE_DIFFERENCE_C and not is_offset:
        temperatures = f"{conditions.temperature_c:.0f} °C, and the exposure at {wanted.temperature_c:.0f} °C"
        return Reason("temperature", f"it was taken at a sensor temperature of {temperatures}")
    return None


def _rank(record: CalibRecord, need: CalibNeed, wanted: CalibConditions, *, is_newest: bool) -> _Rank:
    conditions = record.conditions
    if conditions is None:
        # Nothing says how well it fits, so it is the best only until a newer calib arrives.
        return _Rank(age_days=-1) if is_newest else _Rank(is_unrated=True)
    # A night's first calib is valid from its start, so whole days since then count nights.
    age_days = abs((need.at - record.valid_from) // timedelta(days=1))
    rank = _Rank(
        is_old=age_days > MAX_FRESH_AGE_DAYS,
        age_days=age_days,
        is_later=record.valid_from > need.at,
        distance=abs(need.at - record.valid_from),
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
    rank = rank._replace(temperature_tier=int(_temperature_difference_c(conditions, wanted) // TEMPERATURE_TIER_C))
    if _is_unscaled(conditions, wanted) or (conditions.mixes_times and _dark_scale(conditions, wanted) < 1.0):
        return rank
    # Glow does not grow in proportion to the time, so a dark of the same length is best. Scaling up adds noise, so a
    # longer dark is better than a shorter one. Darks that cannot be scaled are the better the closer they are.
    scale = max(_dark_scale(conditions, wanted), 1e-9)
    if conditions.includes_bias and not need.has_bias:
        n_steps = math.ceil(abs(math.log(scale)) / TIME_TOLERANCE)
        return rank._replace(removes_only_offset=scale > 2.0, time_tier=n_steps)
    return rank._replace(time_tier=math.ceil(scale), time_mismatch=abs(math.log(scale)))
