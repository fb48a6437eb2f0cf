"""Measure the speed of the image viewer with all CCDs of LSSTCam, and the memory and disk space of its display.

Run: ``python bench/bench_viewer.py [--frames 120]``

It uses a display in its own process and Chromium without a graphics card. The CCDs that are opened are processed, without
calibs, and one of each type stands for the others. CPU times are given beside wall times, because only they mean
something on a busy machine. The peer is astropy, which just decodes the same raw.
"""

import argparse
import os
import struct
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

import httpx
import numpy as np
import psutil
from astropy.io import fits
from bench_display import start_display
from bench_scroll import make_cpu_reader, print_frame_times
from playwright.sync_api import Page, expect
from sky_raws import SharedPixelRaws, make_science_block, make_sky_raw, plan_exposures

from rapid.definitions.camera.store import load_camera
from rapid.job_queue.valkey import EmbeddedValkey
from tests.support.browser import open_browser
from tests.support.display.real_exposure import RealExposure
from tests.support.display.stage import Stage
from tests.support.viewer.page_reading import find_viewer_centre, save_screenshot, wait_until_drawn
from tests.support.waiting import wait_until

OPENED_CCDS = (*range(4), *range(90, 99))
"""The CCDs whose raws are opened. Each needs its own, because the display refuses a raw with another CCD's header."""
MAX_SKY_DIFFERENCE = 0.1
"""Allowed relative difference between the median of a tile and the sky of its whole CCD."""

PAN_SCRIPT = """async ([frames, x, y]) => {
  const deltas = [];
  let before = await new Promise(requestAnimationFrame);
  for (let n = 0; n < frames; n++) {
    const place = { clientX: x + Math.round(80 * Math.sin(n / 4)), clientY: y + Math.round(40 * Math.cos(n / 4)) };
    document.querySelector(".pixels").dispatchEvent(new PointerEvent("pointermove", { ...place, pointerId: 1, pointerType: "mouse" }));
    const now = await new Promise(requestAnimationFrame);
    deltas.push(now - before);
    before = now;
  }
  return deltas;
}"""
PRESS_KEY_SCRIPT = """async (key) => {
  document.body.dispatchEvent(new KeyboardEvent("keydown", { key, cancelable: true }));
  do await new Promise((done) => requestAnimationFrame(() => setTimeout(done)));
  while (document.querySelector(".card").hidden || document.querySelector(".card b").textContent.startsWith("Loading"));
}"""
CHANGE_SETTING_SCRIPT = """async (setting) => {
  location.hash += `&${setting}`;
  await new Promise((done) => addEventListener("hashchange", () => requestAnimationFrame(() => setTimeout(done)), { once: true }));
}"""
GO_TO_VIEW_SCRIPT = """async (view) => {
  location.hash = view;
  await new Promise((done) => addEventListener("hashchange", () => requestAnimationFrame(() => setTimeout(done)), { once: true }));
  const box = document.querySelector("#mosaic");
  await new Promise((done) => new MutationObserver(() => box.ariaBusy === "false" && done()).observe(box, { attributes: true }));
  return document.querySelector("#zoom-note").textContent;
}"""
"""A script that waits until all tiles are drawn with their final levels. Playwright polls only every 100 to 500 ms."""


def process_exposure(stage: Stage, folder: Path) -> RealExposure:
    """Process and gather an exposure of all science and wavefront CCDs."""
    ccds = [item for item in stage.camera.detectors if item.purpose != "GUIDER"]
    # The first CCD of each type stands for the others, because the viewer reads the overscans from its raw.
    detector_by_sensor_type = {item.physical_type: item.id for item in reversed(ccds)}
    (planned,), raws = plan_exposures([make_science_block(1)]), SharedPixelRaws(OPENED_CCDS, 1)
    for number in OPENED_CCDS:
        (folder / f"{number}.fits").write_bytes(raws.make_raw(planned, number))
    for number in set(detector_by_sensor_type.values()).difference(OPENED_CCDS):
        (folder / f"{number}.fits").write_bytes(make_sky_raw(number))
    exposure = RealExposure(stage, folder, raws=sorted(folder.glob("*.fits")))
    processed_raws = exposure.raws
    exposure.raws = {item.id: processed_raws[detector_by_sensor_type[item.physical_type]] for item in ccds}
    exposure.raws |= processed_raws
    exposure.post()
    exposure.raws = processed_raws
    exposure.process()
    results = {item.detector: item for item in stage.results.results(exposure.exposure_id)}
    for ccd in (item for item in ccds if item.id not in processed_raws):
        identity_fields = {"detector": ccd.id, "detector_name": ccd.name, "finished_at": stage.now}
        result = results[detector_by_sensor_type[ccd.physical_type]].model_copy(update=identity_fields)
        stage.results.put_result(result)
        stage.job_queue.complete(stage.take(ccd.id), result.metrics)
    exposure.gather()
    return exposure


