"""Write a small data folder with the code of this tree, for a later one to open.

Run it in a checkout of the commit whose formats are to be kept::

    .venv/bin/python -m tests.compatibility.write_folder /tmp/night

It works as operators do, through the command line and HTTP, so that it runs in any tree that has them. The camera has
two detectors of 125 x 124 pixels: calibrations are taken, built and certified, the sky is seen through them, and all that
people leave behind is there too. The subfolder ``small`` has three nights of a one-CCD camera without a pixel scale,
``mosaic`` has some CCDs of a large camera, ``imported`` has a night of LSSTComCam from ConsDB's tables, and ``donuts`` has the
stamps of one of LSSTCam's corners. ``calibs`` has calibs of every origin and state, ``admissions`` has masters of every
standing, and ``spectrum`` has a night of LATISS. ``played`` is one of the recorded nights, as this tree has accepted it.
``unconfirmed_flat``, ``kept_results``, ``shadow_outputs`` and ``job_queue`` are described in the modules that write them.
"""

import argparse
import contextlib
import itertools
import json
import shutil
from pathlib import Path

import batoid
import numpy as np

from payloads.focus.joint_documents import STAMPS_PRODUCT
from payloads.focus.wavefront_payload import Wavefront, WavefrontConfig
from rapid.stores.calibs.store import CalibStore
from rapid.stores.results.store import open_results
from replay.checking.golden_nights import NIGHTS
from tests.compatibility.write_admissions import write_admissions
from tests.compatibility.write_calibs import write_calibs
from tests.compatibility.write_job_queue import write_job_queue
from tests.compatibility.write_kept_results import write_kept_results
from tests.compatibility.write_nights import (
    keep_job_queue,
    post,
    remove_unstored,
    write_part_of_mosaic,
    write_season,
    write_spectrum,
)
from tests.compatibility.write_shadow_outputs import write_shadow_outputs
from tests.compatibility.write_unconfirmed_flat import write_unconfirmed_flat
from tests.support.corner_frames import corner_frames
from tests.support.importing.imports import CCDS, QUICKLOOK, VISIT1, write_table
from tests.support.installation import CAMERA, CAMERA_YAML, Installation
from tests.support.waiting import wait_until

DAY_OBS = 20261120
PIPELINES = """\
pipelines:
  - name: quicklook
    version: "1"
    description: The quick look; the calibrated images are kept, for templates.
    steps:
      - payload: isr
      - payload: quality
      - payload: keep_calibrated
"""
ALERTS = """\
alerts:
  - name: bright_sky
    summary: sky_level_e_median
    when: {min: 1}
    text: Check the dome lights.
"""
FIRST_OF_NIGHT = 10
PLAN = f"""\
camera: {CAMERA}
day_obs: {DAY_OBS}
seed: 11
stars_per_detector: 40
"""
AFTERNOON = """\
blocks:
  - {kind: bias, n: 3}
  - {kind: dark, n: 3, exposure_time_s: 30}
  - {kind: flat, n: 3, physical_filter: r_57}
"""
NIGHT = """\
first_seq_num: 10
blocks:
  - {kind: science, n: 2, physical_filter: r_57}
"""
LATER = """\
first_seq_num: 12
blocks:
  - {kind: science, n: 2, physical_filter: r_57}
"""


def take(system: Installation, blocks: str, folder: Path) -> None:
    """Simulate exposures; their raws are written below a folder."""
    plan = system.folder / "plan.yaml"
    plan.write_text(PLAN + blocks)
    system.rapid("replay", "simulate", plan, "--out", folder)


