"""Write a night whose darks arrive after some of its raws have left the folder, so that those keep their results."""

import contextlib
import json
from pathlib import Path

import numpy as np

from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore, open_results
from tests.compatibility.write_nights import (
    CLOUD_TRANSPARENCY,
    OFFSET_ADU,
    SHAPE,
    deliver_image,
    open_small_telescope,
    remove_unstored,
    wait_for_summaries,
    write_raw,
)
from tests.support.installation import SMALL_CAMERA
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


def is_reprocessed(results: ResultsStore) -> bool:
    """Return whether each early exposure has got the dark, or has kept its result because its raw is gone."""
    summaries = list_sky_summaries(results)[: len(TRANSPARENCIES)]
    return all(summary.not_redone or "dark" in summary.provenance.calibs for summary in summaries)


def write_kept_results(folder: Path) -> None:
    """Write the night, with its descriptions from before and after the darks."""
    system = open_small_telescope(folder)
    system.environment["RAPID_BUILD_CALIBS"] = "true"

    with system.running(), contextlib.closing(open_results(str(folder / "data/results.sqlite"))) as results:
        for index, transparency in enumerate(TRANSPARENCIES):
            write_raw(folder, DAY_OBS, index, transparency=transparency)
            wait_for_summaries(results, SMALL_CAMERA, DAY_OBS, index + 1)
        system.rapid("night", "report", DAY_OBS)  # This settles the night.
        before = describe_night(results)

        for index in GONE:
            (folder / f"raws/{DAY_OBS}_{index:03d}.fits").unlink()
        take_darks(folder)
        wait_until(lambda: is_reprocessed(results), "the exposures are processed again")
        system.rapid("night", "report", DAY_OBS)
        after = describe_night(results)

    (folder / "answers.json").write_text(json.dumps({"before": before, "after": after}, indent=1))
    remove_unstored(folder, ["raws"])