@contextmanager
def timed(label: str, page: Page, display: psutil.Process, *, n: int = 1) -> Iterator[None]:
    read, session = make_cpu_reader(page)

    def cpu_ms() -> tuple[float, float]:
        return read()["Task"], 1000 * sum(sum(process.cpu_times()[:2]) for process in (display, *display.children()))

    before, start_s = cpu_ms(), time.perf_counter()
    yield
    wall_ms = 1000 * (time.perf_counter() - start_s) / n
    page_cpu_ms, display_cpu_ms = ((end - start) / n for start, end in zip(before, cpu_ms(), strict=True))
    session.detach()
    print(
        f"{label:34} wall {wall_ms:7.1f} ms   CPU: page {page_cpu_ms:6.1f} ms, display {display_cpu_ms:6.0f} ms",
        flush=True,
    )


def go_to_view(page: Page, view: str, expected_note: str) -> None:
    """Wait until a view is drawn, and exit unless the viewer describes it as expected."""
    if (note := page.evaluate(GO_TO_VIEW_SCRIPT, view)) != expected_note:
        sys.exit(f"The time means little, because the viewer shows {note!r} instead of {expected_note!r}.")


def use_viewer(page: Page, url: str, display: psutil.Process, frames: int) -> None:
    def pan(label: str) -> None:
        middle, before = find_viewer_centre(wait_until_drawn(page)), page.url
        page.mouse.move(*middle)
        page.mouse.down()
        page.evaluate(PAN_SCRIPT, [25, *middle])
        with timed(f"a frame of panning, {label}", page, display, n=frames):
            deltas = page.evaluate(PAN_SCRIPT, [frames, *middle])
        page.mouse.up()
        expect(page).not_to_have_url(before)
        print_frame_times("", deltas)

    with timed("first picture", page, display):
        page.goto(url, wait_until="commit")
        page.wait_for_function("() => document.querySelector('.preview')?.naturalWidth")
    with timed("then the numbers of all CCDs", page, display):
        wait_until_drawn(page)
    save_screenshot(page, "focal_plane")
    pan("all CCDs")
    with timed("smooth=4, all CCDs", wait_until_drawn(page), display):
        page.evaluate(CHANGE_SETTING_SCRIPT, "smooth=4")
    for label, x in (("the witness CCD", 0), ("another CCD", 4225), ("a third CCD", -4225)):
        with timed(f"{label}, full resolution", page, display):
            go_to_view(page, f"view={x},0,1.2", "no flat, full resolution")
    pan("full resolution")
    for key, label in (("r", "star"), ("m", "box"), ("j", "cut with fit"), ("e", "contours")):
        with timed(label, wait_until_drawn(page), display):
            page.evaluate(PRESS_KEY_SCRIPT, key)
        page.keyboard.press("Escape")
    for setting in ("levels=500,3000", "colours=viridis", "grid=1", "smooth=2", "smooth=4"):
        with timed(setting, wait_until_drawn(page), display):
            page.evaluate(CHANGE_SETTING_SCRIPT, setting)
    with timed("a CCD with overscans", page, display):
        go_to_view(page, "view=0,0,0.3&correction=untrimmed", "raw with overscans, binned 4 \u00d7 4")
    save_screenshot(page, "lsstcam_overscans")
    page.evaluate(
        GO_TO_VIEW_SCRIPT, "view=0,0,0.86&large=1"
    )  # the most pixels that a window shows, before they are binned
    box = page.locator("#mosaic").bounding_box()
    page.mouse.move(box["x"] + 200, box["y"] + 100)
    page.keyboard.press("w")
    page.mouse.move(box["x"] + 200 + 0.86 * 1000, box["y"] + 100 + 0.86 * 500)
    with timed("a box of 1000 x 500 pixels", wait_until_drawn(page), display):
        page.evaluate(PRESS_KEY_SCRIPT, "w")
    page.keyboard.press("Escape")
    for setting in ("colours=viridis", "smooth=1", "smooth=4"):
        with timed(f"{setting}, fullest window", wait_until_drawn(page), display):
            page.evaluate(CHANGE_SETTING_SCRIPT, setting)
    page.evaluate("location.hash = 'sensors=wavefront'")
    save_screenshot(page, "wavefront")


