"""The models of a recorded night: manifest, results, and the night in memory."""

import re
from dataclasses import dataclass, field, replace
from datetime import datetime
from enum import StrEnum
from operator import not_
from pathlib import Path
from typing import Annotated, Any, Literal

from pydantic import AfterValidator, AwareDatetime, Field, field_validator, model_validator

from payloads.verdict.verdict import Cause, Verdict
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.calib_trials import REFUSED_METRIC, parse_refusals
from rapid.definitions.exposure.stored_control import StoredControl
from rapid.definitions.exposure.times import as_utc
from rapid.documents import FrozenModel
from rapid.stores.results.models import Scalar
from replay.recording.events import FaultEvent, NightEvent, RawsEvent
from replay.recording.input_models import NightInputs, rename_former_settings
from replay.simulated.headers import NightHeaders
from replay.simulated.plan import PlannedExposure

FORMAT: Literal["rapid-recording"] = "rapid-recording"
VERSION = 4
MAX_WORKERS = 64
"""Maximum number of workers in a system that a replay starts, because they all run on one machine."""

RecordedSettings = Annotated[dict[str, Any], AfterValidator(rename_former_settings)]


class PixelKind(StrEnum):
    """How a recording stores the pixels of its raws."""

    SEED = "seed"
    """No pixels. A replay simulates them from the exposures' parameters and the seed."""

    RICE = "rice"
    """All pixels, with lossless compression."""

    BINNED = "binned"
    """Binned pixels. A replay expands them and adds noise."""

    STAMPS = "stamps"
    """Cutouts of the brightest sources. A replay fills the rest with the level and noise of each amplifier."""

    ORIGINAL = "original"
    """The files as the camera wrote them."""

    CHECKSUM = "checksum"
    """The checksums of those files. A replay finds the files in an archive."""

    @property
    def has_files(self) -> bool:
        """Whether a replay delivers the camera's own files."""
        return self in {PixelKind.ORIGINAL, PixelKind.CHECKSUM}


ALLOWED_SETTINGS = frozenset({"build_calibs", "wavefront_pairs"})
"""Role settings that a recording may set besides durations (``*_s``, ``*_ms``). None is a path or an address."""


class NightSystem(FrozenModel):
    """Options of the system that a replay starts for the night. They are not used when playing into a running system."""

    n_workers: int = Field(default=2, ge=1, le=MAX_WORKERS)
    n_heads: int = Field(default=1, ge=1, le=4)
    n_gathers: int = Field(default=1, ge=1, le=4)
    max_open: int = Field(default=3, ge=1, description="Maximum number of exposures in progress at unlimited speed.")
    settings: RecordedSettings = Field(default_factory=dict, description="Role settings other than the defaults.")
    pipelines: str = Field(default="", description="Pipelines defined for this night, as YAML.")

    @field_validator("settings")
    @classmethod
    def _check_settings(cls, settings: dict[str, Any]) -> dict[str, Any]:
        for name in settings:
            if name not in ALLOWED_SETTINGS and not name.endswith(("_s", "_ms")):
                raise ValueError(
                    f"{name} cannot be set by a night; allowed are times, {', '.join(sorted(ALLOWED_SETTINGS))}"
                )
        return settings


class SlowJob(FrozenModel):
    """A slow job, with its slowest step."""

    pipeline: str
    detector: str
    total_s: float
    step: str = ""
    step_s: float = 0.0


class RecordedWait(FrozenModel):
    """The duration of an exposure, and the exposures that delayed it."""

    took_s: float = Field(description="From its last raw to the end of its last job [s].")
    alone_s: float = Field(description="Estimated duration without other exposures, on the same workers [s].")
    n_workers: int = Field(ge=1)
    others: tuple[int, ...] = Field(default=(), description="Exposures that the workers were busy with meanwhile.")


