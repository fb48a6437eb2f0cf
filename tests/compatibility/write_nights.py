"""Write the further nights of a release's folder: a small telescope's season, some CCDs of a mosaic, and spectra."""

import contextlib
import json
import os
import shutil
import sqlite3
from collections.abc import Iterable
from datetime import datetime
from pathlib import Path

import httpx
import numpy as np
import psutil
import redis
from astropy.io import fits

from rapid.stores.results.store import ResultsStore, open_results
from tests.support.installation import (
    CAMERA,
    CAMERA_YAML,
    MOSAIC_CAMERA,
    SMALL_CAMERA,
    TOKEN,
    WITHOUT_PICTURES,
    Installation,
    open_installation,
)
from tests.support.small_cameras import make_sky
from tests.support.waiting import TIMEOUT_S, wait_until

SHAPE = (300, 400)
OFFSET_ADU = 1000
SKY_ADU = 400
"""The sky of `make_sky`."""

FWHMS_PX = {20261120: (3.5, 3.4, 3.6, 3.5, 3.4, 3.5, 7.5, 3.6, 3.5), 20261121: (3.6, 3.7, 3.6, 4.3, 3.7, 3.6)}
"""The two nights of M 31. The first has one blurred exposure, and the second one beyond the observer's limit."""

FWHM_LIMIT_PX = 4.0
INTERRUPTED_NIGHT = 20261122
N_CLEAR = 6
N_CLOUDY = 3
CLOUD_TRANSPARENCY = 0.35

MOSAIC_PLAN = f"""\
camera: {MOSAIC_CAMERA}
day_obs: 20261120
seed: 12
detectors: [R01_S00, R01_S01, R01_S02]
stars_per_detector: 40
blocks:
  - {{kind: science, n: 3, physical_filter: r_57}}
"""
SPECTRUM_PLAN = """\
day_obs: 20261120
stars_per_detector: 1
blocks:
  - &clear {kind: science, n: 3, physical_filter: empty~holo4_003, seeing_arcsec: 1.1, standard_star: {magnitude: 8.7}}
  - {<<: *clear, n: 1, transparency: 0.2}
"""


def post(url: str, document: dict) -> None:
    """Post JSON as somebody who has the token."""
    httpx.post(url, json=document, headers={"Authorization": f"Bearer {TOKEN}"}, timeout=TIMEOUT_S).raise_for_status()


def keep_job_queue(url: str) -> None:
    """Let nothing in the job queue expire: the folder is opened months later."""
    with redis.Redis.from_url(url) as client:
        for key in client.scan_iter():
            client.persist(key)


def find_target(day_obs: int) -> tuple[str, float, float]:
    """Return the name, the right ascension and the declination [deg] of a night's target."""
    return ("M 33", 23.46, 30.66) if day_obs == INTERRUPTED_NIGHT else ("M 31", 10.68, 41.27)


def write_raw(folder: Path, day_obs: int, index: int, *, fwhm_px: float = 3.5, transparency: float = 1.0) -> None:
    """Write a raw of the night's target."""
    _, ra_deg, _ = find_target(day_obs)
    rng = np.random.default_rng([day_obs, index])
    clear = make_sky(SHAPE, n_stars=40, fwhm_px=fwhm_px, seed=round(ra_deg))
    light = rng.binomial(clear.astype(int), transparency) + rng.poisson(SKY_ADU * (1 - transparency), clear.shape)
    deliver_image(folder, rng.normal(light + OFFSET_ADU, 5), day_obs, index, "LIGHT")


