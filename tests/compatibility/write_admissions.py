"""Write the part of a release's folder that has masters of every standing, and a raw of the sky that has yet to meet them."""

import contextlib
import json
import shutil
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from rapid.coordination.requests.calibs import certify_calibs, reject_calibs
from rapid.definitions.exposure.models import ImageType
from tests.compatibility.write_calibs import describe_calibs
from tests.support.head.lab import Lab, make_lab
from tests.support.head.weeks import CAMERAS, KINDS, TIME_S, ChangingCamera

LAB_CAMERA = "LabCam"
NEXT_RAW = "next.fits"


@contextlib.contextmanager
def open_lab(folder: Path, definition: str) -> Iterator[Lab]:
    """Yield a laboratory whose data folder is ``folder``."""
    with pytest.MonkeyPatch.context() as patch:
        lab = make_lab(folder, patch, definition)
        with contextlib.closing(lab.results), contextlib.closing(lab.worker.results):
            yield lab


def find_next_calibs(source: Path, exposure_id: int) -> dict[str, str]:
    """Process the unprocessed raw in a copy of the folder, and return the ids of its calibs by kind."""
    with tempfile.TemporaryDirectory() as scratch:
        folder = shutil.copytree(source, Path(scratch) / "data")
        with open_lab(folder, (folder / f"{LAB_CAMERA}.yaml").read_text()) as lab:
            lab.taken[exposure_id] = (ImageType.SCIENCE, folder / NEXT_RAW)
            return lab.process(exposure_id).provenance.calibs


def build_decided_masters(camera: ChangingCamera) -> None:
    """Let the sky, and then a person, reject one surprising master and certify another."""
    camera.build("flat", "spoiled", n=4)
    camera.observe()
    camera.change("flat")
    camera.build("flat", n=4)
    camera.observe()
    camera.observe()

    leaky = camera.build("dark", "spoiled", n=4)
    reject_calibs(camera.lab.results, LAB_CAMERA, [leaky.calib_id], author="observer", reason="light leak")
    camera.change("dark")
    warmer = camera.build("dark", n=4)
    certify_calibs(camera.lab.results, LAB_CAMERA, [warmer.calib_id], author="observer")


def build_undecided_masters(camera: ChangingCamera) -> None:
    """Build a spare bias, an unconfirmed bias and flat, and two shaded flats that make each other provisional."""
    camera.build("bias", "short")
    camera.build("bias", "spoiled", n=4)
    for shade in (0.3 * camera.y, 0.2 * camera.x, 0.2 * camera.x):
        flats = [camera.lab.take("flat", time_s=2.0, image=25_000 * (1 - shade)) for _ in range(3)]
        camera.lab.build_calib("flat", flats)


def write_admissions(folder: Path) -> None:
    """Write a data folder with the masters, and what this release makes of them."""
    folder.mkdir()
    with open_lab(folder, CAMERAS["scripted"]) as lab:
        camera = ChangingCamera(lab)
        for kind in KINDS:
            camera.build(kind, n=4)
        build_decided_masters(camera)
        build_undecided_masters(camera)
        exposure_id = lab.take("science", time_s=TIME_S, level_e=1000.0)

    _, raw = lab.taken[exposure_id]
    raw.rename(folder / NEXT_RAW)
    for name in ("raws", "products"):
        shutil.rmtree(folder / name)

    answers = {
        "calibs": describe_calibs(folder, LAB_CAMERA),
        "next_exposure": exposure_id,
        "next_calibs": find_next_calibs(folder, exposure_id),
    }
    (folder / "answers.json").write_text(json.dumps(answers, indent=1))
