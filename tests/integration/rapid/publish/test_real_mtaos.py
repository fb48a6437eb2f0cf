"""A closed loop: traced donuts, our fit and tables, MTAOS's own reading code and the observatory's controller.

It needs checkouts of lsst-ts/ts_mtaos (a41ea6f) in ``MTAOS_CHECKOUT`` and of lsst-ts/ts_ofc (2234ed3) in ``OFC_CHECKOUT``.
The modules that MTAOS imports for SAL and from the Science Pipelines are replaced; the code that runs here uses none of them.
"""

import types
from contextlib import closing, nullcontext
from unittest.mock import MagicMock, patch

import batoid
import numpy as np
import pytest
import redis
from astropy.io import fits
from lsst.daf.butler import Butler

from payloads.focus.joint import fit_sites
from payloads.focus.joint_documents import STAMPS_PRODUCT, JointReport
from payloads.focus.stamps import from_fits
from payloads.focus.wavefront_payload import Wavefront, WavefrontConfig
from rapid.definitions.camera.store import load_camera
from rapid.job_queue.client import AsyncJobQueue
from rapid.rubin.active_optics.requests import RequestDeadlines
from tests.support.corner_frames import corner_frames
from tests.support.publish.active_optics import CORNERS, SUMMIT_TERMS, make_report
from tests.support.publish.aos_repository import AosRepository, corner_states
from tests.support.publish.real_mtaos import CHECKOUTS, import_observatory, make_model, misaligned, place_terms
from tests.support.traced_donuts import nominal_telescope, wavefront_um
from tests.support.valkey import serve_valkey

pytestmark = [
    pytest.mark.skipif(not all(path.exists() for path in CHECKOUTS), reason="needs MTAOS_CHECKOUT and OFC_CHECKOUT"),
    pytest.mark.filterwarnings("ignore"),  # of the observatory's code
]
CAMERA = load_camera("LSSTCam")


@pytest.fixture
def observatory():
    with import_observatory() as modules:
        yield modules


def measure(telescope: batoid.Optic, rotator_deg: float, rng: np.random.Generator) -> JointReport:
    """Expose one star on each half of the four corner sensors, and fit them as workers and gather do."""
    files = {}
    for frame in corner_frames(telescope, rng, rotator_deg=rotator_deg):
        Wavefront(WavefrontConfig()).run(frame)
        raft = frame.detector.raft
        files[raft] = (*files.get(raft, ()), from_fits(frame.files[STAMPS_PRODUCT].data))
    return fit_sites(files)[0]


async def test_mtaos_corrects_at_once_if_one_corner_has_no_donuts(observatory, tmp_path):
    mtaos, ofc = observatory
    repository = AosRepository(tmp_path)
    report = make_report(sites=dict(list(CORNERS.items())[:3]))
    summary = repository.summary_with(report, 7, detectors=corner_states())
    repository.define_visit(summary.exposure)
    with closing(repository.destination):
        repository.send(summary)
    model, collection = make_model(mtaos, repository), mtaos.WavefrontCollection("deviation_columns", 1)
    model.intra_id = summary.exposure
    collection.append(*await model._poll_butler_outputs("lsst", timeout=1.0, poll_interval=0.0))
    collection.pop()
    by_sensor = collection.getListOfWavefrontErrorAvgInTakenData()
    sensor_ids, terms, wavefronts_um = model.get_sensor_ids_wfe_from_data_container(by_sensor)
    assert (len(sensor_ids), np.isfinite(wavefronts_um).all(axis=1).sum()) == (4, 3)

    controller = ofc.OFC(ofc.OFCData("lsst"))
    controller.ofc_data.zn_selected = terms[0]
    controller.calculate_corrections(place_terms(terms[0], wavefronts_um), sensor_ids, "r", rotation_angle=0.0)
    assert np.isfinite(controller.lv_dof).all()
    assert controller.lv_dof.any()


@pytest.mark.parametrize(("n_measured", "state"), [(0, "finished"), (2, "finished"), (3, "failed")])
async def test_mtaos_refuses_too_few_wavefronts_or_a_lost_corner(observatory, tmp_path, n_measured, state):
    mtaos, repository = observatory[0], AosRepository(tmp_path)
    report = make_report(sites=dict(list(CORNERS.items())[:n_measured]))
    summary = repository.summary_with(report, 7, detectors=corner_states(R44_SW0=state))
    repository.define_visit(summary.exposure)
    with closing(repository.destination):
        repository.send(summary)
    model = make_model(mtaos, repository)
    model.intra_id = summary.exposure
    with pytest.raises(mtaos.NotEnoughWaveFrontDataError, match=f"Only {n_measured} non-empty"):
        await model._poll_butler_outputs("lsst", timeout=75.0, poll_interval=0.0)


async def test_mtaos_refuses_an_overdue_pair_with_too_few_ccds(observatory, tmp_path):
    mtaos, repository, visit = observatory[0], AosRepository(tmp_path), 2026112000007
    repository.define_visit(visit)
    with (
        closing(repository.destination),
        serve_valkey(tmp_path / "valkey") as valkey,
        redis.Redis.from_url(valkey.url) as ocps,
    ):
        repository.put_as_ts_wep(visit, dict.fromkeys(range(5), (66.0, 66.0)))
        ocps.lpush("LSSTCam-FROM-OCS_DONUTPAIR", f"{visit - 1},{visit}")
        async with AsyncJobQueue(valkey.url, "LSSTCam") as queue:
            await RequestDeadlines(repository.destination, queue, CAMERA, may_send=None, deadline_s=0.0).answer_due()
    model = make_model(mtaos, repository)
    model.intra_id, model.extra_id = visit - 1, visit
    with pytest.raises(mtaos.NotEnoughRAOutputsError):
        await model._poll_butler_outputs("lsst", timeout=0.1, poll_interval=0.0)


