"""Assemble and run the publish role, and publish past nights."""

import asyncio
from collections.abc import Awaitable, Callable, Coroutine, Iterator
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any

from rapid.base.runtime.outage import Outage
from rapid.base.runtime.plugins import DESTINATIONS, list_entry_points
from rapid.base.runtime.tasks import background_tasks
from rapid.config import reveal_secret
from rapid.coordination.control.store import AsyncControlStore
from rapid.definitions.camera.models import Camera
from rapid.definitions.duties import Duty
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.errors import ConfigurationError, RapidError
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.leadership import Leadership
from rapid.job_queue.models import BatchKey, EventKind
from rapid.publish.delivery import ResultsDestination, close_destination, offer_night
from rapid.publish.metrics import PublishMetrics
from rapid.publish.outbox import Outbox
from rapid.publish.pointing_offsets import PointingOffsetFiles
from rapid.publish.role import LEASE_S
from rapid.publish.rubintv.bucket_copy import BucketCopy
from rapid.publish.rubintv.channels import load_catalogue
from rapid.publish.rubintv.publisher import BucketDestination, RubinTVPublisher
from rapid.stores.alerts.silences import SilenceStore
from rapid.stores.products.s3 import client_for, is_s3_uri, parse_store_url
from rapid.stores.products.store import open_products
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore, open_results
from rapid.system.camera import load_and_register_camera
from rapid.system.publish_parts import REAL_PARTS, PublishParts
from rapid.system.role_settings import has_destinations
from rapid.system.settings import RoleSettings
from rapid.system.starting import (
    StartingRole,
    open_results_with_retries,
    open_role,
    open_with_retries,
    stop_on_signals,
)
from rapid.system.store_probes import make_results_probe

if TYPE_CHECKING:
    from rapid.publish.active_optics import ActiveOpticsDestination

NIGHT_PAGE = "/night?day_obs={day_obs}"


class _WitnessDetector:
    """Tracks the *witness detector*: the one that RubinTV shows in detail.

    The camera defines a default, which RubinTV's admin page can override.
    """

    def __init__(self, default: int) -> None:
        self.detector = default
        self._default = default

    def __call__(self) -> int:
        return self.detector

    async def follow(self, store: AsyncControlStore) -> None:
        """Update the detector whenever the control state (the operators' run-time settings) changes, until cancelled."""
        version = 0
        document = None
        outage = Outage("the witness detector cannot be read from the control state", errors=RapidError)
        while True:
            async with outage:
                document = await (store.read() if document is None else store.wait(version, 60.0))
                if document is not None:
                    version = document.version
                    selected = document.state.witness_detector
                    self.detector = self._default if selected is None else selected


def _make_rubintv(
    settings: RoleSettings,
    camera: Camera,
    results: ResultsStore,
    metrics: PublishMetrics,
    witness: "_WitnessDetector",
    leadership: Leadership | None = None,
    parts: PublishParts = REAL_PARTS,
) -> tuple[RubinTVPublisher | None, Outbox | None]:
    if not settings.publish_rubintv:
        return None, None
    bucket = open_products(settings.publish_rubintv)
    may_send = (lambda: True) if leadership is None else leadership.is_held
    max_age_s = settings.publish_max_age_s
    outbox = parts.make_bucket_outbox(
        BucketDestination(bucket), max_age_s=max_age_s, metrics=metrics, may_send=may_send
    )
    links = {}
    if settings.publish_display_url:
        links["This night on our own display"] = settings.publish_display_url.rstrip("/") + NIGHT_PAGE
    publisher = RubinTVPublisher(
        load_catalogue(camera.name, settings.publish_channels),
        camera,
        results,
        open_products(settings.products),
        bucket,
        outbox,
        witness=witness,
        links=links,
        rubintv_version=settings.publish_rubintv_version,
    )
    return publisher, outbox


def _make_destinations(
    settings: RoleSettings, camera: Camera, results: ResultsStore, parts: PublishParts = REAL_PARTS
) -> Iterator[ResultsDestination]:
    """Yield the configured destinations of results, other than RubinTV."""
    from rapid.publish.metric_stores.destination import MetricDestination
    from rapid.system.metric_sinks import open_sinks

    if settings.publish_consdb:
        yield _make_consdb(settings, camera)
    if settings.publish_pointing:
        yield PointingOffsetFiles(settings.publish_pointing)
    if settings.publish_butler:
        yield _make_butler(settings, camera, results)
    if settings.publish_aos:
        yield _make_active_optics(settings, camera, parts)
    yield from map(MetricDestination, open_sinks(settings).values())
    if settings.has_duty(Duty.METRICS):
        for name in list_entry_points(DESTINATIONS):
            with suppress(ConfigurationError):  # It is among the findings, and the other destinations go on.
                yield parts.make_plugin(name)


