"""Assemble the situation of a camera from the job queue and the results store.

The head does that for everybody. A reader does it only while no head publishes a record, and its result never says that a
verdict is current.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Any

import structlog

from rapid.alerts.rhythm import RHYTHM_WINDOW, AnnouncedVisit, ExposureTiming
from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.iterables import group_by
from rapid.coordination.health.findings import list_findings
from rapid.coordination.health.reader import read_work
from rapid.coordination.next_visit.schedule import N_ANNOUNCED_VISITS, make_schedule
from rapid.coordination.next_visit.store import get_announced
from rapid.coordination.verdicts.actions import FocusPrediction, has_focuser
from rapid.coordination.verdicts.currency import Arrival, find_stoppage, has_final_verdict
from rapid.coordination.verdicts.decide import Situation
from rapid.coordination.verdicts.last_image import LastImage, describe_last_image, make_timing
from rapid.coordination.verdicts.situation import CameraSituation, get_situation
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.arrival_stamp import find_newest_exposure, get_clock_epoch
from rapid.definitions.exposure.ids import chronological_key, exposure_id_to_day_obs
from rapid.definitions.exposure.models import is_on_sky
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.definitions.exposure.times import as_utc
from rapid.definitions.pipeline.store import main_pipeline
from rapid.errors import StoreError
from rapid.job_queue.commands import JobQueueCommands
from rapid.job_queue.models import PROMPT, BatchKey, BatchState
from rapid.job_queue.redis_operation import Command, RedisOperation, read_newest_id
from rapid.stores.alerts.night_state import NightStateStore
from rapid.stores.alerts.store import AlertStore
from rapid.stores.nightlog.night import select_main_pipeline_summaries
from rapid.stores.nightlog.opinions import read_opinions
from rapid.stores.results.due import DueStore, NightKey
from rapid.stores.results.models import SETTLED, DetectorState, ExposureSummary
from rapid.stores.results.newest import LatestSummaries
from rapid.stores.results.registry import find_camera
from rapid.stores.results.store import ResultsStore

if TYPE_CHECKING:
    from rapid.stores.results.focus import FocusStore

log = structlog.get_logger()

N_RECENT_BATCHES, MAX_WAITING_EXPOSURES = 200, 20
"""Numbers of the last batches in the job queue, and of their exposures, that are searched for one with a summary."""

N_QUARANTINED = 20


@dataclass(frozen=True)
class _Exposure:
    """An exposure with the batch or the summary of its main pipeline, which has ``n_expected`` detectors."""

    arrival: Arrival
    info: dict[str, Any]
    pipeline: str = ""
    n_expected: int = 0
    word: str = ""

    @property
    def place(self) -> tuple[int, int, int]:
        """A key that sorts the exposures of a night as they were taken."""
        return get_clock_epoch(self.info), chronological_key(self.arrival.exposure_id), self.arrival.exposure_id


@dataclass(frozen=True)
class QueueNews:
    """What only the job queue knows.

    Attributes
    ----------
    stoppage
        From `find_stoppage`; None if it is not known.
    waiting
        The newest exposures that have no summary yet.
    as_of
        The id of the last event before it was read.
    """

    stoppage: str | None
    waiting: Sequence[_Exposure] = ()
    visits: Sequence[AnnouncedVisit] = ()
    as_of: str = "0-0"


def read_queue_news(job_queue: JobQueueCommands, run: str = PROMPT) -> RedisOperation[QueueNews]:
    """Return whether a role has stopped, which exposures wait, and which visits are announced."""
    as_of = yield from read_newest_id(f"{job_queue.prefix}events")
    work, now = (yield from read_work(job_queue.prefix)), utc_now()
    announced = yield from get_announced(job_queue.prefix, N_ANNOUNCED_VISITS)
    recent = yield from JobQueueCommands.recent(job_queue, N_RECENT_BATCHES)
    keys = group_by((key for key in recent if key.run == run and not key.is_build), lambda key: key.exposure_id)

    # The newest exposure has the highest id, or after a clock was set back, it is the last that was enqueued.
    batches: dict[int, BatchState | None] = {}
    for order in (sorted(keys, key=chronological_key, reverse=True), list(keys)):
        for exposure_id in order[:MAX_WAITING_EXPOSURES]:
            if exposure_id not in batches:
                batches[exposure_id] = yield from _read_waiting_batch(job_queue, keys[exposure_id])
            if batches[exposure_id] is None:
                break

    queue_zero = now - timedelta(milliseconds=work.status.now_ms)
    return QueueNews(
        find_stoppage(work.status, list_findings(work)),
        [_describe_batch(batch, queue_zero) for batch in batches.values() if batch],
        make_schedule(announced, queue_now_ms=work.status.now_ms, now=now),
        as_of,
    )


def read_published_or_news(
    job_queue: JobQueueCommands, run: str = PROMPT
) -> RedisOperation[CameraSituation | QueueNews]:
    """Return the head's record. Without one, return the news of the job queue, which cannot vouch for a verdict."""
    if run == PROMPT and (situation := (yield from get_situation(job_queue.prefix))):
        return situation
    news = yield from read_queue_news(job_queue, run)
    return replace(news, stoppage=news.stoppage or None)


