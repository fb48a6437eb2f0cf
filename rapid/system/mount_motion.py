"""Assemble the component of the publish role that adds the mount's motion, from telemetry, to summaries."""

import asyncio

import structlog

from rapid.config import read_table
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.models import BatchKey, EventKind
from rapid.job_queue.verdicts import make_revision_data
from rapid.outside.telemetry.models import TelemetryConfig
from rapid.publish.mount_motion import MountMotionDestination
from rapid.stores.products.store import open_products
from rapid.stores.products.summary_document import put_summary
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore
from rapid.stores.retention.ledger import RecordingStore
from rapid.system.settings import RoleSettings

log = structlog.get_logger()


def make_mount_motion(
    settings: RoleSettings, job_queue: AsyncJobQueue, results: ResultsStore, *, camera: str
) -> tuple[MountMotionDestination, ...]:
    """Return a tuple with the component that adds the mount's motion; empty if the camera has no telemetry configured.

    Raises
    ------
    ConfigurationError
        Raised, naming the field, if the setting ``telemetry`` is invalid.
    """
    if not settings.telemetry:
        return ()
    config = read_table(TelemetryConfig, settings.telemetry, field="telemetry").for_camera(camera)
    if config is None:
        log.info("mount motion is not measured: set azimuth and elevation in RAPID_TELEMETRY", camera=camera)
        return ()
    products, loop = RecordingStore(open_products(settings.products), results.engine), asyncio.get_running_loop()

    def publish_summary(summary: ExposureSummary) -> None:
        put_summary(summary, products, read_stored=results.same_summary)
        key = BatchKey(run=summary.run, exposure_id=summary.exposure, pipeline=summary.pipeline)
        publish_coroutine = job_queue.publish(EventKind.PRODUCTS_ADDED, batch=key, data=make_revision_data(summary))
        asyncio.run_coroutine_threadsafe(publish_coroutine, loop).result()

    return (MountMotionDestination(config, results, publish_summary, products=products),)
