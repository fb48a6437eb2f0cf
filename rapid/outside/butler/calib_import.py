"""Copy the calibs that the observatory has certified in a Butler repository into our store, once or continually."""

from collections.abc import Callable, Sequence
from datetime import datetime
from typing import Any

import structlog

from rapid.definitions.camera.models import Camera
from rapid.errors import ConfigurationError, RapidError
from rapid.outside.butler.certified_calibs import KINDS, CertifiedCalib, find_certified, read_image
from rapid.outside.butler.lazy_import import close_butler
from rapid.outside.butler.repository import open_reader
from rapid.stores.calibs.store import CalibStore
from rapid.stores.results.models import CalibRecord, CalibState
from rapid.stores.results.registry import IMPORT_NOTE
from rapid.stores.results.store import ResultsStore

log = structlog.get_logger()

AUTHOR = "butler"
"""The author of the changes that follow the repository."""

NO_LONGER_CERTIFIED = "the Butler repository no longer selects it"


def _make_note(calib: CertifiedCalib) -> str:
    return f"{IMPORT_NOTE}{calib.ref.run}, dataset {calib.ref.id}"


def import_calib(butler: Any, calib: CertifiedCalib, store: CalibStore, *, camera: str, author: str) -> CalibRecord:
    """Store and certify a calib without tests. The errors are those of `read_image` and `CalibStore.certify`."""
    return store.certify(
        kind=calib.kind,
        camera=camera,
        detector=calib.detector.id,
        image=read_image(butler, calib),
        physical_filter=calib.physical_filter,
        valid_from=calib.valid_from,
        valid_to=calib.valid_to,
        certified_by=author,
        note=_make_note(calib),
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
        self._unusable_notes: set[str] = set()
        """The datasets that do not fit the camera. They are not downloaded again."""

    def update(self, now: datetime, *, may_continue: Callable[[], bool] = lambda: True) -> list[str]:
        """Take up the calibs that are valid at a time [TAI], and return the ids of those that this has changed.

        Only new datasets are downloaded. The errors of the Butler and of the results store are passed on.
        """
        records = self._results.calibs(self._camera.name, state=None)
        imported = [record for record in records if record.note.startswith(IMPORT_NOTE) and record.retired_at is None]
        by_source = {(record.note, record.valid_from): record for record in imported}

        current: list[CalibRecord] = []
        butler = open_reader(self._repository)
        try:
            certified = find_certified(butler, self._collection, self._camera, kinds=KINDS, at=now)
            for calib in certified:
                if not may_continue():
                    return []
                known = by_source.get((_make_note(calib), calib.valid_from.replace(microsecond=0)))
                if record := known or self._import(butler, calib):
                    current.append(record)
        finally:
            close_butler(butler)

        known_ids = {record.calib_id for record in imported}
        added = [record for record in current if record.calib_id not in known_ids]
        returned = [record for record in current if record.state_reason == NO_LONGER_CERTIFIED]
        self._set_state(returned, CalibState.CERTIFIED, "the Butler repository selects it again")
        dropped = _find_dropped(self._results.calibs(self._camera.name, at=now), certified, current)
        self._set_state(dropped, CalibState.WITHDRAWN, NO_LONGER_CERTIFIED)
        return [record.calib_id for record in (*added, *returned, *dropped)]

    def _import(self, butler: Any, calib: CertifiedCalib) -> CalibRecord | None:
        if _make_note(calib) in self._unusable_notes:
            return None
        try:
            return import_calib(butler, calib, self._store, camera=self._camera.name, author=AUTHOR)
        except (RapidError, OSError, ValueError) as error:
            log.warning("a calib was not imported", kind=calib.kind, detector=calib.detector.id, error=str(error))
            if isinstance(error, ConfigurationError):
                self._unusable_notes.add(_make_note(calib))
            return None

    def _set_state(self, records: Sequence[CalibRecord], state: CalibState, reason: str) -> None:
        for record in records:
            self._results.set_calib_state(record.camera, record.calib_id, state, author=AUTHOR, reason=reason)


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
    selected_series = {(calib.kind, calib.detector.id, calib.physical_filter) for calib in certified}
    current_by_series = {_identify_series(record): record for record in current}
    valid_ids = {record.calib_id for record in valid}
    dropped = []
    for record in valid:
        if not record.note.startswith(IMPORT_NOTE):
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


def _identify_series(record: CalibRecord) -> tuple[str, int, str | None]:
    return record.kind, record.detector, record.physical_filter
