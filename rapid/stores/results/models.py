"""Documents of the results of jobs and gathers.

`DetectorResult` is the document of a pipeline run on one raw: `rapid process` prints it, a worker
stores it, the display shows it. `ExposureSummary` is one version of an exposure's focal-plane summary, which the gather
role makes by combining the detectors' results. Each version is stored separately, and a partial one names its missing
detectors. An *afterburner* is a slower pipeline that adds metrics to a result later, when workers are idle.
"""

from datetime import datetime
from enum import StrEnum
from typing import Any

from pydantic import ConfigDict, Field
from pydantic.json_schema import SkipJsonSchema

from payloads.measured import FAILURE_PREFIX
from payloads.verdict.verdict import Judgement, Verdict
from rapid.definitions.calib_admission import Admission, Standing
from rapid.definitions.camera.purposes import Purpose
from rapid.definitions.exposure.calib_conditions import CalibConditions
from rapid.definitions.exposure.calib_trials import CalibTrials
from rapid.definitions.exposure.models import is_on_sky, may_be_on_sky
from rapid.definitions.exposure.purpose import ExposureSeries, find_purpose, find_series
from rapid.definitions.exposure.stored_control import StoredControl
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.definitions.exposure.stored_timings import StoredTimings
from rapid.definitions.pipeline.code import Code
from rapid.definitions.pipeline.records import JobKindMixin
from rapid.definitions.pipeline_kinds import PipelineKind
from rapid.documents import Model, NoExtraFieldsModel
from rapid.documents import Scalar as Scalar

__all__ = [
    "AfterburnerProvenance",
    "CalibEvent",
    "CalibRecord",
    "CalibState",
    "DetectorResult",
    "DetectorState",
    "DetectorStatus",
    "ExposureSummary",
    "GatherReason",
    "Provenance",
    "QuarantineRecord",
    "SummaryProvenance",
]

IMPORTED_PIPELINE = "imported"
"""What measurements that were imported without pixels have in place of a pipeline's name."""


SET_ASIDE_KEY = "set_aside"
"""The entry in the ``control`` of a batch and of its summaries that lists the detectors which were excluded after they
had been measured. Their results stay in the store, so that the exclusion can be undone without their raws."""


READ_RESULTS = "The other results that it has read, as EXPOSURE/DETECTOR, each with a checksum of its inputs."


def _record_of_inputs(default_factory: Any, description: str) -> Any:
    """Return a field of a provenance that is not stored while it is empty."""
    return Field(default_factory=default_factory, exclude_if=lambda value: not value, description=description)


class _CodeProvenance(NoExtraFieldsModel):
    """The part of a provenance that says which code and settings have made a result."""

    software_version: str
    pipeline: str
    pipeline_version: str
    config_hash: str = Field(description="sha256 over the pipeline's resolved configuration.")
    payloads: dict[str, str] = Field(description="Version of each payload that ran, by name.")
    settings: dict[str, str] = _record_of_inputs(
        dict, "Checksum of each payload's resolved settings, before a request changes any. Absent in old results."
    )
    packages: dict[str, str] = _record_of_inputs(dict, "Version of each distribution whose plugins it has used.")
    failed_steps: dict[str, str] = _record_of_inputs(dict, "The error of each optional step whose output it lacks.")

    @property
    def code(self) -> Code | None:
        """Its code and settings; None if they were not recorded, so that the result counts as current."""
        if not self.settings:
            return None
        return Code(version=self.pipeline_version, steps=self.payloads, settings=self.settings, packages=self.packages)


class AfterburnerProvenance(_CodeProvenance):
    """Provenance of an afterburner's numbers, which come from the image and the calibs of the same result."""

    metrics: list[str] = Field(default_factory=list, description="Metrics that it added.")
    amp_metrics: list[str] = Field(default_factory=list, description="Metrics of amps that it added.")
    products: list[str] = Field(default_factory=list, description="Products that it added, by kind.")
    timings: list[str] = Field(default_factory=list, description="Timings that it added.")
    read_results: dict[str, str] = _record_of_inputs(dict, READ_RESULTS)
    host: str = ""
    finished_at: datetime | None = Field(default=None, description="UTC.")