def _read_waiting_batch(job_queue: JobQueueCommands, keys: Sequence[BatchKey]) -> RedisOperation[BatchState | None]:
    """Return the main one of an exposure's batches; None if that has a summary."""
    if len(keys) == 1 and int((yield Command(("HGET", f"{job_queue.prefix}batch:{keys[0].id}", "version"))) or 0):
        return None  # This spares decoding the metrics of all its detectors.
    states = {}
    for key in keys:
        if state := (yield from JobQueueCommands.state(job_queue, key)):
            states[key.pipeline] = state
    batch = states[main_pipeline({name: len(state.expected) for name, state in states.items()})] if states else None
    return None if batch is None or batch.version else batch


def _describe_batch(batch: BatchState, queue_zero: datetime) -> _Exposure:
    states = {status.state for status in batch.detectors.values()}
    has_failures = not states.isdisjoint({DetectorState.FAILED, DetectorState.QUARANTINED})
    arrival = Arrival(
        batch.key.exposure_id,
        queue_zero + timedelta(milliseconds=batch.posted_ms),
        has_failed=has_failures and states <= SETTLED and not batch.finished,
        exposure_time_s=StoredMetadata(batch.info).exposure_time_s or 0.0,
        is_sky=is_on_sky(batch.image_type, batch.info),
    )
    return _Exposure(arrival, batch.info, batch.key.pipeline, len(batch.expected))


def _describe_summary(summary: ExposureSummary) -> _Exposure:
    gathered_at = as_utc(summary.gathered_at) if summary.gathered_at else None
    is_settled = all(status.state in SETTLED for status in summary.detectors.values())
    arrival = Arrival(
        summary.exposure,
        gathered_at,
        judged_at=gathered_at if has_final_verdict(summary) else None,
        has_failed=summary.verdict is None if summary.n_finished else is_settled,
        exposure_time_s=summary.metadata.exposure_time_s or 0.0,
        is_sky=summary.is_sky,
        version=summary.version,
    )
    word = summary.verdict.word if summary.verdict else ""
    return _Exposure(arrival, summary.info, summary.pipeline, summary.n_expected, word)


def _select_last_night(exposures: Iterable[_Exposure], *, now: datetime) -> list[_Exposure]:
    """Return the exposure that was taken last, and the earlier ones of its night, newest first."""
    by_place = sorted(exposures, key=lambda exposure: exposure.place, reverse=True)
    newest_id = find_newest_exposure(((one.place[0], one.arrival.exposure_id) for one in by_place), now=now)
    night = exposure_id_to_day_obs(newest_id or 0)
    return [exposure for exposure in by_place if exposure_id_to_day_obs(exposure.arrival.exposure_id) == night]


