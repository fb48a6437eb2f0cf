"""In a Butler repository that others own, everybody can read what we publish, and their records are unchanged."""

import json
import os
import subprocess
import sys

import numpy as np
import pytest
from lsst.daf.butler import Butler, Timespan

from payloads.keep.calibrated import write_calibrated
from rapid.definitions.camera.store import load_camera
from rapid.errors import ConfigurationError
from rapid.rubin.butler.raws import RawDatasets
from rapid.rubin.butler.repository import RepositorySettings, open_repository
from tests.support.deliver import delivering, until_delivered
from tests.support.publish.butler_output import Night

CAMERA = load_camera("LSSTCam")
EXPOSURE = 2026112000007

READ_PROGRAM = """
import json, sys
from lsst.daf.butler import Butler
butler = Butler.from_config(sys.argv[1], collections="LSSTCam/rapid/defaults", instrument="LSSTCam")
here = {"exposure": 2026112000007, "detector": 94}
image, planes = (butler.get(f"rapid_quicklook_{name}", here) for name in ("binned", "calibrated"))
print(json.dumps({
    "types": sorted(kind.name for kind in butler.registry.queryDatasetTypes()),
    "binned": image["image"].tolist(), "card": image.meta["RAWSHA"],
    "calibrated": [planes["image"].shape, int(planes["mask"].sum()), planes.meta["mask_planes"]["SAT"]],
    "flux": butler.get("rapid_quicklook_stars", here)["flux"].tolist(),
    "mosaic": butler.get("rapid_quicklook_summary_mosaic", exposure=2026112000007)["content"].tobytes().decode("latin"),
    "fwhm": butler.get("rapid_quicklook_metrics", here)["metrics"]["psf_fwhm_arcsec"],
    "bias": butler.get("rapid_bias", here)["image"].tolist()[0][0],
    "ours": [name for name in sys.modules if name.split(".")[0] in ("rapid", "payloads")],
}))
"""

OPEN_PROGRAM = """
import sys
from rapid.definitions.camera.store import load_camera
from rapid.rubin.butler.repository import RepositorySettings, open_repository
open_repository(RepositorySettings(sys.argv[1]), load_camera("LSSTCam")).close()
"""


def run(code: str, *arguments: str, seed: int) -> str:
    """Run code in a new process with its own hash seed, and return what it prints."""
    environment = {**os.environ, "PYTHONHASHSEED": str(seed)}
    done = subprocess.run(
        [sys.executable, "-c", code, *arguments], env=environment, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stderr
    return done.stdout


@pytest.fixture
def night(tmp_path, results, products):
    created = Night(tmp_path, results, products)
    Butler.makeRepo(str(created.repo))
    return created


def register_as_the_observatory(root: str, *, exposure: bool = False) -> None:
    """Write the records that ``butler register-instrument`` and ``butler ingest-raws`` write."""
    here = {"instrument": "LSSTCam"}
    most = 7050123199999
    with Butler.from_config(root, writeable=True) as butler:
        insert = butler.registry.insertDimensionData
        if exposure:
            insert("day_obs", {**here, "id": 20261120})
            insert("group", {**here, "name": "2026-11-21T03:00:00.000"})
            insert(
                "exposure",
                {
                    **here, "id": EXPOSURE, "obs_id": "MC_O_20261120_000007", "day_obs": 20261120, "seq_num": 7,
                    "group": "2026-11-21T03:00:00.000", "physical_filter": "r_57", "exposure_time": 30.0,
                    "timespan": Timespan(None, None),
                },
            )  # fmt: skip
            return
        insert(
            "instrument",
            {
                "name": "LSSTCam", "class_name": "lsst.obs.lsst.LsstCam", "detector_max": 1000, "visit_max": most,
                "exposure_max": most, "visit_system": 2,
            },
        )  # fmt: skip
        insert(
            "detector",
            {**here, "id": 94, "full_name": "R22_S11", "raft": "R22", "name_in_raft": "S11", "purpose": "SCIENCE"},
        )
        insert("physical_filter", {**here, "name": "r_57", "band": "r"})


async def test_a_document_that_is_no_table_is_published_as_one_row(night) -> None:
    document = {"unit": "arcsec", "x": [1.0, 2.0, 3.0], "detectors": [{"id": 94}], "median": None}
    night.take(7, more={"psf_map": ("json", json.dumps(document).encode())})
    await night.send_all()
    with Butler.from_config(str(night.repo), collections="LSSTCam/rapid/defaults") as butler:
        (row,) = butler.get("rapid_quicklook_psf_map", instrument="LSSTCam", exposure=EXPOSURE, detector=94)
    assert {name: row[name] if name == "unit" else json.loads(row[name]) for name in document} == document


async def test_published_datasets_can_be_read_without_this_package(night) -> None:
    image = np.zeros((6, 8), np.float32)
    calibrated = write_calibrated(image, np.eye(6, 8, dtype=np.int32), image + 1, header_cards={}, noise_fraction=0.0)
    night.take(7, value=0.75, calibs={"bias": night.certify("bias")}, more={"calibrated": ("fits.fz", calibrated)})
    await night.send_all()
    created = json.loads(run(READ_PROGRAM, str(night.repo), seed=1))
    assert created.pop("types") == [
        "rapid_bias", "rapid_quicklook_binned", "rapid_quicklook_calibrated", "rapid_quicklook_metrics",
        "rapid_quicklook_provenance", "rapid_quicklook_stars", "rapid_quicklook_summary",
        "rapid_quicklook_summary_mosaic",
    ]  # fmt: skip
    assert created == {
        "binned": np.full((4, 5), 0.75).tolist(), "card": "abc", "calibrated": [[6, 8], 6, 1], "flux": [10, 20],
        "mosaic": "\xff\xd8 mosaic 1", "fwhm": 0.75, "bias": 2.0, "ours": [],
    }  # fmt: skip


@pytest.mark.parametrize("seed", [0, 3])
def test_the_repository_opens_with_any_hash_seed(tmp_path, seed) -> None:
    Butler.makeRepo(str(tmp_path))
    run(OPEN_PROGRAM, str(tmp_path), seed=seed)


async def test_results_wait_until_the_observatory_has_ingested_the_exposure(night) -> None:
    root = str(night.repo)
    register_as_the_observatory(root)
    night.take(7)
    async with delivering(night.sink):
        while not night.sink.status.error:
            await night.sink._outbox._wait_for_change()
        assert "MC_O_20261120_000007 has not been ingested yet" in night.sink.status.error
        with Butler.from_config(root) as butler:
            assert not butler.query_dimension_records("exposure", instrument="LSSTCam", explain=False)
        register_as_the_observatory(root, exposure=True)
        await until_delivered(night.sink, night.results)
    with Butler.from_config(root) as butler:
        (record,) = butler.query_dimension_records("exposure", instrument="LSSTCam")
        assert record.target_name is None, "theirs is as it was"
        assert len(butler.query_dimension_records("detector", instrument="LSSTCam")) == 1
        assert butler.query_datasets("rapid_quicklook_binned", collections="LSSTCam/rapid/prompt")


def test_raws_are_not_ingested_without_the_class_that_reads_them(tmp_path) -> None:
    Butler.makeRepo(str(tmp_path))
    register_as_the_observatory(str(tmp_path))
    repository = open_repository(RepositorySettings(str(tmp_path)), CAMERA)
    with pytest.raises(ConfigurationError, match="inside the Science Pipelines"):
        RawDatasets(repository, run="LSSTCam/raw/all")
    repository.close()
