"""Hand the keepers of `rapid judge` to Siril."""

import csv
import io
import os
import shutil
import subprocess

import numpy as np
import pytest
from astropy.io import fits

from tests.support.fork_server import run_rapid
from tests.support.small_cameras import make_sky
from tests.support.waiting import TIMEOUT_S
from tests.system.rapid.test_any_folder import write

SHAPE, SKY_E = (300, 400), 400.0
SCRIPT = """requires 1.0.0
cd biases
convert bias -out=../process
cd ../flats
convert flat -out=../process
cd ../lights
convert light -out=../process
cd ../process
stack bias rej 3 3 -nonorm
{calibrate} flat -bias=bias_stacked
stack pp_flat rej 3 3 -norm=mul
{calibrate} light -bias=bias_stacked -flat=pp_flat_stacked
register pp_light
stack r_pp_light rej 3 3 -norm=addscale -out=../result
"""


@pytest.mark.skipif(not shutil.which("siril-cli"), reason="needs Siril, which is Debian's package siril")
@pytest.mark.slow("judges a night with its calibrations, and stacks it")
def test_siril_stacks_the_folder_of_a_target(tmp_path):
    rng, response = np.random.default_rng(1), np.linspace(0.9, 1.1, SHAPE[1]) * np.ones(SHAPE)
    stars = make_sky(SHAPE, fwhm_px=3.5, n_stars=60)
    for n in range(5):
        write(tmp_path / f"raws/bias_{n}.fits", n, "BIAS", np.zeros(SHAPE))
        light = np.maximum(stars - SKY_E, 0.0) * (0.2 if n == 2 else 1.0) + SKY_E
        target = "M 13" if n % 2 else "m13"
        write(
            tmp_path / f"raws/{n % 2}/{n // 2}.fits",
            600 + 60 * n,
            "LIGHT",
            rng.poisson(light * response),
            OBJECT=target,
        )
        write(tmp_path / f"raws/flat_{n}.fits", 3000 + 9 * n, "FLAT", rng.poisson(2e4 * response), EXPTIME=2.0)
    judged = run_rapid("judge", "raws", "--link", "stack", "--by-target", "--csv", "--sky-only", cwd=tmp_path)
    judged.check_returncode()
    assert [float(row["weight"]) > 0.8 for row in csv.DictReader(io.StringIO(judged.stdout))] == [True] * 4
    folder = tmp_path / "stack/m13/R"
    assert {part.name: len(list(part.iterdir())) for part in folder.iterdir()} == {"lights": 4, "biases": 5, "flats": 5}

    options = {"env": os.environ | {"HOME": str(tmp_path)}, "capture_output": True, "text": True, "timeout": TIMEOUT_S}
    is_old = "siril 1.0" in subprocess.run(["siril-cli", "--version"], check=True, **options).stdout
    (tmp_path / "stack.ssf").write_text(SCRIPT.format(calibrate="preprocess" if is_old else "calibrate"))
    siril = subprocess.run(["siril-cli", "-d", folder, "-s", tmp_path / "stack.ssf"], check=False, **options)
    assert siril.returncode == 0, siril.stdout
    stack, header = fits.getdata(folder / "result.fit", header=True)
    assert header["STACKCNT"] == 4
    assert np.median(stack[:, 10:50]) == pytest.approx(np.median(stack[:, -50:-10]), rel=0.02)  # The flat was applied.
