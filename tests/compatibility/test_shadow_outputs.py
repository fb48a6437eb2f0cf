"""The datasets that version 0.7.0 has stored in shadow mode are inputs of today's visit steps, and can still expire."""

import asyncio
import shutil
from contextlib import closing

from rapid.definitions.duties import READ_ONLY_BUTLER_VARIABLE
from rapid.rubin.visit_pipeline.step import VisitPipelineStep
from rapid.stores.products.store import open_products
from rapid.stores.retention.models import FileCategory
from rapid.stores.retention.products import classify_product
from tests.compatibility.archives import unpack
from tests.compatibility.write_shadow_outputs import EXPOSURE, PIPELINE, prepare_observatory
from tests.support.installation import CAMERA
from tests.support.older_results import open_migrated


async def test_the_visit_step_gets_the_same_sum_from_the_stored_outputs(tmp_path, monkeypatch):
    folder = shutil.copytree(unpack("cb0f03b2") / "shadow_outputs", tmp_path / "site")
    prepare_observatory(folder, {94: 0, 95: 0})  # Only the stored outputs have the recorded counts.
    monkeypatch.setenv(READ_ONLY_BUTLER_VARIABLE, "1")
    monkeypatch.setenv("RAPID_PIPELINE_PATH", str(folder / "pipelines"))

    products_url = str(folder / "data/products")
    step = VisitPipelineStep(products_url)
    with closing(open_migrated(str(folder / "data/results.sqlite"))) as results:
        recorded = results.latest_summary(CAMERA, EXPOSURE, pipeline=PIPELINE)
        summary = recorded.model_copy(update={"metrics": {}, "products": {}})
        try:
            await asyncio.to_thread(step, summary, results, open_products(products_url))
        finally:
            await step.close()

    assert summary.metrics == {"scaled_counts": 22, "scaled_unit": "ADU"}
    assert summary.metrics.items() <= recorded.metrics.items()


def test_the_stored_outputs_are_in_their_category_of_retention():
    keys = list(open_products(str(unpack("cb0f03b2") / "shadow_outputs/data/products")).list())
    outputs = [key for key in keys if key.endswith(".shadow")]
    assert len(outputs) == 12, "each CCD and the visit have a sum, a log, metadata and an index"
    assert {classify_product(key) for key in outputs} == {FileCategory.SHADOW_OUTPUTS}
