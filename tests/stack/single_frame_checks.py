"""One visit passes through the chart's own pipeline files, first in shadow mode and then after the takeover.

Run by `make stack-test`. The tests of ConsDB need its checkouts; see tests/README.md.
"""

import json
import math
import shutil
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest
import yaml
from lsst.daf.butler import Butler

from rapid.rubin.consdb.conventions import PSF_MODEL_COLUMNS
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import open_results
from tests.stack import summit
from tests.stack.checks import OUTPUTS, WAIT_S, night, raws, theirs
from tests.support.installation import Installation, open_installation
from tests.support.paths import ROOT
from tests.support.publish.real_consdb import RealConsDB, find_skip_reason, serve_real_consdb
from tests.support.waiting import wait_until

__all__ = ["night", "raws", "theirs"]

VALUES = yaml.safe_load((ROOT / "k8s/chart/values-summit.yaml").read_text())
VISIT = summit.FIRST["exposure"]
VISIT_TABLE = "preliminary_visit_summary"


def process_visit(folder: Path, repository: str, raw: str, **settings: str) -> Installation:
    """Run the whole system on one raw, until both pipelines have their summaries."""
    system = open_installation(folder, "LSSTCam")
    (folder / "pipelines/quicklook.yaml").write_text(VALUES["files"]["pipelines"]["quicklook.yaml"])
    (folder / "pipelines/single_frame.yaml").write_text(VALUES["singleFrame"]["pipeline"])
    (index := folder / "repositories.yaml").write_text(f"LSSTCam: {repository}")
    system.environment |= {"DAF_BUTLER_REPOSITORY_INDEX": str(index), **VALUES["singleFrame"]["settings"], **settings}
    shutil.copy(raw, folder / "raws")
    with system.running("--wavefront-workers", "0"):
        wait_until(lambda: len(read_summaries(system)) == 2, timeout_s=WAIT_S, interval_s=1.0)
    return system


def read_summaries(system: Installation) -> dict[str, ExposureSummary]:
    """Return the first summary of each pipeline that has the CCD's result."""
    with closing(open_results(str(system.folder / "data/results.sqlite"))) as results:
        versions = sorted(results.summary_versions("LSSTCam", VISIT), key=lambda summary: -summary.version)
    for summary in versions:
        assert not summary.detectors[94].state.is_without_result, summary.detectors[94]
    return {summary.pipeline: summary for summary in versions if summary.n_finished}


def read_visit_table(system: Installation) -> dict:
    summary = read_summaries(system)["single_frame"]
    assert summary.metrics.get("visit_pipeline_note") is None
    return json.loads((system.folder / "data/products" / summary.products[VISIT_TABLE]).read_text())


@pytest.fixture(scope="module")
def repository(theirs) -> str:
    summit.butler_command("collection-chain", theirs, "LSSTCam/defaults", *summit.COLLECTIONS)
    return theirs


@pytest.fixture(scope="module")
def shadow(repository, raws, tmp_path_factory) -> Installation:
    """Process the visit with a read-only repository. Root may write anyway, so the times of the files are checked too."""
    before = {path: path.stat() for path in (Path(repository), *Path(repository).rglob("*"))}
    for path, status in before.items():
        path.chmod(status.st_mode & ~0o222)
    system = process_visit(tmp_path_factory.mktemp("shadow"), repository, raws[0], RAPID_SHADOW="true")
    for path, status in before.items():
        assert path.stat().st_mtime_ns == status.st_mtime_ns, path
        path.chmod(status.st_mode)
    return system


@pytest.fixture(scope="module")
def live(repository, raws, tmp_path_factory) -> Installation:
    return process_visit(tmp_path_factory.mktemp("live"), repository, raws[0])


@pytest.fixture(scope="module")
def consdb(tmp_path_factory, request) -> Iterator[RealConsDB]:
    """The real ConsDB, with the rows of the system that has taken over."""
    if reason := find_skip_reason():
        pytest.skip(reason)
    with serve_real_consdb(tmp_path_factory.mktemp("consdb") / "log") as server:
        server.register("LSSTCam", VISIT, "science", range(205))
        request.getfixturevalue("live").rapid("publish", "--night", 20261120, "--consdb", server.url)
        yield server


def test_in_shadow_mode_the_visit_step_runs_and_only_the_quick_look_has_a_verdict(shadow) -> None:
    summaries, table = read_summaries(shadow), read_visit_table(shadow)
    assert table["zeroPoint"] == pytest.approx([summit.ZERO_POINT_MAG + 2.5 * math.log10(30.0)], abs=0.1)
    assert summaries["quicklook"].verdict is not None
    assert summaries["single_frame"].verdict is None


def test_after_the_takeover_the_results_are_the_same_and_in_the_repository(shadow, live, repository) -> None:
    assert read_visit_table(live) == read_visit_table(shadow)
    assert not list(live.folder.rglob("*.shadow"))
    butler = Butler.from_config(repository, collections=OUTPUTS)
    assert butler.exists("preliminary_visit_image", instrument="LSSTCam", visit=VISIT, detector=94)


def test_consdb_has_the_zero_point_and_psf_model_of_the_task_and_our_other_columns(consdb, live) -> None:
    (ccd,), (visit,) = (consdb.rows("LSSTCam", f"{table}_quicklook") for table in ("ccdvisit1", "visit1"))
    table, ours = read_visit_table(live), read_summaries(live)["quicklook"].metrics
    expected = {
        "zero_point": table["zeroPoint"][0],
        "psf_area": table["psfArea"][0],
        "sky_bg": ours["sky_level_e_median"],
    }
    for column, value in expected.items():
        assert [ccd[column], visit[f"{column}_median"]] == pytest.approx(2 * [value], rel=1e-5), column
    assert all(math.isfinite(ccd[column] + visit[f"{column}_median"]) for column in PSF_MODEL_COLUMNS)


def test_consdb_and_shadow_mode_agree(consdb, shadow) -> None:
    report = json.loads(shadow.rapid("sinks", "compare", 20261120, "--consdb", consdb.url, "--json"))
    differences = {entry["column"]: entry["median_difference"] for entry in report["columns"]}
    assert [differences["zero_point_median"], differences["psf_area_median"]] == pytest.approx([0, 0], abs=1e-4)
    assert report["columns_only_ours"] == report["columns_only_theirs"] == []