def require_sky(tile_url: str, sky_e: float) -> None:
    """Exit unless a tile of a corrected image has the sky that the worker has measured."""
    tile = httpx.get(tile_url, timeout=300).raise_for_status().content
    n_columns, n_rows = struct.unpack_from("<HH", tile)
    byte_planes = np.frombuffer(tile, np.uint8, 4 * n_columns * n_rows, offset=4).reshape(4, -1)
    median_e = np.nanmedian(np.ascontiguousarray(byte_planes.T).view("<f4"))
    if not np.isclose(median_e, sky_e, rtol=MAX_SKY_DIFFERENCE):
        sys.exit(f"The times mean little, because a tile has a sky of {median_e:.0f} electrons instead of {sky_e:.0f}.")


def peak_mb(process: psutil.Process) -> float:
    return int(Path(f"/proc/{process.pid}/status").read_text().partition("VmHWM:")[2].split()[0]) * 1.024e-3


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--frames", type=int, default=120)
    frames = parser.parse_args().frames
    expect.set_options(timeout=300_000)
    with (
        tempfile.TemporaryDirectory() as name,
        EmbeddedValkey(Path(name) / "valkey") as valkey,
        closing(Stage(load_camera("LSSTCam"), valkey.url, Path(name))) as stage,
        open_browser() as browser,
    ):
        exposure = process_exposure(stage, Path(name))
        os.environ.update(TMPDIR=name, RAPID_IMAGES_MB="420")
        process, address = start_display("LSSTCam", valkey.url, Path(name))
        try:
            display, page = psutil.Process(process.pid), browser.new_page(viewport={"width": 1600, "height": 900})
            page.set_default_timeout(300_000)
            page.goto(f"{address}/now")
            ccds = f"{address}/api/exposures/{exposure.exposure_id}/detectors"
            with timed("start of the image process, unasked", page, display):
                wait_until(
                    lambda: any(
                        child.cpu_times().user > 0.3 and child.status() == "sleeping" for child in display.children()
                    ),
                    "the image process",
                    interval_s=0.1,
                )
            print(f"it holds {display.children()[0].memory_info().rss / 1e6:.0f} MB")
            with timed("first image after a start", page, display):
                httpx.get(f"{ccds}/90/image", timeout=300).raise_for_status()
            use_viewer(page, f"{address}/exposure/{exposure.exposure_id}", display, frames)
            for number, correction in enumerate(("raw", "bias", "calibrated", "post_isr")):
                with timed(f"a whole CCD, {correction}", page, display):
                    httpx.get(f"{ccds}/{number}/values/4/0/0?correction={correction}", timeout=300).raise_for_status()
            start = time.process_time()
            with fits.open(exposure.raws[94]) as raw:
                n_pixels = sum(hdu.data.size for hdu in raw[1:17])
            print(f"astropy decodes the raw's {n_pixels} pixels: CPU {1000 * (time.process_time() - start):.0f} ms")
            disk = sum(file.stat().st_size for file in Path(name).glob("rapid-images-*/*/*")) / 1e6
            peaks = " + ".join(f"{peak_mb(child):.0f}" for child in (display, *display.children()))
            print(
                f"disk {disk:.0f} of 420 MB; peak memory, display + image process: {peaks} MB; load {os.getloadavg()[0]:.1f}"
            )
            (witness,) = stage.results.results(exposure.exposure_id, detector=94)
            require_sky(f"{ccds}/94/values/4/0/0?correction=post_isr", witness.metrics["sky_level_e"])
        finally:
            process.terminate()
            process.wait(60)


if __name__ == "__main__":
    main()