class Provenance(_CodeProvenance):
    """Provenance of a result: enough to repeat it, or to find all results made with a bad calib."""

    applied: list[str] = Field(default_factory=list, description="Corrections applied, in order.")
    calibs: dict[str, str] = Field(default_factory=dict, description="Calib ids used, by kind.")
    excluded_amps: list[str] = _record_of_inputs(list, "The amplifiers that an exclusion has masked.")
    read_results: dict[str, str] = _record_of_inputs(dict, READ_RESULTS)
    step_metrics: list[str] = _record_of_inputs(list, "The metrics that focal-plane steps have added.")
    raw: str = Field(description="URI of the raw.")
    raw_sha256: str = Field(description="Checksum of the raw's bytes.")
    inputs: list[int] = Field(default_factory=list, description="Exposures combined, for a build.")
    input_sha256: dict[str, str] = Field(
        default_factory=dict, description="Checksum of the raw of each exposure combined, by exposure id."
    )
    host: str = ""
    afterburner: AfterburnerProvenance | None = Field(
        default=None, description="Provenance of an afterburner's numbers; None if there are none."
    )

    @property
    def all_failed_steps(self) -> dict[str, str]:
        """The errors of its optional steps and of those of its afterburner."""
        return self.failed_steps | (self.afterburner.failed_steps if self.afterburner else {})


class SummaryProvenance(NoExtraFieldsModel):
    """Provenance of a summary and its results. The result of each detector has its full provenance.

    Detectors are written as ranges, "0-93,95-204", because nearly always all have the same provenance.
    """

    software_version: str = Field(description="Version of the software that made the summary.")
    pipeline: str
    results: dict[str, str] = Field(
        default_factory=dict, description="The detectors of each software version of the results."
    )
    pipeline_versions: dict[str, str] = Field(
        default_factory=dict, description="The detectors of each pipeline version."
    )
    config_hashes: dict[str, str] = Field(
        default_factory=dict, description="The detectors of each sha256 of the pipeline's resolved configuration."
    )
    payloads: dict[str, list[str]] = Field(default_factory=dict, description="Versions of each payload, by name.")
    calibs: dict[str, dict[str, str]] = Field(
        default_factory=dict,
        description="By kind, the detectors that used each calib id; * replaces the detector's number.",
    )
    raw_sha256: dict[int, str] = Field(default_factory=dict, description="Checksum of each detector's raw.")
    raws_sha256: str = Field(
        default="", description="Checksum of all raws: sha256 over lines of detector, space, checksum."
    )
    inputs: list[int] = Field(default_factory=list, description="Exposures combined, for a build.")
    afterburners: dict[str, str] = Field(
        default_factory=dict, description="The detectors of each configuration hash of the afterburner."
    )
    code: dict[str, list[Code]] = _record_of_inputs(
        dict, "The code and the settings of its pipeline, its afterburner and its focal-plane steps, by stage."
    )
    host: str = ""


