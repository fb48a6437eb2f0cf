"""A sensor with colour filters is graded like a monochrome one, whether or not its header names them."""

import csv
import io

import numpy as np
import pytest
import yaml
from astropy.io import fits

from tests.support.fork_server import run_rapid
from tests.support.garden_camera import bayer, draw_stars
from tests.support.paths import ROOT

KEYS = pytest.mark.parametrize("pattern", ["RGGB", None], ids=["named", "unnamed"])


@KEYS
def test_a_blue_flat_is_applied_under_an_orange_sky_and_only_cloud_is_bad(camera, pattern):
    stars = draw_stars() * bayer(0.7, 0.5)
    for n in range(4):
        camera.take(f"bias_{n}", n - 200, kind="BIAS", BAYERPAT=pattern)
        camera.take(f"flat_{n}", n - 100, 20_000 * bayer(0.35, 0.8), "FLAT", EXPTIME=2.0, BAYERPAT=pattern)
    for n, light in enumerate((1.0, 1.0, 1.0, 0.3, 1.0)):
        camera.take(f"light_{n}", 2 * n, light * stars + 600 * bayer(1.5, 0.3), BAYERPAT=pattern)

    judged = camera.judge()
    assert {name: exposure.verdict.judgement for name, exposure in judged.items()} == {
        name: "bad" if name == "light_3" else "good" for name in judged
    }
    assert all("flat" in judged[f"light_{n}"].calibs for n in range(5))
    assert judged["light_3"].verdict.causes[0].kind == "clouds"


@KEYS
def test_the_white_balance_of_a_driver_is_no_fault_of_the_electronics(camera, pattern):
    options = {"digital_gain": bayer(1.04, 1.9), "BAYERPAT": pattern}
    for n in range(4):
        camera.take(f"bias_{n}", n - 200, kind="BIAS", **options)
        camera.take(f"dark_{n}", 2 * n - 100, 3.0, "DARK", **options)
        camera.take(f"light_{n}", 2 * n, (draw_stars() + 300) * bayer(0.7, 0.5), **options)

    verdicts = [exposure.verdict for exposure in camera.judge().values()]
    assert [verdict.judgement for verdict in verdicts] == ["good"] * 12
    assert not [cause.text for verdict in verdicts for cause in verdict.causes if cause.is_significant]


@pytest.mark.parametrize(("offset", "is_sound"), [(2.0, False), (30.0, True)])
def test_biases_that_are_cut_off_at_zero_fail_and_are_not_applied(camera, offset, is_sound):
    for n in range(4):
        camera.take(f"bias_{n}", n - 200, kind="BIAS", offset=offset)
    camera.take("light", 0, draw_stars() + 300, offset=30.0)

    judged = camera.judge()
    assert {judged[f"bias_{n}"].verdict.judgement for n in range(4)} == {"good" if is_sound else "bad"}
    assert ("bias" in judged["light"].calibs) == is_sound


@pytest.mark.slow("simulates and judges a night twice")
def test_the_simulated_night_has_the_same_grades_and_causes_in_colour(tmp_path):
    nights = ROOT / "replay" / "nights"
    plan = yaml.safe_load((nights / "small_telescope.yaml").read_text())
    plan["camera"] = str(nights / plan["camera"])

    outcomes, contrasts = [], []
    for is_colour in (False, True):
        folder = tmp_path / str(is_colour)
        folder.mkdir()
        (folder / "plan.yaml").write_text(yaml.safe_dump(plan | {"with_colour_filters": is_colour}))
        simulated = run_rapid("replay", "simulate", "plan.yaml", "--out", "night", cwd=folder)
        assert simulated.returncode == 0, simulated.stderr
        judged = run_rapid("judge", "night", "--camera", plan["camera"], "--csv", "--with-calibrations", cwd=folder)
        rows = list(csv.DictReader(io.StringIO(judged.stdout)))
        outcomes.append([(row["grade"], row["cause_kind"]) for row in rows])
        sky = fits.getdata(folder / rows[-1]["file"])
        contrasts.append(np.ptp([np.median(sky[row::2, column::2]) for row, column in np.ndindex(2, 2)]))

    assert len(outcomes[0]) == 16
    assert outcomes[1] == outcomes[0]
    assert contrasts[0] < 5 < 100 < contrasts[1]
