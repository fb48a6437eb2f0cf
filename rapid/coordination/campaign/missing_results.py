"""Find the exposures and detectors of a night that have no result in a processing run, and the reasons.

The newest summary of an exposure has the final state of each detector. For detectors without a summary, the reason comes
from the raw files, the failed jobs and the quarantined files.
"""

from collections.abc import Mapping

from pydantic import Field

from rapid.base.runtime.iterables import group_by
from rapid.coordination.campaign.plan import CampaignExposure, Listing, choose_exposures, list_night_exposures
from rapid.coordination.campaign.records import check_run
from rapid.coordination.requests.archive import RequestArchive
from rapid.coordination.requests.models import PROMPT
from rapid.definitions.camera.models import Camera
from rapid.documents import FrozenModel
from rapid.stores.nightlog.night import load_compact_exposure_summaries
from rapid.stores.results.models import DetectorState, ExposureSummary
from rapid.stores.results.store import ResultsStore

NO_SUMMARY_REASON = "not processed, although its raw file exists"
RAW_GONE_REASON = "its raw is gone"
NOT_EXPECTED_REASON = "its raw file exists, but no pipeline expected it"


class MissingResults(FrozenModel):
    """Detectors of one exposure without a result."""

    exposure_id: int
    pipeline: str = Field(default="", description="Empty if no pipeline was started.")
    image_type: str = ""
    n_expected: int = Field(description="Detectors that should have a result.")
    reasons: dict[str, tuple[str, ...]] = Field(description="Names of detectors, by the reason for the missing result.")

    @property
    def n_missing(self) -> int:
        """Number of detectors without a result."""
        return sum(len(names) for names in self.reasons.values())


class MissingResultsReport(FrozenModel):
    """The missing results of a night."""

    camera: str
    day_obs: int
    run: str
    n_exposures: int = Field(
        description="Exposures with a raw or stored data; for a reprocessing campaign, those that it selects."
    )
    n_raws: int | None = Field(description="Raws found; None if they could not be listed.")
    n_results: int
    n_missing: int = Field(description="Detectors without a result that are not excluded.")
    n_excluded: int = Field(description="Excluded detectors.")
    holes: tuple[MissingResults, ...] = Field(
        default=(), description="The missing results, by exposure; excluded detectors are left out."
    )


