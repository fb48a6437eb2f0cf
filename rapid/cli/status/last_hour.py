"""Read the newest measurements for `rapid status`, which must work even if the results store does not respond."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

from rapid.cli.timeouts import STORE_TIMEOUT_S, call_with_timeout
from rapid.errors import RapidError

if TYPE_CHECKING:
    from rapid.cli.status.verdict import StatusVerdict
    from rapid.coordination.verdicts.reader import QueueNews
    from rapid.coordination.verdicts.situation import CameraSituation
    from rapid.definitions.pipeline.code import CodeByStage
    from rapid.system.role_settings import RoleSettings

MAX_SUMMARIES = 500
"""Number of summaries that are read: an hour of exposures at a cadence of 15 s, each with two pipelines."""


@dataclass(frozen=True)
class RecentOutcome:
    """An exposure's verdict and FWHM as the pages show them, and what changed in the last hour.

    ``fwhm`` is None if the FWHM has missed its limit, because the verdict then says what is wrong with the stars.
    """

    verdict: "StatusVerdict | None" = None
    measured_fraction: object = None
    fwhm: str | None = None
    last_hour: str | None = None
    not_redone: str | None = None
    outdated: str = ""
    kept_detectors: frozenset[int] = frozenset()


def read_recent_results(
    settings: "RoleSettings",
    camera: str,
    exposure_id: int,
    news: "CameraSituation | QueueNews",
    present_code: "CodeByStage",
) -> RecentOutcome:
    """Return the results around the newest exposure. They are empty if the store fails, which the alerts' line reports."""
    try:
        return call_with_timeout(_read, settings, camera, exposure_id, news, present_code)
    except TimeoutError:  # This read is longer than that of the alerts, which may succeed.
        return RecentOutcome(last_hour=f"not read within {STORE_TIMEOUT_S:g} s.")
    except (RapidError, OSError):
        return RecentOutcome()


def _read(
    settings: "RoleSettings",
    camera: str,
    exposure_id: int,
    news: "CameraSituation | QueueNews",
    present_code: "CodeByStage",
) -> RecentOutcome:
    from rapid.stores.results.location import is_missing_database

    if is_missing_database(settings.results):
        return RecentOutcome()
    from payloads.last_hour import PERIOD, describe_last_hour, format_fwhm, get_fwhm
    from payloads.night.exposures import begin_utc, find_check
    from payloads.verdict.grades import LimitedQuantity
    from rapid.cli.night.settling import apply_hindsight
    from rapid.cli.status.verdict import StatusVerdict
    from rapid.coordination.inputs.outdated import OutdatedResults
    from rapid.coordination.verdicts.decide import make_current_verdict
    from rapid.coordination.verdicts.reader import read_situation
    from rapid.definitions.camera.store import load_camera
    from rapid.definitions.exposure.ids import exposure_id_to_day_obs
    from rapid.head.due.nights import MAX_EARLIER_NIGHTS
    from rapid.head.unprocessed import describe_not_redone
    from rapid.stores.nightlog.night import Night, apply_opinions
    from rapid.stores.results.store import open_results

    has_pixel_scale, day_obs = load_camera(camera).has_pixel_scale, exposure_id_to_day_obs(exposure_id)
    with open_results(settings.results) as results:
        summaries = results.summaries(camera, day_obs=day_obs, limit=MAX_SUMMARIES)
        days = results.list_days(camera)[: MAX_EARLIER_NIGHTS + 1]
        not_redone = describe_not_redone(results, camera, days)
        situation = read_situation(results, camera, day_obs, news)
        judged_ids = [exposure.exposure for exposure in Night.of(summaries).exposures if exposure.verdict]
        shown_id = next((one for one in (situation.newest.exposure_id, *judged_ids[-1:]) if one in judged_ids), None)

        comparison = OutdatedResults(results, load_camera(camera), present_code)
        outdated = next(filter(None, (comparison.describe(one) for one in summaries if one.exposure == shown_id)), "")

        end = max(filter(None, map(begin_utc, Night.of(summaries).in_focus)), default=None)
        if end:
            recent = [
                summary
                for summary in summaries
                if (begin_utc(summary) or end) >= end - PERIOD or summary.exposure in {exposure_id, shown_id}
            ]
            summaries = apply_hindsight(results, recent, load_camera(camera), settings)
    night = apply_opinions(summaries, situation.opinions)
    by_id = {exposure.exposure: exposure for exposure in night.exposures}
    newest, last = by_id.get(shown_id or 0), by_id.get(exposure_id)
    verdict = None
    if newest and newest.verdict:
        verdict = StatusVerdict(make_current_verdict(newest.exposure, newest, situation), newest.verdict, newest.info)
    last_hour = describe_last_hour(night, has_pixel_scale=has_pixel_scale)
    on_fwhm = find_check(newest, LimitedQuantity.IMAGE_QUALITY) if newest else None
    is_in_verdict = on_fwhm is not None and on_fwhm.judgement.is_miss
    fwhm = get_fwhm(newest) if newest and newest.is_sky and not is_in_verdict else None
    return RecentOutcome(
        verdict=verdict,
        measured_fraction=last.metrics.get("measured_fraction") if last else None,
        fwhm=format_fwhm(fwhm, has_pixel_scale=has_pixel_scale) if fwhm else None,
        last_hour=last_hour.text if last_hour else None,
        not_redone=not_redone,
        outdated=outdated,
        kept_detectors=frozenset(last.not_redone if last else ()),
    )
