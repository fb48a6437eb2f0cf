"""HTTP routes for alerts, silences and the night's state (observing, paused or ended). Changes require an access token."""

import asyncio
from datetime import timedelta
from typing import Annotated

from fastapi import APIRouter, Path, Query
from pydantic import BaseModel, Field

from payloads.verdict.current import ActionState
from rapid.alerts.exposures import AlertExposure
from rapid.base.http.access import Author
from rapid.base.runtime.clock import utc_now
from rapid.coordination.verdicts.moves import acknowledge_moves
from rapid.display.api.routes import DayObs, ExposureId
from rapid.display.expired_products import find_expired
from rapid.display.live.archive import NightArchive
from rapid.display.live.reader import EventReader
from rapid.documents import NoExtraFieldsModel, from_attributes
from rapid.errors import NotFoundError
from rapid.job_queue.models import EventKind
from rapid.stores.alerts.models import Alert, Order, Silence
from rapid.stores.alerts.night_state import MAX_REASON_LENGTH, NightState, NightStateChange, NightStateStore
from rapid.stores.alerts.silences import MAX_DURATION, SilenceStore
from rapid.stores.alerts.store import AlertStore

AlertId = Annotated[int, Path(gt=0, le=2**53, description="Alert id.")]


class AlertList(BaseModel):
    """Alerts, newest first."""

    alerts: list[Alert]
    n_open: int = Field(description="Number of these alerts that are firing.")


class AlertMosaic(BaseModel):
    """The mosaic of the exposure that an alert refers to."""

    picture: str | None = Field(
        description="Product key of the focal-plane mosaic, served under /products, or null if there is none."
    )


class SilenceRequest(NoExtraFieldsModel):
    """A request to silence an alert."""

    duration_s: float = Field(ge=1, le=MAX_DURATION.total_seconds(), description="Duration in seconds.")
    reason: str = Field(min_length=1, max_length=MAX_REASON_LENGTH, pattern=r"^[^\x00]*$")


class SilenceList(BaseModel):
    """Silences, in descending order of their end time."""

    silences: list[Silence]


class NightStateRequest(NoExtraFieldsModel):
    """A request to set the state of the night."""

    state: NightState
    reason: str = Field(default="", max_length=MAX_REASON_LENGTH, pattern=r"^[^\x00]*$")


def _make_alert_list(alerts: list[Alert]) -> AlertList:
    """Return a list of alerts, with the number of those that are firing."""
    return AlertList(alerts=[alert.as_shown() for alert in alerts], n_open=sum(alert.is_open for alert in alerts))


def alert_routes(archive: NightArchive) -> APIRouter:
    """Return the routes of the alerts, their silences and the state of the night."""
    router, reader = APIRouter(tags=["alerts"]), archive.reader
    camera, results, alert_store = reader.camera, reader.results, AlertStore(reader.results.engine)

    @router.get("/api/alerts", summary="The firing alerts")
    async def list_firing_alerts() -> AlertList:
        """Return the alerts that the alert bar on every page shows."""
        return _make_alert_list(await reader.query_results(lambda: alert_store.list_firing(camera.name, now=utc_now())))

    @router.get("/api/nights/{day_obs}/alerts", summary="All alerts of a night")
    async def list_night_alerts(
        day_obs: DayObs,
        before: Annotated[
            int | None, Query(gt=0, lt=2**63, description="Only alerts with a smaller id, for paging.")
        ] = None,
    ) -> AlertList:
        """Return the alerts that were firing at some time during the observing day."""
        return _make_alert_list(
            await reader.query_results(lambda: alert_store.of_night(camera, day_obs, before=before))
        )

    @router.get("/api/exposures/{exposure_id}/alerts", summary="The alerts of an exposure")
    async def list_exposure_alerts(exposure_id: ExposureId) -> AlertList:
        """Return the alerts that an exposure raised, or that were firing while it was taken or processed."""
        summary = await reader.query_results(lambda: results.latest_summary(camera.name, exposure_id))
        if summary is None:
            return _make_alert_list([])
        alerts = await reader.query_results(lambda: alert_store.of_night(camera, summary.day_obs))
        return _make_alert_list(list(filter(AlertExposure.from_summary(summary).is_affected_by, alerts)))

    @router.get("/api/exposures/{exposure_id}/acknowledged", summary="The acknowledged actions of an exposure")
    async def list_acknowledged_actions(exposure_id: ExposureId) -> list[Order]:
        """Return the actions of an exposure that must not be offered, because an acknowledged one replaces them."""
        try:
            current = (await archive.exposure(exposure_id)).row.current
        except NotFoundError:
            return []
        acknowledged = (action for action in current.actions if action.state is ActionState.ACKNOWLEDGED)
        return [from_attributes(Order, action) for action in acknowledged]

    @router.post("/api/exposures/{exposure_id}/acknowledged", status_code=204, summary="Acknowledge an exposure's move")
    async def acknowledge_exposure(exposure_id: ExposureId, user: Author) -> None:
        """Record that somebody carries out the move that an exposure orders, also if it has raised no alert."""
        summary = await archive.read_main_summary(exposure_id)
        for alert in await asyncio.to_thread(acknowledge_moves, results, camera, summary, by=user.name):
            await reader.announce(EventKind.ALERT_CHANGED, "alerts", alert.to_event("seen"))

    @router.get("/api/alerts/{alert_id}", summary="One alert")
    async def get_alert(alert_id: AlertId) -> Alert:
        """Return an alert with the measurements that raised it."""
        return await reader.query_results(lambda: alert_store.get(camera.name, alert_id).as_shown())

    @router.get("/api/alerts/{alert_id}/picture", summary="The mosaic of an alert's exposure")
    async def get_alert_mosaic(alert_id: AlertId) -> AlertMosaic:
        """Return the product key of the mosaic of the newest exposure that shows the alert's problem."""
        alert_condition = (await get_alert(alert_id)).problem
        exposure_id = alert_condition.exposure_id or 0
        summary = await reader.query_results(lambda: results.latest_summary(camera.name, exposure_id))
        key = summary.products.get("mosaic") if summary else None
        return AlertMosaic(picture=None if await find_expired(reader.products, [key]) else key)

    @router.post("/api/alerts/{alert_id}/acknowledge", summary="Acknowledge an alert")
    @router.post("/api/alerts/{alert_id}/seen", summary="Alias of acknowledge")
    async def acknowledge_alert(alert_id: AlertId, user: Author) -> Alert:
        """Acknowledge an alert. Browsers stop sounding it and it is not escalated, but it fires until it is resolved."""
        alert = await asyncio.to_thread(alert_store.acknowledge, camera.name, alert_id, by=user.name, now=utc_now())
        event_data = alert.to_event("seen")  # "seen" is the event stream's spelling of "acknowledged"
        await reader.announce(EventKind.ALERT_CHANGED, "alerts", event_data)
        return alert

    router.include_router(_silence_routes(reader))
    router.include_router(_night_state_routes(reader))
    return router


