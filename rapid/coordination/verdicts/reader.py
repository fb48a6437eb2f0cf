"""Read the situation of a camera from the results store and the job queue, for a reader that follows no events."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

from rapid.alerts.rhythm import AnnouncedVisit
from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.iterables import group_by
from rapid.coordination.health.findings import list_findings
from rapid.coordination.health.reader import read_work
from rapid.coordination.next_visit.schedule import N_ANNOUNCED_VISITS, make_schedule
from rapid.coordination.next_visit.store import get_announced
from rapid.coordination.verdicts.currency import (
    Arrival,
    choose_current_exposure,
    find_stoppage,
    has_final_verdict,
    judge_currency,
)
from rapid.coordination.verdicts.decide import Situation
from rapid.coordination.verdicts.last_image import LastImage, describe_last_image, make_beat
from rapid.definitions.exposure.ids import chronological_key, exposure_id_to_day_obs
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.definitions.exposure.times import as_utc
from rapid.job_queue.commands import MAX_RECENT, JobQueueCommands
from rapid.job_queue.models import PROMPT, BatchKey, BatchState
from rapid.job_queue.redis_operation import RedisOperation
from rapid.stores.alerts.night_state import NightStateStore
from rapid.stores.alerts.store import AlertStore
from rapid.stores.nightlog.night import select_main_pipeline_summaries
from rapid.stores.nightlog.opinions import read_opinions
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.newest import read_latest_summaries, select_newest_summaries
from rapid.stores.results.registry import find_camera
from rapid.stores.results.store import ResultsStore

MAX_WAITING_EXPOSURES = 20
"""Number of exposures in the job queue that are searched for one with a summary."""


@dataclass(frozen=True)
class QueueNews:
    """What only the job queue knows.

    Attributes
    ----------
    stoppage
        From `find_stoppage`; None if the job queue cannot be read.
    arrivals
        The exposures without any summary that are newer than all others, newest first.
    last_summarised
        The batch of the exposure before them; None if the job queue has none.
    visits
        The announced visits.
    """

    stoppage: str | None
    arrivals: Sequence[Arrival] = ()
    last_summarised: BatchState | None = None
    visits: Sequence[AnnouncedVisit] = ()


def read_queue_news(job_queue: JobQueueCommands) -> RedisOperation[QueueNews]:
    """Return whether a role has stopped, and which exposures wait."""
    work, now = (yield from read_work(job_queue.prefix)), utc_now()
    stoppage = find_stoppage(work.status, list_findings(work))
    announced = yield from get_announced(job_queue.prefix, N_ANNOUNCED_VISITS)
    visits = make_schedule(announced, queue_now_ms=work.status.now_ms, now=now)
    arrivals: list[Arrival] = []
    for keys in (yield from _list_newest_batches(job_queue)):
        states = []
        for key in keys:
            states.append((yield from JobQueueCommands.state(job_queue, key)))  # noqa: PERF401 - a comprehension cannot yield
        batch = max(filter(None, states), key=lambda state: len(state.expected), default=None)
        if batch is None or batch.version:
            return QueueNews(stoppage, arrivals, batch, visits)
        arrived_at = now - timedelta(milliseconds=work.status.now_ms - batch.posted_ms)
        exposure_time_s = StoredMetadata(batch.info).exposure_time_s or 0.0
        arrivals.append(Arrival(batch.key.exposure_id, arrived_at, exposure_time_s=exposure_time_s))
    return QueueNews(stoppage, arrivals, visits=visits)


def _list_newest_batches(job_queue: JobQueueCommands) -> RedisOperation[list[list[BatchKey]]]:
    """Return the batches of the last exposures of the newest night, by exposure, newest first."""
    if not (newest := (yield from JobQueueCommands.newest(job_queue))):
        return []
    last_id = newest[0].exposure_id
    earlier = group_by(
        (
            key
            for key in (yield from JobQueueCommands.recent(job_queue, MAX_RECENT))
            if key.run == PROMPT and not key.is_build and _is_earlier_in_night(key.exposure_id, last_id)
        ),
        lambda key: key.exposure_id,
    )
    order = sorted(earlier, key=chronological_key, reverse=True)[:MAX_WAITING_EXPOSURES]
    return [newest, *(earlier[exposure_id] for exposure_id in order)]


def _is_earlier_in_night(exposure_id: int, other_id: int) -> bool:
    is_same_night = exposure_id_to_day_obs(exposure_id) == exposure_id_to_day_obs(other_id)
    return is_same_night and chronological_key(exposure_id) < chronological_key(other_id)


def select_last_exposures(summaries: Sequence[ExposureSummary], *, now: datetime) -> list[ExposureSummary]:
    """Return the main summary of the exposure that was taken last, and those of the earlier ones of its night."""
    if not summaries:
        return []
    last_id = select_newest_summaries(summaries, now=now)[0].exposure
    of_night = (one for one in summaries if one.exposure == last_id or _is_earlier_in_night(one.exposure, last_id))
    return select_main_pipeline_summaries(of_night)[::-1]


def describe_stored_image(
    newest_first: Sequence[ExposureSummary], *, now: datetime, visits: Sequence[AnnouncedVisit] = ()
) -> LastImage | None:
    """Return the newest of some exposures as the last image. The times of their summaries stand for their arrivals."""
    if not newest_first or (last := newest_first[0]).gathered_at is None:
        return None
    earlier = [
        make_beat(summary.info, arrived_at=as_utc(summary.gathered_at or now), is_sky=summary.is_sky)
        for summary in newest_first[1:]
    ]
    return describe_last_image(
        last.exposure,
        last.verdict.word if last.verdict else "",
        find_camera(last.camera),
        arrived_at=as_utc(last.gathered_at),
        info=last.info,
        is_sky=last.is_sky,
        earlier=sorted(earlier, key=lambda beat: beat.ended_at),
        visits=visits,
    )


def _make_arrival(summary: ExposureSummary) -> Arrival:
    gathered_at = as_utc(summary.gathered_at) if summary.gathered_at else None
    return Arrival(
        summary.exposure,
        gathered_at,
        judged_at=gathered_at if has_final_verdict(summary) else None,
        has_failed=summary.verdict is None or not summary.n_finished,
        exposure_time_s=summary.metadata.exposure_time_s or 0.0,
        is_sky=summary.is_sky,
    )


def read_situation(results: ResultsStore, camera: str, day_obs: int, news: QueueNews) -> Situation:
    """Return the situation for the exposures of one night. This blocks."""
    now = utc_now()
    stored = select_last_exposures(read_latest_summaries(results, camera), now=now)
    stored_ids = {summary.exposure for summary in stored}
    waiting = [arrival for arrival in news.arrivals if arrival.exposure_id not in stored_ids]
    chosen = choose_current_exposure([*waiting, *map(_make_arrival, stored)], now=now)

    last = describe_stored_image(stored, now=now, visits=news.visits)
    if last and waiting:  # An image has just arrived, so none is overdue.
        last = last.model_copy(update={"late_at": datetime.max.replace(tzinfo=UTC)})
    night_state = NightStateStore(results.engine).current(camera).state
    newest = judge_currency(chosen, last, stoppage=news.stoppage, night_state=night_state, now=now)
    return Situation(
        read_opinions(results, camera, day_obs), AlertStore(results.engine).list_with_orders(camera, now=now), newest
    )
