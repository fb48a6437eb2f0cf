"""The response models that the JSON API and the pages share.

`ExposureRow` is a row in a night's table; `ExposureView` has all data of one exposure. Both contain one version of the
summary, whether it is partial, and the missing detectors with reasons (invariant I10).
"""

from datetime import datetime
from enum import StrEnum
from typing import Any

from pydantic import Field

from payloads.verdict.verdict import Judgement, Verdict
from rapid.display.headline import Headline, Mark
from rapid.documents import NoExtraFieldsModel
from rapid.stores.results.models import DetectorResult, DetectorState, ExposureSummary, QuarantineRecord, Scalar


class ExposureState(StrEnum):
    """The progress of an exposure."""

    WAITING = "waiting"
    """No job has started."""

    RUNNING = "running"
    COMPLETE = "complete"
    PARTIAL = "partial"
    """Some detectors are missing after processing has finished or timed out."""

    FAILED = "failed"
    """Ended without any finished detector."""


class DetectorCell(NoExtraFieldsModel):
    """One detector of an exposure: a cell of the focal plane."""

    detector: int
    name: str
    state: DetectorState
    reason: str | None = None
    pipeline: str
    metrics: dict[str, Scalar] = Field(default_factory=dict)


class MissingDetector(NoExtraFieldsModel):
    """An expected detector without a result."""

    detector: int
    name: str
    state: DetectorState
    reason: str | None = None


class CheckedValue(NoExtraFieldsModel):
    """A value that a verdict compared with a limit. All three numbers have the same unit."""

    value: float | None
    limit: float
    baseline: float | None = Field(description="The usual value; null if it is unknown.")
    judgement: Judgement


class ExposureRow(NoExtraFieldsModel):
    """One exposure in the night's table."""

    exposure_id: int
    day_obs: int
    seq_num: int
    place: int = Field(default=0, description="Sort key by time, valid even if the sequence number wrapped.")
    image_type: str
    is_sky: bool = Field(default=True, description="Whether it shows the sky and is not a calibration.")
    physical_filter: str | None = None
    object_name: str | None = None
    file_name: str | None = Field(
        default=None, description="File name of the raw; * replaces the detector if each has a file."
    )
    program: str | None = None
    begin: datetime | None = Field(default=None, description="Start of the exposure, TAI.")
    end: datetime | None = Field(default=None, description="End of the exposure, TAI.")
    exposure_time_s: float | None = None
    airmass: float | None = None
    azimuth_deg: float | None = None
    elevation_deg: float | None = None
    focus_z_mm: float | None = Field(default=None, description="Focus position in the header [mm].")
    zenith_deg: float | None = Field(
        default=None, description="Direction of the zenith in the focal plane, clockwise from +y; null if unknown."
    )
    headline: Headline = Field(
        default=Headline(mark=Mark.NOT_JUDGED, word="Not judged"),
        description="Its headline: the verdict, or the reason for its absence.",
    )
    checks: dict[str, CheckedValue] = Field(default_factory=dict, description="Checks of the verdict, by requirement.")
    state: ExposureState
    pipeline: str = Field(description="The pipeline from which the metrics come.")
    pipelines: list[str] = Field(description="All requested pipelines.")
    version: int = Field(description="Version of the summary; 0 if there is none yet.")
    n_finished: int
    n_failed: int
    n_expected: int
    n_excluded: int = 0
    n_later: int = Field(default=0, description="Detectors in the backlog, because of the pattern or high load.")
    pattern: str | None = Field(default=None, description="CCD pattern under which it was processed.")
    rows_note: str = Field(
        default="", description="If only some pixel rows of the CCDs were measured: how many, and why."
    )
    missing: list[MissingDetector] = Field(default_factory=list, description="Expected detectors without a result.")
    not_read_out: list[str] = Field(default_factory=list, description="CCDs that were not read out; not expected.")
    excluded: list[MissingDetector] = Field(default_factory=list, description="Excluded detectors, with the reason.")
    n_excluded_amps: int = Field(default=0, description="Excluded amps of detectors that are not excluded.")
    metrics: dict[str, Scalar] = Field(
        default_factory=dict,
        description="The summary's metrics; before the summary, medians of the finished detectors.",
    )
    is_provisional: bool = Field(description="Whether the metrics are preliminary, as there is no summary yet.")
    timings: dict[str, float] = Field(default_factory=dict)
    n_summarised: int = Field(default=0, description="Detectors in the shown summary and its mosaic.")
    took_s: float | None = Field(default=None, description="Time from enqueuing to this summary, if known [s].")
    first_seen: datetime | None = Field(default=None, description="Time at which it was enqueued, UTC.")
    updated: datetime | None = Field(default=None, description="Time of the last change, UTC.")