def _make_bucket_copies(settings: RoleSettings, first_outbox: Outbox | None, **outbox: Any) -> list[BucketCopy]:
    """Return the copy of RubinTV's bucket in a list, if both buckets are set."""
    if first_outbox is None or not settings.publish_rubintv_copy:
        return []
    first, second = open_products(settings.publish_rubintv), open_products(settings.publish_rubintv_copy)
    if is_s3_uri(settings.publish_rubintv_copy):
        try:
            client_for(parse_store_url(settings.publish_rubintv_copy))
        except ConfigurationError as error:
            raise ConfigurationError("publish_rubintv_copy", error.reason) from error
    return [BucketCopy(first_outbox, first, second, max_age_s=settings.publish_max_age_s, **outbox)]


def _make_consdb(settings: RoleSettings, camera: Camera) -> ResultsDestination:
    """Return the ConsDB destination. Raise `ConfigurationError` if ConsDB does not know the camera."""
    from rapid.publish.consdb import ConsDBClient

    instrument = load_catalogue(camera.name, settings.publish_channels).consdb
    if not instrument:
        reason = f"ConsDB has no instrument for {camera.name}; name one in the file RAPID_PUBLISH_CHANNELS"
        raise ConfigurationError("publish_consdb", reason)
    token = settings.publish_consdb_token
    secret = reveal_secret(token)
    products = open_products(settings.products)
    return ConsDBClient(settings.publish_consdb, token=secret, instrument=instrument, products=products)


def _make_butler(settings: RoleSettings, camera: Camera, results: ResultsStore) -> ResultsDestination:
    """Return the Butler destination. Raise `ConfigurationError` if the Butler is not installed."""
    from rapid.outside.butler.lazy_import import daf_butler
    from rapid.outside.butler.repository import RepositorySettings, open_repository
    from rapid.publish.butler import ButlerDestination

    daf_butler()  # raises `ConfigurationError` if the Butler is not installed
    repository_settings = RepositorySettings(
        root=settings.publish_butler,
        database=settings.butler_db,
        schema=settings.butler_schema,
        class_name=settings.butler_instrument,
    )
    return ButlerDestination(
        lambda: open_repository(repository_settings, camera),
        results,
        open_products(settings.products),
        settings.calibs,
        root=settings.publish_butler,
    )


def _make_active_optics(
    settings: RoleSettings, camera: Camera, parts: PublishParts = REAL_PARTS
) -> "ActiveOpticsDestination":
    """Return the Butler repository from which the active optics system (MTAOS) reads; the Butler must be installed."""
    chain = settings.publish_aos_chain or f"{camera.name}/runs/quickLook"
    return parts.make_active_optics(
        settings.publish_aos, chain, open_products(settings.products), set_point=settings.publish_aos_set_point
    )


def _watch_wavefront_requests(
    settings: RoleSettings,
    destinations: list[ResultsDestination],
    job_queue: AsyncJobQueue,
    camera: Camera,
    leadership: Leadership,
) -> list[Coroutine[Any, Any, None]]:
    """Return the task that answers overdue requests of the active optics, in a list, if that is a destination."""
    if not settings.publish_aos:
        return []
    from rapid.publish.active_optics import ActiveOpticsDestination
    from rapid.publish.active_optics_requests import RequestDeadlines

    return [
        RequestDeadlines(destination, job_queue, camera, may_send=leadership.is_held).run()
        for destination in destinations
        if isinstance(destination, ActiveOpticsDestination)
    ]


async def stand_in_for_publisher(settings: RoleSettings, job_queue: AsyncJobQueue, camera: Camera) -> None:
    """Answer overdue requests of the active optics whenever no publisher is active, until cancelled."""
    from rapid.publish.active_optics_requests import RequestDeadlines

    destination = await asyncio.to_thread(_make_active_optics, settings, camera)
    try:
        await RequestDeadlines(destination, job_queue, camera, may_send=None).run()
    finally:
        await close_destination(destination)


async def _expire_butler_outputs(
    settings: RoleSettings, results: ResultsStore, camera: Camera, leadership: Leadership
) -> None:
    """Remove our expired Butler datasets until cancelled; return at once if they have no retention period."""
    if settings.keep_butler_outputs_days is None:
        return
    from rapid.publish.butler_expiry import ButlerExpiry
    from rapid.system.retention import make_cleanup, survey_butler_outputs

    cleanup = make_cleanup(settings, camera, results)
    survey = partial(survey_butler_outputs, settings, cleanup, results)
    await ButlerExpiry(cleanup, results, survey, may_delete=leadership.is_held).run()