def cut_off(folder: Path, exposure_id: int) -> None:
    """Let a raw arrive of which only the beginning was written."""
    (whole,) = folder.glob(f"raws/*/*_{exposure_id % 100_000:06d}/*_R22_S11.fits")
    damaged = folder / f"raws/{DAY_OBS}/{whole.parent.name[:-6]}{FIRST_OF_NIGHT + 90:06d}"
    damaged.mkdir()
    content = whole.read_bytes()
    (damaged / f"{damaged.name}_R22_S11.fits").write_bytes(content[: len(content) // 2])


def save_calib_pixels(data: Path) -> None:
    """Save beside each calib the pixels that this release reads from it, for a later one to compare with."""
    with contextlib.closing(open_results(str(data / "results.sqlite"))) as results:
        store = CalibStore(data / "calibs", results)
        for record in results.calibs(CAMERA):
            calib = store.load(record)
            for name in ("image", "variance"):
                np.save((data / "calibs" / record.path).with_suffix(f".{name}.npy"), getattr(calib, name))


def leave_out(folder: Path) -> None:
    """Remove what is no stored format, or can be had anew."""
    remove_unstored(folder, ["later/truth", "truth"], keeps_job_queue=True)
    for raws in (folder / f"raws/{DAY_OBS}").iterdir():
        if int(raws.name[-6:]) not in {FIRST_OF_NIGHT, FIRST_OF_NIGHT + 1}:
            shutil.rmtree(raws)  # calibrations are built, their raws in the archive; so is the damaged one
    (folder / "plan.yaml").unlink()


def write(folder: Path) -> None:
    """Write the folder: an afternoon, a night, and what people did with it."""
    for name, text in {f"cameras/{CAMERA}.yaml": CAMERA_YAML, "pipelines/site.yaml": PIPELINES}.items():
        (folder / name).parent.mkdir(parents=True)
        (folder / name).write_text(text)
    system = Installation(folder)
    (folder / "alerts.yaml").write_text(ALERTS)
    system.environment["RAPID_ALERTS"] = str(folder / "alerts.yaml")
    rapid = system.rapid
    first = DAY_OBS * 100_000 + FIRST_OF_NIGHT
    last = first + 1
    with system.running() as display:
        take(system, AFTERNOON, folder)
        for kind, seq_num in {"bias": 1, "dark": 4, "flat": 7}.items():
            since = DAY_OBS * 100_000 + seq_num
            rapid("calib", "build", kind, "-e", f"{since}-{since + 2}", "--timeout", 300)
        take(system, NIGHT, folder)
        cut_off(folder, first)
        rapid("request", "submit", "-e", f"{first}-{last}", "--label", "the night", "--wait", "--timeout", 300)
        rapid(
            "campaign", "start", "again", "--night", DAY_OBS, "-e", last, "--pipeline", "quicklook",
            "--config", "quality.min_snr=40", "--wait",
        )  # fmt: skip
        rapid("exclude", "add", "R22_S12/C00", "--reason", "noisy", "--from", DAY_OBS)
        rapid("exclude", "exposure", DAY_OBS * 100_000 + 3, "--reason", "light leak")
        rapid("exclude", "rule", "add", "sky_level_e > 1e6", "--reason", "dome lamp")
        rapid("control", "set", "timeouts.gather_s=4", "--reason", "few detectors")
        post(f"{display}api/log", {"day_obs": DAY_OBS, "text": "Clear, no moon."})
        post(f"{display}api/log", {"exposure_id": last, "text": "Satellite.", "flag": "questionable"})
        post(f"{display}api/log", {"exposure_id": first, "text": "Trailed.", "verdict": "bad"})
        wait_until(lambda: json.loads(rapid("alerts", "list", DAY_OBS, "--json")))
        rapid("alerts", "acknowledge", 1)
        rapid("alerts", "silence", "no_image", "--for", "1h", "--reason", "Camera maintenance")
        rapid("night", "pause", "--reason", "High humidity")
        rapid("night", "resume")
        rapid("template", "build", "-e", f"{first}-{last}", "--min-exposures", 2)
        sky = sorted(folder.glob(f"raws/{DAY_OBS}/*_{FIRST_OF_NIGHT:06d}/*.fits"))
        rapid("catalogue", "learn", *sky, "--into", folder / "catalogue", "--calibs", folder / "data")
        keep_job_queue(system.environment["RAPID_REDIS_URL"])
    take(system, LATER, folder / "later")
    rapid(
        "replay", "record", "--from-results", DAY_OBS, "--raws", folder / "raws", "--truth", folder / "truth",
        "--out", folder / "recording", "--title", "a tiny night",
    )  # fmt: skip


def write_imported_night(folder: Path) -> None:
    """Import a night of LSSTComCam from ConsDB's tables."""
    folder.mkdir()
    tables = {"visit1": VISIT1, "visit1_quicklook": QUICKLOOK, "ccdvisit1_quicklook": CCDS}
    paths = [write_table(folder / f"{name}.csv", rows) for name, rows in tables.items()]
    Installation(folder).rapid("import", *paths, "--camera", "LSSTComCam")


def write_donut_stamps(folder: Path) -> None:
    """Write the stamps that the workers store for the two halves of a corner sensor."""
    folder.mkdir()
    telescope = batoid.Optic.fromYaml("LSST_r.yaml").withGloballyShiftedOptic("Detector", (0, 0, 20e-6))
    for frame in itertools.islice(corner_frames(telescope, np.random.default_rng(1)), 2):
        Wavefront(WavefrontConfig()).run(frame)
        (folder / f"{frame.detector.name}.fits").write_bytes(frame.files[STAMPS_PRODUCT].data)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("folder", type=Path, help="made anew")
    wanted = parser.parse_args().folder.absolute()
    shutil.rmtree(wanted, ignore_errors=True)
    write(wanted)
    save_calib_pixels(wanted / "data")
    leave_out(wanted)
    write_season(wanted / "small")
    write_part_of_mosaic(wanted / "mosaic")
    write_calibs(wanted / "calibs")
    write_admissions(wanted / "admissions")
    write_spectrum(wanted / "spectrum")
    write_unconfirmed_flat(wanted / "unconfirmed_flat")
    write_kept_results(wanted / "kept_results")
    write_shadow_outputs(wanted / "shadow_outputs")
    write_job_queue(wanted / "job_queue")
    shutil.copytree(NIGHTS / "ocs_session", wanted / "played")
    write_imported_night(wanted / "imported")
    write_donut_stamps(wanted / "donuts")
