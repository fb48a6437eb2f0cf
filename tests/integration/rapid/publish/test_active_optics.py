"""Our wavefronts in a real Butler repository, read as MTAOS reads them. `test_real_mtaos` runs its own code."""

from contextlib import closing
from datetime import UTC, datetime, timedelta

import numpy as np
import pytest
from lsst.daf.butler import Butler

from payloads.focus.joint_documents import NOLL_INDICES, PARTNER_METRIC, JointReport, SiteWavefront
from rapid.publish.delivery import Delivery
from rapid.publish.messages import DeferredError
from tests.integration.rapid.publish.aos_repository import CHAIN, AosRepository
from tests.support.deliver import deliver
from tests.support.traced_donuts import nominal_telescope, wavefront_um

VISIT = 2026112000007
CORNERS = {"R00": (-1.19, -1.19), "R04": (-1.19, 1.19), "R40": (1.19, -1.19), "R44": (1.19, 1.19)}


def make_report(z4_um: float = 0.5, sites: dict[str, tuple[float, float]] = CORNERS) -> JointReport:
    """Return a wavefront whose Z5 is a tenth of the site's index."""
    fixed = {
        "n_pairs": 2,
        "errors_um": [0.01] * len(NOLL_INDICES),
        "chi2_per_dof": 1.0,
        "blur_arcsec": 0.8,
        "aberration_fwhm_arcsec": 0.4,
    }
    wavefronts = [
        SiteWavefront(name=name, thx_deg=x, thy_deg=y, zernikes_um=[z4_um, 0.1 * index] + [0.0] * 17, **fixed)
        for index, (name, (x, y)) in enumerate(sites.items())
    ]
    return JointReport(optics="LSSTCam", band="r", sites=wavefronts, field=None, n_pairs=8, n_pairs_possible=8)


@pytest.fixture
def repository(tmp_path):
    created = AosRepository(tmp_path)
    with closing(created.destination):
        yield created


def read_um(
    repository: AosRepository, columns: str = "deviation_columns", visit: int = VISIT
) -> dict[int, list[float]]:
    with Butler.from_config(repository.root, collections=[CHAIN], instrument="LSSTCam") as butler:
        values = {}
        for ref in butler.query_datasets("zernikes", where=f"visit in ({visit})", explain=False):
            table = butler.get("zernikes", dataId=ref.dataId)
            assert table.meta["noll_indices"] == list(NOLL_INDICES)
            average = table[table["label"] == "average"][0]
            values[ref.dataId["detector"]] = [average[name].to_value("um") for name in table.meta[columns]]
            assert not butler.exists("donutStampsIntra", data_id=ref.dataId)
            assert butler.exists("donutStamps", data_id=ref.dataId)
        return values


async def test_the_four_corners_appear_in_the_chain_under_their_extra_focal_halves(repository, results):
    repository.define_visit(VISIT)
    results.put_summary(repository.summary_with(make_report(), 7))
    await deliver(Delivery(repository.destination, results, camera="LSSTCam"), results)
    deviations = read_um(repository)
    assert sorted(deviations) == [191, 195, 199, 203]
    assert deviations[199][:3] == pytest.approx([0.5, 0.2, 0.0])
    intrinsic_um = np.array(read_um(repository, "opd_columns")[199]) - deviations[199]
    assert intrinsic_um == pytest.approx(wavefront_um(nominal_telescope(), *np.deg2rad(CORNERS["R40"]))[4:], abs=0.03)


def test_tables_wait_for_their_visit_and_only_the_normal_processing_replaces_them(repository):
    repository.destination.prepare("LSSTCam")
    assert read_um(repository) == {}, "the chain exists before the first table"
    with pytest.raises(DeferredError, match=f"does not have the visit {VISIT}"):
        repository.send(repository.summary_with(make_report(), 7))
    repository.define_visit(VISIT)
    for run, z4_um, expected_um in (("request-1-0", 0.1, 0.1), ("prompt", 0.2, 0.2), ("request-2-0", 0.3, 0.2)):
        repository.send(repository.summary_with(make_report(z4_um), 7, run=run))
        assert read_um(repository)[191][0] == pytest.approx(expected_um)
    for changes in ({"run": "campaign"}, {"gathered_at": datetime.now(UTC) - timedelta(days=1)}):
        assert repository.destination.payload(repository.summary_with(make_report(), 7, **changes), []) is None


def test_the_tables_of_a_pair_belong_to_its_extra_focal_exposure(repository):
    repository.define_visit(VISIT)
    intra = {
        "image_type": "cwfs",
        "info": {"image_type": "cwfs", "reason": "intra"},
        "metrics": {PARTNER_METRIC: VISIT},
    }
    repository.send(repository.summary_with(make_report(sites={"R22_S11": (0.0, 0.0)}), 8, **intra))
    assert list(read_um(repository)) == [94]