async def _follow_exposure_log(
    settings: RoleSettings,
    job_queue: AsyncJobQueue,
    results: ResultsStore,
    camera: Camera,
    leadership: Leadership,
) -> None:
    """Copy the observatory's exposure log to the summaries until cancelled; return at once if none is configured."""
    if not settings.exposure_log:
        return
    from rapid.job_queue.verdicts import make_revision_data
    from rapid.publish.exposure_log import ExposureLog

    async def announce(summary: ExposureSummary) -> None:
        key = BatchKey(run=summary.run, exposure_id=summary.exposure, pipeline=summary.pipeline)
        await job_queue.publish(EventKind.PRODUCTS_ADDED, batch=key, data=make_revision_data(summary))

    await ExposureLog(settings.exposure_log, results, camera=camera.name).run(announce, leadership.is_held)


async def _follow_butler_calibs(
    settings: RoleSettings,
    job_queue: AsyncJobQueue,
    results: ResultsStore,
    camera: Camera,
    leadership: Leadership,
    metrics: PublishMetrics,
) -> None:
    """Import newly certified calibs until cancelled; return at once if no repository is configured."""
    if not settings.import_calibs:
        return
    from rapid.outside.butler.calib_import import CalibFollower
    from rapid.publish.calib_updates import follow_calibs
    from rapid.stores.calibs.store import CalibStore

    collection = settings.import_calibs_collection or f"{camera.name}/calib"
    store = CalibStore(settings.calibs, results)
    follower = CalibFollower(settings.import_calibs, collection, camera, store, results)
    await follow_calibs(follower, job_queue, metrics, is_active=leadership.is_held)


def _make_max_age_options(settings: RoleSettings) -> dict[str, Any]:
    """Return the maximum age of undelivered results, if the user has set one. By default they wait indefinitely."""
    max_age_s = settings.publish_max_age_s
    return {} if max_age_s == RoleSettings.model_fields["publish_max_age_s"].default else {"max_age_s": max_age_s}


async def run_publish(
    settings: RoleSettings, stop: asyncio.Event | None = None, *, parts: PublishParts = REAL_PARTS
) -> None:
    """Run the publish role."""
    from rapid.system.alerts import make_outage_alerts

    stop = stop or stop_on_signals()
    if not (has_destinations(settings) or settings.shadow):  # in shadow mode, the role waits for its duties
        raise ConfigurationError(
            "publish_rubintv", "there is no destination: give --rubintv, --consdb or --butler, or set a metric sink"
        )
    async with open_role(settings, stop, "publish") as role:
        leadership = Leadership(role.job_queue, settings.process_name("publish"), role="publish", ttl_s=LEASE_S)
        outage_alerts = make_outage_alerts(settings, role.job_queue.instrument, is_on_duty=leadership.may_be_leader)
        async with background_tasks(outage_alerts.run()):
            with await open_results_with_retries(settings, stop) as results:
                outage_alerts.silence_store = SilenceStore(results.engine)
                await _run_publisher(settings, stop, role, results, leadership, parts)


async def _run_publisher(
    settings: RoleSettings,
    stop: asyncio.Event,
    role: StartingRole,
    results: ResultsStore,
    leadership: Leadership,
    parts: PublishParts,
) -> None:
    from rapid.base.runtime.served_metrics import get_served_metrics
    from rapid.system.alerts import make_alert_senders
    from rapid.system.mount_motion import make_mount_motion

    camera = load_and_register_camera(settings.camera)
    metrics = get_served_metrics(PublishMetrics)
    witness = _WitnessDetector(camera.witness_detector)
    job_queue = role.job_queue
    await open_with_retries(job_queue.wait_until_usable, stop)
    rubintv, outbox = _make_rubintv(settings, camera, results, metrics, witness, leadership, parts)
    deliver = partial(
        parts.make_delivery,
        results=results,
        camera=camera.name,
        n_nights=settings.publish_nights,
        metrics=metrics,
        may_send=leadership.is_held,
    )
    destinations = list(_make_destinations(settings, camera, results, parts))
    deliveries = [
        *(deliver(destination, **_make_max_age_options(settings)) for destination in destinations),
        *map(deliver, make_mount_motion(settings, job_queue, results, camera=camera.name)),
    ]
    copies = _make_bucket_copies(settings, outbox, metrics=metrics, may_send=leadership.is_held)
    alert_senders = make_alert_senders(settings, results, camera=camera.name, may_send=leadership.is_held)
    alert_senders = alert_senders if settings.has_duty(Duty.ALERTS) else []
    publisher = parts.make_publisher(
        settings.process_name("publish"),
        job_queue,
        results,
        camera=camera.name,
        rubintv=rubintv,
        outbox=outbox,
        sinks=(*deliveries, *copies, *alert_senders),
        n_nights=settings.publish_nights,
        report_s=settings.publish_report_interval_s,
        cluster_s=1.0 if settings.publish_cluster and rubintv is not None else None,
        drain_s=settings.publish_drain_s,
        metrics=metrics,
        lead=leadership,
    )
    if rubintv is not None:
        rubintv.on_published = publisher.record_published
        rubintv.on_row = publisher.record_row
    for delivery in deliveries:
        delivery.on_row = publisher.record_row
    control = AsyncControlStore(job_queue.connection, camera, default_pipeline_registry())
    request_deadlines = _watch_wavefront_requests(settings, destinations, job_queue, camera, leadership)
    exposure_log = _follow_exposure_log(settings, job_queue, results, camera, leadership)
    expiry = _expire_butler_outputs(settings, results, camera, leadership)
    calibs = _follow_butler_calibs(settings, job_queue, results, camera, leadership, metrics)
    async with background_tasks(witness.follow(control), exposure_log, expiry, calibs, *request_deadlines):
        role.attach(publisher.ready, probes=[make_results_probe(results)])
        await publisher.run(stop)