class Incident(FrozenModel):
    """The incident that a recording reproduces."""

    subject: str = Field(description="Job, batch or exposure.")
    pipeline: str = ""
    errors: list[dict[str, Any]] = Field(
        default_factory=list, description="job_id, attempts, code, message, traceback."
    )
    calibs: dict[str, list[str]] = Field(default_factory=dict, description="Ids of calibs that were used, by kind.")
    seconds: dict[str, float] = Field(
        default_factory=dict, description="Durations by name: first to last summary, and the median job [s]."
    )
    slowest: list[SlowJob] = Field(default_factory=list, description="The jobs that took longest, longest first.")
    wait: RecordedWait | None = Field(
        default=None, description="Set if an exposure took much longer than its own jobs."
    )


PLAYED = "played"
"""The entry of `Manifest.invariants` with what has gone wrong in playing a night, such as a role that hangs."""


class Manifest(FrozenModel):
    """The manifest of a recording."""

    format: Literal["rapid-recording"] = FORMAT
    version: int = Field(default=VERSION, ge=1)
    camera: str = Field(
        pattern=r"^[A-Za-z0-9][A-Za-z0-9._-]*$", description="Its name, and that of its definition's file."
    )
    camera_yaml: str = Field(default="", description="Definition of a camera that is not packaged.")
    title: str = ""
    story: str = Field(default="", description="The events of this night and the purpose of the recording.")
    began_at: AwareDatetime = Field(description="The real time that corresponds to at_s = 0, UTC.")
    duration_s: float = Field(ge=0)
    seed: int = 1
    pixels: PixelKind = PixelKind.SEED
    is_exact: bool = Field(
        default=True, description="Whether a replay has the recorded pixels, so that numbers can be compared."
    )
    binning: int = Field(default=8, ge=2, le=64, description="Binning factor of binned pixels.")
    software_version: str = ""
    system: NightSystem = NightSystem()
    incident: Incident | None = None
    settings: RecordedSettings = Field(default_factory=dict, description="Role settings of the recorded system.")
    header_order: tuple[str, ...] = ()
    loop_s: float | None = Field(
        default=None, gt=0, description="Duration of the speed benchmark on the machine that made the results [s]."
    )
    invariants: dict[str, list[str]] = Field(
        default_factory=dict, description="Problems by checked invariant; an empty list if it holds."
    )
    notes: list[str] = Field(
        default_factory=list, exclude_if=not_, description="What the replay has not put to the test."
    )


APPLIED_CALIBS = "applied calibs"
"""The name under which `ResultTable.details` lists the calibs that were applied."""

TRIED_CALIBS = "tried calibs"
"""Likewise for those that were tried on an image. They tell a replay which ones existed, and are not compared."""


def drop_calib_version(calib_id: str) -> str:
    """Return a calib's id without its version, which counts the builds. A replay may need fewer."""
    return re.sub(r"-v\d+$", "", calib_id)


class ResultTable(FrozenModel):
    """The metrics of one exposure's detectors from one pipeline."""

    exposure: int
    pipeline: str
    run: str = "prompt"
    detectors: tuple[int, ...]
    metrics: dict[str, tuple[Scalar, ...]] = Field(description="A value for each detector.")
    details: dict[str, tuple[Scalar, ...]] = Field(
        default_factory=dict, description="Likewise for `amplifier NAME/METRIC`, and for `TABLE.COLUMN.STATISTIC`."
    )

    @model_validator(mode="after")
    def _check_lengths(self) -> "ResultTable":
        for name, values in (self.metrics | self.details).items():
            if len(values) != len(self.detectors):
                raise ValueError(f"{name} has {len(values)} values for {len(self.detectors)} detectors")
        return self

    def read_tried_calibs(self) -> dict[int, set[str]]:
        """Return by detector the calibs that were applied or tried, without versions; empty before format 3."""
        tried = {}
        for detector, applied in zip(self.detectors, self.details.get(APPLIED_CALIBS, ()), strict=False):
            tried[detector] = set(str(applied or "").split())
        for detector, refused in zip(tried, self.metrics.get(REFUSED_METRIC, ()), strict=False):
            tried[detector].update(map(drop_calib_version, parse_refusals(refused)))
        for detector, others in zip(tried, self.details.get(TRIED_CALIBS, ()), strict=False):
            tried[detector].update(str(others or "").split())
        return tried