class DetectorResult(JobKindMixin, NoExtraFieldsModel):
    """The result of a pipeline for one detector of one exposure."""

    run: str = "prompt"
    camera: str
    exposure: int = Field(description="Exposure id.")
    day_obs: int
    seq_num: int
    detector: int
    detector_name: str
    image_type: str
    physical_filter: str | None = None
    exposure_time_s: float | None = None
    begin: datetime | None = Field(default=None, description="Start of the exposure, TAI.")
    pipeline: str
    metrics: dict[str, Scalar] = Field(default_factory=dict, description="None if not measured; never NaN.")
    amps: dict[str, dict[str, Scalar]] = Field(default_factory=dict, description="By amp name.")
    areas: SkipJsonSchema[dict[str, list[float | None]]] = Field(
        default_factory=dict,
        description="Table columns with values for a 4 x 4 grid on the detector, and for the brightest stars.",
    )
    """Stored in a separate column."""

    calib_trials: SkipJsonSchema[CalibTrials] = Field(
        default_factory=CalibTrials,
        exclude_if=lambda trials: not trials.calib_ids,
        description="The other calibs that were tried on the image.",
    )
    """Stored in a separate column too."""

    has_expired_details: SkipJsonSchema[bool] = Field(
        default=False,
        exclude_if=lambda has_expired: not has_expired,
        description="Whether the cleanup has removed the values of the amplifiers and the areas. Absent if false.",
    )
    """Stored in a separate column too."""

    raw_revision: SkipJsonSchema[int] = Field(
        default=0,
        exclude_if=lambda revision: not revision,
        description="Grows whenever its raw is retaken or its header corrected. Absent if that has not happened.",
    )
    """Stored in a separate column too."""

    timings: dict[str, float] = Field(default_factory=dict, description="Seconds per step; total_s, cpu_s, worker_s.")
    resources: dict[str, float] = Field(default_factory=dict, description="max_rss_mb, read_bytes, written_bytes.")
    products: dict[str, str] = Field(default_factory=dict, description="Keys in the products store, by kind.")
    verification: dict[str, Any] | None = Field(
        default=None,
        description="For a calibration exposure or a build: a `payloads.verification.models.Verification`.",
    )
    provenance: Provenance
    finished_at: datetime | None = Field(default=None, description="UTC.")


class DetectorState(StrEnum):
    """The state of a detector of an exposure."""

    WAITING = "waiting"
    """Expected; its raw has not arrived."""

    QUEUED = "queued"
    RUNNING = "running"
    FINISHED = "finished"
    FAILED = "failed"
    SUPERSEDED = "superseded"
    """A newer image had priority; the job stays on the backlog until it expires."""

    QUARANTINED = "quarantined"
    EXCLUDED = "excluded"
    """Excluded on purpose, with an author and a reason."""

    @property
    def is_without_result(self) -> bool:
        """Whether its processing ended without a result."""
        return self in {DetectorState.FAILED, DetectorState.QUARANTINED, DetectorState.EXCLUDED}


UNSETTLED = frozenset({DetectorState.WAITING, DetectorState.QUEUED, DetectorState.RUNNING})
"""The states of a detector that a gather still waits for."""
SETTLED = frozenset(DetectorState) - UNSETTLED


NOT_REDONE = "could not be processed again"
"""How the reason of a finished detector begins if it keeps an earlier result."""

DROPPED_REASON = "left the backlog unprocessed: too old"
"""The reason of a superseded detector whose job has expired."""


class DetectorStatus(Model):
    """State of one expected detector in a summary, with the reason if it is not finished or could not be redone."""

    model_config = ConfigDict(frozen=True)

    state: DetectorState
    reason: str | None = None
    is_software_failure: bool = Field(
        default=False,
        exclude_if=lambda is_failure: not is_failure,
        description="Whether it has failed for a reason that says nothing about its raw.",
    )

    @property
    def is_dropped(self) -> bool:
        """Whether it was left for the backlog, and will not be processed any more."""
        return self.state is DetectorState.SUPERSEDED and self.reason == DROPPED_REASON


class GatherReason(StrEnum):
    """Why a gather ran."""

    COMPLETE = "complete"
    TIMEOUT = "timeout"
    REGATHER = "regather"
    """More results have arrived since the previous version of the summary."""


