"""A package outside the checkout adds a mosaic of four CCDs in one file, whose own metric decides the verdict."""

import csv
import io
import json
import re
import shutil

import httpx
import numpy as np
import pytest
from astropy.io import fits
from playwright.sync_api import expect

from tests.support.browser import open_browser
from tests.support.examples.examples import install
from tests.support.fork_server import run_module, run_rapid
from tests.support.manual.newcomer import Newcomer
from tests.support.manual.pages import read_blocks
from tests.support.paths import ROOT
from tests.support.replays.pytest_plugin import QUIET
from tests.support.waiting import TIMEOUT_S

pytestmark = [pytest.mark.slow("installs a package, and starts whole systems"), pytest.mark.timeout(600)]

TITLE, ACTION = "=Glow <b>{in}</b> the dewar", "Call Ana & Bo."

PROJECT = """
[project]
name = "quadcam"
version = "1"
[project.entry-points."rapid.payloads"]
glow = "quadcam:Glow"
[project.entry-points."rapid.gather_steps"]
read_noise = "quadcam.plots:plot_read_noise"
[project.entry-points."rapid.definitions"]
quadcam = "quadcam"
[tool.setuptools.package-data]
quadcam = ["*/*.yaml"]
"""

PAYLOAD = """
import astropy.units as u
import numpy as np

from payloads.plugin import PayloadConfig


class Glow:
    name, version, Config = "glow", "1", PayloadConfig

    def __init__(self, config):
        pass

    def run(self, frame):
        return {"glow_e": np.median(frame.image) * u.electron}
"""

BLOCKS = [{"kind": "science", "n": 1, "physical_filter": "r", "sky_e_s": sky} for sky in (20, 20, 30)]
PLAN = {"camera": "QuadCam", "day_obs": 20261120, "stars_per_detector": 25, "blocks": BLOCKS}

OWN_TEST = f"""
import pytest


@pytest.mark.rapid_night(plan={PLAN}, settings={{"requirements": "requirements.yaml"}})
def test_glow(rapid_night):
    assert [summary.verdict.grade for summary in rapid_night.summaries] == ["good", "good", "bad"]
    assert len(rapid_night.metric("glow_e")) == 12
    rapid_night.assert_matches("expected")
"""

RECORDED_TEST = """
import pytest


@pytest.mark.rapid_night(recording="expected", settings={"requirements": "requirements.yaml"})
def test_night(rapid_night):
    rapid_night.assert_matches()
"""