class ButlerWithStamps:
    """A Butler that reads the metadata of stamps, whose Python class needs the Science Pipelines."""

    def __init__(self, *arguments, **options) -> None:
        self._butler = Butler.from_config(*arguments, **options)
        self.query_datasets, self.exists = self._butler.query_datasets, self._butler.exists

    def get(self, name: str, **options):
        if name.startswith("donutStamps"):
            return types.SimpleNamespace(metadata=fits.getheader(self._butler.getURI(name, **options).ospath))
        return self._butler.get(name, **options)


@pytest.mark.parametrize(("radius_px", "is_stopped"), [(95.0, True), (67.0, False)])
async def test_a_placeholder_keeps_the_stop_for_a_large_defocus(observatory, tmp_path, radius_px, is_stopped):
    mtaos, repository, visit = observatory[0], AosRepository(tmp_path), 2026112000007
    repository.define_visit(visit)
    with closing(repository.destination):
        repository.put_as_ts_wep(visit, {191: (radius_px, 50.0), 195: (radius_px + 1.0, 50.0), 199: (66.5, 66.0)})
        repository.destination.complete("LSSTCam", visit, [191, 195, 199, 203])
    model, collection = make_model(mtaos, repository), mtaos.WavefrontCollection("deviation_columns", 1)
    vars(model).update(intra_id=visit, wavefront_errors=collection, dz_threshold_min=300.0, num_expected_tables_min=3)
    model._calculate_corrections, model._clear_wfe_collections = MagicMock(), MagicMock()
    mtaos.LsstCam().getCamera().get().getCenter.return_value = (0.0, 0.0)
    with patch.object(mtaos, "Butler", ButlerWithStamps):
        collection.append(*await model._poll_butler_outputs("lsst", timeout=75.0, poll_interval=0.0))
    collection.pop()
    with pytest.raises(RuntimeError, match="Large defocus detected") if is_stopped else nullcontext():
        model.calculate_corrections(raise_on_large_defocus=True)
    assert model._calculate_corrections.called is not is_stopped


@pytest.mark.slow("traces and fits the donuts of three exposures")
@pytest.mark.timeout(900)
@pytest.mark.parametrize("rotator_deg", [0.0, 60.0])
async def test_the_loop_corrects_a_defocused_and_decentred_camera(observatory, tmp_path, rotator_deg):
    mtaos, ofc = observatory
    data = ofc.OFCData("lsst")
    data.comp_dof_idx = {
        "m2HexPos": np.zeros(5, bool), "camHexPos": np.arange(5) < 3, "M1M3Bend": np.zeros(20, bool), "M2Bend": np.zeros(20, bool),
    }  # fmt: skip
    data.controller["truncation_index"] = 3
    data.y2_correction = {
        name: np.zeros(len(values)) for name, values in data.y2_correction.items()
    }  # our telescope has no such offsets
    data.zn_selected = np.array(SUMMIT_TERMS)
    estimator, names = ofc.StateEstimator(data), [f"{raft}_SW0" for raft in ("R00", "R04", "R40", "R44")]

    def estimate_um(wavefronts_um: np.ndarray, angle_deg: float) -> np.ndarray:
        z, x, y = estimator.dof_state(
            "R", place_terms(SUMMIT_TERMS, wavefronts_um), names, angle_deg, subtract_intrinsics=False
        )
        return np.array([x, y, z])

    offset_um = np.array([600.0, -400.0, 100.0])
    angles = [np.deg2rad(data.sample_points[name]) for name in names]
    traced = [wavefront_um(misaligned(offset_um), *at) - wavefront_um(nominal_telescope(), *at) for at in angles]
    assert estimate_um(np.array(traced)[:, SUMMIT_TERMS], 0.0) == pytest.approx(offset_um, rel=0.2)

    repository, rng = AosRepository(tmp_path), np.random.default_rng(1)
    model = make_model(mtaos, repository)
    with closing(repository.destination):
        for seq_num in (1, 2, 3):
            summary = repository.summary_with(measure(misaligned(offset_um, rotator_deg), rotator_deg, rng), seq_num)
            repository.define_visit(summary.exposure)
            repository.send(summary)
            model.intra_id, collection = summary.exposure, mtaos.WavefrontCollection("deviation_columns", 1)
            collection.append(*await model._poll_butler_outputs("lsst", timeout=75.0, poll_interval=0.0))
            collection.pop()
            by_sensor = collection.getListOfWavefrontErrorAvgInTakenData()
            offset_um -= estimate_um(np.array([by_sensor[CAMERA.by_name[name].id][1] for name in names]), rotator_deg)
            print(f"rotator {rotator_deg:g} deg, step {seq_num}: x, y, z = {offset_um.round(1)} um")
    assert abs(offset_um[2]) < 3.0
    assert np.hypot(*offset_um[:2]) < 100.0