class ExposureSummary(JobKindMixin, NoExtraFieldsModel):
    """One version of an exposure's focal-plane summary."""

    run: str = "prompt"
    camera: str
    exposure: int
    day_obs: int
    seq_num: int
    pipeline: str
    image_type: str
    version: int = Field(ge=1, description="1 for the first summary; it grows with each later gather.")
    reason: GatherReason
    token: int = Field(
        default=0,
        ge=0,
        description="Fencing token of its gather; if two write the same version, the higher token wins.",
    )
    n_finished: int
    n_expected: int
    is_complete: bool = Field(description="Every expected, not excluded detector finished.")
    detectors: dict[int, DetectorStatus] = Field(description="Every expected detector, by number.")
    metrics: dict[str, Scalar] = Field(
        default_factory=dict, description="Focal-plane numbers, e.g. psf_fwhm_arcsec_median."
    )
    verdict: Verdict | None = Field(
        default=None, description="Quality of the exposure; None in old summaries from before there were verdicts."
    )
    n_afterburned: int = Field(
        default=0, ge=0, description="Finished detectors whose result has the numbers of the pipeline's afterburner."
    )
    info: dict[str, Any] = Field(default_factory=dict, description="ExposureInfo without the detector's fields.")
    control: dict[str, Any] = Field(
        default_factory=dict,
        description="Control state when it was enqueued: CCD selection pattern, its phase, load shedding.",
    )
    products: dict[str, str] = Field(default_factory=dict, description="Keys in the products store: mosaic, plots.")
    timings: dict[str, float] = Field(default_factory=dict)
    provenance: SummaryProvenance | None = Field(
        default=None, description="Provenance of its results; None in old summaries from before it was recorded."
    )
    gathered_at: datetime | None = Field(default=None, description="UTC.")

    @property
    def has_ended(self) -> bool:
        """Whether every detector has ended, with or without a result."""
        states = [status.state for status in self.detectors.values()]
        has_ended = all(state is DetectorState.FINISHED or state.is_without_result for state in states)
        return self.is_complete or (DetectorState.FINISHED in states and has_ended)

    @property
    def is_in_progress(self) -> bool:
        """Whether detectors are queued or running, so that another version is to come."""
        return any(status.state in {DetectorState.QUEUED, DetectorState.RUNNING} for status in self.detectors.values())

    @property
    def is_mosaic_pending(self) -> bool:
        """Whether the mosaics are still to be drawn. Those of a large focal plane follow the verdict."""
        return self.durations.is_mosaic_pending

    @property
    def finished(self) -> frozenset[int]:
        """The detectors that have a result."""
        return self._select_detectors(DetectorState.FINISHED)

    @property
    def set_aside(self) -> frozenset[int]:
        """The detectors whose stored results do not count, because they were excluded afterwards."""
        return frozenset(self.decisions.set_aside)

    @property
    def not_arrived(self) -> frozenset[int]:
        """The detectors whose raws have not arrived."""
        return self._select_detectors(DetectorState.WAITING)

    @property
    def not_redone(self) -> dict[int, str]:
        """The detectors that keep an earlier result, because their new job has ended without one, with the reason."""
        return {number: reason for number in sorted(self.finished) if (reason := self.detectors[number].reason)}

    @property
    def kept_note(self) -> str:
        """A sentence for wherever its grade is given, if it keeps an earlier result; otherwise empty."""
        if not any(status.reason for status in self.detectors.values()):  # This is quicker, and nearly always so.
            return ""
        reasons = [status.reason for status in self.detectors.values() if status.state is DetectorState.FINISHED]
        if not (reason := next(filter(None, reasons), None)):
            return ""
        n_kept = sum(map(bool, reasons))
        subject = "It" if n_kept == len(reasons) else f"{n_kept} of {len(reasons)} CCDs"
        return f"{subject} {reason.rstrip('.')}. The earlier result is kept."

    @property
    def failure_notes(self) -> list[str]:
        """A clause for each step whose output it lacks, because that has failed."""
        notes = ((name, note) for name, note in self.metrics.items() if str(note).startswith(FAILURE_PREFIX))
        return [f"the step {name.removesuffix('_note')} {note}" for name, note in notes if name.endswith("_note")]

    def _select_detectors(self, state: DetectorState) -> frozenset[int]:
        return frozenset(number for number, status in self.detectors.items() if status.state is state)

    @property
    def is_sky(self) -> bool:
        """Whether the exposure is of the sky: its header says so, or its verdict has overruled a closed dome."""
        if is_on_sky(self.image_type, self.info):
            return True
        is_graded = self.verdict is not None and self.verdict.judgement is not Judgement.CANNOT_TELL
        return is_graded and may_be_on_sky(self.image_type, self.info)

    @property
    def pipeline_kind(self) -> PipelineKind:
        """What its pipeline measures, by the definitions of this installation."""
        from rapid.definitions.pipeline.store import find_pipeline_kind  # The client must not need the definitions.

        return find_pipeline_kind(self.pipeline)

    @property
    def purpose(self) -> Purpose:
        """What the exposure is for."""
        return find_purpose(self.image_type, self.info)

    @property
    def series(self) -> ExposureSeries | None:
        """The series to which the exposure belongs."""
        return find_series(self.image_type, self.info)

    @property
    def imported_from(self) -> str | None:
        """The files or the service from which its measurements were imported; None if they were made here."""
        return (self.metadata.imported_from or "") if self.pipeline == IMPORTED_PIPELINE else None

    @property
    def metadata(self) -> StoredMetadata:
        """The exposure's metadata: typed access to ``info``."""
        return StoredMetadata(self.info)

    @property
    def decisions(self) -> StoredControl:
        """What was decided when it was enqueued: typed access to ``control``."""
        return StoredControl(self.control)

    @property
    def durations(self) -> StoredTimings:
        """The times that its stages took: typed access to ``timings``."""
        return StoredTimings(self.timings)