def deliver_image(folder: Path, image: np.ndarray, day_obs: int, index: int, image_type: str) -> None:
    """Write an image [ADU] as the raw of a camera whose headers give no pixel scale."""
    target, ra_deg, dec_deg = find_target(day_obs)
    header = {
        "INSTRUME": SMALL_CAMERA, "IMAGETYP": image_type, "DATE-OBS": f"2026-11-{day_obs % 100}T22:{10 + 2 * index}:03",
        "EXPTIME": 0.0 if image_type == "BIAS" else 60.0,
        "FILTER": "r", "OBJECT": target, "RA": ra_deg, "DEC": dec_deg, "EGAIN": 1.3, "FOCUSPOS": 5200,
        "SITELAT": "28 18 00", "SITELONG": "-16 30 36",
    }  # fmt: skip
    counts = image.clip(0, 65_535).astype(np.uint16)
    fits.PrimaryHDU(counts, fits.Header(list(header.items()))).writeto(folder / "new.fits")

    # With a recent time, a raw that is out of order would mean that the camera's clock was set back.
    written_s = datetime.fromisoformat(header["DATE-OBS"] + "Z").timestamp() + header["EXPTIME"]
    os.utime(folder / "new.fits", (written_s, written_s))
    (folder / "new.fits").rename(folder / f"raws/{day_obs}_{index:03d}.fits")


def wait_for_summaries(results: ResultsStore, camera: str, day_obs: int, n_exposures: int) -> list[int]:
    """Wait until a night has a number of exposures, and return their ids."""
    wait_until(lambda: len(results.summaries(camera, day_obs=day_obs)) == n_exposures, timeout_s=900)
    return sorted(summary.exposure for summary in results.summaries(camera, day_obs=day_obs))


def open_small_telescope(folder: Path) -> Installation:
    """Return an installation without raws, whose camera is defined from one."""
    system = open_installation(folder, SMALL_CAMERA)
    system.environment |= WITHOUT_PICTURES
    write_raw(folder, 20261120, 0)
    with contextlib.chdir(folder / "cameras"):
        system.rapid("camera", "new", folder / "raws")
    (folder / "raws/20261120_000.fits").unlink()
    return system


def open_two_ccds(folder: Path, n_exposures: int) -> Installation:
    """Return an installation of `CAMERA`, with simulated exposures of the sky that have yet to arrive."""
    system = open_installation(folder, CAMERA)
    system.environment |= WITHOUT_PICTURES
    (folder / f"cameras/{CAMERA}.yaml").write_text(CAMERA_YAML)

    blocks = [{"kind": "science", "n": n_exposures, "physical_filter": "r_57"}]
    plan = {"camera": CAMERA, "day_obs": 20261120, "seed": 14, "stars_per_detector": 40, "blocks": blocks}
    (folder / "plan.yaml").write_text(json.dumps(plan))
    system.rapid("replay", "simulate", folder / "plan.yaml", "--out", folder / "later")
    shutil.rmtree(folder / "later/truth")
    return system


def deliver_files(folder: Path, seq_num: int, *, without: str | None = None) -> None:
    """Let the remaining files of such an exposure arrive, except for the raw of the CCD that ``without`` names."""
    for file in sorted(folder.glob(f"later/raws/*/*_{seq_num:06d}/*")):
        if not file.name.endswith(f"_{without}.fits"):
            target = folder / file.relative_to(folder / "later")
            target.parent.mkdir(parents=True, exist_ok=True)
            file.touch()  # A file that is older than the head counts as archival.
            file.rename(target)


def write_season(folder: Path) -> None:
    """Write two nights of one target with an observer's grades and limit, and an interrupted night of another."""
    system = open_small_telescope(folder)
    with system.running() as display, contextlib.closing(open_results(str(folder / "data/results.sqlite"))) as results:
        exposures = {}
        for day_obs, fwhms_px in FWHMS_PX.items():
            for index, fwhm_px in enumerate(fwhms_px):
                write_raw(folder, day_obs, index, fwhm_px=fwhm_px)
                exposures[day_obs] = wait_for_summaries(results, SMALL_CAMERA, day_obs, index + 1)

        post(f"{display}api/log", {"exposure_id": exposures[20261120][1], "text": "Trailed.", "verdict": "bad"})
        post(f"{display}api/log", {"exposure_id": exposures[20261120][3], "text": "Satellite.", "verdict": "usable"})
        post(f"{display}api/nights/20261121/limits", {"requirement": "image_quality", "limit": FWHM_LIMIT_PX})
        system.rapid("night", "report", "all")  # This settles the first two nights. The last one stays due.
        interrupt_comparison(folder, results)

    remove_unstored(folder, ["raws"])