class RecordedVerdict(FrozenModel):
    """A verdict in stable names, so that a reworded sentence is no difference."""

    grade: str
    causes: tuple[str, ...] = Field(default=(), description="The significant ones, as `KIND.VARIANT`.")
    advice: str = Field(default="", description="The cause whose action is advised, `other`, or empty for no advice.")
    text: str = Field(default="", description="What observers read. Only its facts are compared.")
    action: str = Field(default="", description="The advice in words. Only its facts are compared.")
    components: tuple[str, ...] | None = Field(
        default=None, description="The CCDs and amplifiers that its causes name; None before format 4."
    )

    @classmethod
    def of(cls, verdict: Verdict) -> "RecordedVerdict":
        """Return the recorded form of a verdict."""
        advice = ""
        if verdict.advice:
            advising = (_name_cause(cause) for cause in verdict.causes_to_correct[:1] if cause.advice)
            advice = next(advising, "other")
        shown = [cause for cause in verdict.causes if cause.is_significant or cause.text in verdict.reason]
        return cls(
            grade=verdict.judgement.value,
            causes=tuple(map(_name_cause, shown)),
            advice=advice,
            text=verdict.text,
            action=verdict.advice,
            components=tuple(sorted({name for cause in shown for name in cause.components})),
        )

    @property
    def headline(self) -> str:
        """The grade and the kind of advice."""
        return f"{self.grade} with advice on {self.advice}" if self.advice else self.grade


def _name_cause(cause: Cause) -> str:
    return f"{cause.kind.value}.{cause.variant}".rstrip(".")


SHED_ROWS = "the system was overloaded, and measured only some rows"
"""A stored value of `RecordedSummary.not_repeatable`, which must not change. The other is about a calib."""


class RecordedSummary(FrozenModel):
    """The newest summary of one exposure and pipeline."""

    exposure: int
    pipeline: str
    run: str = "prompt"
    image_type: str = ""
    n_versions: int = Field(default=1, ge=1)
    n_finished: int
    n_expected: int
    is_complete: bool
    not_finished: dict[str, tuple[int, ...]] = Field(
        default_factory=dict, description="By state, the detectors that are not finished."
    )
    metrics: dict[str, Scalar] = Field(default_factory=dict)
    control: dict[str, Any] = Field(default_factory=dict)
    latency_s: float | None = Field(default=None, description="From the last raw to the newest summary [s].")
    verdict: RecordedVerdict | None = Field(default=None, description="With hindsight, as the night's report has it.")
    first_verdict: str = Field(default="", description="The headline of the verdict at the time.")
    checks: dict[str, Scalar] = Field(default_factory=dict, description="The values that the verdict has graded.")
    not_repeatable: str = Field(default="", description="Why a replay may be unable to give these values.")
    is_outdated: bool = Field(default=False, description="Whether a job failed after it, which makes no new summary.")
    products: tuple[str, ...] = Field(
        default=(), description="The kinds of products that payloads and plugins have made."
    )
    has_expired_details: bool = Field(
        default=False, description="Whether the cleanup had removed its amplifiers' values."
    )

    @property
    def decisions(self) -> StoredControl:
        """Typed access to ``control``."""
        return StoredControl(self.control)

    @property
    def has_raced_a_calib(self) -> bool:
        """Whether a calib was certified while it was processed."""
        return self.not_repeatable not in {"", SHED_ROWS}


class NightOutcome(FrozenModel):
    """The results that belong to no single exposure."""

    alerts: list[str] = Field(default_factory=list)
    calibs: dict[str, str] = Field(default_factory=dict, description="The state of each calib that the night built.")


ALERTS = "alerts"
SELECTION = "selection"
"""The outputs that are no destinations of results: the alerts, and the CCDs that were selected for prompt processing."""