MAX_REASON_LENGTH = 2000
"""Maximum stored length of the reason for a quarantine."""


class QuarantineRecord(Model):
    """A raw that could not be read, with the reason."""

    camera: str
    uri: str
    code: str
    reason: str
    size_bytes: int | None = None
    exposure: int | None = Field(default=None, description="None if neither its name nor its header has it.")
    detector: int | None = None
    quarantined_at: datetime


POLICY = "policy"
"""The author of the automatic decisions on calibs."""


class CalibState(StrEnum):
    """The stored state of a calib. `CalibRecord.is_sound` says whether exposures may get it."""

    CERTIFIED = "certified"
    UNCONFIRMED = "unconfirmed"
    """It has passed its verification, but disagrees with the certified calib. Each exposure of the sky chooses."""

    REJECTED = "rejected"
    """It failed its verification, or a person has rejected it. It is kept and shown, and a person can certify it."""

    WITHDRAWN = "withdrawn"
    """It was certified, but found to be bad later."""


LOST_FILE_REASON = "Its file is lost."


class CalibRecord(Model):
    """One calib of one detector."""

    calib_id: str
    camera: str
    detector: int
    kind: str = Field(description="bias, dark, flat, defects, ptc, ...")
    physical_filter: str | None = Field(default=None, description="For flats.")
    valid_from: datetime
    valid_to: datetime | None = None
    version: int
    path: str = Field(description="Key in the calib store.")
    sha256: str
    inputs: list[int] = Field(default_factory=list, description="Exposures it was built from.")
    created_at: datetime
    certified_by: str = Field(default="policy", description='A user, or "policy" if it was certified automatically.')
    note: str = ""
    provenance: Provenance | None = Field(
        default=None, description="How it was built: software, configuration, calibs used, checksums of the raws."
    )
    state: CalibState = CalibState.CERTIFIED
    is_overridden: bool = Field(default=False, description="A person certified it though its verification failed.")
    state_reason: str = Field(default="", description="Reason for its state, from the author of the change.")
    retired_at: datetime | None = Field(
        default=None, description="When the cleanup withdrew it permanently, in order to delete its file."
    )
    outcome: str | None = Field(default=None, description="Its verification: pass, warn, fail, not_measured.")
    failures: list[str] = Field(default_factory=list, description='Failed tests, e.g. "C00 NOISE".')
    verification: dict[str, Any] | None = Field(
        default=None, description="A `payloads.verification.models.Verification`; None if it was not verified."
    )
    conditions: CalibConditions | None = Field(
        default=None, description="How its exposures were taken; None if only its filter and validity select it."
    )
    admission: Admission | None = Field(default=None, description="Its comparison with the calib that was in use.")
    taken_at: datetime | None = Field(default=None, description="Start of its newest exposure [TAI].")
    build_exposure: int | None = Field(default=None, description="The exposure that has the result of its build.")
    is_requested: bool = Field(default=False, description="Whether a request has chosen its exposures.")
    butler_dataset: str | None = Field(default=None, description="Id of the dataset from which it was imported.")
    replaces: str | None = Field(default=None, description="The bad calib in whose place this copy was registered.")
    bad_input: str | None = Field(default=None, description="The bad calib or exposure for which it is withdrawn.")
    input_revisions: dict[int, int] | None = Field(
        default=None, description="The revision of each input whose raw was corrected; None if that is not recorded."
    )
    has_lost_series: bool = Field(default=False, description="Whether it was withdrawn because its series has changed.")

    @property
    def standing(self) -> Standing:
        """How it is used, if it has passed its verification."""
        return self.admission.standing if self.admission else Standing.ADMITTED

    @property
    def status(self) -> str:
        """Its state in one word for people, which is its standing if that says more."""
        return self.standing.describe(self.state.value)

    @property
    def is_from_observatory(self) -> bool:
        """Whether it was imported from a Butler repository."""
        return self.butler_dataset is not None

    @property
    def is_trusted(self) -> bool:
        """Whether the observatory or a person has certified it, so that no automatic decision overrules that."""
        return self.certified_by != POLICY

    @property
    def has_lost_file(self) -> bool:
        """Whether it was withdrawn because its file is gone."""
        return self.state is CalibState.WITHDRAWN and self.state_reason == LOST_FILE_REASON

    @property
    def is_sound(self) -> bool:
        """Whether exposures may get it: it is certified, or has passed its verification and is only unconfirmed."""
        return self.state in {CalibState.CERTIFIED, CalibState.UNCONFIRMED}

    @property
    def moment(self) -> datetime:
        """When it describes the camera: the start of its newest exposure, or else of its validity [TAI]."""
        taken_at = None if self.replaces else self.taken_at
        return (taken_at or self.valid_from).replace(tzinfo=None)

    def is_valid_at(self, moment: datetime) -> bool:
        """Return whether its validity includes a time [TAI]."""
        has_ended = self.valid_to is not None and self.valid_to.replace(tzinfo=None) <= moment
        return self.valid_from.replace(tzinfo=None) <= moment and not has_ended

    def with_admission(self, admission: Admission) -> "CalibRecord":
        """Return a verified calib with a standing. Look-ups by state and validity find no unconfirmed or spare calib."""
        changes: dict[str, Any] = {"admission": admission, "state_reason": admission.reason}
        if self.standing in {Standing.UNCONFIRMED, Standing.SPARE}:
            changes |= {"state": CalibState.CERTIFIED, "valid_to": None}
        if admission.standing is Standing.UNCONFIRMED:
            changes["state"] = CalibState.UNCONFIRMED
        elif admission.standing is Standing.SPARE:
            changes["valid_to"] = self.valid_from
        return self.model_copy(update=changes)

    def with_decision(self, state: CalibState, reason: str, *, standing: Standing = Standing.DECIDED) -> "CalibRecord":
        """Return the calib in a state that replaces the outcome of its admission."""
        changes: dict[str, Any] = {"state": state, "state_reason": reason, "bad_input": None}
        changes["has_lost_series"] = self.has_lost_series and state is CalibState.WITHDRAWN
        if self.admission is not None:
            changes["admission"] = self.admission.model_copy(update={"standing": standing})
        if self.standing is Standing.SPARE:
            changes["valid_to"] = None
        return self.model_copy(update=changes)

    def rewind(self, event: "CalibEvent") -> "CalibRecord":
        """Return the calib as it was after an event of its history."""
        if (event.state, event.reason) == (self.state, self.state_reason):
            return self
        standing = Standing.UNCONFIRMED if event.state is CalibState.UNCONFIRMED else Standing.DECIDED
        return self.with_decision(event.state, event.reason, standing=standing)


class CalibEvent(Model):
    """One change of a calib's state; the registry keeps all changes."""

    calib_id: str
    state: CalibState
    at: datetime = Field(description="UTC.")
    author: str
    reason: str = ""
    is_override: bool = False
