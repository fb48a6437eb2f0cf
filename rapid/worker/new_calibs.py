"""Turn the result of a build into a calib: verify it, compare it with the calib in use, and register it."""

from collections.abc import Callable, Mapping, Set
from dataclasses import replace
from typing import Any

from payloads.calib_packing import PackedCalib, pack_calib
from payloads.isr.gains import list_applied_gains
from payloads.measured import as_finite_float
from payloads.plugin import EXCLUDED, CalibPlane, Frame
from rapid.base.runtime.field_errors import attribute_to_field
from rapid.base.text.people import name_person
from rapid.definitions.calib_admission import COMPARED_KINDS, Admission, Standing
from rapid.definitions.calib_kinds import calib_kind
from rapid.definitions.exposure.calib_keys import calib_key
from rapid.definitions.exposure.models import ExposureInfo
from rapid.definitions.pipeline.models import Pipeline
from rapid.errors import ConfigurationError, PayloadError
from rapid.job_queue.models import PROMPT
from rapid.stores.calibs.store import BuildOutcome, CalibStore
from rapid.stores.results.models import POLICY, CalibEvent, CalibRecord
from rapid.stores.results.store import ResultsStore
from rapid.worker.admission import MasterAdmission
from rapid.worker.later_masters import admit_from
from rapid.worker.run import ExcludedAmpsLookup, PipelineRun, RawInput
from rapid.worker.verify import CalibVerifier


class CalibRegistrar:
    """Registers the calibs that one worker builds."""

    def __init__(self, store: CalibStore, results: ResultsStore, verifier: CalibVerifier) -> None:
        self._store = store
        self._results = results
        self._verifier = verifier

    def register(
        self,
        run: PipelineRun,
        pipeline: Pipeline,
        inputs: Mapping[int, Callable[[], RawInput]],
        *,
        revisions: dict[int, int],
        get_excluded_amps: ExcludedAmpsLookup | None,
    ) -> CalibRecord:
        """Store a new calib in the state that it deserves, and name it in the build's metrics.

        Parameters
        ----------
        inputs
            Loaders of the raws that were combined, by exposure id, oldest first.
        revisions
            The revision of each input whose raw has been corrected.
        """
        frame, info, kind = run.frame, run.info, pipeline.builds or ""
        calib = _pack(frame, pipeline)
        verification = None
        if inputs:
            newest_raw = list(inputs.values())[-1]()
            verification = self._verifier.verify_master(
                run, kind, calib, newest_raw, tuple(inputs), frame.excluded_amps, get_excluded_amps=get_excluded_amps
            )

        table = _make_table(frame, kind)
        is_requested = run.result.run != PROMPT
        admission = None
        if verification is not None and verification.is_success:
            master = CalibPlane(
                "candidate", calib.image, calib.variance, table, tuple(inputs), conditions=frame.calib_conditions
            )
            admission = MasterAdmission(
                self._store, self._results, frame, kind, master, is_requested=is_requested
            ).decide()

        key = frame.calib_conditions.key(kind) if frame.calib_conditions else calib_key(kind, info)
        if not is_requested and verification and (decided := self._find_decided(info, kind, key, inputs.keys())):
            earlier, event = decided
            reason = (
                f"{name_person(event.author)} has {earlier.state.value} {earlier.calib_id}, which is of this series."
            )
            if not earlier.is_sound:
                verification, admission = replace(verification, is_success=False, reason=reason), None
            elif verification.is_success:
                admission = Admission(standing=Standing.SPARE, rival_id=earlier.calib_id, reason=reason)

        record = self._store.certify(
            kind=kind,
            camera=info.camera,
            detector=info.detector,
            physical_filter=calib_key(kind, info) or None,
            image=calib,
            table=table,
            valid_from=frame.valid_from or run.result.begin or frame.camera.start_of_day(info.day_obs),
            inputs=list(inputs),
            certified_by=POLICY,
            note=f"{pipeline.name} {pipeline.version}",
            provenance=run.result.provenance,
            verified=verification,
            conditions=frame.calib_conditions,
            build=BuildOutcome(admission, info.begin, run.result.exposure, is_requested, revisions),
        )
        if record.is_sound:
            admit_from(record, frame, self._store, self._results)
            record = self._results.calib(record.camera, record.calib_id)

        run.result.metrics.update(calib_id=record.calib_id, calib_state=record.state.value)
        if record.standing is Standing.UNCONFIRMED:
            run.result.metrics["calib_change"] = record.state_reason
        return record

    def _find_decided(
        self, info: ExposureInfo, kind: str, key: str, inputs: Set[int]
    ) -> tuple[CalibRecord, CalibEvent] | None:
        """Return the master of a series on which a person has decided last. A rebuild must not overrule that."""
        records = self._results.calibs(
            info.camera, kind=kind, detector=info.detector, physical_filter=key, state=None, near_night=info.day_obs
        )
        of_series = (record for record in records if not inputs.isdisjoint(record.inputs))
        decided = [(record, event) for record in of_series if (event := self._results.find_calib_decision(record))]
        return max(decided, key=lambda pair: (pair[0].is_sound, pair[1].at), default=None)


def _pack(frame: Frame, pipeline: Pipeline) -> PackedCalib:
    """Return the stored form of a calib, and free the frame's planes, because the verification calibrates another image."""
    if frame.image is None or pipeline.builds is None:
        raise PayloadError(f"pipeline {pipeline.name} built nothing", pipeline=pipeline.name)
    with attribute_to_field("image", ConfigurationError):
        calib = pack_calib(pipeline.builds, frame.image, frame.variance, frame.counts)
    frame.image = frame.variance = frame.counts = frame.mask = None
    return calib


def _make_table(frame: Frame, kind: str) -> dict[str, dict[str, float]]:
    table = frame.calib_table if frame.calib_table is not None else _collect_finite_amp_metrics(frame.amps)
    if kind in COMPARED_KINDS:
        for name, row in list_applied_gains(frame).items():
            table.setdefault(name, {}).update(row)
    if not calib_kind(kind).is_table_of_curves:
        for name in frame.excluded_amps:
            table.setdefault(name, {})[EXCLUDED] = 1.0
    return table


def _collect_finite_amp_metrics(amps: dict[str, dict[str, Any]]) -> dict[str, dict[str, float]]:
    """Return the per-amp metrics that are finite numbers."""
    return {
        amp: {name: float(value) for name, value in values.items() if as_finite_float(value) is not None}
        for amp, values in amps.items()
    }
