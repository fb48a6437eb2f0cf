"""Add the mount's motion to the summaries of a replay, from recorded or simulated telemetry.

The publish role does so at a site. That of a replay has none of the site's settings, and the result would depend on its speed.
"""

from rapid.config import read_table
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import BatchKey, EventKind
from rapid.job_queue.verdicts import make_revision_data
from rapid.stores.products.store import open_products
from rapid.stores.products.summary_document import put_summary
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore
from rapid.system.settings import RoleSettings


def add_mount_motion(settings: RoleSettings, camera: str, results: ResultsStore, job_queue: JobQueue) -> None:
    """Give it to the summaries that lack it, if a folder stands in for the telemetry database."""
    if not settings.telemetry:
        return
    from rapid.outside.telemetry.models import TelemetryConfig  # Most nights have no telemetry.
    from rapid.publish.mount_motion import MountMotionDestination

    config = read_table(TelemetryConfig, settings.telemetry, field="telemetry").for_camera(camera)
    if config is None or not config.is_folder:
        return
    products = open_products(settings.products)

    def announce(summary: ExposureSummary) -> None:
        put_summary(summary, products, read_stored=results.same_summary)
        key = BatchKey(run=summary.run, exposure_id=summary.exposure, pipeline=summary.pipeline)
        job_queue.publish(EventKind.PRODUCTS_ADDED, batch=key, data=make_revision_data(summary))

    destination = MountMotionDestination(
        config.model_copy(update={"give_up_s": 0.0}), results, announce, products=products
    )
    for summary in reversed(results.summaries(camera, limit=None)):
        if destination.payload(summary, []) is not None:
            destination.add_motion(summary, f"{summary.exposure} {summary.pipeline}")
