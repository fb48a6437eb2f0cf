"""Measure the time of an animation frame while a night of a thousand exposures is scrolled.

Run: ``python bench/bench_scroll.py [--exposures 1000] [--frames 300] [--camera LSSTCam]``

Chromium shows the Night page of a display. It first measures the page at rest. Then the table is scrolled by about ten
rows in each frame, from the newest exposure to the oldest and back, and again while an exposure changes four times a second.
"""

import argparse
import os
import sys
import tempfile
import threading
from collections.abc import Callable
from pathlib import Path

from bench_display import percentile, start_display
from playwright.sync_api import CDPSession, Page
from playwright.sync_api import TimeoutError as PageTimeoutError

from rapid.definitions.camera.store import load_camera
from rapid.job_queue.valkey import EmbeddedValkey
from tests.support.browser import open_browser
from tests.support.display.stage import DAY_OBS, Stage

SCROLL_SCRIPT = """
async ([frames, step]) => {
  const box = document.querySelector('#scroll');
  const deltas = [];
  let down = true;
  let turns = 0;
  let furthest = 0;
  let before = await new Promise(requestAnimationFrame);
  for (let n = 0; n < frames; n += 1) {
    furthest = Math.max(furthest, box.scrollTop);
    if (down && box.scrollTop + box.clientHeight >= box.scrollHeight - 1) { down = false; turns += 1; }
    else if (!down && box.scrollTop <= 0) { down = true; turns += 1; }
    box.scrollTop += down ? step : -step;
    const now = await new Promise(requestAnimationFrame);
    deltas.push(now - before);
    before = now;
  }
  return {deltas, turns, furthest};
}
"""
HAS_ROW_IN_VIEW_SCRIPT = """
() => {
  const box = document.querySelector('#scroll').getBoundingClientRect();
  const rows = [...document.querySelectorAll('#table tbody tr[data-href]')].map((row) => row.getBoundingClientRect());
  return rows.some((row) => row.bottom > box.top && row.top < box.bottom);
}
"""


def finish_detectors_until_stopped(stage: Stage, stop: threading.Event, pace_s: float) -> None:
    """Finish detectors of one exposure after the other, until ``stop`` is set."""
    detectors = sorted(stage.camera.science_ids)
    seq_num = 90_000
    while not stop.is_set():
        seq_num += 1
        stage.post(seq_num, detectors[:8])
        for detector in detectors[:8]:
            stage.finish([detector])
            if stop.wait(pace_s):
                return


def make_cpu_reader(page: Page) -> tuple[Callable[[], dict[str, float]], CDPSession]:
    """Return a function that reads the CPU time of the page's main thread by kind [ms], and its session."""
    session = page.context.new_cdp_session(page)
    session.send("Performance.enable", {"timeDomain": "threadTicks"})

    def read() -> dict[str, float]:
        metrics = {metric["name"]: metric["value"] for metric in session.send("Performance.getMetrics")["metrics"]}
        return {name: 1000 * metrics[f"{name}Duration"] for name in ("Task", "Script", "RecalcStyle", "Layout")}

    return read, session


def require_on_page(page: Page, script: str, problem: str) -> None:
    """Exit unless a script comes to return true."""
    try:
        page.wait_for_function(script, timeout=60_000)
    except PageTimeoutError:
        sys.exit(f"The times mean little, because {problem}.")


def scroll(page: Page, label: str, frames: int, step: int) -> int:
    """Scroll, and print frame times and CPU time of a frame; return how often it changed direction."""
    read, session = make_cpu_reader(page)
    before = read()
    outcome = page.evaluate(SCROLL_SCRIPT, [frames, step])
    used = {name: (value - before[name]) / frames for name, value in read().items()}
    session.detach()
    if step and not outcome["furthest"]:
        sys.exit("The times mean little, because the table has not moved. It may have too few rows.")
    require_on_page(page, HAS_ROW_IN_VIEW_SCRIPT, "the table draws no rows where it was scrolled to")
    print_frame_times(label, outcome["deltas"])
    parts = ", ".join(f"{name.lower()} {value:.1f}" for name, value in used.items() if name != "Task")
    print(f"{'':24} CPU of the page's main thread {used['Task']:.1f} ms a frame ({parts})")
    return int(outcome["turns"])


def print_frame_times(label: str, deltas: list[float]) -> None:
    p50, p95, p99, maximum = (percentile(deltas, percent) for percent in (50, 95, 99, 100))
    slow = sum(delta > 50 for delta in deltas)
    print(
        f"{label:24} {len(deltas)} frames  p50 {p50:5.1f} ms  p95 {p95:5.1f} ms  p99 {p99:5.1f} ms  max {maximum:5.1f} ms"
        f"  over 50 ms: {slow}"
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--exposures", type=int, default=1000)
    parser.add_argument("--frames", type=int, default=300)
    parser.add_argument("--step", type=int, default=300, help="pixels per frame; the default is about ten rows")
    parser.add_argument("--camera", default="LSSTCam")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as name, EmbeddedValkey(Path(name) / "valkey") as valkey:
        folder = Path(name)
        stage = Stage(load_camera(arguments.camera), valkey.url, folder)
        stage.put_night(arguments.exposures, day_obs=DAY_OBS)
        stop = threading.Event()
        process, address = start_display(arguments.camera, valkey.url, folder)
        try:
            with open_browser() as browser:
                page = browser.new_page(viewport={"width": 1600, "height": 900})
                page.goto(f"{address}/night/{DAY_OBS}")
                page.locator("#count", has_text=str(arguments.exposures)).wait_for(timeout=120_000)
                print(f"{arguments.exposures} exposures; load {os.getloadavg()[0]:.1f} on {os.cpu_count()} cores")
                scroll(page, "nothing moves", 60, 0)
                turns = scroll(page, "scrolling", arguments.frames, arguments.step)
                changing = threading.Thread(
                    target=finish_detectors_until_stopped, args=(stage, stop, 0.25), daemon=True
                )
                changing.start()
                scroll(page, "scrolling, live", arguments.frames, arguments.step)
                has_grown = f"() => Number(document.querySelector('#count').textContent) > {arguments.exposures}"
                require_on_page(page, has_grown, "no new exposure has reached the table")
                rows = page.locator("#table tbody tr").count()
                print(f"turned round {turns} times; {rows} rows in the document; load {os.getloadavg()[0]:.1f}")
        finally:
            stop.set()
            process.terminate()
            process.wait(20)
            stage.close()


if __name__ == "__main__":
    main()
