"""Count the grades of imported visits, and compare them with a list of rejected visits."""

import math
from collections import Counter
from collections.abc import Mapping

from pydantic import Field

from payloads.verdict.verdict import Judgement, Verdict
from rapid.alerts.past import RuleTrial, TrialAlert
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.definitions.exposure.models import ImageType
from rapid.documents import NoExtraFieldsModel
from rapid.stores.results.models import ExposureSummary
from rapid.system.importing.account import RowCount
from rapid.system.importing.nights import ImportedNight

MAX_PLAUSIBLE_TRANSPARENCY = 3.0
"""A transparency above this comes from a zero point in other units. A whole exposure of 30 s would give 30."""


def _count_nothing() -> dict[str, int]:
    return {grade.value: 0 for grade in Judgement}


class NightImport(NoExtraFieldsModel):
    """What was imported of one night."""

    camera: str
    day_obs: int
    n_visits: int
    n_replaced: int = Field(description="Visits that had been imported before.")
    n_processed_here: int = Field(description="Visits that were left out, because this system has processed them.")
    grades: dict[str, int] = Field(description="Of the visits of the sky.")
    n_with_action: int
    alerts: dict[str, list[TrialAlert]] = Field(description="The alerts that would have fired, by rule.")


class RejectedVisit(NoExtraFieldsModel):
    """An imported visit that the site has rejected."""

    exposure_id: int
    comment: str
    grade: Judgement
    verdict: str
    has_alert: bool = Field(description="Whether an alert would have started at this visit.")


class Agreement(NoExtraFieldsModel):
    """The grades of the rejected visits, and of the other science visits."""

    rejected: dict[str, int] = Field(default_factory=_count_nothing)
    kept: dict[str, int] = Field(default_factory=_count_nothing)
    n_kept_with_action: int = 0
    kept_bad_by_requirement: dict[str, int] = Field(default_factory=dict, description="The limits that they miss.")
    after_list: dict[str, int] = Field(
        default_factory=_count_nothing,
        description="Visits of nights after the last one in the list. None counts as kept.",
    )
    n_not_imported: int = Field(default=0, description="Entries of the list that are not among the imported visits.")
    visits: list[RejectedVisit] = Field(default_factory=list)


class ImportReport(NoExtraFieldsModel):
    """The outcome of an import."""

    is_stored: bool
    nights: list[NightImport] = Field(default_factory=list)
    rows: list[RowCount] = Field(default_factory=list, description="What has become of each row of data.")
    unused_columns: dict[str, list[str]] = Field(default_factory=dict, description="Those of each file.")
    agreement: Agreement | None = None
    warnings: list[str] = Field(default_factory=list)
    problems: list[str] = Field(default_factory=list, description="The files, rows and visits that were refused.")


class ReportBuilder:
    """Builds the report night by night. ``rejected`` has the comments on the rejected visits by id, if there is a list."""

    def __init__(self, rejected: Mapping[int, str] | None, *, is_stored: bool) -> None:
        self._rejected = rejected or {}
        self._last_listed_night = max(map(exposure_id_to_day_obs, self._rejected), default=math.inf)
        self._agreement = Agreement(n_not_imported=len(self._rejected))
        self._report = ImportReport(is_stored=is_stored, agreement=None if rejected is None else self._agreement)
        self._doubts: Counter[str] = Counter()

    def add(self, camera: str, day_obs: int, night: ImportedNight, trials: Mapping[str, RuleTrial]) -> NightImport:
        """Add a night with the trial of each alert rule, and return its outcome."""
        verdicts = [summary.verdict for summary in night.summaries if summary.is_sky and summary.verdict]
        outcome = NightImport(
            camera=camera,
            day_obs=day_obs,
            n_visits=len(night.summaries),
            n_replaced=night.n_replaced,
            n_processed_here=night.n_processed_here,
            grades=_count_nothing() | Counter(verdict.judgement.value for verdict in verdicts),
            n_with_action=sum(bool(verdict.advice) for verdict in verdicts),
            alerts={rule: trial.calls for rule, trial in trials.items() if trial.calls},
        )
        self._report.nights.append(outcome)
        self._report.problems += night.problems
        alerted = {alert.exposure_id for alerts in outcome.alerts.values() for alert in alerts}
        for summary in night.summaries:
            self._doubts.update(_list_doubts(summary))
            if summary.verdict is not None:
                self._compare(summary, summary.verdict, has_alert=summary.exposure in alerted)
        return outcome

    def _compare(self, summary: ExposureSummary, verdict: Verdict, *, has_alert: bool) -> None:
        agreement, grade = self._agreement, verdict.judgement
        is_science = summary.is_sky and summary.image_type == ImageType.SCIENCE
        if (comment := self._rejected.get(summary.exposure)) is not None:
            agreement.rejected[grade.value] += 1
            agreement.n_not_imported -= 1
            agreement.visits.append(
                RejectedVisit(
                    exposure_id=summary.exposure,
                    comment=comment,
                    grade=grade,
                    verdict=verdict.text,
                    has_alert=has_alert,
                )
            )
        elif is_science and summary.day_obs > self._last_listed_night:
            agreement.after_list[grade.value] += 1
        elif is_science:
            agreement.kept[grade.value] += 1
            agreement.n_kept_with_action += bool(verdict.advice)
            counts = agreement.kept_bad_by_requirement
            for name in (check.requirement for check in verdict.checks if check.judgement is Judgement.BAD):
                counts[name] = counts.get(name, 0) + 1

    def finish(self) -> ImportReport:
        """Return the report."""
        self._report.warnings += [f"{doubt} ({count} of the visits)" for doubt, count in self._doubts.items()]
        return self._report


def _list_doubts(summary: ExposureSummary) -> list[str]:
    """Return the signs that a table or a column is missing, or that a column has other units than its quantity."""
    if not summary.is_sky:
        return []
    metadata, transparency = summary.metadata, summary.metrics.get("transparency_median")
    doubts = {
        "there is no start time, so alerts cannot be tried; import the table of visits in the same command": (
            metadata.begin is None
        ),
        "there is no exposure time, so the sky level and a zero point per exposure are not used; name it with --column exposure_s=COLUMN": (
            not metadata.exposure_time_s
        ),
        "there is no FWHM": "psf_fwhm_arcsec_median" not in summary.metrics,
        "there is a zero point but no transparency, which needs the band, the airmass and the camera's clear-sky values": (
            "zero_point_mag_median" in summary.metrics and transparency is None
        ),
        "the zero point is far too high; if it is that of the whole exposure, name it exposure_zero_point_mag": (
            isinstance(transparency, float) and transparency > MAX_PLAUSIBLE_TRANSPARENCY
        ),
    }
    return [text for text, applies in doubts.items() if applies]
