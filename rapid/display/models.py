"""The response models that the JSON API and the pages share.

`ExposureRow` is a row in a night's table; `ExposureView` has all data of one exposure. An exposure's *summary* combines
the results of its detectors, and gets a new version when late results arrive. Both models show exactly one version, say
whether it is partial, and list the missing detectors with the reasons.
"""

from datetime import datetime
from enum import StrEnum
from typing import Any

from pydantic import Field

from payloads.verdict.verdict import Judgement, Verdict
from rapid.coordination.verdicts.last_image import LastImage
from rapid.display.current_headline import ShownVerdict
from rapid.display.headline import Headline, HeadlineStatus
from rapid.documents import NoExtraFieldsModel
from rapid.stores.results.columns import Column, ExposureColumns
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


class LiveDetectorStatus(NoExtraFieldsModel):
    """The current processing state and metrics of one detector of an exposure."""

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
    judgement: Judgement = Field(description="The grade that this value alone gives the exposure.")
    is_wide: bool = Field(
        default=False,
        exclude_if=lambda is_wide: not is_wide,
        description="Whether it is a FWHM that only a loose limit makes Good.",
    )


class ExposureRow(ExposureColumns):
    """One exposure in the night's table."""

    exposure_id: int
    day_obs: int
    seq_num: int
    name: str = Field(default="", description="What people call it: its real sequence number, else its file name.")
    short_name: str = Field(default="", description="Its name for narrow places; the UTC time for a long file name.")
    place: int = Field(default=0, description="Sort key by time, valid even if a counter or a clock was set back.")
    image_type: str
    is_sky: bool = Field(default=True, description="Whether it shows the sky and is not a calibration.")
    is_spectrum: bool = Field(default=False, description="Whether its pipeline measures a spectrum instead of stars.")
    is_for_focus: bool = Field(default=False, description="Whether its summary shows a focus sweep or a donut pair.")
    is_single_file: bool = Field(default=False, description="Whether `file_name` is the exposure's only file.")
    is_undated: bool = Field(default=False, description="Whether its header has no usable start time.")
    target_keys: dict[str, str] = Field(
        default_factory=dict, description="For `object_name` and `program`: the key that all of its spellings share."
    )
    begin: datetime | None = Field(default=None, description="Start of the exposure, TAI.")
    end: datetime | None = Field(default=None, description="End of the exposure, TAI.")
    focus_z_mm: float | None = Field(default=None, description="Focus position in the header [mm].")
    zenith_deg: float | None = Field(
        default=None, description="Direction of the zenith in the focal plane, clockwise from +y; null if unknown."
    )
    headline: Headline = Field(
        default=Headline(mark=HeadlineStatus.NOT_JUDGED, word="Not judged"),
        description="The headline of its computed verdict, or the reason for its absence.",
    )
    current: ShownVerdict = Field(
        description="What counts now: the grade, the open actions, and whether it is current."
    )
    checks: dict[str, CheckedValue] = Field(default_factory=dict, description="Checks of the verdict, by requirement.")
    state: ExposureState
    pipeline: str = Field(description="The pipeline from which the metrics come.")
    pipelines: list[str] = Field(description="All requested pipelines.")
    has_build: bool = Field(default=False, description="Whether one of them builds a calib.")
    version: int = Field(description="Version of the summary; 0 if there is none yet.")
    n_finished: int = Field(description="Number of detectors that have been processed.")
    n_failed: int
    n_expected: int = Field(description="Number of detectors that are to be processed.")
    n_excluded: int = 0
    n_later: int = Field(
        default=0,
        description="Number of detectors whose processing is deferred, because of the CCD selection or a high load.",
    )
    pattern: str | None = Field(default=None, description="The expression that selected the CCDs to process first.")
    rows_note: str = Field(
        default="", description="If only some pixel rows of the CCDs were measured: how many, and why."
    )
    missing: list[MissingDetector] = Field(default_factory=list, description="Expected detectors without a result.")
    faults: dict[str, str] = Field(default_factory=dict, description="The faults in the verdict, by name of the CCD.")
    not_read_out: list[str] = Field(
        default_factory=list, description="CCDs that the camera did not read out. They do not count as missing."
    )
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
    expired_products: list[str] = Field(
        default_factory=list, description="Kinds of products that have been deleted, and are left out of `products`."
    )
    detectors: list[LiveDetectorStatus] = Field(default_factory=list)
    summaries: list[ExposureSummary] = Field(
        default_factory=list,
        description="Newest summary of each pipeline, without detectors, which are in `detectors`.",
    )
    outdated: str = Field(
        default="", description="A sentence if its code, its settings or its data have changed since."
    )


class BackendHealth(NoExtraFieldsModel):
    """Whether a backend of the display, such as Redis or the results store, is available."""

    name: str
    is_up: bool
    since: datetime = Field(description="Time of the last change, UTC.")
    reason: str | None = None
    message: str | None = Field(default=None, description="What this stops, and what to do.")


class NowView(NoExtraFieldsModel):
    """The data of the display's main page, *Now*, which shows the newest exposure."""

    as_of: str = Field(description="Id of the last included event; /api/events gives later ones.")
    server_time: datetime = Field(description="UTC.")
    camera: str
    day_obs: int | None = None
    cadence_s: float = Field(description="Typical time between exposures of this night [s].")
    headline: Headline = Field(
        default=Headline(mark=HeadlineStatus.NO_IMAGE, word="No image yet"),
        description="Headline of the newest exposure's computed verdict, or of an empty night.",
    )
    problem: str | None = Field(
        default=None, description="Reason why the next image would not be processed, or why the newest file was not."
    )
    exposure: ExposureView | None = Field(default=None, description="The newest exposure; null in an empty night.")
    held: ExposureView | None = Field(
        default=None, description="An earlier exposure, whose final verdict applies until the next is final or overdue."
    )
    last: LastImage | None = Field(default=None, description="The newest image, and when the next one is overdue.")
    sources: list[BackendHealth] = Field(default_factory=list, description="Availability of Redis and the stores.")