async def publish_nights(
    settings: RoleSettings, days: list[int], *, timeout_s: float, with_consdb: bool = False
) -> dict[str, object]:
    """Publish past nights to RubinTV's bucket, and optionally to ConsDB, and return. This needs no Redis.

    Raises
    ------
    ConfigurationError
        Raised if there is no destination.
    """
    if not settings.has_duty(duty := Duty.CONSDB if with_consdb else Duty.RUBINTV):
        raise ConfigurationError("shadow", f"nothing is published in shadow mode; add `{duty}` to RAPID_DUTIES")
    camera = load_and_register_camera(settings.camera)
    results = await asyncio.to_thread(open_results, settings.results)
    try:
        senders: list[tuple[Outbox, Callable[..., Awaitable[list[ExposureSummary]]]]] = []
        witness = _WitnessDetector(camera.witness_detector)
        rubintv, bucket_outbox = _make_rubintv(settings, camera, results, PublishMetrics(), witness)
        if rubintv is not None and bucket_outbox is not None:
            senders.append((bucket_outbox, partial(_offer_night_to_rubintv, rubintv, results)))
        if with_consdb:
            consdb = _make_consdb(settings, camera)
            consdb_outbox = Outbox(consdb, **consdb.outbox)
            senders.append((consdb_outbox, partial(offer_night, consdb_outbox, consdb, results, camera=camera.name)))
        if not senders:
            raise ConfigurationError("publish_rubintv", "no bucket is set: give --rubintv")
        stop = asyncio.Event()
        copies = _make_bucket_copies(settings, bucket_outbox)
        queues: list[Outbox | BucketCopy] = [*(outbox for outbox, _ in senders), *copies]
        send_tasks = [asyncio.create_task(queue.run(stop)) for queue in queues]
        n_exposures = {}
        try:
            for day_obs in days:
                for _, offer in senders:
                    n_exposures[str(day_obs)] = len({summary.exposure for summary in await offer(day_obs=day_obs)})
                await asyncio.gather(*(outbox.drain(timeout_s) for outbox, _ in senders))
            await asyncio.gather(*(copy.drain(timeout_s) for copy in copies))
        finally:
            stop.set()
            await asyncio.gather(*send_tasks)
        return {"nights": n_exposures, **_summarise_outboxes(queues)}
    finally:
        results.close()


async def _offer_night_to_rubintv(
    rubintv: RubinTVPublisher, results: ResultsStore, *, day_obs: int
) -> list[ExposureSummary]:
    """Queue the parts of a night that the bucket lacks, and return the night's summaries."""
    rubintv.set_known_objects(await asyncio.to_thread(rubintv.list_objects, day_obs))
    summaries = await asyncio.to_thread(results.summaries, rubintv.camera.name, day_obs=day_obs, limit=None)
    for summary in summaries:
        rubintv.put(summary, day_obs=day_obs)
    rubintv.offer_report(day_obs, is_over=True, last_frame=await asyncio.to_thread(rubintv.last_frame, day_obs))
    return summaries


def _summarise_outboxes(outboxes: list[Outbox | BucketCopy]) -> dict[str, object]:
    """Return the total numbers of sent, waiting and failed (``n_dead``) messages, and the errors."""
    statuses = [outbox.status for outbox in outboxes]
    return {
        "is_complete": not any(status.n_waiting or status.n_dead for status in statuses),
        "error": next((status.error for status in statuses if status.error), None),
        "n_waiting": sum(status.n_waiting for status in statuses),
        "n_sent": sum(status.n_sent for status in statuses),
        "n_dead": sum(status.n_dead for status in statuses),
        "dead": [message.model_dump(mode="json") for status in statuses for message in status.dead],
    }
