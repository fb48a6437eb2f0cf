"""Assemble and run the ingest role, which registers raws in a Butler repository, and implement `rapid ingest wait`."""

import asyncio
from collections.abc import Callable
from concurrent.futures import CancelledError
from typing import TYPE_CHECKING

from rapid.base.runtime.plugins import find_source_name
from rapid.base.text.locations import split_locations
from rapid.config import reveal_secret
from rapid.definitions.camera.models import Camera
from rapid.errors import ConfigurationError, Store, StoreError
from rapid.job_queue.client import AsyncJobQueue
from rapid.outside.kafka.models import parse_kafka
from rapid.outside.kafka.subscription import Subscription, confluent_kafka
from rapid.rubin.butler.lazy_import import daf_butler
from rapid.rubin.ingest.adapter import IngestAdapter
from rapid.rubin.ingest.decide import RetryPolicy
from rapid.rubin.shared_settings import name_raws_run
from rapid.system.adapters.selection import list_output_folders
from rapid.system.camera import load_and_register_camera
from rapid.system.kafka import run_with_readers
from rapid.system.settings import RoleSettings
from rapid.system.starting import open_async_job_queue, open_role, open_with_retries, stop_on_signals
from rapid.system.store_probes import make_location_probe

if TYPE_CHECKING:
    from fastapi import APIRouter

    from rapid.ingest.files import FileRule
    from rapid.outside.kafka.relay import RecordRelay
    from rapid.rubin.ingest.butler_writer import ButlerWriter
    from rapid.rubin.ingest.http import NotificationEndpoint


def _split_commas(text: str) -> list[str]:
    return [stripped for item in text.split(",") if (stripped := item.strip())]


def make_writer(settings: RoleSettings, camera: Camera, rules: "tuple[FileRule, ...]") -> "ButlerWriter":
    """Return the client for the repository in the settings, without opening it.

    Raises
    ------
    ConfigurationError
        Raised if the Butler is not installed.
    """
    from rapid.rubin.butler.raws import TransferMode
    from rapid.rubin.butler.repository import prepare_opening
    from rapid.rubin.ingest.butler_writer import ButlerWriter

    adapter = IngestAdapter(settings)
    config = adapter.config
    return ButlerWriter(
        camera,
        prepare_opening(adapter.root, config, camera),
        run=name_raws_run(dict(config), camera.name),
        transfer=TransferMode(config.ingest_transfer),
        formatter=config.ingest_formatter,
        rules=rules,
    )


def check_ingest(settings: RoleSettings) -> None:
    """Check the settings of an ingest process, without opening anything.

    Raises
    ------
    ConfigurationError
        Raised, naming the field, if no source of files is set, the rules are not valid, or the Butler is not installed.
    """
    from rapid.ingest.files import load_rules
    from rapid.ingest.models import UNPROTECTED_REASON

    adapter = IngestAdapter(settings)
    config = adapter.config
    if not adapter.is_on_duty:
        raise ConfigurationError("shadow", "nothing is ingested in shadow mode; add `butler` to RAPID_DUTIES")
    kafka = parse_kafka(settings.kafka)
    if not (_get_raws_location(settings) or config.ingest_buckets or config.ingest_queues or config.ingest_files):
        raise ConfigurationError("raws", "ingest needs a source of files: raws, ingest_buckets or ingest_queues")
    takes_notifications = settings.ingest_secret or config.ingest_without_secret or (kafka and kafka.notifications)
    if config.ingest_buckets and not takes_notifications:  # Nothing lists these buckets.
        raise ConfigurationError("ingest_buckets", UNPROTECTED_REASON)
    if config.ingest_files and not load_rules(config.ingest_rules):
        raise ConfigurationError("ingest_files", "needs rules for these files: ingest_rules")
    daf_butler()  # raises `ConfigurationError` if the Butler is not installed


def _get_raws_location(settings: RoleSettings) -> str:
    """Return the location where raws arrive as files; empty if the head reads them from a repository."""
    return "" if find_source_name(settings.raws) else settings.raws


def make_notification_relay(
    settings: RoleSettings, camera: Camera, endpoint: "NotificationEndpoint"
) -> "RecordRelay | None":
    """Return the relay that passes bucket notifications to the ingest role; None if no such topic is configured.

    Raises
    ------
    ConfigurationError
        Raised, naming the field, for a setting that is not valid, or if the library is not installed.
    """
    config = parse_kafka(settings.kafka)
    if config is None or not config.notifications:
        return None
    from rapid.outside.kafka.relay import RecordRelay
    from rapid.rubin.ingest.topics import NotificationTopics

    confluent_kafka()  # raises `ConfigurationError` if the library is not installed
    group = f"{config.group}.{camera.name}.ingest"
    # A new consumer group reads all stored messages. Files that are already in the repository count as success.
    return RecordRelay(
        lambda: Subscription(config, config.notifications, group=group),
        NotificationTopics(endpoint).take,
        role="ingest",
    )


