"""Read nights and exposures: from memory for the current night, otherwise from the results store."""

import asyncio
import gzip
import json
from collections.abc import Iterable
from typing import Any

from payloads.verdict.verdict import Judgement
from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.lru_cache import LruCache
from rapid.coordination.verdicts.decide import Situation
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.definitions.metrics import is_text_metric
from rapid.display.expired_products import prune_exposure
from rapid.display.explanations import explain
from rapid.display.live.camera_view import camera_view
from rapid.display.live.exposure_state import NO_PIPELINE
from rapid.display.live.night import LiveNight
from rapid.display.live.outdated import describe_outdated
from rapid.display.live.reader import EventReader
from rapid.display.live.single_flight import SingleFlightCache
from rapid.display.live.summaries import read_hindsight
from rapid.display.live.twilight import find_sun_crossings
from rapid.display.models import (
    ExposureRow,
    ExposureView,
    MovieView,
    NightCount,
    NightView,
    NowView,
    VerdictView,
)
from rapid.errors import NotFoundError, StoreError
from rapid.judging.hindsight import NO_HINDSIGHT, Hindsight
from rapid.stores.nightlog.night import select_main_pipeline_summaries
from rapid.stores.nightlog.opinions import read_opinions
from rapid.stores.products.naming import night_key
from rapid.stores.results.models import DetectorResult, DetectorState, ExposureSummary, QuarantineRecord
from rapid.stores.results.named_exposures import find_night_of_date

ROWS_PER_YIELD = 10
"""Number of table rows made before yielding to the event loop. They take a few milliseconds."""

MAX_CACHED_NIGHTS = 4
"""Number of cached past nights. Reading a thousand exposures of 205 detectors takes a second."""


