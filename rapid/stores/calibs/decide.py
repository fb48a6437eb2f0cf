"""The rule that chooses the calibs for an exposure, and that says why the others are not chosen. Pure functions.

A calib *fits* if it is sound and its conditions allow it to be applied. The best of those that fit is chosen. A calib
without `CalibConditions` fits only exposures with its key during its validity, and the newest of them is the best. If the best
one is a spare, its series has only shown that its rival is still right, and that is chosen.

Where masters disagree, or headers cannot tell, `list_candidates` offers them to the exposure's own sky (`payloads.isr.calib_review`).
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from heapq import nsmallest
from operator import attrgetter
from typing import NamedTuple

from rapid.definitions.calib_admission import Standing
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.calib_conditions import CalibConditions
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.stores.calibs.fit import CalibNeed, Rank, Reason, find_misfit, rank_fit
from rapid.stores.results.models import CalibRecord

N_RECENT_CANDIDATES = 4
"""Number of masters that the sky compares with one that is in doubt, or with a dark of another temperature."""

MIN_CURRENT_GAIN = 0.025
"""Fraction of the dark current by which another dark must come closer to be tried. A cooled sensor wanders by less."""

MAX_REFUSALS = 2
"""Number of calibs of a kind that are tried on one exposure. If all of them harm it, it gets none of that kind."""


class CalibChoice(NamedTuple):
    """The decision on one calib. Without a reason, it is the chosen one."""

    record: CalibRecord
    reason: Reason | None = None


class Rivals(NamedTuple):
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


class _Fit(NamedTuple):
    """A calib that fits, and the one that is ``used`` for it: itself, or the rival to which a spare yields."""

    rank: Rank
    record: CalibRecord
    used: CalibRecord

    @property
    def is_doubted(self) -> bool:
        return self.used.standing in {Standing.UNCONFIRMED, Standing.PROVISIONAL}

    @property
    def is_changed(self) -> bool:
        """Whether it may be unlike the calib before it, even if somebody has decided that it is right."""
        return self.is_doubted or self.used.standing is Standing.DECIDED


_ADVANTAGES = {
    "yields_to_import": Reason("imported", "is from the observatory"),
    "removes_only_offset": Reason("exposure_time", "has a more suitable exposure time"),
    "has_other_temperature": Reason("temperature", "is closer in temperature"),
    "telescope_tier": Reason("telescope", "agrees better in the name or the focal length of the telescope"),
    "time_tier": Reason("exposure_time", "has a more suitable exposure time"),
    "temperature_tier": Reason("temperature", "is closer in temperature"),
    "rotator_tier": Reason("rotator", "is closer in rotator angle"),
    "negative_version": Reason("version", "is a newer version"),
    "time_mismatch": Reason("exposure_time", "has a more suitable exposure time"),
    "current_mismatch": Reason("temperature", "is closer in temperature"),
    "": Reason("age", "fits equally well"),
}
"""What the chosen calib does better, by the first field of `Rank` that differs. The other fields concern the age."""

_MISFIT_ORDER = {"refused": -2, "temperature": -1, "readout_mode": 1, "filter": 2}
"""Sort keys that put first the calibs which came closest to being applied, by the code of the reason."""


def choose_calib(records: Sequence[CalibRecord], need: CalibNeed) -> list[CalibChoice]:
    """Return the decisions on a detector's calibs of one kind: the chosen one if any, those that fit, and the others.

    The records must be in the order of `CalibRegistry.calibs`, which is the newest first.
    """
    ranked, reasons = _sort_by_fit(records, need)
    default = _choose_default(ranked, need)
    choices = [CalibChoice(default.used)] if default else []
    losers = [fit for fit in ranked if default is None or fit.record is not default.used]
    choices += [CalibChoice(fit.record, _explain_loss(fit, default, need)) for fit in losers]
    misfits = [CalibChoice(record, reasons[record.calib_id]) for record in records if record.calib_id in reasons]
    return choices + sorted(misfits, key=lambda choice: _MISFIT_ORDER.get(reasons[choice.record.calib_id].code, 0))


def _explain_loss(fit: _Fit, default: _Fit | None, need: CalibNeed) -> Reason:
    """Return why a calib that fits is not the default."""
    if default is None or _choose_default([fit], need) is None:
        return Reason("state", "it is unlike the calib before it, and nothing has confirmed it yet")
    if fit.used is not fit.record:
        return Reason("spare", fit.record.state_reason.removesuffix("."))
    if fit.rank < default.rank:
        return Reason("age", "it shows a change that may have come after the exposure")

    pairs = zip(Rank._fields, fit.rank, default.rank, strict=True)
    differing = next((name for name, own, best in pairs if own != best), "")
    code, advantage = _ADVANTAGES.get(differing, Reason("age", "is closer in time"))
    return Reason(code, f"{default.used.calib_id} {advantage}")


def list_candidates(records: Sequence[CalibRecord], need: CalibNeed) -> list[CalibRecord]:
    """Return the calib that an exposure gets unless its sky prefers another, followed by those others.

    There are others only if the camera may have changed, a series may be spoiled, or the default has a drawback.
    """
    ranked, _ = _sort_by_fit(records, need)
    default = _choose_default(ranked, need)
    if default is None:
        return []
    can_compare = need.shows_sky or need.kind == need.exposure.image_type == "flat"
    if not can_compare or ranked[0].record.is_trusted:
        return [default.used]

    earlier = [fit for fit in ranked if not fit.rank.is_later]
    others = [ranked[0]]
    others += [fit for fit in ranked if fit.rank.is_later and fit.rank.tier <= default.rank.tier][:1]
    others = [fit for fit in others if fit.is_changed]
    if default.is_doubted or ranked[0].is_doubted:
        others += earlier[:N_RECENT_CANDIDATES]
        others += [fit for fit in earlier if not fit.is_doubted][:1]

    # Only the pixels can weigh a closer night or temperature against what the default does better.
    rated = [fit for fit in ranked if not (fit.rank.removes_only_offset or fit.rank.is_unrated)]
    if default.rank.is_old:
        others += [fit for fit in rated if not fit.rank.is_old][:1]
    if need.kind == "flat":
        others += nsmallest(1, rated, key=attrgetter("rank.age_days"))
    if need.kind == "dark" and need.exposure.sensor_temperature_c is None:  # The sensor may have cooled in between.
        of_night = [fit for fit in rated if fit.rank.tier <= default.rank.tier and not fit.rank.age_days]
        for is_later in (False, True):
            others += [fit for fit in of_night if fit.rank.is_later is is_later][:1]
    closer = [fit for fit in rated if fit.rank.current_mismatch < default.rank.current_mismatch - MIN_CURRENT_GAIN]
    others += nsmallest(N_RECENT_CANDIDATES, closer, key=lambda fit: round(fit.rank.current_mismatch, 1))
    return list({fit.used.calib_id: fit.used for fit in (default, *others)}.values())


def _choose_default(ranked: Sequence[_Fit], need: CalibNeed) -> _Fit | None:
    """Return the calib for an exposure whose pixels cannot tell."""
    if not (need.kind == "flat" and need.shows_sky):  # The sky may veto a flat, but need not confirm it.
        ranked = [fit for fit in ranked if fit.record.standing is not Standing.UNCONFIRMED]
    if not ranked:
        return None

    best = ranked[0]
    if best.is_changed and best.rank.is_later and best.rank.age_days and not best.record.is_trusted:
        # A change that a later night has found may have come after this one.
        return next((fit for fit in ranked if not fit.rank.is_later and fit.rank.tier <= best.rank.tier), best)
    return best


def find_in_use(records: Iterable[CalibRecord], at: datetime, camera: Camera | None) -> list[CalibRecord]:
    """Return the default of each detector, kind and key for an exposure of the sky at a time [TAI]."""
    by_key: defaultdict[tuple[int, str, str], list[CalibRecord]] = defaultdict(list)
    for record in records:
        if record.is_sound:
            by_key[record.detector, record.kind, record.physical_filter or ""].append(record)

    in_use = []
    for (_, kind, key), series in by_key.items():
        conditions = next((record.conditions for record in series if record.conditions), CalibConditions())
        set_up = conditions.model_dump(include={"physical_filter", "readout_mode", "dark_time_s"})
        exposure = StoredMetadata(set_up | {"image_type": "science"})
        need = CalibNeed(kind, exposure, at, has_bias=True, refused={}, camera=camera, key=key)
        in_use += list_candidates(series, need)[:1]
    return in_use


def find_rivals(records: Sequence[CalibRecord], need: CalibNeed) -> Rivals:
    """Return the rivals of a master whose inputs were taken like the exposure."""
    ranked = [fit for fit in _sort_by_fit(records, need)[0] if not fit.rank.has_other_temperature]
    confirmed = [fit for fit in ranked if fit.record.standing is not Standing.UNCONFIRMED]
    if not confirmed:
        return Rivals()

    rank, _, in_use = confirmed[0]
    has_other_conditions = rank.telescope_tier or rank.temperature_tier or rank.rotator_tier or rank.time_tier > 2
    if in_use.conditions is not None and in_use.conditions.includes_bias and not need.has_bias:
        has_other_conditions = has_other_conditions or rank.time_tier

    latest = (
        next((fit.used for fit in fits if not fit.used.is_from_observatory), None) for fits in (ranked, confirmed)
    )
    witnesses = {record.calib_id: record for record in latest if record is not None and record is not in_use}
    return Rivals(in_use, not (rank.is_old or has_other_conditions), tuple(witnesses.values()))


def _follow_spares(record: CalibRecord, fitting: Mapping[str, CalibRecord]) -> CalibRecord:
    """Return a calib, or the one to which it yields."""
    seen = {record.calib_id}
    while record.admission and record.standing is Standing.SPARE:
        rival = fitting.get(record.admission.rival_id or "")
        if rival is None or rival.calib_id in seen:
            break
        seen.add(rival.calib_id)
        record = rival
    return record


def _find_rebuilt(records: Iterable[CalibRecord]) -> dict[str, Reason]:
    """Return the masters whose series was built again, by id. Whether they exist depends on the order of arrival."""
    newer_by_input: dict[tuple[bool, int], str] = {}
    rebuilt = {}
    for record in sorted(records, key=lambda record: record.created_at, reverse=True):
        if record.is_trusted or record.admission is None:
            continue
        keys = [(record.is_requested, exposure_id) for exposure_id in record.inputs]
        if newer := next(filter(None, map(newer_by_input.get, keys)), None):
            rebuilt[record.calib_id] = Reason("version", f"{newer} is a newer version")
        elif record.admission.series_scatter is not None:  # It was compared with its own earlier version.
            newer_by_input |= dict.fromkeys(keys, record.calib_id)
    return rebuilt


def _sort_by_fit(records: Sequence[CalibRecord], need: CalibNeed) -> tuple[list[_Fit], dict[str, Reason]]:
    """Return the calibs that fit, the best first, and the reasons against the others, by id."""
    wanted = CalibConditions.of(need.exposure)
    reasons = {record.calib_id: reason for record in records if (reason := find_misfit(record, need, wanted))}
    fitting = [record for record in records if record.calib_id not in reasons]

    confirmed = (record for record in fitting if record.standing is not Standing.UNCONFIRMED)
    newest = next((record for record in confirmed if record.valid_from <= need.at), None)
    prefers_imported = need.camera is None or not need.camera.replace_imported_calibs
    ranks = {}
    for record in fitting:
        rank = rank_fit(record, need, wanted, is_newest=record is newest)
        ranks[record.calib_id] = rank._replace(yields_to_import=prefers_imported and not record.is_from_observatory)
    fitting.sort(key=lambda record: ranks[record.calib_id])

    reasons |= _find_rebuilt(fitting) | _find_refused(fitting, need)
    usable = {record.calib_id: record for record in fitting if record.calib_id not in reasons}
    ranked = [_Fit(ranks[calib_id], record, _follow_spares(record, usable)) for calib_id, record in usable.items()]
    return ranked, reasons


def _find_refused(best_first: Iterable[CalibRecord], need: CalibNeed) -> dict[str, Reason]:
    """Return the calibs that have harmed the exposure, and those that are not tried after them, by id."""
    reasons: dict[str, Reason] = {}
    for record in best_first:
        if record.calib_id in need.refused:
            reasons[record.calib_id] = Reason("refused", need.refused[record.calib_id])
        elif len(reasons) >= MAX_REFUSALS:
            reasons[record.calib_id] = Reason("untried", "calibs that fit better have made the exposure worse")
    return reasons
