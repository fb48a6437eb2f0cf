"""Our wavefronts in a real Butler repository, read as MTAOS reads them. `test_real_mtaos` runs its own code."""

from contextlib import closing
from datetime import UTC, datetime, timedelta

import numpy as np
import pytest
from astropy.io import fits
from lsst.daf.butler import Butler

from payloads.focus.joint_documents import PARTNER_METRIC
from rapid.publish.delivery import Delivery
from rapid.publish.messages import DeferredError
from rapid.rubin.active_optics.destination import find_ended_corners
from rapid.rubin.active_optics.zernike_tables import ZernikeTables, make_placeholder_table
from tests.support.deliver import deliver
from tests.support.publish.active_optics import CORNERS, SUMMIT_TERMS, VISIT, make_report, read_um
from tests.support.publish.aos_repository import CHAIN, AosRepository, corner_states
from tests.support.records import make_summary
from tests.support.traced_donuts import nominal_telescope, wavefront_um


@pytest.fixture
def repository(tmp_path):
    created = AosRepository(tmp_path)
    with closing(created.destination):
        yield created


async def test_the_four_corners_appear_in_the_chain_under_their_extra_focal_halves(repository, results):
    repository.define_visit(VISIT)
    results.put_summary(repository.summary_with(make_report(), 7))
    await deliver(Delivery(repository.destination, results, camera="LSSTCam"), results)
    deviations = read_um(repository)
    assert sorted(deviations) == [191, 195, 199, 203]
    assert deviations[199][:3] == pytest.approx([0.5, 0.2, 0.0])
    intrinsic_um = np.array(read_um(repository, "opd_columns")[199]) - deviations[199]
    assert intrinsic_um == pytest.approx(
        wavefront_um(nominal_telescope(), *np.deg2rad(CORNERS["R40"]))[SUMMIT_TERMS], abs=0.03
    )


@pytest.mark.parametrize("last_term", [22, 26], ids=["a report of 0.2.0", "a report of today"])
def test_the_tables_have_only_terms_that_the_summit_corrects(repository, last_term):
    report, noll = make_report(sites={"R00": CORNERS["R00"]}), list(range(4, last_term + 1))
    site = report.sites[0].model_copy(update={"zernikes_um": [0.01 * j for j in noll], "errors_um": [0.01] * len(noll)})
    repository.define_visit(VISIT)
    repository.send(repository.summary_with(report.model_copy(update={"noll": noll, "sites": [site]}), 7))
    terms = [j for j in SUMMIT_TERMS if j <= last_term]
    assert read_um(repository, terms=terms)[191] == pytest.approx([0.01 * j for j in terms])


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


def test_a_table_that_is_written_again_is_never_missing_in_between(repository, monkeypatch):
    repository.define_visit(VISIT)
    tables = ZernikeTables(repository.root, CHAIN)
    monkeypatch.setattr(type(tables.butler), "pruneDatasets", lambda *_, **__: pytest.fail("a table was removed"))
    with tables.butler:
        late_gather_sees = tables.butler.query_datasets(
            "zernikes", CHAIN, visit=VISIT, instrument="LSSTCam", explain=False
        )
        repository.destination.complete("LSSTCam", VISIT, [191, 195])
        monkeypatch.setattr(tables.butler, "query_datasets", lambda *_, **__: late_gather_sees)
        tables.complete("LSSTCam", VISIT, [191, 195], ())
    for _ in range(2):
        repository.send(repository.summary_with(make_report(0.2), 7))
    assert read_um(repository)[191][0] == pytest.approx(0.2)


def test_the_tables_of_a_pair_belong_to_its_extra_focal_exposure(repository):
    repository.define_visit(VISIT)
    intra = {
        "image_type": "cwfs",
        "info": {"image_type": "cwfs", "reason": "intra"},
        "metrics": {PARTNER_METRIC: VISIT},
    }
    repository.send(repository.summary_with(make_report(sites={"R22_S11": (0.0, 0.0)}), 8, **intra))
    assert list(read_um(repository)) == [94]


