"""The data models of a night's report."""

from datetime import datetime

from pydantic import Field

from payloads.night.models import CalibVerdict, Count, Efficiency, LostTime, ReportModel, Series, Spread
from payloads.night.story import Chapter
from payloads.verdict.verdict import Judgement
from rapid.stores.alerts.models import Alert
from rapid.stores.nightlog.corrections import ObserverVerdict
from rapid.stores.nightlog.handover import Handover
from rapid.stores.nightlog.models import Flag, LogEntry


class MissingReport(ReportModel):
    """Detectors of an exposure without a result, by reason."""

    exposure_id: int
    seq_num: int
    pipeline: str
    n_finished: int
    n_expected: int
    state: str
    reason: str
    detectors: list[str]


class FailureCount(ReportModel):
    """The number of failed jobs with the same error."""

    code: str
    message: str
    n: int = Field(description="Number of jobs.")
    first_job: str


class Regraded(ReportModel):
    """An exposure whose grade with hindsight differs from the one that the observers saw."""

    exposure_id: int
    seq_num: int
    grade: Judgement = Field(description="The grade with hindsight, which the report counts.")
    reason: str
    grade_at_the_time: Judgement
    reason_at_the_time: str


class NightReport(ReportModel):
    """The report of a night."""

    camera: str
    day_obs: int
    made_at: datetime = Field(description="UTC.")
    run: str
    software_version: str
    n_exposures: int
    n_complete: int
    n_partial: int
    n_failed: int
    efficiency: Efficiency
    verdicts: dict[str, int] = Field(default_factory=dict, description="Exposures of the sky by verdict.")
    lost: list[LostTime] = Field(
        default_factory=list, description="Lost effective exposure time by cause, the largest first."
    )
    story: list[Chapter] = Field(
        default_factory=list, description="The timeline of the night: each period with its problem, in order of time."
    )
    corrected: list[ObserverVerdict] = Field(default_factory=list, description="The observer overrides.")
    regraded: list[Regraded] = Field(default_factory=list, description="The exposures that hindsight has regraded.")
    hindsight_problem: str = Field(
        default="", description="Why the report has the stored verdicts instead of those with hindsight; usually empty."
    )
    alerts: list[Alert] = Field(default_factory=list, description="In order of time.")
    handover: Handover = Field(default_factory=Handover)
    counts: list[Count] = Field(description="Numbers of exposures.")
    quality: list[Spread] = Field(description="Statistics of each quality metric, by filter and for all filters.")
    series: list[Series] = Field(description="Time series of the metrics, for the charts.")
    missing: list[MissingReport]
    not_read_out: list[MissingReport] = Field(
        default_factory=list, description="CCDs that the camera did not read out, though all were selected."
    )
    failures: list[FailureCount]
    quarantined: list[str] = Field(description="Raws that could not be read: name and reason.")
    calibrations: list[CalibVerdict]
    comments: list[LogEntry]
    flags: dict[int, Flag]
