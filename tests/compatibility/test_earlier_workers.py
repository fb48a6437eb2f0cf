"""During a rolling upgrade, workers of the previous release read the calibs that new workers write."""

import os
import subprocess
import sys
from contextlib import closing
from datetime import datetime

import numpy as np

from rapid.stores.calibs.store import CalibStore
from rapid.stores.results.store import open_results
from tests.compatibility.earlier_programs import check_out
from tests.compatibility.offers import PREVIOUS_COMMIT

SHAPE = (120, 130)
LOAD_CALIBS = """
import sys
from pathlib import Path
import numpy as np
import rapid
from rapid.stores.calibs.store import CalibStore
from rapid.stores.results.store import open_results

assert Path(rapid.__file__).is_relative_to(Path.cwd())
folder = Path(sys.argv[1])
results = open_results(str(folder / "results.sqlite"))
store = CalibStore(folder / "calibs", results)
calibs = {record.kind: store.load(record) for record in results.calibs("LSSTCam")}
assert all(calib.table == {"C00": {"gain": 1.5}} for calib in calibs.values())
np.savez(folder / "loaded.npz", **{kind: calib.image for kind, calib in calibs.items()})
"""


def test_the_previous_release_reads_the_same_pixels_from_new_calibs(tmp_path, monkeypatch):
    monkeypatch.setattr("payloads.calib_packing.MIN_BYTE_BIAS_PIXELS", 0)
    (tmp_path / "release").mkdir()
    release = check_out(PREVIOUS_COMMIT, tmp_path / "release")
    noise = np.random.default_rng(1).standard_normal(SHAPE, dtype=np.float32)
    ones, diagonal = np.ones(SHAPE, dtype=np.float32), np.eye(*SHAPE, dtype=np.float32)
    planes = {
        "bias": (noise, ones),
        "dark": (noise + 1e6 * diagonal, ones),
        "flat": (1 + noise / 100, ones / 1e4),
        "defects": (4 * diagonal, None),
    }
    with closing(open_results(str(tmp_path / "results.sqlite"))) as results:
        store = CalibStore(tmp_path / "calibs", results)
        calibs = {}
        for kind, (image, variance) in planes.items():
            record = store.certify(
                kind=kind, camera="LSSTCam", detector=94, image=image, variance=variance, counts=ones.astype(int),
                table={"C00": {"gain": 1.5}}, valid_from=datetime.fromisoformat("2026-11-20T20:00:00"),
            )  # fmt: skip
            calibs[kind] = store.load(record)
    assert [calib.pixels.stored.itemsize for calib in calibs.values()] == [1, 4, 2, 1], "every form is covered"
    environment = os.environ | {"PYTHONPATH": str(release)}
    subprocess.run([sys.executable, "-c", LOAD_CALIBS, tmp_path], cwd=release, env=environment, check=True, timeout=300)
    with np.load(tmp_path / "loaded.npz") as loaded:
        for kind, calib in calibs.items():
            np.testing.assert_array_equal(loaded[kind], calib.image, strict=True)