def interrupt_comparison(folder: Path, results: ResultsStore) -> None:
    """Process a night's cloudy end before its clear start, and kill the gather before it has compared the two."""
    for index in range(N_CLEAR, N_CLEAR + N_CLOUDY):
        write_raw(folder, INTERRUPTED_NIGHT, index, transparency=CLOUD_TRANSPARENCY)
    first_cloudy, second_cloudy, _ = wait_for_summaries(results, SMALL_CAMERA, INTERRUPTED_NIGHT, N_CLOUDY)

    (supervisor,) = (child for child in psutil.Process().children() if "up" in child.cmdline())
    (gather,) = (child for child in supervisor.children() if "gather" in Path(f"/proc/{child.pid}/fd/2").resolve().name)
    gather.suspend()
    for index in range(N_CLEAR):
        write_raw(folder, INTERRUPTED_NIGHT, index)
    clear = [first_cloudy - (second_cloudy - first_cloudy) * (index + 1) for index in range(N_CLEAR)]
    wait_until(lambda: all(results.results(exposure) for exposure in clear), timeout_s=900)

    gather.resume()
    wait_for_summaries(results, SMALL_CAMERA, INTERRUPTED_NIGHT, N_CLEAR + N_CLOUDY)
    gather.kill()


def write_part_of_mosaic(folder: Path) -> None:
    """Write a night in which three CCDs of a large camera are read out."""
    system = open_installation(folder, MOSAIC_CAMERA)
    (folder / "plan.yaml").write_text(MOSAIC_PLAN)
    with system.running(), contextlib.closing(open_results(str(folder / "data/results.sqlite"))) as results:
        system.rapid("replay", "simulate", folder / "plan.yaml", "--out", folder)
        wait_until(lambda: sum(summary.is_complete for summary in results.summaries(MOSAIC_CAMERA)) == 3, timeout_s=900)
    remove_unstored(folder, ["raws", "truth"])


def write_spectrum(folder: Path) -> None:
    """Write a night of a smaller LATISS, with three clear spectra and one in cloud."""
    system = open_installation(folder, "LATISS")
    (folder / "cameras/LATISS.yaml").write_text("base: LATISS\nscale_down: 4\n")
    system.environment["RAPID_CAMERA"] = str(folder / "cameras/LATISS.yaml")
    (folder / "plan.yaml").write_text(f"camera: {system.environment['RAPID_CAMERA']}\n{SPECTRUM_PLAN}")
    system.rapid("replay", "simulate", folder / "plan.yaml", "--out", folder)

    with system.running(), contextlib.closing(open_results(str(folder / "data/results.sqlite"))) as results:
        wait_for_summaries(results, "LATISS", 20261120, 4)
        (folder / "report.json").write_text(system.rapid("night", "report", 20261120, "--json"))
        (folder / "answers.json").write_text(json.dumps(results.summaries("LATISS")[0].metrics, indent=1))
    for picture in folder.rglob("*.monitor.jpg"):  # They would be a fifth of the archive.
        picture.unlink()
    remove_unstored(folder, ["raws", "truth"])


def remove_unstored(folder: Path, subfolders: Iterable[str], *, keeps_job_queue: bool = False) -> None:
    """Remove the logs, the job queue and some more subfolders, and put the whole database into one file."""
    with contextlib.closing(sqlite3.connect(folder / "data/results.sqlite")) as connection:
        connection.execute("PRAGMA wal_checkpoint(TRUNCATE)")
    shutil.rmtree(folder / "data/logs", ignore_errors=True)  # Only `rapid up` writes logs.
    for name in subfolders:
        shutil.rmtree(folder / name)

    if not keeps_job_queue:
        shutil.rmtree(folder / "data/valkey")
    for path in folder.glob("data/valkey/*"):
        if path.is_file():  # The queue's data are in a subfolder.
            path.unlink()
