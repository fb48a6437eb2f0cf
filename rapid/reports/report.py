"""The report of a night: exposures, use of the dark hours, quality, missing results with reasons, comments."""

from collections.abc import Sequence
from datetime import datetime
from pathlib import Path
from typing import Any

from payloads.night.calibrations import summarize_calib_exposures, summarize_masters
from payloads.night.digest import digest_night
from payloads.night.efficiency import compute_efficiency
from payloads.night.exposures import measured_transparency
from payloads.night.quality import count_exposures, make_time_series, summarize_quality
from payloads.night.wording import format_day
from payloads.verdict.requirements import LimitedQuantity, load_requirements
from rapid import __version__
from rapid.base.runtime.clock import utc_now
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.detector_files import extract_file_name
from rapid.definitions.exposure.expected_detectors import detectors_not_read_out
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.definitions.exposure.names import name_exposure
from rapid.definitions.exposure.times import as_utc, day_obs_at
from rapid.documents import from_attributes
from rapid.errors import ConfigurationError
from rapid.judging.hindsight import Hindsight
from rapid.reports.analyses import list_reported_analyses
from rapid.reports.corrections import observer_verdicts
from rapid.reports.handover import read_handover
from rapid.reports.report_models import FailureCount, MissingReport, NightReport, Regraded
from rapid.stores.alerts.models import Alert
from rapid.stores.alerts.store import AlertStore
from rapid.stores.nightlog.models import collect_flags, select_entries_in_force
from rapid.stores.nightlog.night import NOT_MISSING, Night, grade_night, load_compact_exposure_summaries, name_entries
from rapid.stores.nightlog.night import select_main_pipeline_summaries as select_main_pipeline_summaries
from rapid.stores.nightlog.store import NightLog
from rapid.stores.results.models import CalibRecord, DetectorState, ExposureSummary, QuarantineRecord
from rapid.stores.results.named_exposures import find_night_of_date
from rapid.stores.results.store import ResultsStore


def night_report(
    camera: Camera,
    results: ResultsStore,
    day_obs: int,
    *,
    run: str = "prompt",
    now: datetime | None = None,
    hindsight: Hindsight | None = None,
    stored_summaries: Sequence[ExposureSummary] | None = None,
    requirements: Path | None = None,
) -> NightReport:
    """Return the current report of a night; it is empty for a night without exposures.

    Parameters
    ----------
    hindsight
        The verdicts to report in place of the stored ones; None for the stored ones.
    stored_summaries
        The night's summaries; by default they are read from ``results``.
    requirements
        The site's file of requirements, which may have its own goal for the FWHM.

    Raises
    ------
    StoreError
        Raised if the results store is unavailable.
    """
    now = now or utc_now()
    hindsight = hindsight or Hindsight()
    if stored_summaries is None:
        stored_summaries = load_compact_exposure_summaries(results, camera.name, day_obs, run=run)
    summaries = [_with_transparency(summary) for summary in hindsight.revise(stored_summaries)]
    failures = results.failures(camera.name, day_obs=day_obs, limit=None)
    quarantined_raws = [raw for raw in results.quarantined(camera.name, limit=None) if _night_of_raw(raw) == day_obs]
    comments = name_entries(results, NightLog(results.engine).entries(camera.name, day_obs=day_obs))
    nearby_calibs = results.calibs(camera.name, state=None, near_night=day_obs)
    calibs = [calib for calib in nearby_calibs if _night_of_calib(calib) == day_obs]
    night = grade_night(results, camera.name, day_obs, summaries)
    digest = digest_night(night, camera)
    if not summaries and (meant_night := find_night_of_date(results, camera.name, day_obs)):
        digest.sentences.append(f"The exposures with this date belong to the night of {format_day(meant_night)}.")
    detector_names = {detector.id: detector.name for detector in camera.detectors}
    quality_statistics = summarize_quality(night.exposures)
    all_filter_statistics = {
        statistic.quantity: statistic for statistic in quality_statistics
    }  # the last entry of each quantity covers all filters
    for statistic in quality_statistics:
        if statistic.physical_filter is None and statistic is not all_filter_statistics[statistic.quantity]:
            statistic.physical_filter = "no filter"
    alerts = [_word_for_later(alert) for alert in AlertStore(results.engine).of_night(camera, day_obs)[::-1]]
    return NightReport(
        **dict(digest),
        camera=camera.name,
        day_obs=day_obs,
        made_at=now,
        run=run,
        software_version=__version__,
        imported_from=next(filter(None, (summary.imported_from for summary in night.exposures)), None),
        n_imported=sum(summary.imported_from is not None for summary in night.exposures),
        n_exposures=len(night.exposures),
        n_complete=night.n_complete,
        n_partial=night.n_partial,
        n_failed=night.n_failed,
        efficiency=compute_efficiency(camera, day_obs, night.sky),
        verdicts=night.verdicts,
        names={summary.exposure: name_exposure(summary.exposure, summary.info) for summary in night.exposures},
        corrected=observer_verdicts(results, comments, {day_obs: hindsight}, run=run),
        fwhm_goal_arcsec=_read_fwhm_goal(camera, requirements),
        regraded=list_regraded(night, select_main_pipeline_summaries(stored_summaries)),
        hindsight_problem=hindsight.problem,
        alerts=alerts,
        handover=read_handover(results, camera, day_obs, summaries=summaries, alerts=alerts, now=now),
        counts=count_exposures(night.exposures),
        quality=quality_statistics,
        series=make_time_series(night.exposures, summaries),
        missing=[
            missing_report for summary in night.exposures for missing_report in list_missing(summary, detector_names)
        ],
        not_read_out=[
            missing_report
            for summary in night.exposures
            for missing_report in not_read_out(summary, detector_names, camera)
        ],
        failures=_count_failures(failures),
        quarantined=[f"{extract_file_name(raw.uri)}: {raw.reason}" for raw in quarantined_raws],
        calibrations=[
            *summarize_calib_exposures(summary for summary in summaries if not summary.is_build),
            *summarize_masters(calibs),
        ],
        comments=select_entries_in_force(comments),
        flags=collect_flags(comments),
        kept={summary.exposure: summary.kept_note for summary in night.exposures if summary.kept_note},
        analyses=list_reported_analyses(results, camera.name, day_obs) if run == "prompt" else [],
    )


