"""Admit masters again when one from before them has been built, as happens in a backlog, which goes newest first.

Every build does this after it has registered its master, so it does not matter which of two builds ends first.
"""

from dataclasses import replace
from datetime import timedelta

import structlog

from payloads.combine.comparison import SERIES_SCATTER_METRIC
from payloads.plugin import Frame
from rapid.definitions.calib_admission import Admission, Standing
from rapid.definitions.exposure.calib_keys import select_mode
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.errors import NotFoundError, PayloadError, StoreError
from rapid.stores.calibs.store import CalibStore, PinnedCalibs
from rapid.stores.results.models import POLICY, CalibRecord
from rapid.stores.results.store import ResultsStore
from rapid.worker.admission import MasterAdmission

log = structlog.get_logger()


def admit_from(master: CalibRecord, frame: Frame, store: CalibStore, results: ResultsStore) -> None:
    """Renew the standings of a new master's series and of the later ones, until one is admitted as it was before."""
    since = master.valid_from - timedelta(days=1)  # A later master may be valid from the start of its night.
    records = results.calibs(master.camera, kind=master.kind, detector=master.detector, state=None, since=since)
    affected = [
        record for record in records if _may_depend_on(record, master) and not _yields_to_person(record, records)
    ]

    for record in sorted(affected, key=lambda record: record.moment):
        try:
            admission = _admit(record, frame, store, results)
        except (NotFoundError, PayloadError, StoreError) as error:
            log.warning("a calib cannot be compared again", calib_id=record.calib_id, error=error.message)
            continue

        earlier = record.admission and (record.admission.standing, record.admission.rival_id)
        if admission is not None and (admission.standing, admission.rival_id) != earlier:
            _store(record, admission, results)
        elif record.standing is Standing.ADMITTED and _is_successor(record, master):
            return


def _may_depend_on(record: CalibRecord, master: CalibRecord) -> bool:
    if not _is_automatic(record):
        return False
    if not set(record.inputs).isdisjoint(master.inputs):
        return record.calib_id == master.calib_id or (master.is_requested and not record.is_requested)

    conditions, new_conditions = record.conditions, master.conditions
    if record.admission is None or record.admission.series_scatter is None or not (conditions and new_conditions):
        return False
    modes = {select_mode(record.kind, one.readout_mode) for one in (conditions, new_conditions)}
    has_same_key = record.kind == "dark" or record.physical_filter == master.physical_filter
    return has_same_key and len(modes) == 1 and record.moment > master.moment


def _is_automatic(record: CalibRecord) -> bool:
    return record.is_sound and not record.is_trusted and record.standing is not Standing.DECIDED


def _yields_to_person(record: CalibRecord, others: list[CalibRecord]) -> bool:
    """Return whether a master is the spare of one that a person has certified for the same series."""
    rival_id = record.admission.rival_id if record.admission and record.standing is Standing.SPARE else None
    rivals = (other for other in others if other.calib_id == rival_id and other.is_trusted and other.is_sound)
    return any(not set(record.inputs).isdisjoint(rival.inputs) for rival in rivals)


def _is_successor(record: CalibRecord, master: CalibRecord) -> bool:
    return record.physical_filter == master.physical_filter and set(record.inputs).isdisjoint(master.inputs)


def _admit(record: CalibRecord, frame: Frame, store: CalibStore, results: ResultsStore) -> Admission | None:
    """Compare a stored master as its build did, with a frame of the same detector and readout mode."""
    values: dict[str, object] = {"begin": record.moment}
    if record.build_exposure:
        values["day_obs"] = exposure_id_to_day_obs(record.build_exposure)
    if record.conditions:
        values |= record.conditions.to_exposure_values()

    applied = record.provenance.calibs if record.provenance else {}
    own_frame = replace(
        frame,
        info=frame.info.model_copy(update=values),
        calibs=PinnedCalibs(store, results, record.camera, applied),
        metrics={SERIES_SCATTER_METRIC: record.admission.series_scatter if record.admission else None},
    )
    plane = store.load(record)
    return MasterAdmission(store, results, own_frame, record.kind, plane, is_requested=record.is_requested).decide()


def _store(record: CalibRecord, admission: Admission, results: ResultsStore) -> None:
    def change(present: CalibRecord) -> CalibRecord | None:
        return present.with_admission(admission) if _is_automatic(present) else None  # A person may have decided.

    results.change_calib(record.camera, record.calib_id, change, author=POLICY)
