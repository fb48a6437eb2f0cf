"""Write two nights of a camera whose flat changes, with the calib trials of its skies and an acknowledged alert."""

import contextlib
import json
import subprocess
from pathlib import Path

import httpx
import numpy as np

from rapid.stores.results.models import DetectorResult
from rapid.stores.results.store import ResultsStore, open_results
from tests.compatibility.write_calibs import describe_calibs
from tests.compatibility.write_nights import SHAPE, deliver_image, open_small_telescope, post, remove_unstored
from tests.support.installation import SMALL_CAMERA, Installation
from tests.support.small_cameras import make_sky
from tests.support.waiting import TIMEOUT_S, wait_until

FIRST_NIGHT = 20261120
SECOND_NIGHT = 20261121
N_FLATS = 3
FLAT_LEVEL_ADU = 25_000
N_BLURRED = 4

_Y, _X = np.indices(SHAPE)
OLD_RESPONSE = 1 - 0.3 * (np.hypot(_X - 200, _Y - 150) / 250) ** 2
"""The vignetting of the first night."""

NEW_RESPONSE = OLD_RESPONSE * np.where(np.hypot(_X - 120, _Y - 100) < 50, 0.85, 1.0)
"""That of the second night, with the shadow of a grain of dust."""

RESPONSES = {"new": NEW_RESPONSE, "old": OLD_RESPONSE, "even": np.ones(SHAPE), "faint": NEW_RESPONSE / 2000}
"""Those of the first exposures of the sky. The faint one has too little light to compare the flats."""


def list_results(results: ResultsStore, day_obs: int, pipeline: str) -> list[DetectorResult]:
    """Return a night's results of a pipeline, oldest first."""
    return [one for one in results.night_results(SMALL_CAMERA, day_obs, detector=0) if one.pipeline == pipeline]


def take_sky(folder: Path, results: ResultsStore, response: np.ndarray, *, fwhm_px: float = 3.5) -> DetectorResult:
    """Deliver the next exposure of the second night's sky, and return its result."""
    n_before = len(list_results(results, SECOND_NIGHT, "quicklook"))
    index = N_FLATS + n_before
    light = make_sky(SHAPE, n_stars=40, fwhm_px=fwhm_px) * response
    deliver_image(folder, np.random.default_rng(index).poisson(light), SECOND_NIGHT, index, "LIGHT")

    (result,) = wait_until(lambda: list_results(results, SECOND_NIGHT, "quicklook")[n_before:], "the sky is processed")
    return result


def build_flat(system: Installation, results: ResultsStore, day_obs: int, response: np.ndarray) -> None:
    """Deliver a night's flats, and build their master."""
    for index in range(N_FLATS):
        image = np.random.default_rng([day_obs, index]).poisson(FLAT_LEVEL_ADU * response)
        deliver_image(system.folder, image, day_obs, index, "FLAT")
    wait_until(lambda: len(list_results(results, day_obs, "flat")) == N_FLATS, "the flats are processed")

    first, *_, last = (result.exposure for result in list_results(results, day_obs, "flat"))
    with contextlib.suppress(subprocess.CalledProcessError):  # An unconfirmed master has not passed.
        system.rapid("calib", "build", "flat", "-e", f"{first}-{last}", "--timeout", 300)


def describe_skies(results: ResultsStore) -> list[dict]:
    """Return the applied calibs and the trials of each exposure of the sky."""
    return [
        {"calibs": result.provenance.calibs, "trials": result.calib_trials.model_dump()}
        for result in list_results(results, SECOND_NIGHT, "quicklook")
    ]


def acknowledge_action(display: str) -> dict:
    """Acknowledge the alert on the blurred exposures; return it as it was shown before and afterwards."""

    def find_alert() -> dict | None:
        alerts = httpx.get(f"{display}api/alerts", timeout=TIMEOUT_S).json()["alerts"]
        return next((alert for alert in alerts if f"{N_BLURRED} poor exposures" in alert["trouble"]["text"]), None)

    before = wait_until(find_alert, "the alert covers all blurred exposures")
    post(f"{display}api/alerts/{before['id']}/acknowledge", {})
    return {"before": before, "after": find_alert()}


def write_unconfirmed_flat(folder: Path) -> None:
    """Write the nights, and what this release makes of them."""
    system = open_small_telescope(folder)
    (folder / "alerts.yaml").write_text("max_exposure_age_s: null\n")  # An alert on old data gives no action.
    system.environment["RAPID_ALERTS"] = str(folder / "alerts.yaml")

    with system.running() as display, contextlib.closing(open_results(str(folder / "data/results.sqlite"))) as results:
        build_flat(system, results, FIRST_NIGHT, OLD_RESPONSE)
        build_flat(system, results, SECOND_NIGHT, NEW_RESPONSE)

        for response in (*RESPONSES.values(), NEW_RESPONSE, NEW_RESPONSE, NEW_RESPONSE):
            take_sky(folder, results, response)
        for _ in range(N_BLURRED):
            take_sky(folder, results, NEW_RESPONSE, fwhm_px=9.0)

        answers = {"alert": acknowledge_action(display), "skies": describe_skies(results)}

    answers["calibs"] = describe_calibs(folder / "data", SMALL_CAMERA)
    (folder / "answers.json").write_text(json.dumps(answers, indent=1))
    remove_unstored(folder, ["raws"])