class ExposureUpdate(NoExtraFieldsModel):
    """The changes of one exposure, as sent to browsers. The server-sent event ``exposures`` has a list of them."""

    row: ExposureRow
    cells: list[LiveDetectorStatus] = Field(description="The statuses of the detectors that changed.")
    is_new: bool = Field(default=False, description="Whether the exposure is new.")
    info: dict[str, Any] | None = Field(default=None, description="The exposure's metadata, if it changed.")
    products: dict[str, str] | None = Field(default=None, description="Keys of products, if there is a new summary.")


class NightCount(NoExtraFieldsModel):
    """A night and its number of exposures, for the calendar."""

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
    is_renewing: bool = Field(default=False, description="Whether the grades do not yet reflect the latest changes.")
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
    is_minor: bool = Field(default=False, description="Whether it is a cause that the verdict does not report.")


class VerdictView(NoExtraFieldsModel):
    """The verdict on an exposure with its evidence."""

    exposure_id: int
    headline: Headline = Field(description="The headline of the computed verdict.")
    current: ShownVerdict = Field(
        description="What counts now: the grade, the open actions, and whether it is current."
    )
    verdict: Verdict | None = Field(default=None, description="With hindsight; null if there is none yet.")
    is_renewing: bool = Field(default=False, description="Whether it does not yet reflect the latest changes.")
    verdict_at_the_time: Verdict | None = Field(default=None, description="The stored one, which the observers saw.")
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
    """The state of the job queue, and the availability of the display's backends."""

    server_time: datetime
    board: dict[str, Any] = Field(description="The status of the job queue.")
    workers: list[dict[str, Any]] = Field(default_factory=list)
    sources: list[BackendHealth] = Field(description="Availability of Redis and the stores.")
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


class MetricView(NoExtraFieldsModel):
    """The title, unit and colour scale of a metric."""

    key: str
    title: str
    unit: str
    decimals: int
    scale: str = Field(description="sequential, or diverging around `nominal`.")
    nominal: float | None = None
    range: tuple[float, float] | None = Field(default=None, description="Values of the first and the last colour.")
    better: str = Field(default="", description="smaller or larger, if the metric measures the quality of an image.")
    description: str = ""


class DashboardTileView(NoExtraFieldsModel):
    """A dashboard tile: one key metric, with its tolerance and the summary metrics that can provide it."""

    id: str
    title: str
    unit: str
    decimals: int
    is_optional: bool = Field(default=False, description="Shown only in nights with a measurement.")
    keys: list[str] = Field(description="Metrics of the summary; the first available one is shown.")
    needs: str = Field(default="", description="Data needed for the measurement, shown if there is no value.")
    notes: list[MetricView] = Field(default_factory=list, description="Secondary metrics, shown in small type.")
    range: tuple[float, float] | None = Field(default=None, description="Typical range of the metric.")
    low: float | None = Field(default=None, description="Lower limit of the site's tolerance.")
    high: float | None = Field(default=None, description="Upper limit of the site's tolerance.")
    why: str = Field(default="", description="Rationale for the tolerance.")
    set_by: str = Field(default="", description="Author of the tolerance.")
    since: str = Field(default="", description="Date from which the tolerance applies.")


class GoalView(NoExtraFieldsModel):
    """The value that the telescope aims for. It has no effect on verdicts."""

    value: float = Field(description="In the unit of the requirement's limit.")
    source: str


class CameraView(NoExtraFieldsModel):
    """Data that pages need to draw a camera and label its metrics."""

    name: str
    parity: int = Field(description="With +y to the north, +x is to the east (1) or to the west (-1).")
    witness_detector: int = Field(description="The detector that observers look at first.")
    filters: list[str]
    detectors: list[DetectorPosition]
    quantities: list[MetricView] = Field(description="All metrics in the catalogue; * in a key is a wildcard.")
    units: dict[str, str] = Field(default_factory=dict, description="Units of other metrics, by name suffix.")
    columns: list[str] = Field(default_factory=list, description="Default columns of a night's table.")
    tiles: dict[str, list[DashboardTileView]] = Field(
        description="Dashboard tiles for on-sky and for calibration exposures."
    )
    exposure_columns: dict[str, Column] = Field(
        default_factory=dict, description="Titles and formats of the plain fields of an exposure's row."
    )
    goals: dict[str, GoalView] = Field(default_factory=dict, description="The telescope's goals, by requirement.")
    cause_titles: dict[str, str] = Field(default_factory=dict, description="Titles of the kinds of causes.")
    has_hexapod: bool = Field(default=False, description="Whether `focus_z_mm` also follows the elevation.")
    focuser_step_mm: float | None = Field(
        default=None,
        description="Divide `focus_z_mm` by it to get the focuser's steps; null if it does not count steps.",
    )
    image_viewer: str = Field(
        default="", description="URL template for an exposure in the site's image viewer; see the settings."
    )


class Health(NoExtraFieldsModel):
    """Liveness or readiness."""

    status: str
    sources: list[BackendHealth] = Field(default_factory=list, description="Availability of Redis and the stores.")