def find_missing_results(
    day_obs: int, *, results: ResultsStore, camera: Camera, listing: Listing | None, run: str = PROMPT
) -> MissingResultsReport:
    """Return the missing results of a night in a run.

    Raises
    ------
    BadRequestError
        Raised for an unknown run. The message suggests the closest name.
    StoreError
        Raised if a store does not answer, or the folder of the raws is missing.
    """
    check_run(RequestArchive(results.engine), results, camera.name, run)
    record = RequestArchive(results.engine).by_run(camera.name, run) if run != PROMPT else None
    campaign = record.spec.select.campaign if record is not None and record.spec is not None else None
    if campaign is None:
        run_exposures = list_night_exposures(day_obs, results=results, camera=camera.name, listing=listing, run=run)
    else:
        chosen = choose_exposures(campaign, results=results, camera=camera.name, listing=listing)
        run_exposures = [exposure for exposure in chosen if exposure.day_obs == day_obs]
        if campaign.outdated and record is not None:  # They were chosen by the code of that time.
            run_exposures = [exposure for exposure in run_exposures if exposure.exposure_id in record.members]
    fills_holes = campaign is not None and campaign.holes

    summaries = group_by(
        load_compact_exposure_summaries(results, camera.name, day_obs, run=run), lambda summary: summary.exposure
    )
    quarantined = {
        (record.exposure, record.detector): record.reason
        for record in results.quarantined(camera.name, limit=None, day_obs=day_obs)
        if record.exposure is not None and record.detector is not None
    }
    missing: list[MissingResults] = []
    n_results = n_excluded = n_raws = 0
    for campaign_exposure in sorted(run_exposures, key=lambda exposure: exposure.exposure_id):
        exposure_id = campaign_exposure.exposure_id
        finished = results.finished_detectors(camera.name, exposure_id, run=run)
        n_results += sum(len(detectors) for detectors in finished.values())
        n_raws += len(campaign_exposure.raws.raws) + len(campaign_exposure.raws.guiders)
        failure_messages = {
            row["detector"]: str(row["message"]) for row in results.failures(camera.name, exposure=exposure_id)
        }
        # A campaign for missing results leaves out those that exist.
        accounted_detectors = set(campaign_exposure.finished_detectors if fills_holes else ())
        for summary in summaries.get(exposure_id, []):
            accounted_detectors |= summary.detectors.keys()
            reasons, n_excluded_in_summary = _read_summary_reasons(
                summary, finished.get(summary.pipeline, frozenset()), failure_messages
            )
            n_excluded += n_excluded_in_summary
            if reasons:
                n_expected = len(summary.detectors) - n_excluded_in_summary
                missing.append(_make_missing_results(campaign_exposure, camera, summary.pipeline, n_expected, reasons))
        accounted_detectors |= {detector for detectors in finished.values() for detector in detectors}
        unaccounted_reasons = _explain_detectors_not_in_summary(
            campaign_exposure, camera, accounted_detectors, has_summary=bool(summaries.get(exposure_id)), run=run
        )
        if run != PROMPT:
            unaccounted_reasons |= dict.fromkeys(
                campaign_exposure.detectors_without_raw - accounted_detectors, RAW_GONE_REASON
            )
        unaccounted_reasons |= {
            detector: f"quarantined: {reason}"
            for (quarantined_id, detector), reason in quarantined.items()
            if quarantined_id == exposure_id and detector not in accounted_detectors
        }
        if unaccounted_reasons:
            missing.append(
                _make_missing_results(campaign_exposure, camera, "", len(unaccounted_reasons), unaccounted_reasons)
            )
    return MissingResultsReport(
        camera=camera.name,
        day_obs=day_obs,
        run=run,
        n_exposures=len(run_exposures),
        n_raws=n_raws if listing is not None else None,
        n_results=n_results,
        n_missing=sum(entry.n_missing for entry in missing),
        n_excluded=n_excluded,
        holes=tuple(missing),
    )


def _read_summary_reasons(
    summary: ExposureSummary, finished: frozenset[int], failure_messages: Mapping[int, str]
) -> tuple[dict[int, str], int]:
    """Return the reasons for the missing results in a summary, and the number of excluded detectors."""
    reasons: dict[int, str] = {}
    n_excluded = 0
    for detector, status in summary.detectors.items():
        if status.state is DetectorState.FINISHED or detector in finished:
            continue
        if status.state is DetectorState.EXCLUDED:
            n_excluded += 1
            continue
        reason = status.reason or (failure_messages.get(detector) if status.state is DetectorState.FAILED else None)
        reasons[detector] = f"{status.state.value}: {reason}" if reason else status.state.value
    return reasons, n_excluded


def _explain_detectors_not_in_summary(
    campaign_exposure: CampaignExposure, camera: Camera, accounted_detectors: set[int], *, has_summary: bool, run: str
) -> dict[int, str]:
    """Return the detectors with a raw that are in no summary."""
    detectors_with_raw = set(campaign_exposure.raws.raws)
    if run == PROMPT:
        detectors_with_raw |= campaign_exposure.raws.guiders.keys()
    elif has_summary:
        # The run of a request has only the requested detectors.
        detectors_with_raw = set()
    unaccounted = detectors_with_raw - accounted_detectors
    if has_summary:
        return dict.fromkeys(unaccounted & camera.science_ids, NOT_EXPECTED_REASON)
    return dict.fromkeys(unaccounted, NO_SUMMARY_REASON)


def _make_missing_results(
    campaign_exposure: CampaignExposure, camera: Camera, pipeline: str, n_expected: int, reasons: Mapping[int, str]
) -> MissingResults:
    by_reason: dict[str, list[str]] = {}
    for detector, reason in sorted(reasons.items()):
        definition = camera.by_id.get(detector)
        by_reason.setdefault(reason, []).append(definition.name if definition is not None else str(detector))
    return MissingResults(
        exposure_id=campaign_exposure.exposure_id,
        pipeline=pipeline,
        image_type=campaign_exposure.image_type,
        n_expected=n_expected,
        reasons={reason: tuple(names) for reason, names in by_reason.items()},
    )
