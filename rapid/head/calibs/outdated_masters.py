"""Withdraw the masters whose series have changed.

The evidence is in the stored results, so a raw that was only deleted or archived never withdraws a master.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property

import structlog

from rapid.base.runtime.clock import utc_now
from rapid.base.text.people import name_person
from rapid.definitions.calib_admission import COMPARED_KINDS
from rapid.definitions.calib_kinds import calib_kind
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.calib_conditions import CalibConditions
from rapid.definitions.exposure.calib_keys import calib_key
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.head.calibs.decide import CalibSequence
from rapid.stores.nightlog.store import NightLog
from rapid.stores.results.log_schema import SYSTEM_AUTHOR
from rapid.stores.results.models import POLICY, CalibRecord, CalibState, ExposureSummary
from rapid.stores.results.raw_changes import RawChanges
from rapid.stores.results.raw_contents import EnqueuedRawStore
from rapid.stores.results.store import ResultsStore

log = structlog.get_logger()


@dataclass(frozen=True)
class NightSequences:
    """The exposures of a night and its calibration sequences.

    Attributes
    ----------
    finished
        The sequences whose builds are up to date.
    is_settled
        Whether no calibration exposure or build is pending.
    """

    day_obs: int
    summaries: Sequence[ExposureSummary]
    sequences: Sequence[CalibSequence]
    finished: Sequence[CalibSequence]
    is_settled: bool

    @cached_property
    def exposures(self) -> dict[int, ExposureSummary]:
        """A summary of each exposure, by id."""
        return {summary.exposure: summary for summary in self.summaries if not summary.is_build}


def list_revised_inputs(record: CalibRecord, changes: Mapping[int, RawChanges]) -> set[int]:
    """Return the inputs of a calib whose raws have changed since it was built."""
    own = record.input_revisions or {}
    return {
        exposure_id
        for exposure_id in changes.keys() & record.inputs
        if changes[exposure_id].revisions.get(str(record.detector), 0) > own.get(exposure_id, 0)
    }


class OutdatedMasters:
    """Compares the masters of a camera with the series from which they were built. Methods block."""

    def __init__(self, results: ResultsStore, camera: Camera) -> None:
        self._results = results
        self._camera = camera

    def withdraw(self, night: NightSequences) -> bool:
        """Withdraw the outdated masters of a night, and return whether there were any."""
        changes = EnqueuedRawStore(self._results.engine).list_changes(self._camera.name, night.day_obs)
        if self._camera.has_calibration_groups and not changes:
            return False  # Their headers name their series, and a large mosaic has thousands of masters.

        records = self._results.calibs(self._camera.name, state=None, near_night=night.day_obs)
        masters = [record for record in records if night.day_obs in map(exposure_id_to_day_obs, record.inputs)]
        revised = {record.calib_id: list_revised_inputs(record, changes) for record in masters}
        stale = {record.calib_id for record in masters if revised[record.calib_id] or self._has_lost_parent(record)}
        current = [record for record in masters if record.calib_id not in stale and not record.has_lost_series]
        self._note_decisions([record for record in masters if revised[record.calib_id]], night.day_obs)

        n_withdrawn = 0
        for record in filter(_is_automatic, masters):
            reason = _explain_loss(record, night, revised[record.calib_id])
            if not reason and record.calib_id in stale and (successor := _find_successor(record, night, current)):
                reason = f"Its inputs were corrected, and {successor.calib_id} was built from them."
            if reason:
                self._withdraw(record, reason)
                n_withdrawn += 1
        return n_withdrawn > 0

    def _has_lost_parent(self, record: CalibRecord) -> bool:
        return record.provenance is not None and bool(self._results.list_lost_calibs(record.provenance.calibs.values()))

    def _withdraw(self, record: CalibRecord, reason: str) -> None:
        def change(present: CalibRecord) -> CalibRecord | None:
            withdrawn = present.with_decision(CalibState.WITHDRAWN, reason).model_copy(update={"has_lost_series": True})
            return withdrawn if _is_automatic(present) else None  # A person may have decided meanwhile.

        self._results.change_calib(record.camera, record.calib_id, change, author=POLICY)
        log.info("a master is withdrawn", calib_id=record.calib_id, reason=reason)

    def _note_decisions(self, revised: list[CalibRecord], day_obs: int) -> None:
        """Say in the night log, once for each series, that a person's decision is older than a correction."""
        notes = {}
        for record in revised:
            if event := self._results.find_calib_decision(record):
                notes[record.kind, record.build_exposure, record.state] = (
                    f"The exposures of {record.calib_id} were corrected. It stays {record.state.value}, as "
                    f"{name_person(event.author)} has decided. Check the masters with `rapid calib list`."
                )
        night_log = NightLog(self._results.engine)
        entries = night_log.entries(self._camera.name, day_obs=day_obs, history=True) if notes else []
        for text in set(notes.values()) - {entry.text for entry in entries}:
            night_log.write(self._camera.name, day_obs, author=SYSTEM_AUTHOR, now=utc_now(), text=text)


def _is_automatic(record: CalibRecord) -> bool:
    return record.is_sound and not record.is_trusted


def _explain_loss(record: CalibRecord, night: NightSequences, revised: set[int]) -> str | None:
    """Return a sentence if no series has the inputs of a master any more."""
    unfit = {exposure_id for exposure_id in revised if not _still_fits(record, night.exposures.get(exposure_id))}
    fitting = set(record.inputs) - unfit
    if any(
        sequence.kind == record.kind and fitting.intersection(sequence.exposure_ids) for sequence in night.sequences
    ):
        return None
    if unfit:
        return "The headers of its exposures were corrected."

    # Other builds, such as those of requests, choose their inputs by other rules.
    is_from_series = record.kind in COMPARED_KINDS and record.input_revisions is not None and not record.is_requested
    if is_from_series and night.is_settled and fitting <= night.exposures.keys():
        return "No series has its exposures any more."
    return None


def _still_fits(record: CalibRecord, exposure: ExposureSummary | None) -> bool:
    """Return whether a corrected exposure still has the type and the key of a master."""
    if exposure is None or exposure.image_type not in calib_kind(record.kind).image_types:
        return False
    if record.conditions is None:
        return calib_key(record.kind, exposure.metadata) == (record.physical_filter or "")
    of_series = record.conditions.model_dump(include={"temperature_c", "mixes_times"})
    return CalibConditions.of(exposure.metadata).model_copy(update=of_series).key(record.kind) == (
        record.physical_filter or ""
    )


def _find_successor(record: CalibRecord, night: NightSequences, current: list[CalibRecord]) -> CalibRecord | None:
    """Return the master that has been built from the present series of another one."""
    builds = {sequence.key for sequence in night.finished if not set(record.inputs).isdisjoint(sequence.exposure_ids)}
    alike = (other for other in current if (other.kind, other.detector) == (record.kind, record.detector))
    of_key = (other for other in alike if other.physical_filter == record.physical_filter or record.kind == "dark")
    return next((other for other in of_key if (other.kind, other.build_exposure) in builds), None)
