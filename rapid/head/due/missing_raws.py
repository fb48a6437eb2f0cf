"""Search for the raws without which jobs have ended. A raw that is back, as after a share was mounted again, makes its job due."""

from collections import Counter
from functools import lru_cache
from typing import Any

from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.definitions.pipeline.models import base_pipeline_name
from rapid.errors import NotFoundError, StoreError
from rapid.head.due.nights import MAX_NIGHTS
from rapid.head.services.protocol import LeaderContext
from rapid.outside.arrival.listing import ExposureRaws
from rapid.outside.arrival.raw_locator import RawLocator, list_folders
from rapid.stores.results.due_jobs import DueJobStore, DueMark, DueReason, make_mark

MAX_REPEATS = 5
"""Number of times that one leader repeats a job. A worker that lacks a mount does not find what the head finds."""


class MissingRawSearch:
    """The search of one leader. It blocks."""

    def __init__(self, context: LeaderContext) -> None:
        self._context, self._camera = context, context.camera
        self._marks = DueJobStore(context.results.engine)
        self._n_repeats: Counter[tuple[int, str, int | None]] = Counter()

    def search(self) -> None:
        """Mark the jobs whose raws are back as due, and give up those of old nights."""
        marks = self._marks.list_marks(self._camera.name, DueReason.MISSING_RAW)
        if not marks:
            return
        first_night = sorted({mark.day_obs for mark in marks})[-MAX_NIGHTS:][0]
        self._marks.replace([mark.id for mark in marks if mark.day_obs < first_night])

        locator = self._make_locator()
        for mark in sorted(marks, key=lambda mark: mark.exposure, reverse=True):
            job = mark.exposure, mark.pipeline, mark.detector
            if mark.day_obs >= first_night and self._n_repeats[job] < MAX_REPEATS and (uri := _locate(locator, mark)):
                self._n_repeats[job] += 1
                self._mark_as_due(mark, uri)

    def _mark_as_due(self, mark: DueMark, uri: str) -> None:
        camera = self._camera.name
        batch: dict[str, Any] = {"run": mark.run, "exposure": mark.exposure}
        if base := base_pipeline_name(mark.pipeline):
            tried = self._marks.list_marks(camera, DueReason.TRIED, pipeline=mark.pipeline, **batch)
            row = make_mark(camera, DueReason.INPUTS, pipeline=base, **batch)
        else:
            tried = []
            row = make_mark(
                camera, DueReason.REPEAT, pipeline=mark.pipeline, detector=mark.detector, raw_uri=uri, **batch
            )
        self._marks.replace([one.id for one in (mark, *tried)], [row])

    def _make_locator(self) -> RawLocator:
        results, settings = self._context.results, self._context.settings
        if settings.listing is None or list_folders(settings.raws):
            return RawLocator.for_role(self._camera, results, settings.raws)
        list_night = lru_cache(maxsize=1)(settings.listing.night)

        def list_exposure(exposure_id: int) -> ExposureRaws:
            return list_night(exposure_id_to_day_obs(exposure_id)).get(exposure_id, ExposureRaws())

        return RawLocator(self._camera, results, list_exposure=list_exposure)


def _locate(locator: RawLocator, mark: DueMark) -> str | None:
    raw = locator.describe_job(mark.exposure, mark.pipeline, mark.detector or 0, mark.details["raw_uri"])
    try:
        file = locator.locate(raw)
    except (StoreError, NotFoundError):
        return None  # Its store is still away.
    return raw.uri_in(file) if file else None
