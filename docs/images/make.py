"""Take all screenshots of the display for the README and the manual: ``make screenshots``.

The script plays two nights with ``rapid demo``: the demo's own night, and a night with calibrations, donuts and a focus
sweep. This takes several minutes and 3 GB of temporary disk space.
"""

import argparse
import re
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import httpx
import yaml
from playwright.sync_api import Browser

HERE = Path(__file__).parent
sys.path.insert(0, str(HERE.parents[1]))

from replay.demo import NIGHTS, write_binned_camera  # noqa: E402 - found by the line above
from tests.support.browser import open_browser  # noqa: E402 - found by the line above

LAPTOP_VIEWPORT = (1366, 768)
SETTLE_MS = 2500
"""Time in which tiles are loaded and numbers fade in."""
TIMEOUT_S = 120


@contextmanager
def play_night(folder: Path, *options: str) -> Iterator[httpx.Client]:
    """Play a night to its end, and yield a signed-in client of its display."""
    command = [sys.executable, "-m", "rapid", "demo", "--folder", str(folder), "--workers", "2", *options]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as demo:  # noqa: S603 - our own command
        try:
            for line in demo.stdout or ():
                print(line, end="")
                if link := re.search(r"The display stays at (\S+)/#token=(\S+)", line):
                    headers = {"Authorization": f"Bearer {link[2]}", "X-Rapid-User": "observer"}
                    with httpx.Client(base_url=link[1], headers=headers, timeout=TIMEOUT_S) as client:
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
    page.goto(str(client.base_url.join(path)))
    page.wait_for_timeout(SETTLE_MS)
    page.wait_for_function("() => !document.querySelector('[aria-busy=true]')", timeout=1000 * TIMEOUT_S)
    page.wait_for_timeout(SETTLE_MS)
    page.screenshot(path=target, timeout=1000 * TIMEOUT_S)
    page.close()


def read_exposures(client: httpx.Client) -> list[dict]:
    """Return the rows of the night, newest first."""
    return client.get(f"/api/nights/{client.get('/api/now').json()['day_obs']}").json()["exposures"]


def take_demo_night_screenshots(browser: Browser, folder: Path, into: Path) -> None:
    """Take the screenshots of the observer's pages."""
    with play_night(folder / "story") as client:
        rows = read_exposures(client)
        defocused = next(row["exposure_id"] for row in rows if row["headline"]["cause"] == "focus")
        cloudy = next(row["exposure_id"] for row in rows if "clouds" in (row["headline"]["cause"] or ""))
        client.post("/api/log", json={"exposure_id": cloudy, "text": "Cirrus from the west."}).raise_for_status()
        take_screenshot(browser, client, f"/?exposure={defocused}", into / "now.png", (1600, 900))
        take_screenshot(browser, client, f"/?exposure={cloudy}", into / "now_cloud.png")
        take_screenshot(browser, client, "/night", into / "night.png")
        take_screenshot(browser, client, f"/exposure/{defocused}#view=0,0,1&split=1&blink=13", into / "exposure.png")
        take_screenshot(browser, client, "/handover", into / "handover.png", (1366, 600))
        take_screenshot(browser, client, "/control", into / "control.png")
        take_screenshot(browser, client, "/cluster", into / "cluster.png")


def take_other_screenshots(browser: Browser, folder: Path, into: Path) -> None:
    """Take the screenshots of the pages that need calibrations, donuts and a focus sweep."""
    plan = yaml.safe_load((NIGHTS / "every_kind.yaml").read_text(encoding="utf-8"))
    plan_path = folder / "plan.yaml"
    plan_path.write_text(yaml.safe_dump(plan | {"camera": str(write_binned_camera(folder))}), encoding="utf-8")
    with play_night(folder / "every_kind", "--plan", str(plan_path)) as client:
        sweep = sorted(row["exposure_id"] for row in read_exposures(client) if row["image_type"] == "focus")
        for request in (
            {"select": {"exposures": sweep}, "combine": "focus_sweep", "label": "Best focus"},
            {"select": {"next": {"n": 2}}, "label": "Check the next two exposures"},
        ):
            client.post("/api/requests", json=request).raise_for_status()
        take_screenshot(browser, client, "/focus", into / "focus.png", (1366, 900))
        take_screenshot(browser, client, "/calibrations", into / "calibrations.png", (1366, 900))
        take_screenshot(browser, client, "/requests", into / "requests.png", (1366, 600))


def main() -> None:
    """Take the screenshots of one night or of both."""
    nights = {"story": take_demo_night_screenshots, "other": take_other_screenshots}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=nights, help="play only this night")
    parser.add_argument("--into", type=Path, default=HERE, help="folder for the pictures (default: docs/images)")
    options = parser.parse_args()
    with open_browser() as browser:
        for name in [options.only] if options.only else nights:
            with tempfile.TemporaryDirectory() as folder:
                nights[name](browser, Path(folder), options.into)


if __name__ == "__main__":
    main()
