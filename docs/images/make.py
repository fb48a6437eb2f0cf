"""Make the pictures of the README and the manual, and the gallery of causes: ``make screenshots``.

The script plays two nights with ``rapid demo``: that of a mosaic and that of a small telescope, each up to a fault. This
takes several minutes and 1.4 GB of temporary disk space. ``tutorials.py`` takes the pictures of the tutorials.
"""

import argparse
import re
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path

import httpx
import yaml
from playwright.sync_api import Browser

HERE = Path(__file__).parent
sys.path.insert(0, str(HERE.parents[1]))

from docs.images.gallery import write_gallery  # noqa: E402 - found by the line above
from docs.images.plots import draw_plots  # noqa: E402 - found by the line above
from replay.demo import NIGHTS, write_binned_camera  # noqa: E402 - found by the line above
from tests.support.browser import open_browser  # noqa: E402 - found by the line above

LAPTOP_VIEWPORT = (1366, 768)
SETTLE_MS = 2500
"""Time in which tiles are loaded and numbers fade in."""
TIMEOUT_S = 120
PARTS_OF_NOW = ["#alerts", "#verdict", "#observer", ".mosaic", "#tiles", ".evidence-view", ".timeline"]
"""The parts that the guide to the display numbers."""
NUMBER_PARTS = """parts => parts.forEach((part, at) => {
    const { left, top } = document.querySelector(part).getBoundingClientRect();
    const badge = document.body.appendChild(Object.assign(document.createElement("b"), { textContent: at + 1 }));
    badge.style.cssText = `position: fixed; z-index: 99; left: ${Math.max(left - 16, 0)}px; top: ${top - 12}px; width: 26px;
        line-height: 26px; text-align: center; border-radius: 50%; background: #fff; color: #000; font-size: 18px`;
})"""
SWEEP_MM = [-0.42, -0.27, -0.12, 0.03, 0.18, 0.33, 0.48]


@contextmanager
def play_night(folder: Path, *options: str, watch: Callable[[str], None]) -> Iterator[httpx.Client]:
    """Play the exposures of a plan, and yield a signed-in client of the display. ``watch`` gets its URL at the start."""
    command = [sys.executable, "-m", "rapid", "demo", "--folder", str(folder), "--workers", "2", *options]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as demo:  # noqa: S603 - our own command
        try:
            for line in demo.stdout or ():
                print(line, end="")
                if link := re.search(r"Open the display: (\S+)", line):
                    watch(link[1])
                if link := re.search(r"The display stays at (\S+)/#token=(\S+)", line):
                    headers = {"Authorization": f"Bearer {link[2]}", "X-Rapid-User": "observer"}
                    with httpx.Client(base_url=link[1], headers=headers, timeout=TIMEOUT_S) as client:
                        client.put("/api/night-state", json={"state": "observing"}).raise_for_status()
                        yield client
                    return
            sys.exit("The demo ended before its display could be photographed.")
        finally:
            demo.send_signal(signal.SIGINT)


def take_screenshot(
    browser: Browser, client: httpx.Client, path: str, target: Path, size: tuple[int, int] = LAPTOP_VIEWPORT
) -> None:
    """Save a screenshot of a page, once it has loaded everything."""
    page = browser.new_page(viewport={"width": size[0], "height": size[1]})
    page.goto(str(client.base_url.join(path)), timeout=1000 * TIMEOUT_S)
    page.wait_for_timeout(SETTLE_MS)
    page.wait_for_function("() => !document.querySelector('[aria-busy=true]')", timeout=1000 * TIMEOUT_S)
    page.wait_for_timeout(SETTLE_MS)
    page.screenshot(path=target, timeout=1000 * TIMEOUT_S)
    page.close()


def watch_now(url: str, *, cause: str, target: Path, numbered: Path | None = None) -> None:
    """Save screenshots of Now while the night runs, once a cause is in the banner and has raised its alert."""
    with open_browser() as browser:
        page = browser.new_page(viewport={"width": LAPTOP_VIEWPORT[0], "height": LAPTOP_VIEWPORT[1]})
        page.goto(url, timeout=1000 * TIMEOUT_S)
        is_shown = """cause => ["#alerts:not([hidden])", "#verdict[data-mark=bad]:not([data-stale]) .reason"]
            .every(part => document.querySelector(part)?.textContent.includes(cause))
            && !document.querySelector("[aria-busy=true]")"""
        page.wait_for_function(is_shown, arg=cause, timeout=10_000 * TIMEOUT_S)
        page.wait_for_timeout(SETTLE_MS)
        page.wait_for_function(is_shown, arg=cause, timeout=1000 * TIMEOUT_S)
        page.screenshot(path=target)
        if numbered:
            page.evaluate(NUMBER_PARTS, PARTS_OF_NOW)
            page.screenshot(path=numbered)