async def run_ingest(settings: RoleSettings, stop: asyncio.Event | None = None) -> None:
    """Run an ingest process.

    Raises
    ------
    ConfigurationError
        Raised if no source of files is set, or the repository cannot be used.
    """
    from rapid.base.runtime.served_metrics import get_served_metrics
    from rapid.ingest.files import load_rules
    from rapid.ingest.store import embargo_butler_queue
    from rapid.outside.arrival.source import open_source
    from rapid.rubin.butler.uris import set_butler_s3_endpoint
    from rapid.rubin.ingest.already_ingested import IngestedFiles
    from rapid.rubin.ingest.http import NotificationEndpoint, NotificationSettings, ingest_router
    from rapid.rubin.ingest.metrics import IngestMetrics
    from rapid.rubin.ingest.other_files import NonRawFileSource
    from rapid.rubin.ingest.role import IngestBatchSettings, Ingester

    stop = stop or stop_on_signals()
    adapter = IngestAdapter(settings)
    config = adapter.config
    buckets = _split_commas(config.ingest_buckets)
    queues = _split_commas(config.ingest_queues)
    check_ingest(settings)
    raws = _get_raws_location(settings)
    camera = load_and_register_camera(settings.camera)
    rules = load_rules(config.ingest_rules)
    for url in (*split_locations(raws), config.ingest_files):
        set_butler_s3_endpoint(url)
    secret = reveal_secret(settings.ingest_secret) or None
    writer = make_writer(settings, camera, rules)
    name = settings.process_name("ingest")
    async with open_role(settings, stop, "ingest") as role:
        job_queue = role.job_queue
        await open_with_retries(job_queue.wait_until_usable, stop)
        ingested_files = IngestedFiles(
            adapter.root,
            camera,
            run=writer.run,
            read_announced=_make_announcement_reader(job_queue, settings.outage_s),
        )
        n_days, output_folders = config.ingest_days or None, list_output_folders(settings)
        source = (
            open_source(
                raws,
                camera=camera,
                n_days=n_days,
                find_processed=ingested_files.find_among,
                excluded_folders=output_folders,
            )
            if raws
            else None
        )
        ingester = Ingester(
            name,
            camera,
            job_queue,
            writer,
            repository=adapter.root,
            sources=() if source is None else (source,),
            non_raw_sources=(NonRawFileSource(config.ingest_files, rules, camera.name),) if config.ingest_files else (),
            queues=[embargo_butler_queue(bucket, name) for bucket in queues],
            policy=RetryPolicy(max_attempts=config.ingest_attempts, max_age_s=config.ingest_max_age_s),
            batching=IngestBatchSettings(config.ingest_batch, config.ingest_linger_s),
            metrics=get_served_metrics(IngestMetrics),
        )
        endpoint = NotificationEndpoint(
            camera, job_queue, NotificationSettings(frozenset(buckets), rules=rules, secret=secret), source=source
        )
        routers: tuple[APIRouter, ...] = (ingest_router(endpoint, allows_no_secret=config.ingest_without_secret),)
        kafka_relay = make_notification_relay(settings, camera, endpoint)

        probes = [make_location_probe(Store.RAWS, url) for url in settings.raw_locations]
        probes.append(make_location_probe("Butler repository", adapter.root))
        role.attach(ingester.ready, probes=probes, routers=routers)
        try:
            await run_with_readers([kafka_relay] if kafka_relay else [], lambda: ingester.run(stop), stop)
        finally:
            await asyncio.to_thread(ingested_files.close)


def _make_announcement_reader(job_queue: AsyncJobQueue, timeout_s: float) -> Callable[[int, str], frozenset[int]]:
    """Return a function, for use in other threads, that reads which detectors were announced as ingested."""
    from rapid.ingest.store import get_announced

    loop = asyncio.get_running_loop()

    def read_announced(exposure_id: int, kind: str) -> frozenset[int]:
        future = asyncio.run_coroutine_threadsafe(job_queue.execute(get_announced, exposure_id, kind), loop)
        try:
            return future.result(timeout_s)
        except (TimeoutError, CancelledError):
            future.cancel()
            raise StoreError("Redis does not respond") from None

    return read_announced


async def wait_for_exposure(
    settings: RoleSettings, exposure_id: int, detectors: frozenset[int] | None, *, timeout_s: float
) -> frozenset[int]:
    """Wait until raws of an exposure are in the repository, or until the timeout. Return the ingested detectors.

    Parameters
    ----------
    detectors
        Detectors to wait for; None waits for any one detector.
    """
    from rapid.ingest.wait import wait_for_ingested

    async with open_async_job_queue(settings) as job_queue:
        return await wait_for_ingested(job_queue, exposure_id, detectors, timeout_s=timeout_s)
