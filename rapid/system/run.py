"""Assemble one role (head, worker, gather or display) and run it until it is stopped. Each pod runs one role.

Each role imports only the modules that it needs. A worker that does not import those of the head, the gather and the
display restarts in half the time.
"""

import asyncio
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from rapid.base.runtime.tasks import background_tasks, run_unless_set
from rapid.config import reveal_secret
from rapid.coordination.health.reports import LAST_PUBLISHER, delete_reports
from rapid.coordination.raw_sources import find_location
from rapid.definitions.camera.models import Camera
from rapid.definitions.duties import Duty
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.definitions.sky_folder import GAIA_FOLDER
from rapid.display.settings import DisplaySettings
from rapid.documents import from_attributes
from rapid.errors import ConfigurationError, Store
from rapid.job_queue.address_watch import watch_address
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.models import WorkerSpec
from rapid.stores.results.store import ResultsStore
from rapid.system.adapters import LeadingHead, RoleContext
from rapid.system.adapters.running import make_tasks
from rapid.system.adapters.selection import are_all_plots_read, has_destinations, list_output_folders, select_adapters
from rapid.system.camera import load_and_register_camera
from rapid.system.limit_files import check_requirements, check_thresholds
from rapid.system.settings import RoleSettings
from rapid.system.starting import StartingRole, open_results_with_retries, open_role, open_with_retries, stop_on_signals
from rapid.system.store_probes import make_file_probes, make_location_probe, make_results_probe
from rapid.system.supervisor_pipe import is_supervised

if TYPE_CHECKING:
    from fastapi import APIRouter

    from rapid.base.http.access import Access
    from rapid.head.raw_index import RawIndex
    from rapid.outside.arrival.models import ProcessedRawsFinder
    from rapid.outside.arrival.source import RawSource
    from rapid.outside.gaia.cache import GaiaCache
    from rapid.stores.retention.cleanup import Cleanup

OUTAGE_PAGE_AFTER_S = 3.0
"""Time after which a display that cannot open its results store serves a page about that."""

GATHER_STOP_TIMEOUT_S = 40.0
"""Time after which a gather that was told to stop exits without finishing its summaries. Another gather makes them."""


def _choose_oldest_night(settings: RoleSettings, camera: Camera, enqueued_raws: "RawIndex") -> Callable[[], int] | None:
    """Return a function that gives the oldest night to watch; None for all nights. This blocks on the database."""
    from rapid.outside.arrival.recent_nights import follow_current_night

    night = settings.oldest_night
    if night == "current":
        return follow_current_night(camera, enqueued_raws.list_enqueued_in_night)
    return None if night is None else lambda: night


def _open_source(
    settings: RoleSettings,
    camera: Camera,
    enqueued_raws: "RawIndex",
    get_oldest_night: Callable[[], int] | None,
) -> "RawSource":
    """Return the source of raws: directories, buckets, or one that a package has registered."""
    from rapid.outside.arrival.recent_nights import skip_older
    from rapid.outside.arrival.shared_headers import EXPOSURE_KEYS
    from rapid.outside.arrival.source import open_source

    find_processed: ProcessedRawsFinder = enqueued_raws.find_processed
    if get_oldest_night:
        find_processed = skip_older(find_processed, camera, get_oldest_night)
    if location := find_location(settings.raws, camera, settings.adapter_settings):
        # This connection is closed when the process ends.
        return location.open_source(AsyncJobQueue(settings.redis_url, camera.name, outage_s=settings.outage_s))
    return open_source(
        settings.raws,
        camera=camera,
        find_processed=find_processed,
        excluded_folders=list_output_folders(settings),
        get_oldest_night=get_oldest_night,
        read_enqueued_raws=enqueued_raws.list_enqueued_in_night,
        reads_ends_only=True,
        shares_headers=default_pipeline_registry().find_routing_keys(camera.name) <= EXPOSURE_KEYS,
    )


async def _run_adapters_in_head(
    settings: RoleSettings, camera: Camera, results: ResultsStore, job_queue: AsyncJobQueue
) -> None:
    """Run the adapters for one term of leadership; return if one of them ends it."""
    has_resigned = asyncio.Event()
    context = LeadingHead(camera, results, job_queue, has_resigned.set)
    async with background_tasks(*make_tasks(select_adapters(settings), lambda adapter: adapter.run_in_head(context))):
        await has_resigned.wait()


def _make_cleanup(settings: RoleSettings, camera: Camera, results: ResultsStore) -> "Cleanup":
    from rapid.system.retention import make_cleanup  # imported late, so that a head starts faster

    return make_cleanup(settings, camera, results)


