"""Decide which exposures belong to a request, and whether a missing one may still arrive.

This module has no I/O: the caller supplies the known exposures and the time.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import date, timedelta

from rapid.coordination.requests.completion import missing_indices
from rapid.coordination.requests.models import RequestState
from rapid.coordination.requests.selection import GroupExposures, NextExposures, Selection
from rapid.definitions.exposure.ids import chronological_key, day_obs_to_date, exposure_id_to_day_obs
from rapid.definitions.exposure.models import ExposureInfo, ImageType
from rapid.definitions.exposure.purpose import ExposureSeries, find_series

LATE_EXPOSURE_WAIT_MS = 60_000
"""How long to wait for an exposure after newer ones have arrived: its raws may be late."""


@dataclass(frozen=True)
class ExposureMetadata:
    """The metadata that decide whether an exposure belongs to a request."""

    exposure_id: int
    image_type: str
    group_id: str | None = None
    group_index: int | None = None
    group_size: int | None = None

    @property
    def series(self) -> ExposureSeries | None:
        """The series to which the exposure belongs."""
        return find_series(self.image_type, vars(self))

    def is_in_group(self, group_id: str) -> bool:
        """Return whether a name is that of the exposure's group, or of its series."""
        return self.series is not None and group_id in {self.group_id, self.series.name}

    @classmethod
    def from_info(cls, info: ExposureInfo) -> "ExposureMetadata":
        """Return the metadata of an exposure from those of one of its raws."""
        return cls(info.exposure_id, info.image_type.value, info.group_id, info.group_index, info.group_size)


@dataclass(frozen=True)
class RequestExposures:
    """The known exposures of a request.

    Attributes
    ----------
    members
        The exposures that exist, in the order of the request.
    missing
        Ids without an exposure.
    n_wanted
        The final number of exposures; None if unknown.
    indices
        For a group whose size is in the header key MAXINDEX: the indices without an exposure.
    """

    members: tuple[int, ...]
    missing: tuple[int, ...] = ()
    n_wanted: int | None = None
    indices: tuple[int, ...] = ()

    @property
    def is_complete(self) -> bool:
        """Whether all exposures of the request exist."""
        return self.n_wanted is not None and len(self.members) >= self.n_wanted


def _is_of_type(metadata: ExposureMetadata, image_type: ImageType | None) -> bool:
    return image_type is None or metadata.image_type == image_type.value


def find_members(
    select: Selection, known_exposures: Mapping[int, ExposureMetadata], *, after: int = 0, chosen: tuple[int, ...] = ()
) -> RequestExposures:
    """Return the exposures of a selection.

    Parameters
    ----------
    known_exposures
        All exposures that may belong to it.
    after
        For a request for the next exposures, the `chronological_key` of the newest one at its acceptance.
    chosen
        The exposures that were already assigned to the request. They are kept, so that an exposure that arrives late
        does not displace one of them.
    """
    if select.exposures is not None:
        return _find_listed(select.listed(), known_exposures)
    if select.sequence is not None:
        # `of` is the id of any exposure of the sequence.
        return _find_sequence_members(select.sequence.of, known_exposures)
    if select.group is not None:
        return _find_group_members(select.group, known_exposures)
    next_selection = select.next or NextExposures(n=1)
    candidates = sorted(
        exposure.exposure_id
        for exposure in known_exposures.values()
        if chronological_key(exposure.exposure_id) > after
        and _is_of_type(exposure, next_selection.image_type)
        and exposure.exposure_id not in chosen
    )
    return RequestExposures((*chosen, *candidates)[: next_selection.n], (), next_selection.n)


def _find_group_members(group: GroupExposures, known_exposures: Mapping[int, ExposureMetadata]) -> RequestExposures:
    in_group = sorted(
        (exposure for exposure in known_exposures.values() if exposure.is_in_group(group.group_id)),
        key=lambda exposure: exposure.exposure_id,
    )
    matching = [exposure for exposure in in_group if _is_of_type(exposure, group.image_type)]
    members = tuple(exposure.exposure_id for exposure in matching)
    if group.n is not None:
        return RequestExposures(members[: group.n], (), group.n)
    announced_size = max((exposure.series.size or 0 for exposure in matching if exposure.series), default=0)
    if not announced_size:
        has_ended = bool(members) and _has_script_ended(in_group, known_exposures)
        return RequestExposures(members, (), len(members) if has_ended else None)
    present_indices = [
        exposure.group_index for exposure in in_group if exposure.group_size == announced_size and exposure.group_index
    ]
    if not present_indices:
        return RequestExposures(members[:announced_size], (), announced_size)
    # A repeated exposure must not count for a missing index.
    missing_in_group = missing_indices(present_indices, announced_size)
    return RequestExposures(members, (), len(members) + len(missing_in_group), missing_in_group)