def test_a_corner_without_a_wavefront_gets_a_table_without_values_until_it_has_one(repository):
    repository.define_visit(VISIT)
    ended = {"detectors": corner_states()}
    repository.send(repository.summary_with(make_report(), 7, products={}, **ended))  # no corner has a donut
    assert read_um(repository) == {191: [], 195: [], 199: [], 203: []}
    two_corners = make_report(sites=dict(list(CORNERS.items())[2:]))
    repository.send(repository.summary_with(two_corners, 7, run="request-0-0", **ended))
    assert [detector for detector, values in sorted(read_um(repository).items()) if not values] == [191, 195]
    three_corners = {name: angles for name, angles in CORNERS.items() if name != "R04"}
    failed = corner_states(R04_SW1="failed")
    repository.send(repository.summary_with(make_report(sites=three_corners), 7, run="request-1-0", detectors=failed))
    assert read_um(repository)[195] == []
    repository.send(repository.summary_with(make_report(sites=three_corners), 7, run="request-1-0", **ended))
    repository.destination.complete("LSSTCam", VISIT, [195])
    assert [detector for detector, values in read_um(repository).items() if np.isnan(values[0])] == [195]
    repository.send(repository.summary_with(make_report(), 7, run="request-2-0", **ended))
    repository.destination.complete("LSSTCam", VISIT, [191, 195, 199, 203])
    assert np.isfinite(list(read_um(repository).values())).all()


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({"detectors": corner_states("failed")}, [191, 195, 199, 203]),
        ({"detectors": corner_states(R00_SW1="quarantined", R04_SW0="excluded")}, [191, 195, 199, 203]),
        ({"detectors": corner_states(R00_SW1="running")}, []),
        ({"detectors": corner_states(R00_SW1="superseded")}, [195, 199, 203]),
        ({"detectors": corner_states(R00_SW1="waiting")}, [195, 199, 203]),
        ({"detectors": corner_states(R00_SW1="waiting"), "version": 2}, [191, 195, 199, 203]),
        ({"detectors": corner_states(), "pipeline": "aos_tie"}, [191, 195, 199, 203]),
        ({"detectors": corner_states(), "pipeline": "donut"}, []),
        ({"pipeline": "wavefront_fam"}, []),
    ],
)
def test_a_corner_has_ended_when_no_result_can_be_expected_any_more(changes, expected):
    assert find_ended_corners(make_summary(7, **{"pipeline": "wavefront"} | changes)) == expected


def test_the_tables_of_ts_wep_are_completed_and_kept(repository):
    terms = [*range(4, 20), *range(22, 27)]
    repository.define_visit(VISIT)
    repository.destination.complete("LSSTCam", VISIT, [195])
    with Butler.from_config(repository.root, run="ts_wep", instrument="LSSTCam") as butler:
        butler.collections.prepend_chain(CHAIN, "ts_wep")
        butler.put(make_placeholder_table("LSSTCam", terms), "zernikes", visit=VISIT, detector=191)
        repository.send(repository.summary_with(make_report(), 7, products={}, detectors=corner_states()))
        refs = butler.query_datasets("zernikes", CHAIN)
        assert [butler.get(ref).meta["noll_indices"] for ref in refs] == 4 * [terms]
        assert [ref.dataId["detector"] for ref in refs if ref.run == "ts_wep"] == [191]


@pytest.mark.parametrize(("last_radii_px", "n_copies"), [((60.0, 80.0), 1), ((None, None), 0)])
def test_a_placeholder_among_tables_of_ts_wep_has_the_stamps_of_the_median_corner(repository, last_radii_px, n_copies):
    repository.define_visit(VISIT)
    repository.put_as_ts_wep(VISIT, {191: (90.0, 50.0), 195: (75.0, 60.0), 199: last_radii_px})
    for _ in range(2):
        repository.destination.complete("LSSTCam", VISIT, [191, 195, 199, 203])
    with Butler.from_config(repository.root, collections=[CHAIN], instrument="LSSTCam") as butler:
        assert len(butler.get("zernikes", visit=VISIT, detector=203)) == 0
        stamps = butler.query_datasets("donutStampsIntra", visit=VISIT, detector=203, explain=False)
        assert [fits.getval(butler.getURI(ref).ospath, "RADIUS") for ref in stamps] == n_copies * [75.0]


def test_a_filter_that_is_registered_during_the_night_gets_its_tables(repository):
    for visit, physical_filter in ((VISIT - 1, "r_57"), (VISIT, "i_39")):
        repository.define_visit(visit, physical_filter=physical_filter)
        report = make_report(sites={"R00": CORNERS["R00"]})
        repository.send(repository.summary_with(report, visit % 100_000, detectors=corner_states()))
    assert sorted(read_um(repository)) == [191, 195, 199, 203]
