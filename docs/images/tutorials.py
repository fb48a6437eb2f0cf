"""Take the pictures of the tutorials by following them, and print the output of their commands.

``make screenshots`` runs this script. Compare the printed output with the one that the tutorials show.
"""

import argparse
import sys
import tempfile
from pathlib import Path

import numpy as np
from astropy.io import fits
from matplotlib.figure import Figure

HERE = Path(__file__).parent
sys.path.insert(0, str(HERE.parents[1]))

from tests.support.browser import open_browser  # noqa: E402 - found by the line above
from tests.support.manual.newcomer import Newcomer  # noqa: E402 - found by the line above
from tests.support.manual.tutorials import TUTORIALS  # noqa: E402 - found by the line above

FRAMES = {8: "clear", 12: "cloud", 14: "tracking failure", 15: "bad seeing"}
"""The practice frames that the first tutorial shows, by sequence number."""
SETTLE_MS = 2500
"""Time in which tiles are loaded and numbers fade in."""
TIMEOUT_MS = 120_000


def take_screenshot(url: str, name: str) -> None:
    """Save a screenshot of a page, once it has loaded everything."""
    with open_browser() as browser:
        page = browser.new_page(viewport={"width": 1366, "height": 768})
        page.goto(url, timeout=TIMEOUT_MS)
        page.wait_for_timeout(SETTLE_MS)
        page.wait_for_function("() => !document.querySelector('[aria-busy=true]')", timeout=TIMEOUT_MS)
        page.wait_for_timeout(SETTLE_MS)
        page.screenshot(path=HERE / f"{name}.png", timeout=TIMEOUT_MS)


def draw_frames(raws: Path) -> None:
    """Draw the same region of each frame with the same stretch."""
    figure = Figure(figsize=(10, 2.8), layout="constrained")
    for axes, (number, title) in zip(figure.subplots(1, len(FRAMES)), FRAMES.items(), strict=True):
        pixels = fits.getdata(next(raws.glob(f"*_{number:06}_*")))[375:625, 475:725]
        brightness = np.arcsinh((pixels - np.median(pixels)) / 60.0)
        axes.imshow(brightness, cmap="gray", vmin=-0.3, vmax=3.0, origin="lower")
        axes.set_title(f"{number}: {title}")
        axes.set_axis_off()
    figure.savefig(HERE / "practice_frames.png", dpi=100)


def main() -> None:
    """Follow one tutorial, or all of them."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=TUTORIALS, help="follow only this tutorial")
    only = parser.parse_args().only
    for name in [only] if only else TUTORIALS:
        with tempfile.TemporaryDirectory() as folder:
            user = Newcomer(Path(folder))
            try:
                TUTORIALS[name](user, take_screenshot)
            finally:
                for commands, output in user.transcript.items():
                    print(f"$ {commands.strip()}\n{output}", flush=True)
            if name == "judge_a_folder":
                draw_frames(user.folder / "practice/raws")


if __name__ == "__main__":
    main()