class OutputTable(FrozenModel):
    """Rows that have left the system."""

    destination: str
    name: str = Field(description="The table, topic or file there.")
    exposure: int | None = Field(default=None, description="None if it is about the whole night.")
    rows: tuple[str, ...] = Field(default=("",), description="The names of the rows whose values are kept.")
    all_rows: str = Field(default="", description="The number and a checksum of all names, if only some rows are kept.")
    columns: dict[str, Scalar | tuple[Scalar, ...]] = Field(
        default_factory=dict, description="A value for each row, or one for all of them."
    )

    @model_validator(mode="after")
    def _check_lengths(self) -> "OutputTable":
        for name, values in self.columns.items():
            if isinstance(values, tuple) and len(values) != len(self.rows):
                raise ValueError(f"{name} has {len(values)} values for {len(self.rows)} rows")
        return self

    @property
    def key(self) -> tuple[str, str, int | None]:
        """What identifies it in a night."""
        return self.destination, self.name, self.exposure

    def read_rows(self) -> dict[str, dict[str, Scalar]]:
        """Return the values by row and column."""
        return {
            row: {name: cells[index] if isinstance(cells, tuple) else cells for name, cells in self.columns.items()}
            for index, row in enumerate(self.rows)
        }


class Thumbnail(FrozenModel):
    """A small picture of an exposure, for the report of a comparison."""

    exposure: int
    jpeg: str = Field(pattern=r"^[A-Za-z0-9+/=]+$", description="In base 64.")


@dataclass
class Recording:
    """A recorded night in memory. Stored pixels are not loaded; they are read from ``source`` when needed."""

    manifest: Manifest
    events: list[NightEvent]
    headers: NightHeaders = field(default_factory=NightHeaders)
    exposures: dict[int, PlannedExposure] = field(default_factory=dict)
    results: list[ResultTable] = field(default_factory=list)
    summaries: list[RecordedSummary] = field(default_factory=list)
    source: Path | None = None
    """File or folder that it was read from."""
    inputs: NightInputs | None = None
    """None for a simulated night, and for a recording in an earlier format."""
    outcome: NightOutcome | None = None
    """None if the results are only metrics, as in the earlier formats."""
    pictures: list[Thumbnail] = field(default_factory=list)
    archives: tuple[Path, ...] = ()
    """Folders in which to look for the files that it names by their checksums."""
    outputs: list[OutputTable] = field(default_factory=list)
    """What has left the system; empty before format 4."""

    @property
    def n_raws(self) -> int:
        """Number of raws."""
        return sum(len(event.detectors) for event in self.events if isinstance(event, RawsEvent))

    @property
    def has_faults(self) -> bool:
        """Whether faults of the system are injected."""
        return any(isinstance(event, FaultEvent) for event in self.events)

    @property
    def is_paced(self) -> bool:
        """Whether a replay can wait for the system, so that its results do not depend on its speed."""
        return not self.has_faults and self.manifest.incident is None

    @property
    def is_live(self) -> bool:
        """Whether the results are those of a site's own system, and not of a replay, which measures its machine."""
        return self.inputs is not None and self.manifest.loop_s is None

    def list_entries(self, table: str) -> list[tuple[float, dict[str, Any]]]:
        """Return the rows that observers have entered into a table, each with its time in the night [s]."""
        rows = self.inputs.rows.get(table, []) if self.inputs else []
        times = (as_utc(datetime.fromisoformat(str(row["created_at"]))) for row in rows)
        return [((time - self.manifest.began_at).total_seconds(), row) for time, row in zip(times, rows, strict=True)]

    @property
    def arrivals_s(self) -> dict[int, float]:
        """The time of each exposure's last raw [s]."""
        arrivals = (event for event in self.events if isinstance(event, RawsEvent))
        return {event.exposure: event.at_s + max(event.after_ms, default=0) / 1000 for event in arrivals}

    def with_manifest(self, **changes: Any) -> "Recording":
        """Return the recording with some fields of its manifest changed."""
        fields = self.manifest.model_dump() | changes
        return replace(self, manifest=Manifest.model_validate(fields))

    def camera(self) -> Camera:
        """Return the recorded camera.

        Raises
        ------
        NotFoundError
            Raised if neither the release nor the recording has its definition.
        """
        from rapid.definitions.camera.store import load_camera

        return load_camera(self.manifest.camera)