class ExposureView(NoExtraFieldsModel):
    """All data of one exposure for a page."""

    row: ExposureRow
    info: dict[str, Any] = Field(default_factory=dict, description="The exposure's metadata, as in ExposureInfo.")
    products: dict[str, str] = Field(default_factory=dict, description="Keys under /products/, by kind.")
    detectors: list[DetectorCell] = Field(default_factory=list)
    summaries: list[ExposureSummary] = Field(
        default_factory=list,
        description="Newest summary of each pipeline, without detectors, which are in `detectors`.",
    )


class Source(NoExtraFieldsModel):
    """Whether a data source of the display, such as Redis or the results store, is available."""

    name: str
    is_up: bool
    since: datetime = Field(description="Time of the last change, UTC.")
    reason: str | None = None


class LastImage(NoExtraFieldsModel):
    """The newest exposure, and the times from which its age replaces its verdict."""

    exposure_id: int
    seq_num: int
    word: str = Field(description="The grade in its headline, such as Good.")
    at: datetime = Field(description="Time at which it arrived, UTC.")
    late_at: datetime = Field(description="Time from which the next image is overdue, UTC.")
    quiet_at: datetime = Field(description="Time from which no image is expected, and the warning ends, UTC.")


class NowView(NoExtraFieldsModel):
    """The data of the Now page."""

    as_of: str = Field(description="Id of the last included event; /api/events gives later ones.")
    server_time: datetime = Field(description="UTC.")
    camera: str
    day_obs: int | None = None
    cadence_s: float = Field(description="Typical time between exposures of this night [s].")
    headline: Headline = Field(
        default=Headline(mark=Mark.NO_IMAGE, word="No image yet"),
        description="Headline of the newest exposure or of an empty night.",
    )
    problem: str | None = Field(
        default=None, description="Reason why the next image would not be processed, or why the newest file was not."
    )
    exposure: ExposureView | None = Field(default=None, description="The newest exposure; null in an empty night.")
    last: LastImage | None = Field(default=None, description="When the age of the newest image replaces its verdict.")
    sources: list[Source] = Field(default_factory=list)


class ExposureUpdate(NoExtraFieldsModel):
    """Changes of an exposure for viewers. The server-sent event ``exposures`` has a list of them."""

    row: ExposureRow
    cells: list[DetectorCell] = Field(description="Detectors that changed.")
    is_new: bool = Field(default=False, description="Whether the exposure is new.")
    info: dict[str, Any] | None = Field(default=None, description="The exposure's metadata, if it changed.")
    products: dict[str, str] | None = Field(default=None, description="Keys of products, if there is a new summary.")


class NightCount(NoExtraFieldsModel):
    """A night in the calendar."""

    day_obs: int
    n_exposures: int


class SunCrossing(NoExtraFieldsModel):
    """The times at which the sun crosses an altitude, UTC."""

    altitude_deg: float
    dusk: datetime
    dawn: datetime


class NightView(NoExtraFieldsModel):
    """A night's exposures, newest first."""

    as_of: str = Field(description="Id of the last included event; /api/events gives later ones.")
    day_obs: int
    is_live: bool = Field(description="Whether this is the current night.")
    previous: int | None = Field(default=None, description="The previous night with exposures.")
    next: int | None = Field(default=None, description="The next night with exposures.")
    twilight: list[SunCrossing] = Field(default_factory=list, description="Empty if the site is unknown.")
    exposures: list[ExposureRow]


class MovieView(NoExtraFieldsModel):
    """A night's movie."""

    url: str
    frames_per_s: int
    exposures: list[int] = Field(description="Exposure id of each frame.")
    width: int
    height: int


class Explanation(NoExtraFieldsModel):
    """Explanation of a cause or a requirement, with advice."""

    kind: str
    title: str
    meaning: str
    todo: str = Field(default="", description="The advised action; empty if there is none.")
    link: str = Field(default="", description="URL of the site's troubleshooting page.")