def _open_gaia_cache(settings: RoleSettings) -> "GaiaCache | None":
    if not settings.gaia_url:
        return None
    from rapid.outside.gaia.cache import GaiaCache

    return GaiaCache(settings.astrometry_folder / GAIA_FOLDER, settings.gaia_url)


def make_access(settings: RoleSettings) -> "Access":
    """Return the access control for changes over HTTP. Raise `ConfigurationError` if its settings are invalid."""
    from rapid.base.http.access import Access, AccessSettings

    return Access(
        from_attributes(AccessSettings, settings, host="", hosts="")
    )  # the host names are those of the display


async def run_head(
    settings: RoleSettings, stop: asyncio.Event | None = None, *, source: "RawSource | None" = None
) -> None:
    """Run a head. Raws come from the location in the settings, unless a source is given."""
    stop = stop or stop_on_signals()
    if not settings.raws and source is None:
        raise ConfigurationError("raws", "a head needs the folder or bucket where raws arrive")
    async with open_role(settings, stop, "head") as role:
        await _run_head(settings, stop, role, source)


async def _run_head(
    settings: RoleSettings, stop: asyncio.Event, role: StartingRole, source: "RawSource | None"
) -> None:
    from rapid.coordination.campaign.listings import open_listing
    from rapid.coordination.control.backup import ControlBackup
    from rapid.coordination.control.store import AsyncControlStore
    from rapid.coordination.next_visit.announcements import VisitAnnouncements
    from rapid.coordination.next_visit.stream import VisitStream
    from rapid.head.decide import GatherTimeouts
    from rapid.head.raw_index import RawIndex
    from rapid.head.requests.analysis_messages import AnalysisSettings
    from rapid.head.role import Head
    from rapid.head.services.notifications import forward_to_leader
    from rapid.head.services.protocol import ServiceSettings
    from rapid.outside.arrival.bucket import BucketSource
    from rapid.outside.arrival.recent_nights import RecentNightsSource
    from rapid.outside.arrival.source import MergedSource, list_buckets
    from rapid.stores.results.control_log import ControlLog
    from rapid.system.alerts import make_alert_settings
    from rapid.system.camera_definitions import store_definition
    from rapid.system.definitions import follow_definitions
    from rapid.system.kafka import MessageConsumer, make_raws_relay, make_visit_relay, run_with_readers

    camera = load_and_register_camera(settings.camera)
    job_queue, results = role.job_queue, await open_results_with_retries(settings, stop)
    enqueued_raws = RawIndex(camera, results)
    get_oldest_night = await open_with_retries(
        lambda: asyncio.to_thread(_choose_oldest_night, settings, camera, enqueued_raws), stop
    )
    source = source or _open_source(settings, camera, enqueued_raws, get_oldest_night)
    # Bucket notifications arrive over HTTP at /notify, on the port of the health endpoints; listings find any that were missed.
    notified = source if isinstance(source, BucketSource | MergedSource) else None
    raws_relay = make_raws_relay(settings, camera, notified) if notified else None
    buckets = list_buckets(source)
    if get_oldest_night:
        source = RecentNightsSource(source, get_oldest_night)
    await open_with_retries(lambda: job_queue.connection.run(store_definition(camera.name)), stop)
    if is_supervised() and not has_destinations(settings):  # An earlier `rapid up` may have had a publisher.
        await open_with_retries(lambda: job_queue.execute(delete_reports, LAST_PUBLISHER), stop)
    announcements = VisitAnnouncements(camera.name, job_queue)
    routers: tuple[APIRouter, ...] = ()
    if notified:
        from rapid.outside.arrival.webhook import notify_router

        secret = reveal_secret(settings.ingest_secret) or None
        routers = (notify_router(notified, partial(forward_to_leader, job_queue, buckets), secret=secret),)
    if settings.metrics_port:
        from rapid.head.visit_routes import visit_router

        routers = (*routers, visit_router(announcements, make_access(settings)))
    control = AsyncControlStore(job_queue.connection, camera, default_pipeline_registry())
    head = Head(
        settings.process_name("head"),
        camera,
        job_queue,
        results,
        source,
        default_pipeline_registry(),
        control=control,
        leader_ttl_s=settings.leader_lease_s,
        timeouts=GatherTimeouts(
            round(settings.gather_timeout_s * 1000),
            round(settings.regather_timeout_s * 1000),
            round(settings.deadline_s * 1000),
        ),
        enqueued_raws=enqueued_raws,
        self_check=role.monitor.self_check,
        services=ServiceSettings(
            control_backup=ControlBackup(control, ControlLog(results.engine)),
            run_adapters=partial(_run_adapters_in_head, settings, camera, results, job_queue),
            answers_scripts=settings.has_duty(Duty.REQUESTS),
            buckets=buckets,
            build_calibs=settings.build_calibs,
            calibs=Path(settings.calibs),
            gaia=_open_gaia_cache(settings),
            make_cleanup=lambda results: _make_cleanup(settings, camera, results),
            thresholds=check_thresholds(settings),
            requirements=settings.requirements and settings.requirements.absolute(),
            raws=settings.raws,
            listing=open_listing(settings.raws, camera, adapter_settings=settings.adapter_settings, results=results),
            analyses=AnalysisSettings(
                results=settings.results,
                products=settings.products,
                telemetry=settings.telemetry,
                limit_s=settings.analysis_timeout_s,
            ),
            alerts=make_alert_settings(settings, camera, results),
        ),
    )
    readers: list[MessageConsumer] = [*filter(None, (raws_relay, make_visit_relay(settings, announcements)))]
    readers += [VisitStream(settings.visit_stream, announcements)] if settings.visit_stream else []

    probes = make_results_probe(results), *make_file_probes(settings, writes=False)
    role.attach(
        head.ready, probes=probes, routers=routers, describe=follow_definitions(settings, camera, with_payloads=True)
    )
    await run_with_readers(readers, lambda: head.run(stop), stop)
    results.close()


