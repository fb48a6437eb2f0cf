"""Write a night whose darks arrive after some of its raws have left the folder. Version 0.6.0 erases the grades of those.

Run it with that version, after `write_folder`::

    python -m tests.compatibility.write_late_master /tmp/night/late_master
"""

import contextlib
import json
import shutil
import sys
from pathlib import Path

import numpy as np

from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore, open_results
from tests.compatibility.installation import SMALL_CAMERA, Installation
from tests.compatibility.write_nights import (
    CLOUD_TRANSPARENCY,
    OFFSET_ADU,
    SHAPE,
    deliver_image,
    keep_board,
    open_small_telescope,
    remove_unstored,
    wait_for_summaries,
    write_raw,
)
from tests.support.waiting import wait_until

DAY_OBS = 20261120
TRANSPARENCIES = (1.0, 1.0, 1.0, CLOUD_TRANSPARENCY, 1.0)
GONE = (0, 1, 3)
"""The indices of the exposures whose raws leave the folder."""

N_DARKS = 4


def list_sky_summaries(results: ResultsStore) -> list[ExposureSummary]:
    """Return the newest summary of each exposure of the sky, in the order of the night."""
    summaries = [one for one in results.summaries(SMALL_CAMERA, day_obs=DAY_OBS) if one.pipeline == "quicklook"]
    return sorted(summaries, key=lambda summary: summary.exposure)


def describe_night(results: ResultsStore) -> list[dict]:
    """Return the version, the grade and the metrics of each of these summaries."""
    return [
        {"exposure": one.exposure, "version": one.version, "grade": one.verdict.judgement, "metrics": one.metrics}
        for one in list_sky_summaries(results)
    ]


def take_darks(folder: Path) -> None:
    """Deliver darks, and an exposure of the sky that ends their series."""
    first = len(TRANSPARENCIES)
    for index in range(first, first + N_DARKS):
        image = np.random.default_rng(index).normal(OFFSET_ADU, 5, SHAPE)
        deliver_image(folder, image, DAY_OBS, index, "DARK")
    write_raw(folder, DAY_OBS, first + N_DARKS)


def wait_for_new_versions(results: ResultsStore, earlier: list[dict], indices: tuple[int, ...] | range) -> None:
    """Wait until some exposures have newer summaries than in an earlier description of the night."""

    def have_changed() -> bool:
        summaries = list_sky_summaries(results)
        return all(summaries[index].version > earlier[index]["version"] for index in indices)

    wait_until(have_changed, "the summaries are made again", timeout_s=150, interval_s=0.5)


def save_stage(system: Installation, folder: Path, answers: dict) -> None:
    """Copy a stopped installation with its job queue, but without its raws."""
    shutil.copytree(system.folder, folder)
    (folder / "answers.json").write_text(json.dumps(answers, indent=1))
    remove_unstored(folder, ["raws"], keeps_job_queue=True)


def write_late_master(folder: Path) -> None:
    """Write the night twice: in ``waiting``, jobs still wait for the raws, and in ``expired`` they have been given up."""
    system = open_small_telescope(folder / "live")
    system.environment |= {"RAPID_BUILD_CALIBS": "true", "RAPID_REGATHER_TIMEOUT_S": "6", "RAPID_BACKLOG_AGE_S": "40"}
    database = str(system.folder / "data/results.sqlite")

    with system.running(), contextlib.closing(open_results(database)) as results:
        for index, transparency in enumerate(TRANSPARENCIES):
            write_raw(system.folder, DAY_OBS, index, transparency=transparency)
            wait_for_summaries(results, SMALL_CAMERA, DAY_OBS, index + 1)
        system.rapid("night", "report", DAY_OBS)  # This settles the night.
        before = describe_night(results)

        for index in GONE:
            (system.folder / f"raws/{DAY_OBS}_{index:03d}.fits").unlink()
        take_darks(system.folder)
        wait_for_new_versions(results, before, range(len(before)))
        system.rapid("night", "report", DAY_OBS)
        waiting = describe_night(results)
        keep_board(system.environment["RAPID_REDIS_URL"])
    save_stage(system, folder / "waiting", {"before": before, "after": waiting})

    del system.environment["RAPID_REDIS_URL"]
    with system.running(), contextlib.closing(open_results(database)) as results:
        wait_for_new_versions(results, waiting, GONE)
        system.rapid("night", "report", DAY_OBS)
        expired = describe_night(results)
        keep_board(system.environment["RAPID_REDIS_URL"])
    save_stage(system, folder / "expired", {"before": before, "after": expired})
    shutil.rmtree(system.folder)


if __name__ == "__main__":
    write_late_master(Path(sys.argv[1]).absolute())