def _has_script_ended(in_group: Sequence[ExposureMetadata], known_exposures: Mapping[int, ExposureMetadata]) -> bool:
    """Return whether all exposures have arrived, from a group's first one until one that a later script has taken."""
    scripts = {exposure.series.script for exposure in in_group if exposure.series}
    exposure_id = in_group[0].exposure_id
    while exposure_id in known_exposures:
        series = known_exposures[exposure_id].series
        if exposure_id > in_group[-1].exposure_id and series is not None and series.script not in scripts:
            return True
        exposure_id += 1
    return False


def _find_sequence_members(member_id: int, known_exposures: Mapping[int, ExposureMetadata]) -> RequestExposures:
    metadata = known_exposures.get(member_id)
    if metadata is None:
        return RequestExposures((), (member_id,), None)
    index, size = metadata.group_index, metadata.group_size
    if not index or not size or index > size:
        return RequestExposures((member_id,), (), 1)  # without a valid index and size, it is a sequence of one
    return _find_listed(range(member_id - index + 1, member_id - index + 1 + size), known_exposures)


def _find_listed(ids: Sequence[int], known_exposures: Mapping[int, ExposureMetadata]) -> RequestExposures:
    members = tuple(exposure_id for exposure_id in ids if exposure_id in known_exposures)
    missing = tuple(exposure_id for exposure_id in ids if exposure_id not in known_exposures)
    return RequestExposures(members, missing, len(ids))


def explain_permanently_missing(exposure_id: int, *, newest: int | None, today: int) -> str | None:
    """Return why a missing exposure cannot arrive any more; None if it may.

    Parameters
    ----------
    newest
        The `chronological_key` of the newest known exposure; None if there is none.
    today
        The current day_obs.
    """
    night = exposure_id_to_day_obs(exposure_id)
    day = _to_date(night)
    if day is None:
        return f"{night} is not a date"
    if newest is None:
        return None
    newest_night = exposure_id_to_day_obs(newest)
    latest_day = _to_date(max(newest_night, today)) or day
    if day > latest_day + timedelta(days=1):
        return f"its night ({night}) has not begun"
    if night < newest_night:
        return f"its night ({night}) is over, and it has no results"
    return None


def has_newer_exposure_arrived(exposure_id: int, *, newest: int | None) -> bool:
    """Whether newer exposures have already arrived."""
    return newest is not None and chronological_key(exposure_id) < newest


def _to_date(day_obs: int) -> date | None:
    try:
        return day_obs_to_date(day_obs)
    except ValueError:
        return None


def decide_state(*, is_complete: bool, n_targets: int, n_ended: int) -> RequestState:
    """Return the state of an unfinished request with ``n_targets`` batches of jobs, of which ``n_ended`` have ended."""
    if n_targets == 0:
        return RequestState.WAITING
    if n_ended == n_targets and not is_complete:
        return RequestState.WAITING  # the existing exposures are done, more are expected
    return RequestState.RUNNING


def may_belong(select: Selection, metadata: ExposureMetadata, *, after: int, chosen: tuple[int, ...]) -> bool:
    """Whether a new exposure belongs to a selection, judged by its own header."""
    if metadata.exposure_id in chosen:
        return True
    if select.exposures is not None:
        return metadata.exposure_id in select.listed()
    if select.group is not None:
        return metadata.is_in_group(select.group.group_id) and _is_of_type(metadata, select.group.image_type)
    if select.sequence is not None:
        if select.sequence.of == metadata.exposure_id:
            return True
        index, size = metadata.group_index, metadata.group_size
        return bool(index and size and 0 < select.sequence.of - (metadata.exposure_id - index) <= size)
    if select.next is None:
        return False
    return (
        len(chosen) < select.next.n
        and chronological_key(metadata.exposure_id) > after
        and _is_of_type(metadata, select.next.image_type)
    )