def write_raw(path):
    """Write a raw like those of DECam: an extension for each CCD, with two amplifiers."""
    primary = {"INSTRUME": "QuadCam", "TELESCOP": "Own 1 m", "OBSTYPE": "object", "EXPNUM": 1, "EXPTIME": 30.0}
    primary |= {"DATE-OBS": "2026-11-21T03:00:00", "FILTER": "r", "OBJECT": "field"}
    hdus = [fits.PrimaryHDU(header=fits.Header(primary))]
    rng = np.random.default_rng(0)
    for index, position in enumerate(("S1", "S2", "N1", "N2")):
        pixels = rng.normal(1000, 3, (256, 320))
        pixels[:, 32:288] += rng.normal(300, 12, (256, 256))
        x1, y1 = 1 + 256 * (index % 2), 1 + 256 * (index // 2)
        cards = {"EXTNAME": position, "DETPOS": position, "CCDNUM": index + 1, "PIXSCAL1": 0.3}
        cards |= {"DETSEC": f"[{x1}:{x1 + 255},{y1}:{y1 + 255}]", "DATASEC": "[33:288,1:256]"}
        cards |= {"DATASECA": "[33:160,1:256]", "BIASSECA": "[1:32,1:256]", "GAINA": 2.0, "RDNOISEA": 6.0}
        cards |= {"DATASECB": "[161:288,1:256]", "BIASSECB": "[289:320,1:256]", "GAINB": 2.0, "RDNOISEB": 6.0}
        hdus.append(fits.ImageHDU(pixels.round().astype("u2"), fits.Header(cards)))
    fits.HDUList(hdus).writeto(path)


@pytest.fixture
def user(tmp_path):
    """Return an engineer who has written and installed the package, and has a file of requirements."""
    user = Newcomer(tmp_path, is_forking=True)
    package = tmp_path / "source/quadcam/quadcam"
    for folder in ("cameras", "pipelines"):
        (package / folder).mkdir(parents=True)
    write_raw(tmp_path / "quad_000001.fits")
    assert run_rapid("camera", "new", tmp_path / "quad_000001.fits", cwd=package / "cameras").returncode == 0

    (package.parent / "pyproject.toml").write_text(PROJECT)
    (package / "__init__.py").write_text(PAYLOAD)
    examples = (block.text for block in read_blocks(ROOT / "docs/reference/pipelines.md"))
    (package / "plots.py").write_text(next(text for text in examples if "def plot_read_noise" in text))
    pipeline = {"name": "quicklook", "extends": "quicklook", "steps": [{"payload": "glow"}]}
    (package / "pipelines/quad.yaml").write_text(json.dumps({"pipelines": [pipeline]}))
    (package / "metrics").mkdir(exist_ok=True)
    (package / "metrics/glow.yaml").write_text("metrics: {glow_e: {title: Glow}}")
    install(package.parent, tmp_path / "packages", tmp_path)
    user.variables["PYTHONPATH"] = str(tmp_path / "packages")

    entry = {"require": "glow_e_max", "limit": 700, "bad_limit": 800, "title": TITLE, "action": ACTION}
    (user.folder / "requirements.yaml").write_text(json.dumps({"requirements": [entry]}))
    return user


@pytest.mark.browser
def test_its_metric_makes_an_exposure_bad_wherever_a_verdict_is_shown(user):
    (user.folder / "plan.yaml").write_text(json.dumps(PLAN))
    user.type("rapid replay simulate plan.yaml --out night")
    assert len(list(user.folder.glob("night/raws/**/*.fits"))) == 3

    user.variables["RAPID_REQUIREMENTS"] = str(user.folder / "requirements.yaml")
    with user.running("rapid up night/raws --camera QuadCam") as system, open_browser() as browser:
        url = system.display
        user.repeat("rapid status", until=rf"Verdict on 2026112000003.*Bad\. {re.escape(TITLE)}\. Glow, max 9\d\d")
        page = browser.new_page()
        page.goto(f"{url}exposure/2026112000003")
        expect(page.locator("#plots img[alt='read noise']")).to_have_count(1, timeout=1000 * TIMEOUT_S)
        page.goto(f"{url}?exposure=2026112000003")
        expect(page.locator("#verdict .word")).to_have_text("Bad", timeout=1000 * TIMEOUT_S)
        expect(page.locator("#verdict .reason")).to_contain_text(TITLE)
        page.locator("#verdict .word").click()
        expect(page.locator("dialog")).to_contain_text(ACTION)
        expect(page.locator("dialog tr", has_text=TITLE)).to_contain_text("at most 700")

        user.repeat("rapid status 2026112000001", until="Verdict on 2026112000001.*Good")
        user.repeat("rapid status 2026112000002", until="Verdict on 2026112000002.*Good")
        answer = user.type("rapid request submit -e 2026112000003 --wait --json")
        assert json.loads(answer)["answer"]["exposures"][0]["verdict"]["advice"] == ACTION
        assert f"Bad. {TITLE}. Glow, max" in user.type("rapid alerts try 20261120")
        assert re.findall(r"_(\d{6})\.fits", user.type("rapid night keep 20261120")) == ["000001", "000002"]

        table = httpx.get(f"{url}api/nights/20261120/csv", timeout=TIMEOUT_S).text
        cells = [cell for row in csv.reader(io.StringIO(table)) for cell in row if TITLE in cell]
        assert cells
        assert not any(cell.startswith("=") for cell in cells)
        user.type("rapid night report 20261120 --html report.html")
        report = (user.folder / "report.html").read_text()
        assert "Glow &lt;b&gt;{in}&lt;/b&gt; the dewar" in report
        assert "<b>{in}" not in report


def run_pytest(user, text, *options):
    (user.folder / "test_own.py").write_text(text)
    shutil.rmtree(user.folder / "__pycache__", ignore_errors=True)
    arguments = ("-q", f"--basetemp={user.home / 'temporary'}", *QUIET, *options)
    return run_module("pytest", *arguments, cwd=user.folder, env=user.variables)


def test_its_own_test_guards_the_verdict_and_names_an_edited_camera(user):
    accepted = run_pytest(user, OWN_TEST, "--rapid-accept")
    assert accepted.returncode == 0, accepted.stdout

    definition = user.home / "packages/quadcam/cameras/QuadCam.yaml"
    definition.write_text(definition.read_text().replace("gain: 2.0", "gain: 20.0"))
    replayed = run_pytest(user, RECORDED_TEST)
    assert replayed.returncode == 0, replayed.stdout
    assert "3 verdicts and" in replayed.stdout
    assert re.search("present definition of QuadCam differs from the recorded one in .*, and was not", replayed.stdout)


def test_a_night_whose_raws_are_refused_fails_with_the_reason_of_the_head(user):
    plan = PLAN | {"header_cards": {"TELESCOP": "Another"}, "blocks": BLOCKS * 3}
    failed = run_pytest(user, OWN_TEST.replace(str(PLAN), f"{plan}, stall_s=1e6"))
    assert failed.returncode == 1
    assert re.search(r"has refused \S+\.fits: .*TELESCOP is 'Another', not 'Own 1 m'", failed.stdout), failed.stdout
