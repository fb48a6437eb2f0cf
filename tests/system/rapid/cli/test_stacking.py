"""Hand the keepers of `rapid judge` to Siril."""

import contextlib
import csv
import io
import os
import shutil
from datetime import UTC, datetime
from unittest import mock

import numpy as np
import pytest
from astropy.io import fits

from payloads.verdict.grades import Judgement, LimitedQuantity
from rapid.stores.nightlog.store import NightLog
from rapid.stores.results.observer_limits import ObserverLimitStore
from rapid.stores.results.store import open_results
from tests.support.fork_server import run_rapid
from tests.support.judged_folder import judge_folder
from tests.support.siril import stack_with_siril
from tests.support.small_cameras import make_sky
from tests.support.system.any_folder import write

SHAPE, SKY_E = (300, 400), 400.0
STARS = np.maximum(make_sky(SHAPE, fwhm_px=3.5, n_stars=60) - SKY_E, 0.0)


@pytest.mark.skipif(not shutil.which("siril-cli"), reason="needs Siril, which is Debian's package siril")
@pytest.mark.slow("judges two nights with their calibrations, and stacks them")
def test_the_manuals_script_stacks_two_nights_with_their_own_flats(tmp_path):
    rng = np.random.default_rng(1)
    for night, target in enumerate(("M 13", "m13")):
        raws, start_s = tmp_path / f"raws/{night}", 86_400 * night
        response = np.linspace(0.9, 1.1 + 0.02 * night, SHAPE[1]) * np.ones(SHAPE)
        for n, light in enumerate((1.0, 1.0, 0.15, 0.6, 1.0)):
            write(raws / f"bias_{n}.fits", start_s + n, "BIAS", np.zeros(SHAPE))
            write(raws / f"flat_{n}.fits", start_s + 100 + 9 * n, "FLAT", rng.poisson(2e4 * response), EXPTIME=2.0)
            electrons = rng.poisson((light * STARS + SKY_E) * response)
            write(raws / f"{n}.fits", start_s + 600 + 60 * n, "LIGHT", electrons, OBJECT=target)
    contents = {path: path.read_bytes() for path in (tmp_path / "raws").rglob("*.fits")}

    judged = run_rapid("judge", "raws", "--link", "stack", "--by-target", "--csv", "--sky-only", cwd=tmp_path)
    assert judged.returncode == 0, judged.stderr
    weights = [float(row["weight"]) for row in csv.DictReader(io.StringIO(judged.stdout))]
    assert weights == pytest.approx([1, 1, 0.36, 1] * 2, abs=0.12)
    assert "includes 2 Bad exposures whose stars are only fainter" in judged.stderr
    folder = tmp_path / "stack/m13/R"
    sets = [{part.name: len(list(part.iterdir())) for part in one.iterdir()} for one in folder.iterdir()]
    assert sets == [{"lights": 4, "biases": 5, "flats": 5}] * 2

    stack, header = fits.getdata(stack_with_siril(folder), header=True)
    assert header["STACKCNT"] == 8
    assert np.median(stack[:, 10:50]) == pytest.approx(np.median(stack[:, -50:-10]), rel=0.02)  # Flats were applied.
    assert all(path.read_bytes() == content for path, content in contents.items())


@pytest.mark.slow("judges a folder twice")
def test_judge_leaves_out_what_an_observer_has_rejected(tmp_path):
    for n in range(2):
        write(tmp_path / f"raws/{n}.fits", 600 + 60 * n, "LIGHT", np.random.default_rng(n).poisson(STARS + SKY_E))
    with mock.patch.dict(os.environ):
        summary = judge_folder(tmp_path / "raws", tmp_path / "rapid-data").exposures["1"].summary
    with contextlib.closing(open_results(str(tmp_path / "rapid-data/results.sqlite"))) as results:
        computed = {summary.exposure: Judgement.GOOD}
        NightLog(results.engine).grade(summary.camera, computed, Judgement.BAD, author="me", now=datetime.now(UTC))
        limit = (summary.camera, summary.day_obs, LimitedQuantity.ELLIPTICITY, 0.5)
        ObserverLimitStore(results.engine).accept(*limit, author="me", now=datetime.now(UTC))

    judged = run_rapid("judge", "raws", "--keep", cwd=tmp_path)
    assert judged.stdout.split() == ["raws/0.fits"]
    assert "raws/1.fits is left out (Bad): Graded Bad by me" in judged.stderr
    assert "the limits that were set on the Night page apply" in judged.stderr
    assert "2 sky exposures: 1 Good, 1 Bad" in judged.stderr
