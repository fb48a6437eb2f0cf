"""The tables of our fit are relative to the observatory's calibration ``intrinsicZernikes``, or have no values."""

from contextlib import closing

import numpy as np
import pytest
from astropy import units
from astropy.table import Table
from lsst.daf.butler import Butler
from lsst.pipe.base import PipelineGraph
from lsst.pipe.base.tests.mocks import DynamicConnectionConfig, DynamicTestPipelineTask

from payloads.focus.observatory_frame import intrinsic_zernikes_um
from payloads.lsst_pipeline.output_run import check_set_point
from rapid.rubin.active_optics import destination as active_optics
from rapid.rubin.active_optics.set_point import DESIGN
from tests.support.publish.active_optics import CORNERS, SUMMIT_TERMS, VISIT, make_report, read_um
from tests.support.publish.aos_repository import CHAIN, AosRepository

pytestmark = pytest.mark.filterwarnings("ignore:Keyword name 'coord_sys'")  # as ip_isr writes it


def make_map(system: str, middle_deg: tuple[float, float], reach_deg: float, **terms) -> Table:
    """Return a square map of the summit's terms. A term is a function of x and y in micrometres, and zero if it is not given."""
    x, y = (np.array(middle_deg) + reach_deg * np.array([(-1, -1), (-1, 1), (1, -1), (1, 1)])).T
    columns = {f"Z{j}": (terms.get(f"Z{j}", lambda *_: 0.0)(x, y) + 0 * x) * units.um for j in SUMMIT_TERMS}
    return Table({"x": x * units.deg, "y": y * units.deg, **columns}, meta={"coord_sys": system})


@pytest.fixture(scope="module")
def repository(tmp_path_factory):
    """R00 and R04 have calibrations, but those of R04 do not reach its site. R40 has none for one half, R44 a bad one."""
    created = AosRepository(tmp_path_factory.mktemp("set_point"))
    optics = make_map("OCS", (0.0, 0.0), 2.0, Z5=lambda x, _y: 0.1 * x, Z6=lambda _x, y: 0.2 * y)
    created.put_set_point({
        191: [make_map("CCS", CORNERS["R00"], 0.1, Z4=lambda *_: 0.1), optics],
        192: [make_map("CCS", CORNERS["R00"], 0.1, Z4=lambda *_: 0.3), optics],
        **{half: [make_map("CCS", (-1.15, 1.19), 0.02, Z7=lambda *_: 0.25)] for half in (195, 196)},
        199: [make_map("CCS", CORNERS["R40"], 0.1)],
        **{half: [Table({"other": [1]})] for half in (203, 204)},
    })  # fmt: skip
    with closing(created.destination):
        yield created


def send(repository: AosRepository, seq_num: int) -> tuple[dict[int, list[float]], ...]:
    visit = VISIT - 7 + seq_num
    repository.define_visit(visit)
    repository.send(repository.summary_with(make_report(), seq_num))
    return tuple(read_um(repository, f"{name}_columns", visit) for name in ("opd", "intrinsic", "deviation"))


def test_the_calibration_is_subtracted_at_the_angle_of_the_rotator(repository, monkeypatch):
    monkeypatch.setattr(active_optics, "physical_rotator_deg", lambda *_: 90.0)
    total, intrinsic, deviation = send(repository, 1)
    report = make_report().select_terms(SUMMIT_TERMS)
    r00, r04, *_ = report.sites
    assert total[191] == pytest.approx(r00.zernikes_um + intrinsic_zernikes_um(report, r00), abs=1e-5)
    # Turned by 90 degrees, (-1.19, -1.19) is (1.19, -1.19) in the axes of the optics.
    assert intrinsic[191] == pytest.approx([0.2, 0.119, -0.238] + [0.0] * 18, abs=1e-5)
    assert deviation[191] == pytest.approx(np.subtract(total[191], intrinsic[191]), abs=1e-5)
    design_there = intrinsic_zernikes_um(report, r04.model_copy(update={"thx_deg": -1.15}))
    departure = 0.25 * (np.array(SUMMIT_TERMS) == 7) - design_there
    assert deviation[195] == pytest.approx(r04.zernikes_um - departure, abs=1e-5)
    assert deviation[199] == deviation[203] == []
    r40_note, r44_note = repository.destination.notes
    assert ("LSSTCam/defaults has none" in r40_note, "cannot be read" in r44_note) == (True, True)


def test_without_the_angle_only_a_calibration_that_needs_it_is_unusable(repository):
    *_, deviation = send(repository, 2)
    assert (len(deviation[191]), np.isfinite(deviation[195]).sum()) == (0, len(SUMMIT_TERMS))
    assert "rotator" in repository.destination.notes[0]


def test_the_design_can_be_chosen(repository, monkeypatch):
    with closing(
        active_optics.ActiveOpticsDestination(repository.root, CHAIN, repository.products, set_point=DESIGN)
    ) as chosen:
        monkeypatch.setattr(repository, "destination", chosen)
        *_, deviation = send(repository, 3)
    assert [deviation[corner][0] for corner in (191, 195, 199, 203)] == pytest.approx([0.5] * 4)


def test_a_pipeline_may_not_write_wavefronts_without_the_set_point_of_its_collections(repository):
    def make_graph(**fields):
        graph = PipelineGraph()
        config = DynamicTestPipelineTask.ConfigClass()
        config.dimensions = ["visit", "detector"]
        for side, name in fields.items():
            getattr(config, side)[name] = DynamicConnectionConfig(
                dataset_type_name=name, dimensions=["visit", "detector"]
            )
        graph.add_task("task", DynamicTestPipelineTask, config)
        return graph

    with Butler.from_config(repository.root, collections="LSSTCam/defaults") as butler:
        with pytest.raises(ValueError, match="another set point"):
            check_set_point(make_graph(outputs="zernikes"), butler)
        check_set_point(make_graph(inputs="intrinsicZernikes", outputs="zernikes"), butler)
        check_set_point(make_graph(inputs="zernikes", outputs="plot"), butler)
    with Butler.from_config(repository.root, run="other") as butler:
        check_set_point(make_graph(outputs="zernikes"), butler)
