"""Stars that batoid has traced through tilted optics give the tilt, and an uneven elongation is not blamed on the mount."""

import json
import re

import httpx
import numpy as np
import pytest
from playwright.sync_api import expect

from tests.support.browser import open_browser
from tests.support.fork_server import ForkedProcess, run_rapid
from tests.support.installation import open_installation
from tests.support.traced_stars import Rig, write_sweep
from tests.support.waiting import wait_until


@pytest.mark.browser
def test_the_command_a_request_the_metrics_and_the_page_give_the_tilt_of_a_turned_mosaic(tmp_path):
    rig = Rig((12.0, -5.0), shape=(2, 3), side_px=400, n_stars=30, is_mirrored=True, n_turns=1)
    system = open_installation(tmp_path, "Traced")
    write_sweep(tmp_path / "raws", rig, seed=1)
    assert run_rapid("camera", "new", tmp_path / "raws", cwd=tmp_path / "cameras").returncode == 0

    with system.running(popen=ForkedProcess) as url, open_browser() as browser:

        def is_measured():
            return len((httpx.get(f"{url}/api/focus").json()["surface"] or {}).get("exposures", ())) == 9

        wait_until(is_measured, timeout_s=180)
        surface = json.loads(system.rapid("focus", "--json"))["surface"]
        first, last = re.search(r"From the sweep of (\S+) to (\S+):", system.rapid("focus")).groups()
        assert str(surface["exposures"][0]) not in first
        selection = ["-e", f"{first}..{last}"]
        answer = json.loads(
            system.rapid("request", "submit", *selection, "--combine", "focus_sweep", "--wait", "--json")
        )["answer"]

        page = browser.new_page()
        page.goto(f"{url}/focus")
        expect(page.locator("#surface-note")).to_contain_text("The focal plane is tilted")
        expect(page.locator("#surface-map li")).to_have_count(6)
        last = httpx.get(f"{url}/api/exposures/{surface['exposures'][-1]}").json()

    for result in (surface, answer["focus_surface"]):
        assert (result["tilt_x"], result["tilt_y"]) == pytest.approx(rig.true_tilt, abs=0.05 * np.hypot(*rig.tilt))
    assert surface["is_tilted"]
    assert "focus_tilt_x" in json.dumps(last)


def write_field(path, number, find_blur):
    """Write stars whose variances along x and y grow by ``find_blur`` of their position, which runs from -1 to 1."""
    rng, side = np.random.default_rng(number), 600
    y, x = np.mgrid[:side, :side]
    image = np.full((side, side), 300.0)
    for x0, y0 in np.random.default_rng(0).uniform(20, side - 20, (110, 2)):
        var_x, var_y = 2.0 + np.array(find_blur(2 * x0 / side - 1))
        image += 9000 / np.sqrt(var_x * var_y) * np.exp(-((x - x0) ** 2) / (2 * var_x) - (y - y0) ** 2 / (2 * var_y))
    Rig((0.0, 0.0)).write(path / f"field_{number}.fits", number, image, rng)


@pytest.mark.parametrize(
    ("find_blur", "cause"),
    [
        (lambda x: (7 * max(x, 0), 7 * max(-x, 0)), "aberrations"),
        (lambda x: (4 if x > -0.33 else 0, 0), "aberrations"),
        (lambda _: (4, 0), "motion"),
    ],
    ids=["directions that cancel", "long in two thirds", "trails"],
)
def test_only_an_elongation_that_the_whole_field_shares_is_a_motion(tmp_path, find_blur, cause):
    for number in range(3):
        write_field(tmp_path, number, find_blur)
    for row in json.loads(run_rapid("judge", tmp_path, "--json", "--workers", "1", cwd=tmp_path).stdout):
        assert row["cause_kind"] == cause, row["cause"]
        assert row["ellipticity"] > 0.3


def test_the_uneven_widths_of_a_tilted_sweep_are_no_fault_during_it_or_afterwards(tmp_path):
    rng, (y, x) = np.random.default_rng(3), np.mgrid[:600, :600]
    stars = np.column_stack((rng.uniform(8, 592, (120, 2)), 10 ** rng.uniform(3.8, 5.2, 120)))
    for number, position in enumerate([*range(-240, 241, 60), 0, 0, 0]):
        image = np.full((600, 600), 300.0)
        for x0, y0, flux in stars:
            variance = 2.1 + (0.015 * (position - 0.43 * (x0 - 300) - 0.27 * (y0 - 300))) ** 2
            near = np.s_[max(int(y0) - 30, 0) : int(y0) + 30, max(int(x0) - 30, 0) : int(x0) + 30]
            squared_distance = (x[near] - x0) ** 2 + (y[near] - y0) ** 2
            image[near] += flux / (2 * np.pi * variance) * np.exp(-squared_distance / (2 * variance))
        Rig((0.0, 0.0)).write(tmp_path / f"sweep_{number:02d}.fits", number, image, rng, FOCUSPOS=5000 + position)

    rows = json.loads(run_rapid("judge", tmp_path, "--json", "--workers", "1", cwd=tmp_path).stdout)
    kinds = [{cause["kind"] for cause in row["verdict"]["causes"] if cause["is_significant"]} for row in rows]
    assert kinds == [{"deliberate_defocus"}] * 9 + [set()] * 3
    assert [row["grade"] for row in rows[3:6] + rows[9:]] == ["good"] * 6