async def run_worker(settings: RoleSettings, stop: asyncio.Event | None = None) -> None:
    """Run a worker."""
    stop = stop or stop_on_signals()
    async with open_role(settings, stop, "worker") as role:
        await _run_worker(settings, stop, role)


async def _run_worker(settings: RoleSettings, stop: asyncio.Event, role: StartingRole) -> None:
    from rapid.definitions.patterns.worker_pinning import pinned_detectors
    from rapid.system.pools import select_pipelines_to_describe, select_pipelines_to_preload
    from rapid.worker.fitness import hand_over_pins
    from rapid.worker.messages import ChildSettings
    from rapid.worker.role import Worker

    job_queue = role.job_queue
    camera = load_and_register_camera(settings.camera)
    worker_id = settings.process_name("worker")
    spec = WorkerSpec(
        worker_id=worker_id,
        pools=tuple(pool.strip() for pool in settings.pools.split(",") if pool.strip()),
        pinned=pinned_detectors(settings.pinned, camera, worker_id),
        host=role.monitor.self_check.host,
    )
    handover = asyncio.create_task(hand_over_pins(spec, job_queue, role.monitor.self_check))
    try:
        results = await open_results_with_retries(settings, stop)
    finally:
        handover.cancel()

    child = ChildSettings(
        results_url=settings.results,
        products_url=settings.products,
        calibs_path=Path(settings.calibs),
        redis_url=job_queue.connection.url,
        scratch_folder=settings.data.absolute(),
        raws=settings.raws,
        thresholds=check_thresholds(settings),
        astrometry_folder=settings.astrometry_folder.absolute(),
        templates=settings.templates.absolute() if settings.templates else None,
        camera=camera.name,
        pipelines_to_preload=list(
            select_pipelines_to_preload(default_pipeline_registry(), camera=camera.name, pools=spec.pools)
        ),
        pipelines_to_describe=select_pipelines_to_describe(
            default_pipeline_registry(), camera=camera.name, pools=spec.pools
        ),
    )
    await open_with_retries(job_queue.wait_until_usable, stop)
    probes = [make_results_probe(results), *make_file_probes(settings, writes=True)]
    worker = Worker(
        spec,
        job_queue,
        results,
        child,
        drain_s=settings.drain_s,
        camera=camera,
        probes=probes,
        self_check=role.monitor.self_check,
    )
    role.attach(worker.ready, probes=probes)
    await worker.run(stop)
    results.close()


def _preload_summary_libraries(camera: str) -> None:
    """Preload what summaries of sky exposures need. Otherwise the first one would take a second or two longer."""
    import cv2

    from payloads.focal_plane.kernels import load_kernels
    from payloads.verdict import optics, star_moments

    cv2.setNumThreads(1)  # idle OpenCV threads would spin on the workers' cores
    load_kernels()
    if optics.has_optical_design(camera):
        star_moments.load_kernels()


async def run_gather(settings: RoleSettings, stop: asyncio.Event | None = None) -> None:
    """Run a gather."""
    stop = stop or stop_on_signals(timeout_s=GATHER_STOP_TIMEOUT_S)
    async with open_role(settings, stop, "gather") as role:
        await _run_gather(settings, stop, role)