def _read_fwhm_goal(camera: Camera, requirements: Path | None) -> float | None:
    try:
        goals = load_requirements(requirements).select_goals(camera.name)
    except ConfigurationError:  # `Hindsight.problem` reports it
        return None
    return next((entry.goal for entry in goals if entry.require is LimitedQuantity.IMAGE_QUALITY), None)


def list_regraded(night: Night, stored_summaries: list[ExposureSummary]) -> list[Regraded]:
    """Return the exposures whose grade differs from the stored one, unless an observer has graded them."""
    return [
        Regraded(
            exposure_id=summary.exposure,
            seq_num=summary.seq_num,
            grade=summary.verdict.judgement,
            reason=summary.verdict.reason,
            grade_at_the_time=stored.verdict.judgement,
            reason_at_the_time=stored.verdict.reason,
        )
        for summary, stored in zip(night.exposures, stored_summaries, strict=True)
        if summary.verdict is not None
        and stored.verdict is not None
        and summary.verdict.judgement is not stored.verdict.judgement
        and summary.exposure not in night.observer_overrides
    ]


def _with_transparency(summary: ExposureSummary) -> ExposureSummary:
    """Return a summary with the transparency among its metrics. Without a star catalogue, only the verdict has it."""
    transparency = measured_transparency(summary)
    if transparency is None:
        return summary
    return summary.model_copy(update={"metrics": summary.metrics | {"transparency_median": transparency}})


def list_missing(summary: ExposureSummary, detector_names: dict[int, str]) -> list[MissingReport]:
    """Return the detectors of an exposure that lack a result, by state and reason."""
    grouped: dict[tuple[str, str], list[str]] = {}
    for detector, status in sorted(summary.detectors.items()):
        if status.state not in NOT_MISSING:
            reason = status.reason or ("its raw has not arrived" if status.state is DetectorState.WAITING else "")
            grouped.setdefault((status.state.value, reason), []).append(detector_names.get(detector, str(detector)))
    return [_make_missing_report(summary, state, reason, detectors) for (state, reason), detectors in grouped.items()]


def not_read_out(summary: ExposureSummary, detector_names: dict[int, str], camera: Camera) -> list[MissingReport]:
    """Return the CCDs of an exposure that the camera did not read out; it may be complete without them."""
    unread_detectors = detectors_not_read_out(camera, summary.control, summary.detectors)
    return (
        [_make_missing_report(summary, "not read out", "", [detector_names[detector] for detector in unread_detectors])]
        if unread_detectors
        else []
    )


def _make_missing_report(summary: ExposureSummary, state: str, reason: str, detectors: list[str]) -> MissingReport:
    return from_attributes(
        MissingReport, summary, exposure_id=summary.exposure, state=state, reason=reason, detectors=detectors
    )


def _count_failures(rows: list[dict[str, Any]]) -> list[FailureCount]:
    grouped: dict[tuple[str, str], list[str]] = {}
    for row in rows:
        grouped.setdefault((row["code"], row["message"]), []).append(row["job_id"])
    return [
        FailureCount(code=code, message=message, n=len(jobs), first_job=min(jobs))
        for (code, message), jobs in sorted(grouped.items(), key=lambda item: (-len(item[1]), item[0]))
    ]


def _night_of_calib(calib: CalibRecord) -> int:
    return exposure_id_to_day_obs(calib.inputs[-1]) if calib.inputs else day_obs_at(as_utc(calib.created_at))


def _night_of_raw(raw: QuarantineRecord) -> int:
    return exposure_id_to_day_obs(raw.exposure) if raw.exposure is not None else day_obs_at(as_utc(raw.quarantined_at))


def _word_for_later(alert: Alert) -> Alert:
    """Return an alert without a verdict's order, because a report is still read after the next exposure."""
    return alert.as_history() if alert.problem.quantity == "verdict" else alert.as_shown()