class VerdictView(NoExtraFieldsModel):
    """The verdict on an exposure with its evidence."""

    exposure_id: int
    headline: Headline
    verdict: Verdict | None = Field(default=None, description="Null if there is none yet.")
    explanations: list[Explanation] = Field(
        description="Explanations of the causes, worst first, then of the missed requirements."
    )


class DetectorView(NoExtraFieldsModel):
    """One detector of one exposure, with results of all pipelines."""

    exposure_id: int
    detector: int
    name: str
    state: DetectorState
    reason: str | None = None
    results: list[DetectorResult]
    failures: list["FailureView"] = Field(default_factory=list)


class FailureView(NoExtraFieldsModel):
    """A job that failed on every attempt."""

    job_id: str = ""
    exposure_id: int | None = None
    detector: int | None = None
    pipeline: str | None = None
    code: str = ""
    message: str = ""
    traceback: str | None = None
    attempts: int | None = None
    failed_at: datetime | None = None


class QuarantineView(NoExtraFieldsModel):
    """Raws that could not be read, newest first."""

    records: list[QuarantineRecord]
    other_files: list[QuarantineRecord] = Field(
        default_factory=list, description="Files of other cameras, calibrated or coadded images. They are not errors."
    )


class FailuresView(NoExtraFieldsModel):
    """Failed jobs, newest first."""

    failures: list[FailureView]


class StatusView(NoExtraFieldsModel):
    """The state of the job queue and of the display's sources."""

    server_time: datetime
    board: dict[str, Any] = Field(description="The status of the job queue.")
    workers: list[dict[str, Any]] = Field(default_factory=list)
    sources: list[Source]
    viewers: int = Field(description="Pages connected to this display.")


class DetectorPosition(NoExtraFieldsModel):
    """The position and size of a detector in the focal plane."""

    id: int
    name: str
    raft: str
    slot: str
    purpose: str
    physical_type: str
    x_mm: float
    y_mm: float
    width_mm: float
    height_mm: float


class QuantityView(NoExtraFieldsModel):
    """The title, unit and colour scale of a metric."""

    key: str
    title: str
    unit: str
    decimals: int
    scale: str = Field(description="sequential, or diverging around `nominal`.")
    nominal: float | None = None
    range: tuple[float, float] | None = Field(default=None, description="Values of the first and the last colour.")
    description: str = ""


class TileView(NoExtraFieldsModel):
    """A dashboard tile: one key metric, with its tolerance and the summary metrics that can provide it."""

    id: str
    title: str
    unit: str
    decimals: int
    is_optional: bool = Field(default=False, description="Shown only in nights with a measurement.")
    keys: list[str] = Field(description="Metrics of the summary; the first available one is shown.")
    needs: str = Field(default="", description="Data needed for the measurement, shown if there is no value.")
    notes: list[QuantityView] = Field(default_factory=list, description="Secondary metrics, shown in small type.")
    range: tuple[float, float] | None = Field(default=None, description="Typical range of the metric.")
    low: float | None = Field(default=None, description="Lower limit of the site's tolerance.")
    high: float | None = Field(default=None, description="Upper limit of the site's tolerance.")
    why: str = Field(default="", description="Rationale for the tolerance.")
    set_by: str = Field(default="", description="Author of the tolerance.")
    since: str = Field(default="", description="Date from which the tolerance applies.")


class CameraView(NoExtraFieldsModel):
    """Data that pages need to draw a camera and label its metrics."""

    name: str
    parity: int = Field(description="With +y to the north, +x is to the east (1) or to the west (-1).")
    witness_detector: int
    filters: list[str]
    detectors: list[DetectorPosition]
    quantities: list[QuantityView] = Field(description="All metrics in the catalogue; * in a key is a wildcard.")
    units: dict[str, str] = Field(default_factory=dict, description="Units of other metrics, by name suffix.")
    columns: list[str] = Field(default_factory=list, description="Default columns of a night's table.")
    tiles: dict[str, list[TileView]] = Field(description="Tiles for the sky and for calibrations.")
    cause_titles: dict[str, str] = Field(default_factory=dict, description="Titles of the kinds of causes.")
    image_viewer: str = Field(
        default="", description="URL template for an exposure in the site's image viewer; see the settings."
    )


class Health(NoExtraFieldsModel):
    """Liveness or readiness."""

    status: str
    sources: list[Source] = Field(default_factory=list)
