"""A CCD whose header the head has not read can have another filter than its exposure."""

from contextlib import closing

import pytest

from rapid.gather.summary_maker import SummaryMaker
from rapid.job_queue.models import BatchKey
from rapid.stores.products.store import open_products
from rapid.stores.results.models import DetectorState, DetectorStatus
from rapid.stores.results.store import open_results
from tests.support.gather.gather_steps import JOB
from tests.support.records import make_result


@pytest.mark.parametrize(
    ("last_filter", "messages"),
    [
        ("r_57", []),
        (None, []),
        ("g_6", ["The CCDs disagree on the filter; R22_S12 has g_6 instead of r_57."]),
    ],
)
def test_a_single_ccd_with_a_stale_filter_is_reported(tmp_path, last_filter, messages):
    filters = {93: "r_57", 94: "r_57", 95: last_filter}
    with closing(open_results(str(tmp_path / "results.sqlite"))) as results:
        for detector, physical_filter in filters.items():
            result = make_result(1, detector, physical_filter=physical_filter, detector_name=f"R22_S1{detector - 93}")
            results.put_result(result)
        fields = {
            "batch": BatchKey(exposure_id=result.exposure, pipeline=result.pipeline),
            "camera": result.camera,
            "image_type": "science",
            "finished": frozenset(filters),
            "detectors": dict.fromkeys(filters, DetectorStatus(state=DetectorState.FINISHED)),
            "info": {"physical_filter": "r_57"},
        }
        maker = SummaryMaker(results, open_products(str(tmp_path / "products")), requirements=None, draws_mosaics=False)
        summary = maker.make_summary(JOB.model_copy(update=fields))
    assert [conflict.message for conflict in summary.metadata.header_conflicts] == messages