def _silence_routes(reader: EventReader) -> APIRouter:
    router, camera = APIRouter(), reader.camera.name
    alert_store, silence_store = AlertStore(reader.results.engine), SilenceStore(reader.results.engine)

    @router.get("/api/silences", summary="The active silences")
    async def active_silences() -> SilenceList:
        """Return the silences that have not ended."""
        return SilenceList(silences=await reader.query_results(lambda: silence_store.list_since(camera, utc_now())))

    @router.post("/api/alerts/{alert_id}/silence", summary="Silence an alert")
    async def add_silence(alert_id: AlertId, body: SilenceRequest, user: Author) -> Silence:
        """Stop the notifications of this alert, and of later alerts about the same problem, for a time."""
        alert = await asyncio.to_thread(alert_store.get, camera, alert_id)
        alert_condition = alert.problem
        silence = await asyncio.to_thread(
            silence_store.add,
            camera,
            alert_condition.key,
            duration=timedelta(seconds=body.duration_s),
            by=user.name,
            reason=body.reason,
            now=utc_now(),
        )
        await reader.announce(EventKind.ALERT_CHANGED, "alerts", silence.to_event())
        return silence

    @router.delete("/api/silences/{silence_id}", summary="End a silence")
    async def expire_silence(silence_id: Annotated[int, Path(gt=0, le=2**53)], _: Author) -> Silence:
        """End a silence now. Receivers are notified of the suppressed alerts that are still firing."""
        silence = await asyncio.to_thread(silence_store.expire, camera, silence_id, now=utc_now())
        await reader.announce(EventKind.ALERT_CHANGED, "alerts", silence.to_event())
        return silence

    return router


def _night_state_routes(reader: EventReader) -> APIRouter:
    router, camera, night_state_store = APIRouter(), reader.camera.name, NightStateStore(reader.results.engine)

    @router.get("/api/night-state", summary="Whether the night is observing, paused or ended")
    async def night_state() -> NightStateChange:
        """Return the state, with who set it and why."""
        return await reader.query_results(lambda: night_state_store.current(camera))

    @router.put("/api/night-state", summary="Pause, end or resume the night")
    async def set_night_state(body: NightStateRequest, user: Author) -> NightStateChange:
        """Set the state. A lack of new images raises an alert only in the state ``observing``.

        Every on-sky exposure sets the state back to ``observing``.
        """
        change = NightStateChange(state=body.state, reason=body.reason, by=user.name, at=utc_now())
        await asyncio.to_thread(night_state_store.put, camera, change)
        await reader.announce(EventKind.ALERT_CHANGED, "alerts", change.to_event())
        return change

    return router
