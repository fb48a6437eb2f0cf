"""The data models of a night's report."""

from datetime import datetime

from pydantic import Field

from payloads.night.digest import NightDigest
from payloads.night.models import CalibVerdict, Count, Efficiency, ReportModel, Series, Spread
from payloads.night.story import Chapter
from payloads.night.wording import format_night_title, join_with_and
from payloads.verdict.verdict import Judgement
from rapid.base.runtime.iterables import drop_repeats
from rapid.base.text.plurals import pluralize
from rapid.reports.corrections import ObserverVerdict
from rapid.reports.handover import Handover
from rapid.stores.alerts.models import Alert, Severity
from rapid.stores.nightlog.models import Flag, LogEntry
from rapid.stores.results.scheduled_analyses import AnalysisRun

MAX_MAIN_PERIODS = 8
MIN_EXPOSURES_OF_PERIOD = 3
MAX_ALERTS_NAMED = 3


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


class NightReport(NightDigest):
    """The report of a night."""

    camera: str
    day_obs: int
    made_at: datetime = Field(description="UTC.")
    run: str
    software_version: str
    imported_from: str | None = Field(default=None, description="The source of measurements imported without pixels.")
    n_imported: int = Field(default=0, description="Number of the exposures that were imported.")
    fwhm_goal_arcsec: float | None = Field(default=None, description="The telescope's goal, at the zenith.")
    n_exposures: int
    n_complete: int
    n_partial: int
    n_failed: int
    efficiency: Efficiency
    verdicts: dict[str, int] = Field(default_factory=dict, description="Exposures of the sky by verdict.")
    names: dict[int, str] = Field(default_factory=dict, description="The name of each exposure, by its id.")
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
    kept: dict[int, str] = Field(default_factory=dict, description="Why exposures keep earlier results, by their ids.")
    analyses: list[AnalysisRun] = Field(default_factory=list, description="The last run of each scheduled analysis.")

    @property
    def title(self) -> str:
        """The camera and the night."""
        return format_night_title(self.camera, self.day_obs)

    @property
    def import_note(self) -> str:
        """A sentence that says how many exposures were imported, and from where; empty if none was."""
        if self.imported_from is None:
            return ""
        count = "These measurements" if self.n_imported == self.n_exposures else f"{self.n_imported} of the exposures"
        return f"{count} were imported without pixels, from {self.imported_from}."

    @property
    def goal_note(self) -> str:
        """A sentence with the goal for the FWHM; empty without a goal or a measured FWHM."""
        if self.fwhm_goal_arcsec is None or not any(exposure.fwhm for exposure in self.exposures):
            return ""
        return f"The goal for the FWHM at the zenith is {self.fwhm_goal_arcsec:.2f}″. It does not affect the grades."

    @property
    def main_periods(self) -> list[Chapter]:
        """The periods that cost most, in order of time. A short one without a reject is none of them."""
        primary = (period for period in self.story if not period.is_secondary)
        notable = [period for period in primary if period.n_bad or len(period.exposures) >= MIN_EXPOSURES_OF_PERIOD]
        worst = sorted(notable, key=lambda period: (-period.hours, -period.n_bad, -period.n_usable))[:MAX_MAIN_PERIODS]
        return [period for period in notable if period in worst]

    def list_warnings(self) -> list[str]:
        """Return a sentence for each thing that somebody should look at before the next night."""
        firing = [alert for alert in self.handover.open_alerts if alert.problem.severity is not Severity.NONE]
        warnings = [f"Still firing: {alert.problem.text}" for alert in firing[:MAX_ALERTS_NAMED]]
        if len(firing) > MAX_ALERTS_NAMED:
            warnings.append(f"In all, {len(firing)} alerts are firing.")
        warnings += [f"Unsolved: {alert.problem.text}" for alert in self.handover.unsolved_alerts[:MAX_ALERTS_NAMED]]
        rejected = (
            calib for calib in self.calibrations if calib.status == "rejected" and calib.outcome not in {"pass", "warn"}
        )
        if names := drop_repeats(f"{exposure.kind} {exposure.physical_filter or ''}".strip() for exposure in rejected):
            warnings.append(f"The master {join_with_and(names)} failed the verification.")
        if n_incomplete := self.n_failed + self.n_partial:
            warnings.append(f"Results are missing for {pluralize(n_incomplete, 'exposure')}.")
        if self.kept:
            examples = join_with_and([self.names[exposure_id] for exposure_id in self.kept][:MAX_ALERTS_NAMED])
            count, reason = pluralize(self.kept, "exposure"), next(iter(self.kept.values()))
            warnings.append(f"Earlier results are kept for {count}, such as {examples}. {reason}")
        if self.quarantined:
            warnings.append(f"{pluralize(self.quarantined, 'file')} could not be used, such as {self.quarantined[0]}")
        if self.hindsight_problem:
            warnings.append(f"These are the grades that the observers saw, without hindsight: {self.hindsight_problem}")
        return warnings