class SituationAssembler:
    """Assembles the situation of one camera, again and again. Its methods block, and must not run concurrently."""

    def __init__(self, results: ResultsStore, camera: Camera | str, run: str = PROMPT) -> None:
        self._results, self._run = results, run
        self._name, self._camera = (camera, find_camera(camera)) if isinstance(camera, str) else (camera.name, camera)
        self._summaries = LatestSummaries(results, self._name, run)
        self._arrivals: dict[int, Arrival] = {}
        """When each exposure was first seen and judged. A later summary must not make it new again."""
        self._timings: dict[int, ExposureTiming] = {}
        self._focus_store: FocusStore | None = None
        self._focus: tuple[object, FocusPrediction | None] = None, None

    def complete(self, found: CameraSituation | QueueNews) -> CameraSituation:
        """Return a published record as it is, or else assemble one from the news of the job queue."""
        if isinstance(found, CameraSituation):
            return found

        now = utc_now()
        exposures = list(map(self._keep_first_times, self._list_exposures(found, now)))
        self._arrivals = {exposure.arrival.exposure_id: exposure.arrival for exposure in exposures}
        arrivals = list(self._arrivals.values())
        n_unjudged = next((index for index, arrival in enumerate(arrivals) if arrival.judged_at), len(arrivals))
        return CameraSituation(
            as_of=found.as_of,
            arrivals=tuple(arrivals[: n_unjudged + 1]),
            last=self._describe_last_image(exposures, found.visits) if exposures else None,
            night_state=NightStateStore(self._results.engine).current(self._name).state,
            stoppage=found.stoppage,
            focus=self._predict_focus(exposure_id_to_day_obs(arrivals[0].exposure_id) if arrivals else 0),
        )

    def _list_exposures(self, news: QueueNews, now: datetime) -> list[_Exposure]:
        summaries = select_main_pipeline_summaries(self._summaries.read())
        by_id = {summary.exposure: _describe_summary(summary) for summary in summaries}
        for waiting in news.waiting:
            stored = by_id.setdefault(waiting.arrival.exposure_id, waiting)
            sizes = {one.pipeline: one.n_expected for one in (waiting, stored)}
            if main_pipeline(sizes) != stored.pipeline:
                by_id[waiting.arrival.exposure_id] = waiting

        epoch = max((exposure.place[0] for exposure in by_id.values()), default=0)
        for raw in self._results.quarantined(self._name, limit=N_QUARANTINED, are_errors=True):
            if raw.exposure is not None and raw.detector is not None:
                at = as_utc(raw.quarantined_at)
                is_new = all(at >= (one.arrival.arrived_at or now) for one in by_id.values())
                arrival = Arrival(raw.exposure, at, has_failed=True)
                by_id.setdefault(raw.exposure, _Exposure(arrival, {"clock_epoch": epoch * is_new}))
        return _select_last_night(by_id.values(), now=now)

    def _keep_first_times(self, exposure: _Exposure) -> _Exposure:
        arrival = exposure.arrival
        if (known := self._arrivals.get(arrival.exposure_id)) is None or known.has_failed:
            return exposure
        judged_at = known.judged_at or arrival.judged_at  # A late CCD can make a later verdict provisional again.
        arrival = replace(arrival, arrived_at=known.arrived_at or arrival.arrived_at, judged_at=judged_at)
        return replace(exposure, arrival=arrival)

    def _describe_last_image(
        self, exposures: Sequence[_Exposure], visits: Sequence[AnnouncedVisit]
    ) -> LastImage | None:
        newest = exposures[0]
        newest_id, night = newest.arrival.exposure_id, exposure_id_to_day_obs(newest.arrival.exposure_id)
        timings = {one: timing for one, timing in self._timings.items() if exposure_id_to_day_obs(one) == night}
        for exposure in exposures:
            arrival = exposure.arrival
            if arrival.exposure_id not in timings and arrival.arrived_at and exposure.pipeline:
                timings[arrival.exposure_id] = make_timing(
                    exposure.info, arrived_at=arrival.arrived_at, is_sky=arrival.is_sky
                )
        end = max((timing.ended_at for timing in timings.values()), default=utc_now())
        self._timings = {
            one: timing
            for one, timing in timings.items()
            if one in self._arrivals or end - timing.ended_at <= RHYTHM_WINDOW
        }
        earlier = (timing for exposure_id, timing in self._timings.items() if exposure_id != newest_id)
        return describe_last_image(
            newest_id,
            newest.word,
            self._camera,
            arrived_at=newest.arrival.arrived_at,
            info=newest.info,
            is_sky=newest.arrival.is_sky,
            earlier=sorted(earlier, key=lambda timing: timing.ended_at),
            visits=visits,
        )

    def _predict_focus(self, day_obs: int) -> FocusPrediction | None:
        if self._camera is None or not has_focuser(self._camera):
            return None
        inputs = (
            self._summaries.state,
            DueStore(self._results.engine).read_stamp(NightKey(self._name, self._run, day_obs)),
        )
        if inputs != self._focus[0]:
            from rapid.coordination.verdicts.focus import predict_focus  # Only the head of a focuser needs numpy.
            from rapid.stores.results.focus import FocusStore

            store = self._focus_store = self._focus_store or FocusStore(self._results, self._camera, self._run)
            try:
                self._focus = inputs, predict_focus(store, store.read_state())
            except StoreError:
                raise
            except Exception:
                log.exception("the focus cannot be predicted")  # The verdicts keep their own actions.
                self._focus = inputs, None
        return self._focus[1]


def read_situation(results: ResultsStore, camera: str, day_obs: int, found: CameraSituation | QueueNews) -> Situation:
    """Return the situation for the exposures of one night, given the result of `read_published_or_news`. This blocks."""
    record, now = SituationAssembler(results, camera).complete(found), utc_now()
    alerts = AlertStore(results.engine).list_with_orders(camera, now=now)
    return Situation(read_opinions(results, camera, day_obs), alerts, record.judge(now), record.focus)