async def _run_gather(settings: RoleSettings, stop: asyncio.Event, role: StartingRole) -> None:
    from rapid.gather.plot_queue import PlotQueue
    from rapid.gather.role import Gatherer
    from rapid.gather.steps import FocalPlaneSteps
    from rapid.stores.products.store import open_products
    from rapid.stores.trends.follow import TrendFollower
    from rapid.system.definitions import follow_definitions
    from rapid.system.step_site import make_step_site

    job_queue, results = role.job_queue, await open_results_with_retries(settings, stop)
    products = await open_with_retries(lambda: asyncio.to_thread(open_products, settings.products), stop)
    ready = asyncio.Event()
    camera = load_and_register_camera(settings.camera)
    trends = TrendFollower(results.engine, camera.name, interval_s=settings.trend_interval_s)
    site = make_step_site(settings, results=settings.results, products=settings.products, camera=camera.name)
    steps = FocalPlaneSteps(default_pipeline_registry(), site)
    role.monitor.self_check.code = steps.code
    probes = make_results_probe(results), make_location_probe(Store.PRODUCTS, settings.products, writes=True)
    await open_with_retries(job_queue.wait_until_usable, stop)
    plot_queue = PlotQueue(
        job_queue,
        results_url=settings.results,
        products_url=settings.products,
        movie_period_s=settings.movie_period_s,
        has_readers=are_all_plots_read(settings),
        task_s=settings.plot_timeout_s,
        probes=probes,
    )
    gatherer = Gatherer(
        settings.process_name("gather"),
        job_queue,
        results,
        products,
        steps_of=steps,
        steps=(trends,),
        on_stop=steps.interrupt,
        on_summary=plot_queue.enqueue,
        lease_ms=settings.gather_lease_ms,
        draws_mosaics=settings.draw_mosaics,
        requirements=check_requirements(settings),
        self_check=role.monitor.self_check,
    )
    ready.set()
    # Preload in a thread, after reporting ready: the first summary is usually minutes away, so the start need not wait.
    preload_task = asyncio.create_task(asyncio.to_thread(_preload_summary_libraries, camera.name))
    missing_plots_task = asyncio.create_task(plot_queue.enqueue_missing(results, camera.name))
    plot_task = asyncio.create_task(plot_queue.run(stop) if settings.draw_plots else stop.wait())
    trend_task = asyncio.create_task(trends.run(stop))
    side_work = [gatherer.read_ahead(camera.name)] if len(camera.detectors) > 1 else []
    context = RoleContext(camera, results, job_queue)
    side_work += make_tasks(select_adapters(settings), lambda adapter: adapter.run_in_gather(context))
    role.attach(ready, probes=probes, describe=follow_definitions(settings, camera, with_payloads=False))
    try:
        async with background_tasks(*side_work):
            await gatherer.run(stop)
    finally:
        await steps.close()
        missing_plots_task.cancel()
        plot_task.cancel()
        if not stop.is_set():
            trend_task.cancel()  # the role has failed; at a normal stop, the trend task ends by itself
        await asyncio.gather(preload_task, missing_plots_task, plot_task, trend_task, return_exceptions=True)
    results.close()


async def run_display(settings: RoleSettings, stop: asyncio.Event | None = None) -> None:
    """Run the display until it is stopped. Print its URL once it is listening."""
    from rapid.display.app import serve

    stop = stop or stop_on_signals()
    own_fields = {
        "camera": load_and_register_camera(settings.camera).name,
        "results_url": settings.results,
        "products_url": settings.products,
        "raws_url": settings.raws,
        "adapter_settings": settings.adapter_settings,
        "calibs_path": settings.calibs,
        "thresholds": check_thresholds(settings),
        "requirements": check_requirements(settings),
    }
    shared_fields = {name: value for name, value in settings if name in DisplaySettings.model_fields}
    display = DisplaySettings.model_validate(shared_fields | own_fields)

    def print_url(url: str) -> None:
        print(url, flush=True)  # noqa: T201 - the one line of output that a supervisor reads

    with watch_address(settings.redis_url):
        await _wait_for_results(settings, stop)
        await run_unless_set(stop, work=serve(display, host=settings.host, port=settings.port, ready=print_url))


async def _wait_for_results(settings: RoleSettings, stop: asyncio.Event) -> None:
    """Wait until the results store opens. Meanwhile, a page at the display's address gives the reason."""
    from rapid.base.http.health import serve_app
    from rapid.display.outage_page import make_outage_app

    async def explain() -> None:
        await asyncio.sleep(OUTAGE_PAGE_AFTER_S)
        await serve_app(make_outage_app(), port=settings.port, host=settings.host)

    async with background_tasks(explain()):
        (await open_results_with_retries(settings, stop)).close()