class NightArchive:
    """Provides nights and exposures to the pages and the JSON API, from memory or from the results store."""

    def __init__(self, reader: EventReader) -> None:
        self.reader = reader
        self._settings, self._results, self._products = reader.settings, reader.results, reader.products
        self._past_night_rows: LruCache[int, tuple[object, Hindsight, list[ExposureRow]]] = LruCache(MAX_CACHED_NIGHTS)
        self._live_responses, self._past_responses = SingleFlightCache(), SingleFlightCache()
        self.camera = reader.camera
        self.camera_view = camera_view(reader.camera, reader.settings)

    def now(self) -> NowView:
        """Return the current state of the newest exposure."""
        night = self.reader.night
        newest = night.newest
        last = self.reader.last_image
        held_id = last.current_id if last is not None and last.current_id != newest else None
        return NowView(
            as_of=self.reader.last_event_id,
            server_time=utc_now(),
            camera=self.camera.name,
            day_obs=night.day_obs,
            cadence_s=self.reader.cadence_s,
            headline=night.headline,
            problem=night.processing_problem,
            exposure=night.view(newest) if newest is not None else None,
            held=night.view(held_id) if held_id is not None else None,
            last=last,
            sources=self.reader.backend_health,
        )

    async def now_without_expired(self) -> NowView:
        """Return `now` without expired products, which the newest exposure has after a long pause."""
        await self.reader.read_people()
        view = self.now()
        if view.exposure is None:
            return view
        return view.model_copy(update={"exposure": await prune_exposure(self._products, view.exposure)})

    async def exposure_without_expired(self, exposure_id: int) -> ExposureView:
        """Return `exposure` without expired products, and with the reasons why it is outdated."""
        view = await prune_exposure(self._products, await self.exposure(exposure_id))
        return view.model_copy(update={"outdated": await describe_outdated(self.reader, view)})

    async def nights(self) -> list[NightCount]:
        """Return all nights, newest first. The count of the current night includes exposures that have no summary yet."""
        stored_counts = await self.reader.query_results(lambda: self._results.nights(self.camera.name))
        counts = dict(stored_counts)
        night = self.reader.night
        if night.day_obs is not None and night.exposures:
            n_readable = sum(NO_PIPELINE not in live_exposure.batches for live_exposure in night.exposures.values())
            counts[night.day_obs] = max(n_readable, counts.get(night.day_obs, 0))
        return [NightCount(day_obs=day_obs, n_exposures=counts[day_obs]) for day_obs in sorted(counts, reverse=True)]

    async def night(self, day_obs: int) -> NightView:
        """Return a night, newest exposure first; an unknown one is empty."""
        all_days = sorted(count.day_obs for count in await self.nights())
        hindsight, situation = await read_hindsight(self.reader, day_obs), await self._read_situation(day_obs)
        live_night = self.reader.night
        is_live = day_obs == live_night.day_obs
        return NightView(
            as_of=self.reader.last_event_id,
            day_obs=day_obs,
            is_live=is_live,
            is_renewing=day_obs in self.reader.hindsight.renewing,
            previous=max((other_day for other_day in all_days if other_day < day_obs), default=None),
            next=min((other_day for other_day in all_days if other_day > day_obs), default=None),
            twilight=list(find_sun_crossings(day_obs, self.camera.latitude_deg, self.camera.longitude_deg)),
            exposures=await _make_live_rows(live_night)
            if is_live
            else await self._read_past_rows(day_obs, hindsight, situation),
        )

    async def _read_situation(self, day_obs: int) -> Situation:
        """Return the situation of a night. All exposures of a past night are earlier ones."""
        if day_obs == self.reader.night.day_obs:
            await self.reader.read_people()
            return self.reader.night.situation
        return Situation(
            await self.reader.query_results(lambda: read_opinions(self._results, self.camera.name, day_obs))
        )

    async def find_meant_night(self, day: int) -> int | None:
        """Return the night before a day without exposures, if its files have that day's date; otherwise None."""
        if day in {self.reader.night.day_obs, self.camera.day_obs_at(utc_now())}:
            return None

        def find() -> int | None:
            has_exposures = day in self._results.list_days(self.camera.name)
            return None if has_exposures else find_night_of_date(self._results, self.camera.name, day)

        try:
            return await self.reader.query_results(find)
        except StoreError:  # The page reports the outage.
            return None

    async def list_unmeasured_metrics(self, rows: Iterable[ExposureRow]) -> set[str]:
        """Return the statistics that summaries leave out if no detector has a value, such as ``zero_point_mag_median``.

        They are found in the results of one exposure for each pipeline and image type.
        """
        samples = {(row.pipeline, row.image_type): row for row in rows if row.n_finished}.values()

        return {
            f"{name}_{statistic}"
            for row in samples
            for result in await self.results(row.exposure_id, pipeline=row.pipeline)
            for name, value in result.metrics.items()
            if value is None and not is_text_metric(name)
            for statistic in ("median", "scatter")
        }

    async def compressed_night(self, day_obs: int) -> bytes:
        """Return a night as gzipped JSON. Concurrent requests share one computation."""
        live_night = self.reader.night
        if day_obs != live_night.day_obs:
            return await self._past_responses.get(day_obs, lambda: self._compress_night(day_obs))
        hindsight, situation = await read_hindsight(self.reader, day_obs), await self._read_situation(day_obs)
        is_renewing = day_obs in self.reader.hindsight.renewing
        version = (
            id(live_night),
            id(hindsight),
            is_renewing,
            self.reader.last_event_id,
            live_night.available_roles,
            situation,
        )
        return await self._live_responses.get(day_obs, lambda: self._compress_night(day_obs), version=version)

    async def _compress_night(self, day_obs: int) -> bytes:
        view = await self.night(day_obs)
        return await asyncio.to_thread(lambda: gzip.compress(view.model_dump_json().encode(), compresslevel=5))

    async def movie(self, day_obs: int) -> MovieView | None:
        """Return the URL of a night's movie; None if there is none yet, or if it has expired."""
        keys = {
            extension: night_key(self.camera.name, day_obs, run=self._settings.run, kind="movie", extension=extension)
            for extension in ("mp4", "json")
        }
        try:
            metadata = await asyncio.to_thread(self._products.get, keys["json"])
            if not await asyncio.to_thread(self._products.exists, keys["mp4"]):
                return None
            return MovieView(url=f"{self._settings.base_path}/products/{keys['mp4']}", **json.loads(metadata))
        except NotFoundError:
            return None
        except (ValueError, TypeError) as error:
            raise StoreError(f"the metadata of the movie of {day_obs} is invalid: {error}") from error

    async def exposure(self, exposure_id: int) -> ExposureView:
        """Return one exposure.

        Raises
        ------
        NotFoundError
            Raised if the exposure is neither in memory nor in the results store.
        """
        live_night = self.reader.night
        day_obs = exposure_id_to_day_obs(exposure_id)
        # An exposure that is still being processed has no hindsight, and must not wait for the store.
        is_in_progress = exposure_id == live_night.newest and not live_night.exposures[exposure_id].main_batch.summary
        hindsight = live_night.hindsight if is_in_progress else await read_hindsight(self.reader, day_obs)
        situation = live_night.situation if is_in_progress else await self._read_situation(day_obs)
        if exposure_id in live_night.exposures:
            view = live_night.view(exposure_id)
            if view.detectors and all(
                detector_status.metrics
                for detector_status in view.detectors
                if detector_status.state is DetectorState.FINISHED
            ):
                return view
        summaries, results = await self.versions(exposure_id), await self.results(exposure_id)
        night_from_store = LiveNight(self.reader.detector_names, day_obs=day_obs, camera=self.reader.camera)
        night_from_store.hindsight, night_from_store.situation = hindsight, situation
        for summary in summaries:
            night_from_store.put_summary(summary)
        night_from_store.put_results(results)
        if exposure_id in night_from_store.exposures:
            for batch in night_from_store.exposures[exposure_id].batches.values():
                first_result = next((candidate for candidate in results if candidate.pipeline == batch.pipeline), None)
                batch.image_type = batch.image_type if first_result is None else first_result.image_type
            return night_from_store.view(exposure_id)
        if exposure_id in live_night.exposures:
            return live_night.view(exposure_id)
        raise NotFoundError("exposure", exposure_id)

    async def verdict(self, exposure_id: int) -> VerdictView:
        """Return the verdict on an exposure, with explanations of its causes; raises `NotFoundError`."""
        view = await self.exposure(exposure_id)
        summary = next((candidate for candidate in view.summaries if candidate.pipeline == view.row.pipeline), None)
        verdict = self.reader.hindsight.get_cached(view.row.day_obs).revise_one(summary).verdict if summary else None
        return VerdictView(
            exposure_id=exposure_id,
            headline=view.row.headline,
            current=view.row.current,
            verdict=verdict,
            is_renewing=view.row.day_obs in self.reader.hindsight.renewing,
            verdict_at_the_time=summary.verdict if summary else None,
            explanations=explain(verdict, self._settings.troubleshooting) if verdict else [],
        )

    async def read_main_summary(self, exposure_id: int) -> ExposureSummary:
        """Return the summary from which an exposure's current verdict is made; raises `NotFoundError`."""
        view = await self.exposure(exposure_id)
        for summary in view.summaries:
            if summary.pipeline == view.row.pipeline:
                return self.reader.hindsight.get_cached(view.row.day_obs).revise_one(summary)
        raise NotFoundError("summary of exposure", exposure_id)

    async def judgement(self, exposure_id: int) -> Judgement | None:
        """Return the grade of an exposure, or None if it has no verdict yet. Raises `NotFoundError`."""
        grades = await self.read_shown_grades(exposure_id_to_day_obs(exposure_id), [exposure_id])
        return grades[exposure_id]

    async def read_shown_grades(self, day_obs: int, exposure_ids: Iterable[int]) -> dict[int, Judgement | None]:
        """Return the computed grades that the pages show now, without judging anything. Raises `NotFoundError`."""
        hindsight = self.reader.hindsight.get_cached(day_obs)
        if hindsight is NO_HINDSIGHT:
            hindsight = await self.reader.query_results(lambda: self.reader.hindsight.read(day_obs))
        grades = {}
        for exposure_id in exposure_ids:
            versions = [summary for summary in await self.versions(exposure_id) if summary.day_obs == day_obs]
            is_live = day_obs == self.reader.night.day_obs and exposure_id in self.reader.night.exposures
            if not versions and not is_live:
                raise NotFoundError("exposure", exposure_id, owner=f"the night of {day_obs}")
            processed = [summary for summary in versions if summary.imported_from is None]
            shown = hindsight.revise(select_main_pipeline_summaries(reversed(processed or versions)))
            grades[exposure_id] = next((summary.verdict.counted_grade for summary in shown if summary.verdict), None)
        return grades

    async def results(self, exposure_id: int, **selection: Any) -> list[DetectorResult]:
        """Return the stored results of an exposure; ``detector`` or ``pipeline`` selects some of them."""
        return await self.reader.query_results(
            lambda: self._results.results(exposure_id, camera=self.camera.name, run=self._settings.run, **selection)
        )

    async def versions(self, exposure_id: int) -> list[ExposureSummary]:
        """Return every version of every summary of an exposure, newest first."""
        summaries = await self.reader.query_results(
            lambda: self._results.summary_versions(self.camera.name, exposure_id)
        )
        return [summary for summary in summaries if summary.run == self._settings.run]

    async def other_files(self) -> list[QuarantineRecord]:
        """Return files that are not raws of this camera (other cameras', calibrated or coadded images), newest first."""
        return await self.reader.query_results(lambda: self._results.quarantined(self.camera.name, are_errors=False))

    async def _read_past_rows(self, day_obs: int, hindsight: Hindsight, situation: Situation) -> list[ExposureRow]:
        camera, run = self.camera.name, self._settings.run
        night_version = await self.reader.query_results(
            lambda: self._results.night_stamp(camera, day_obs=day_obs, run=run)
        )
        cached = self._past_night_rows.get(day_obs)
        if cached is not None and cached[0] == (night_version, situation) and cached[1] is hindsight:
            return cached[2]
        summaries = await self.reader.read_summaries(day_obs)
        quarantined_raws = await self.reader.query_results(
            lambda: self._results.quarantined(camera, limit=None, day_obs=day_obs, are_errors=True)
        )

        def make_rows() -> list[ExposureRow]:
            night = LiveNight(self.reader.detector_names, day_obs=day_obs, camera=self.reader.camera)
            for summary in summaries:
                night.put_summary(summary)
            night.put_quarantined(quarantined_raws)
            night.hindsight, night.situation = hindsight, situation
            return night.rows()

        rows = await asyncio.to_thread(make_rows)  # This is too slow for the event loop.
        self._past_night_rows[day_obs] = ((night_version, situation), hindsight, rows)
        return rows


async def _make_live_rows(live_night: LiveNight) -> list[ExposureRow]:
    """Make the table rows of the current night, and yield to the event loop after every few.

    This cannot run in a thread, because the event loop modifies the night meanwhile.
    """
    rows = []
    for exposure_id in live_night.newest_first():
        if exposure_id in live_night.exposures:  # unless the next night has started meanwhile
            rows.append(live_night.get_cached_row(exposure_id))
        if len(rows) % ROWS_PER_YIELD == 0:
            await asyncio.sleep(0)
    return rows
