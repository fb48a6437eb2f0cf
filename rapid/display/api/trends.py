"""HTTP routes for long-term trends and their alarms. Acknowledging an alarm requires a token."""

import asyncio
from dataclasses import dataclass
from typing import Annotated, Any

from fastapi import APIRouter, Depends, Path, Query
from pydantic import AfterValidator, BaseModel, BeforeValidator, Field

from payloads.trend.models import (
    SKY_IMAGE_TYPE,
    AlarmState,
    AmpDrift,
    CalibBoundary,
    ExclusionEvent,
    NoTrendError,
    SeriesHistory,
    SeriesSummary,
)
from rapid.base.http.access import Author
from rapid.base.runtime.clock import utc_now
from rapid.definitions.exposure.identifier_fields import AS_DETECTOR
from rapid.definitions.exposure.identifier_parsing import find_detector, parse_day
from rapid.definitions.metrics import check_metric
from rapid.definitions.pipeline.store import is_calib_build_pipeline
from rapid.display.api.query_checks import check_detector
from rapid.display.live.reader import EventReader
from rapid.documents import NoExtraFieldsModel
from rapid.errors import BadRequestError
from rapid.job_queue.models import EventKind
from rapid.stores.trends.alarms import MAX_REASON_LENGTH, AlarmStore
from rapid.stores.trends.events import EventStore
from rapid.stores.trends.sky import SkyTrendStore
from rapid.stores.trends.store import TrendStore

AlarmId = Annotated[int, Path(gt=0, le=2**53, description="Alarm id.")]
Metric = Annotated[str, Query(min_length=1, max_length=128, description="Name of the metric, e.g. stdev_e.")]
FirstDay = Annotated[
    int, Field(ge=19900101, le=99991231), BeforeValidator(parse_day), Query(description="First observing day.")
]
LastDay = Annotated[
    int, Field(ge=19900101, le=99991231), BeforeValidator(parse_day), Query(description="Last observing day.")
]


@dataclass(frozen=True)
class TrendSelection:
    """The query parameters that select the exposures of a trend."""

    image_type: Annotated[
        str | None, Query(max_length=32, description="Only this image type, such as bias or science.")
    ] = None
    condition: Annotated[str | None, Query(max_length=128, description='Filter and exposure time: "r_57 4 s".')] = None
    pipeline: Annotated[str | None, Query(max_length=64, description="Only this pipeline; build_bias for masters.")] = (
        None
    )
    first_day: FirstDay = 19900101
    last_day: LastDay = 99991231

    def __post_init__(self) -> None:
        if self.first_day > self.last_day:
            raise BadRequestError("first_day", f"{self.first_day} is after last_day, {self.last_day}")


TrendSelectionQuery = Annotated[TrendSelection, Depends()]


class AlarmsView(BaseModel):
    """Alarms, the newest change first."""

    n_open: int = Field(description="Total number of open alarms.")
    alarms: list[dict[str, Any]] = Field(description="The alarms, each with a `target` and a description in `text`.")


class AcknowledgeRequest(NoExtraFieldsModel):
    """Acknowledgement of an alarm."""

    reason: str = Field(min_length=1, max_length=MAX_REASON_LENGTH, description="Cause of the alarm, or action taken.")


class SeriesSummaryView(SeriesSummary):
    """A series with its length and date range."""

    is_master: bool
    group: str = Field(description="The images in which it is measured, in words.")


class MetricsView(BaseModel):
    """The metrics for which trends are available."""

    camera: str
    series: list[SeriesSummaryView]


class SeriesView(BaseModel):
    """The history of one metric on one detector, with related events."""

    camera: str
    metric: str
    detector: int | None
    detector_name: str
    unit: str
    series: list[SeriesHistory]
    calibs: list[CalibBoundary]
    exclusions: list[ExclusionEvent]
    alarms: list[dict[str, Any]]


class DetectorDrift(BaseModel):
    """The drift of each amplifier of one detector."""

    name: str
    amps: dict[str, AmpDrift]


class DriftMapView(BaseModel):
    """The drift of a metric for every amplifier in the focal plane."""

    camera: str
    metric: str
    image_type: str
    condition: str
    pipeline: str
    unit: str
    first_day: int
    last_day: int
    n_exposures: int
    detectors: dict[int, DetectorDrift]