def read_exposures(client: httpx.Client) -> list[dict]:
    """Return the rows of the night, newest first."""
    return client.get(f"/api/nights/{client.get('/api/now').json()['day_obs']}").json()["exposures"]


def take_mosaic_screenshots(folder: Path, into: Path) -> None:
    """Take the screenshots of a camera with nine CCDs."""
    plan = yaml.safe_load((NIGHTS / "demo.yaml").read_text(encoding="utf-8"))
    last = next(index for index, block in enumerate(plan["blocks"]) if "focus_offset_um" in block.get("causes", {}))
    plan["blocks"][last]["n"] = 6  # The night must last while it is photographed.
    plan |= {"camera": str(write_binned_camera(folder)), "blocks": plan["blocks"][: last + 1]}
    (folder / "plan.yaml").write_text(yaml.safe_dump(plan), encoding="utf-8")
    watch = partial(watch_now, cause="Defocus", target=into / "now.png")
    with (
        play_night(folder / "night", "--plan", str(folder / "plan.yaml"), watch=watch) as client,
        open_browser() as browser,
    ):
        rows = read_exposures(client)
        for request in (
            {"select": {"exposures": [rows[0]["exposure_id"]]}, "label": "Measure the last exposure"},
            {"select": {"next": {"n": 2}}, "label": "Check the next two exposures"},
        ):
            client.post("/api/requests", json=request).raise_for_status()
        take_screenshot(browser, client, "/control", into / "control.png")
        take_screenshot(browser, client, "/cluster", into / "cluster.png")
        take_screenshot(browser, client, "/requests", into / "requests.png", (1366, 600))


def write_small_plan(folder: Path) -> Path:
    """Write the plan of a small telescope's night with a focus sweep and a tracking failure, which ends in cloud."""
    plan = yaml.safe_load((NIGHTS / "small_telescope.yaml").read_text(encoding="utf-8"))
    biases, flats, clear, cloud, _, trailed, *_ = plan["blocks"]
    sweep = {"kind": "focus_sweep", "positions_mm": SWEEP_MM, "physical_filter": "r", "seeing_arcsec": 2.0}
    clouds = [cloud | {"transparency": transparency} for transparency in (0.72, 0.4, 0.3, 0.35, 0.3, 0.32, 0.3, 0.35)]
    galaxy = {"field": "M 83", "ra_deg": 204.25, "dec_deg": -29.87, "target": "galaxy", "exposure_time_s": 120}
    blocks = [biases, flats, sweep, *(block | galaxy for block in (clear | {"n": 8}, trailed, clear, *clouds))]
    path = folder / "plan.yaml"
    path.write_text(yaml.safe_dump(plan | {"camera": str(NIGHTS / plan["camera"]), "blocks": blocks}), encoding="utf-8")
    return path


def take_small_telescope_screenshots(folder: Path, into: Path) -> None:
    """Take the screenshots of a camera with one CCD."""
    watch = partial(watch_now, cause="Cloud", target=into / "now_cloud.png", numbered=into / "now_parts.png")
    with (
        play_night(folder / "night", "--plan", str(write_small_plan(folder)), watch=watch) as client,
        open_browser() as browser,
    ):
        clear = next(row["exposure_id"] for row in read_exposures(client) if not row["headline"]["cause"])
        take_screenshot(browser, client, "/night", into / "night.png")
        take_screenshot(browser, client, f"/exposure/{clear}", into / "exposure.png")
        take_screenshot(browser, client, "/focus", into / "focus.png")
        take_screenshot(browser, client, "/calibrations", into / "calibrations.png")
        take_screenshot(browser, client, f"/night/{clear // 100_000}/report", into / "report.png", (1100, 1100))


def main() -> None:
    """Make one group of pictures, or all of them."""
    groups = {
        "mosaic": take_mosaic_screenshots,
        "small": take_small_telescope_screenshots,
        "gallery": write_gallery,
        "plots": draw_plots,
    }
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=groups, help="make only these pictures")
    parser.add_argument("--into", type=Path, default=HERE, help="folder for the pictures (default: docs/images)")
    options = parser.parse_args()
    for name in [options.only] if options.only else groups:
        with tempfile.TemporaryDirectory() as folder:
            groups[name](Path(folder), options.into)


if __name__ == "__main__":
    main()
