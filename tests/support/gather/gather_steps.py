"""A gather with given steps, and a job for it."""

import pytest

from rapid.gather.role import Gatherer
from rapid.job_queue.models import BatchKey, GatherJob
from rapid.stores.products.store import open_products
from rapid.stores.results.models import DetectorState, DetectorStatus, GatherReason
from rapid.stores.results.store import open_results

JOB = GatherJob(
    batch=BatchKey(exposure_id=2026112000001, pipeline="quicklook"), camera="LSSTCam", image_type="science",
    reason=GatherReason.COMPLETE, version=1, token=1, lease_ms=60_000, expected=frozenset({94}),
    finished=frozenset({94}), detectors={94: DetectorStatus(state=DetectorState.FINISHED)}, posted_ms=0, due_ms=0,
)  # fmt: skip


@pytest.fixture
def make_gatherer(tmp_path):
    results = open_results(str(tmp_path / "results.sqlite"))
    products = open_products(str(tmp_path / "products"))

    def make(*steps):
        from prometheus_client import CollectorRegistry

        from rapid.gather.metrics import GatherMetrics

        return Gatherer("g", None, results, products, steps=steps, metrics=GatherMetrics(CollectorRegistry()))

    yield make
    results.close()