def trend_routes(reader: EventReader) -> APIRouter:
    """Return the routes below ``/api/trends``."""
    router = APIRouter(tags=["trends"])
    camera, engine = reader.camera, reader.results.engine
    store, alarm_store, event_store = TrendStore(engine), AlarmStore(engine), EventStore(engine)
    sky_store = SkyTrendStore(engine)

    @router.get("/api/trends/metrics", summary="All metrics with trends")
    async def metrics() -> MetricsView:
        """Return every metric with its unit, image type, filter and exposure time, and its days."""

        def read_store() -> list[SeriesSummary]:
            store.update()  # Add the results that were stored since the last query.
            return store.metrics(camera.name) + sky_store.metrics(camera.name)

        views = [
            SeriesSummaryView(**dict(series), group=series.images, is_master=is_calib_build_pipeline(series.pipeline))
            for series in await reader.query_results(read_store)
        ]
        return MetricsView(camera=camera.name, series=views)

    def read_sky_series(metric: str, selection: TrendSelection) -> SeriesView:
        days = {"first_day": selection.first_day, "last_day": selection.last_day}
        histories = sky_store.history(camera.name, metric, condition=selection.condition, **days)
        place = {"camera": camera.name, "detector": None, "detector_name": camera.name}
        events = dict.fromkeys(("calibs", "exclusions", "alarms"), ())
        return SeriesView.model_validate(
            {"metric": histories[0].key.metric, "unit": histories[0].unit, "series": histories, **place, **events}
        )

    @router.get("/api/trends/series", summary="The history of a metric on one detector")
    async def series(
        metric: Metric,
        selection: TrendSelectionQuery,
        detector: Annotated[
            str, Query(max_length=32, description="Number or name: 94, R22_S11. The sky needs none.")
        ] = "",
        amp: Annotated[str | None, Query(max_length=32, description="Only this amp.")] = None,
    ) -> SeriesView:
        """Return the values by amplifier, with calib changes, exclusions and alarms; for the sky, those of whole exposures."""
        if selection.image_type == SKY_IMAGE_TYPE:
            return await reader.query_results(lambda: read_sky_series(metric, selection))
        if not detector:
            raise BadRequestError("detector", "is needed, unless image_type is science")
        try:
            detector_id = find_detector(detector, camera).id
        except ValueError:
            raise NoTrendError("detector", detector, owner=camera.name) from None

        def read_store() -> SeriesView:
            store.update()
            histories = store.history(camera.name, metric, detector=detector_id, amp=amp, **vars(selection))
            events = event_store.events(camera.name, histories)
            return SeriesView(
                camera=camera.name,
                metric=metric,
                detector=detector_id,
                detector_name=camera.by_id[detector_id].name,
                unit=histories[0].unit if histories else "",
                series=histories,
                calibs=events.calibs,
                exclusions=events.exclusions,
                alarms=[alarm.document() for alarm in events.alarms],
            )

        return await reader.query_results(read_store)

    @router.get("/api/trends/map", summary="Drift of a metric over the focal plane")
    async def drift_map(metric: Metric, selection: TrendSelectionQuery) -> DriftMapView:
        """Return first and last level, change and slope of every amp, from the series with the most exposures."""

        def read_store() -> DriftMapView:
            store.update()
            drift = store.drift_map(camera.name, metric, **vars(selection))
            return DriftMapView(
                **drift.key.model_dump(exclude={"run"}),
                unit=drift.unit,
                first_day=drift.first_day,
                last_day=drift.last_day,
                n_exposures=drift.n_exposures,
                detectors={
                    detector_id: DetectorDrift(name=drift.names[detector_id], amps=amps)
                    for detector_id, amps in drift.amps.items()
                },
            )

        return await reader.query_results(read_store)

    @router.get("/api/trends/alarms", summary="Alarms about changes in a trend")
    async def alarms(
        state: Annotated[AlarmState | None, Query(description="Only alarms in this state; default: all.")] = None,
        metric: Annotated[
            str | None, Query(max_length=128), AfterValidator(lambda name: name and check_metric(name))
        ] = None,
        detector: Annotated[int | None, Query(ge=0, le=100_000), AS_DETECTOR] = None,
        before: Annotated[int | None, Query(gt=0, le=2**53, description="Only alarms with a smaller id.")] = None,
        limit: Annotated[int, Query(ge=1, le=5000)] = 500,
    ) -> AlarmsView:
        """Return alarms with the date, size and significance of the change, the newest change first."""
        check_detector(camera, detector)

        def read_store() -> AlarmsView:
            matching_alarms = alarm_store.alarms(
                camera.name, state=state, metric=metric, detector=detector, before=before, limit=limit
            )
            return AlarmsView(
                n_open=alarm_store.n_open(camera.name), alarms=[alarm.document() for alarm in matching_alarms]
            )

        return await reader.query_results(read_store)

    @router.get("/api/trends/alarms/{alarm_id}", summary="One alarm")
    async def alarm(alarm_id: AlarmId) -> dict[str, Any]:
        """Return one alarm in any state."""
        return (await reader.query_results(lambda: alarm_store.get(camera.name, alarm_id))).document()

    @router.post("/api/trends/alarms/{alarm_id}/acknowledge", summary="Acknowledge an alarm")
    async def acknowledge(alarm_id: AlarmId, request: AcknowledgeRequest, user: Author) -> dict[str, Any]:
        """Acknowledge an alarm. This closes it, and records the user and the reason."""
        acknowledged_alarm = await asyncio.to_thread(
            alarm_store.acknowledge, camera.name, alarm_id, by=user.name, reason=request.reason, now=utc_now()
        )
        await reader.announce(EventKind.LOG_CHANGED, "log", {"what": "trends"})
        return acknowledged_alarm.document()

    return router
