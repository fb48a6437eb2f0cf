"""Write the part of a release's folder that has calibs of every origin and state, and images that were calibrated with them."""

import contextlib
import json
from pathlib import Path

import numpy as np
from lsst.daf.butler import Butler

from rapid.definitions.camera.store import load_camera
from rapid.stores.calibs.store import CalibStore
from rapid.stores.results.store import open_results
from tests.compatibility.write_nights import remove_unstored
from tests.support.head.imports import Observatory
from tests.support.installation import CALIB_CAMERA, Installation, open_installation

DAY_OBS = 20261120
NIGHT = DAY_OBS * 100_000
FLATS = {"kind": "flat", "n": 3, "physical_filter": "i_39"}
TRANSFER_CURVE = [FLATS | {"n": 2, "exposure_time_s": time_s, "level_e": 2500 * time_s} for time_s in (3, 10, 20, 30)]
SKY = [{"kind": "science", "n": 1, "physical_filter": name} for name in ("r_57", "i_39")]
BLOCKS = [{"kind": "bias", "n": 6}, {"kind": "dark", "n": 3, "exposure_time_s": 30}, FLATS, *SKY, *TRANSFER_CURVE, *SKY]


def describe_calibs(data: Path, camera: str = CALIB_CAMERA) -> dict[str, dict]:
    """Return the record, the table and the statistics of the pixels of each calib, by its id."""
    descriptions = {}
    with contextlib.closing(open_results(str(data / "results.sqlite"))) as results:
        store = CalibStore(data / "calibs", results)
        for record in results.calibs(camera, state=None):
            calib = store.load(record)
            descriptions[record.calib_id] = record.model_dump(mode="json") | {"table": calib.table}
            if calib.image is not None:
                pixels = {"mean": float(np.nanmean(calib.image)), "scatter": float(np.nanstd(calib.image))}
                descriptions[record.calib_id]["pixels"] = pixels
    return descriptions


def import_flat(system: Installation) -> None:
    """Import a flat of the filter r_57 from a new Butler repository."""
    folder = system.folder / "butler"
    camera = load_camera(str(system.folder / f"cameras/{CALIB_CAMERA}.yaml"))
    Butler.makeRepo(folder / "repo")
    with Butler.from_config(folder / "repo", writeable=True) as butler:
        Observatory(folder, butler, camera).certify("flat", 0.8, **{"LSST ISR UNITS": "electron"})
    system.rapid("calib", "import", folder / "repo", "--at", "2026-11-21T03:00:00")


def process(system: Installation, first: int, last: int) -> None:
    """Let a range of exposures arrive, and wait for their results."""
    for seq_num in range(first, last + 1):
        (raws,) = system.folder.glob(f"simulated/raws/*/*_{seq_num:06d}")
        raws.rename(system.folder / "raws" / raws.name)
    system.rapid("request", "submit", "-e", f"{NIGHT + first}-{NIGHT + last}", "--wait", "--timeout", 600)


def build(system: Installation, kind: str, first: int, last: int) -> str:
    """Build a calib from a range of new exposures, and return its id."""
    process(system, first, last)
    system.rapid("calib", "build", kind, "-e", f"{NIGHT + first}-{NIGHT + last}", "--timeout", 600)
    with contextlib.closing(open_results(str(system.folder / "data/results.sqlite"))) as results:
        return max(results.calibs(CALIB_CAMERA, kind=kind), key=lambda record: record.created_at).calib_id


def write_calibs(folder: Path) -> None:
    """Write built, imported, rejected and replaced calibs, and the sky before and after a transfer curve."""
    system = open_installation(folder, CALIB_CAMERA)
    definition = {"name": CALIB_CAMERA, "base": "TestCam205", "only": ["R22_S11"], "code": "CC"}
    (folder / f"cameras/{CALIB_CAMERA}.yaml").write_text(json.dumps(definition))
    plan = {"camera": CALIB_CAMERA, "day_obs": DAY_OBS, "seed": 13, "stars_per_detector": 40, "blocks": BLOCKS}
    (folder / "plan.yaml").write_text(json.dumps(plan))
    system.rapid("replay", "simulate", folder / "plan.yaml", "--out", folder / "simulated")

    with system.running():
        good_bias = build(system, "bias", 1, 3)
        bad_bias = build(system, "bias", 4, 6)
        system.rapid("calib", "reject", build(system, "dark", 7, 9), "--reason", "light leak")
        build(system, "flat", 10, 12)
        import_flat(system)
        process(system, 13, 14)

        system.rapid("calib", "exclude", bad_bias, "--reason", "pickup")
        system.rapid("calib", "redo", bad_bias, "--with", good_bias, "--wait")

        build(system, "ptc", 15, 22)
        process(system, 23, 24)

    (folder / "answers.json").write_text(json.dumps(describe_calibs(folder / "data"), indent=1))
    remove_unstored(folder, ["raws", "simulated", "butler", "data/products"])
