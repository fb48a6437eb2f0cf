"""Copy the calibs that the observatory has certified in a Butler repository into our store, once or continually."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from itertools import takewhile
from typing import Any

import structlog

from rapid.base.runtime.iterables import drop_repeats, group_by
from rapid.definitions.camera.models import Camera
from rapid.errors import ConfigurationError, RapidError
from rapid.rubin.butler.certified_calibs import (
    KINDS,
    CertifiedCalib,
    list_certified,
    merge_validities,
    read_image,
    select_certified,
)
from rapid.rubin.butler.lazy_import import close_butler
from rapid.rubin.butler.repository import open_reader
from rapid.stores.calibs.store import CalibStore
from rapid.stores.results.models import CalibRecord, CalibState
from rapid.stores.results.store import ResultsStore

log = structlog.get_logger()

AUTHOR = "butler"
"""The author of the changes that follow the repository."""

LOOKAHEAD = timedelta(hours=6)
"""Time before its validity at which a calib is imported. The files of a focal plane take long to copy."""

_RecordsByNote = Mapping[str, Sequence[CalibRecord]]


def import_calib(
    butler: Any, calib: CertifiedCalib, store: CalibStore, results: ResultsStore, *, camera: Camera, author: str
) -> CalibRecord:
    """Store and certify a calib without tests. The errors are those of `read_image` and `CalibStore.certify`."""
    record = store.certify(
        kind=calib.kind,
        camera=camera.name,
        detector=calib.detector.id,
        image=read_image(butler, calib, camera),
        physical_filter=calib.physical_filter,
        valid_from=calib.valid_from,
        valid_to=calib.valid_to,
        certified_by=author,
        note=f"imported from {calib.ref.run}, dataset {calib.ref.id}",
        butler_dataset=str(calib.ref.id),
    )
    return _follow_end(results, record, calib, author=author)


def _follow_end(results: ResultsStore, record: CalibRecord, calib: CertifiedCalib, *, author: str) -> CalibRecord:
    """Give an imported calib the end of validity that it has in the repository now. Its state stays."""
    if record.valid_to == calib.valid_to:
        return record
    changes = {"valid_to": calib.valid_to}
    return results.change_calib(
        record.camera, record.calib_id, lambda old: old.model_copy(update=changes), author=author
    )


class CalibFollower:
    """Keeps the imported calibs in step with a calibration collection. A person's rejection or withdrawal stays.

    Parameters
    ----------
    repository
        Root or label of the repository.
    """

    def __init__(
        self, repository: str, collection: str, camera: Camera, store: CalibStore, results: ResultsStore
    ) -> None:
        self._repository, self._collection, self._camera = repository, collection, camera
        self._store, self._results = store, results
        self._unusable_datasets: set[str] = set()
        """The datasets that do not fit the camera. They are not downloaded again."""

    def update(self, now: datetime, *, may_continue: Callable[[], bool] = lambda: True) -> list[str]:
        """Take up the calibs that are valid at a time [TAI] or soon after, and return the ids of those that this has changed.

        Only new datasets are downloaded. The errors of the Butler and of the results store are passed on.
        """
        records = self._results.calibs(self._camera.name, state=None)
        imported = [record for record in records if record.is_from_observatory and record.retired_at is None]
        known = group_by(imported, lambda record: record.butler_dataset or "")

        selections: dict[datetime, tuple[list[CertifiedCalib], list[CalibRecord]]] = {}
        butler = open_reader(self._repository)
        try:
            certified = list_certified(butler, self._collection, self._camera, kinds=KINDS)
            changed = self._follow_ends(certified, known)
            for moment in _list_changes([*certified, *imported], now):
                selected, current = selections[moment] = select_certified(certified, moment), []
                for calib in selected:
                    if not may_continue():
                        return []
                    found = self._find_known(known, calib, at=moment, is_due=moment == now)
                    # A calib that another one hides until then must not displace that one earlier.
                    due = calib if moment == now else replace(calib, valid_from=moment)
                    if found is None and (found := self._import(butler, due)):
                        known.setdefault(str(calib.ref.id), []).append(found)
                        changed.append(found)
                    current += [found] if found else []
        finally:
            close_butler(butler)

        changed += self._follow_selections(selections)
        return drop_repeats(record.calib_id for record in changed)

    def _follow_ends(self, certified: Sequence[CertifiedCalib], known: _RecordsByNote) -> list[CalibRecord]:
        """Extend or shorten the validities of imported calibs, and return the calibs that have changed."""
        changed = []
        for calib in merge_validities(certified):
            for record in known.get(str(calib.ref.id), ()):
                if _starts_within(record, calib) and record.valid_to != calib.valid_to:
                    changed.append(_follow_end(self._results, record, calib, author=AUTHOR))  # noqa: PERF401 - it writes
        return changed

    def _follow_selections(
        self, selections: Mapping[datetime, tuple[list[CertifiedCalib], list[CalibRecord]]]
    ) -> list[CalibRecord]:
        """Certify and withdraw calibs so that exposures get the selected ones. Earlier times take precedence."""
        changed: list[CalibRecord] = []
        settled_ids: set[str] = set()
        for moment, (selected, current) in selections.items():
            unsettled = [record for record in current if record.calib_id not in settled_ids]
            returned = [record for record in unsettled if self._has_withdrawn(record)]
            self._set_state(returned, CalibState.CERTIFIED, "the Butler repository selects it again")

            valid = self._results.calibs(self._camera.name, at=moment)
            dropped = [one for one in _find_dropped(valid, selected, current) if one.calib_id not in settled_ids]
            self._set_state(dropped, CalibState.WITHDRAWN, "the Butler repository no longer selects it")
            changed += returned + dropped
            settled_ids |= {record.calib_id for record in (*valid, *current)}
        return changed

    def _find_known(
        self, known: _RecordsByNote, calib: CertifiedCalib, *, at: datetime, is_due: bool
    ) -> CalibRecord | None:
        """Return the imported copy of a calib that serves at a time.

        If that time is still to come, a withdrawn copy with an earlier start does not count, because it would serve too early.
        """
        for record in known.get(str(calib.ref.id), ()):
            is_too_early = not is_due and record.valid_from < at and self._has_withdrawn(record)
            if _starts_within(record, calib) and record.valid_from <= at and not is_too_early:
                return record
        return None

    def _has_withdrawn(self, record: CalibRecord) -> bool:
        """Return whether this import has withdrawn a calib, and so may certify it again."""
        if record.state is not CalibState.WITHDRAWN:
            return False
        newest_first = reversed(self._results.calib_events(record.camera, record.calib_id))
        # Later events have only changed its validity.
        *_, withdrawal = takewhile(lambda event: event.state is record.state, newest_first)
        return withdrawal.author == AUTHOR

    def _import(self, butler: Any, calib: CertifiedCalib) -> CalibRecord | None:
        if str(calib.ref.id) in self._unusable_datasets:
            return None
        try:
            return import_calib(butler, calib, self._store, self._results, camera=self._camera, author=AUTHOR)
        except (RapidError, OSError, ValueError) as error:
            log.warning("a calib was not imported", kind=calib.kind, detector=calib.detector.id, error=str(error))
            if isinstance(error, ConfigurationError):
                self._unusable_datasets.add(str(calib.ref.id))
            return None

    def _set_state(self, records: Sequence[CalibRecord], state: CalibState, reason: str) -> None:
        for record in records:
            self._results.set_calib_state(record.camera, record.calib_id, state, author=AUTHOR, reason=reason)


def _list_changes(calibs: Sequence[CertifiedCalib | CalibRecord], now: datetime) -> list[datetime]:
    """Return the present, and the times within `LOOKAHEAD` at which a validity begins or ends."""
    bounds = {bound for calib in calibs for bound in (calib.valid_from, calib.valid_to) if bound is not None}
    return [now, *sorted(bound for bound in bounds if now < bound <= now + LOOKAHEAD)]


def _starts_within(record: CalibRecord, calib: CertifiedCalib) -> bool:
    has_ended = calib.valid_to is not None and calib.valid_to <= record.valid_from
    return calib.valid_from.replace(microsecond=0) <= record.valid_from and not has_ended


def _find_dropped(
    valid: Sequence[CalibRecord], certified: Sequence[CertifiedCalib], current: Sequence[CalibRecord]
) -> list[CalibRecord]:
    """Return the imported calibs that exposures would get although the repository selects another one, or none.

    The Butler prefers the first collection of a chain, and our registry the latest start of validity. A predecessor with
    an earlier start needs no withdrawal, and still serves the earlier exposures. Nor is a calib withdrawn while its
    successor cannot be imported, or after a person has withdrawn that.

    Without a successor, a calib that a person has imported stays, because it may be from another collection. All stay if
    the collection is empty, which is more likely a mistake than the observatory's decision.
    """
    selected_series = {calib.series for calib in certified}
    current_by_series = {_identify_series(record): record for record in current}
    valid_ids = {record.calib_id for record in valid}
    dropped = []
    for record in valid:
        if not record.is_from_observatory:
            continue
        successor = current_by_series.get(_identify_series(record))
        if successor is None:
            is_decertified = bool(selected_series) and _identify_series(record) not in selected_series
            is_dropped = is_decertified and record.certified_by == AUTHOR
        else:
            is_preferred = (record.valid_from, record.version) > (successor.valid_from, successor.version)
            is_dropped = is_preferred and successor.calib_id in valid_ids
        if is_dropped:
            dropped.append(record)
    return dropped


def _identify_series(record: CalibRecord) -> tuple[str, int, str]:
    return record.kind, record.detector, record.physical_filter or ""
