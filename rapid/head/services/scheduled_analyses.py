"""Submit the analyses that the files of pipelines schedule: during a night, at its end, and if it changes afterwards."""

import asyncio
import contextlib
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime, timedelta

from rapid.alerts.night_end import find_natural_end, was_ended_by_observers
from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.plugins import ANALYSES, describe_package
from rapid.coordination.requests.errors import QueueFullError
from rapid.coordination.requests.models import PROMPT, RequestSpec
from rapid.coordination.requests.store import AsyncRequestQueue
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.times import tai_to_utc
from rapid.definitions.pipeline.code import make_settings_checksum
from rapid.definitions.pipeline.declarations import ScheduledAnalysis
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.errors import StoreError
from rapid.head.services.protocol import LeaderService, ServiceSettings
from rapid.outside.telemetry.point_files import name_copy_of_analysis
from rapid.stores.alerts.night_state import NightStateStore
from rapid.stores.products.store import ProductsStore, open_products
from rapid.stores.results.due_jobs import DueJobStore
from rapid.stores.results.night import iter_summaries
from rapid.stores.results.scheduled_analyses import SOURCE, AnalysisRun, ScheduledAnalysisStore, make_client_key
from rapid.stores.results.store import ResultsStore

POLL_INTERVAL_S = 2.0

N_NIGHTS = 3
"""Number of the newest nights that are looked at. Calibrations by day can be newer than the last night."""


class AnalysisSchedule:
    """Finds the analyses that are due. The archive of requests says what has run. Its methods block."""

    def __init__(self, results: ResultsStore, camera: Camera, analyses: Sequence[ScheduledAnalysis]) -> None:
        self._results, self._camera, self._analyses = results, camera, analyses
        self._runs = ScheduledAnalysisStore(results.engine)
        self._nights: dict[int, tuple[object, tuple[datetime, datetime] | None, str]] = {}
        """For each night, the state of the store in which it was last read, its span, and the checksum of its exposures."""

    def list_due(self, now: datetime) -> Iterator[RequestSpec]:
        """Yield the requests that are due. Each analysis has one open request for a night at most."""
        name = self._camera.name
        observers = NightStateStore(self._results.engine).current(name)
        unfinished = {mark.day_obs for mark in DueJobStore(self._results.engine).list_due(name) if mark.run == PROMPT}
        for day_obs in self._results.list_days(name)[:N_NIGHTS] if self._analyses else ():
            has_ended = now >= find_natural_end(self._camera, day_obs) or was_ended_by_observers(observers, now=now)
            last_runs = {run.name: run for run in self._runs.list_runs(name, day_obs)}
            for analysis in self._analyses:
                last, is_final = last_runs.get(analysis.name), has_ended and day_obs not in unfinished
                if (last is None or not last.is_open) and (is_final or _has_waited(analysis, last, now)):
                    yield from self._make_request(analysis, day_obs, last, is_final=is_final)

    def list_unfinished(self, now: datetime) -> Iterator[str]:
        """Yield the names of the analyses that are due or running."""
        yield from (str(spec.analysis) for spec in self.list_due(now))
        for day_obs in self._results.list_days(self._camera.name)[:N_NIGHTS] if self._analyses else ():
            yield from (run.name for run in self._runs.list_runs(self._camera.name, day_obs) if run.is_open)

    def remove_superseded(self, products: ProductsStore) -> None:
        """Delete the interim runs that a later one has replaced, with their files."""
        name = self._camera.name
        for day_obs in self._results.list_days(name)[:N_NIGHTS]:
            for run in self._runs.list_superseded(name, day_obs):
                for key in (*run.plots.values(), *run.tables.values(), name_copy_of_analysis(name, run.request_id)):
                    products.delete(key)
                self._runs.forget(name, run)

    def _make_request(
        self, analysis: ScheduledAnalysis, day_obs: int, last: AnalysisRun | None, *, is_final: bool
    ) -> Iterator[RequestSpec]:
        span, exposures = self._read_night(day_obs)
        inputs = make_settings_checksum([exposures, analysis.config, describe_package(ANALYSES, analysis.name)])
        if span is not None and not (last and last.inputs == inputs and last.is_final >= is_final):
            fields = {
                "select": {"time": span},
                "analysis": analysis.name,
                "config": {analysis.name: analysis.config},
                "label": f"night {day_obs}",
                "client_key": make_client_key(day_obs, analysis.name, inputs, is_final=is_final),
            }
            yield RequestSpec.model_validate(fields)

    def _read_night(self, day_obs: int) -> tuple[tuple[datetime, datetime] | None, str]:
        """Return the time from the start of a night's first exposure of the sky to the end of its last, and their checksum."""
        stamp = self._results.night_stamp(self._camera.name, day_obs=day_obs)
        if self._nights.get(day_obs, (None,))[0] != stamp:
            times, versions = [], []
            for summary in iter_summaries(self._results, self._camera.name, day_obs=day_obs):
                if summary.is_sky and (begin := tai_to_utc(summary.metadata.begin)):
                    times += [begin, begin + timedelta(seconds=max(summary.metadata.exposure_time_s or 0.0, 1.0))]
                    metrics = make_settings_checksum(summary.metrics)  # Afterburners and later steps add to a version.
                    versions.append((summary.exposure, summary.pipeline, summary.version, metrics))
            span = (min(times), max(times)) if times else None
            self._nights[day_obs] = stamp, span, make_settings_checksum(sorted(versions))
        return self._nights[day_obs][1:]


def _has_waited(analysis: ScheduledAnalysis, last: AnalysisRun | None, now: datetime) -> bool:
    if analysis.every_s is None:
        return False
    return (
        last is None or (now - datetime.fromtimestamp(last.created_ms / 1000, UTC)).total_seconds() >= analysis.every_s
    )


class ScheduledAnalyses(LeaderService):
    """Leader service that submits the requests of an `AnalysisSchedule`."""

    name = "scheduled analyses"

    @classmethod
    def is_enabled(cls, settings: ServiceSettings) -> bool:
        """Return whether any analysis is scheduled."""
        return settings.analyses is not None and bool(default_pipeline_registry().analyses)

    async def run(self) -> None:
        """Submit the requests that are due until cancelled."""
        schedule = AnalysisSchedule(self._results, self._camera, self._context.registry.analyses)
        queue = AsyncRequestQueue(self._job_queue.connection, self._camera.name)
        assert self._context.settings.analyses is not None  # noqa: S101 - it is enabled
        products = open_products(self._context.settings.analyses.products)
        while True:
            await asyncio.sleep(POLL_INTERVAL_S)
            for spec in await asyncio.to_thread(lambda: list(schedule.list_due(utc_now()))):
                with contextlib.suppress(StoreError):  # The next run tries again.
                    await asyncio.to_thread(schedule.remove_superseded, products)
                with contextlib.suppress(QueueFullError):  # It is still due at the next look.
                    await queue.post(spec, by="schedule", door=SOURCE)
