"""Measure how much time an announced visit saves in loading the calibs of a detector.

A full-size bias, dark and flat are removed from the page cache before each trial. They are loaded once without an
announcement, and once after a preload. Run: python bench/bench_next_visit.py [N_TRIALS]
"""

import json
import os
import statistics
import sys
import tempfile
import time
from datetime import datetime
from pathlib import Path

import numpy as np
from whole_system import evict_from_page_cache

sys.path.insert(0, str(Path(__file__).parents[1]))

from rapid.definitions.exposure.models import ExposureInfo, ImageType
from rapid.stores.calibs.store import PAGE_PIXELS, CalibCache, CalibStore
from rapid.stores.results.store import open_results
from rapid.worker.messages import Preload
from rapid.worker.preloads import PreloadedVisits

SHAPE = (4004, 4096)
VALID_FROM = datetime.fromisoformat("2026-11-20T20:00:00")
KINDS = ("bias", "dark", "flat")


def make_info(detector: int) -> ExposureInfo:
    return ExposureInfo(
        camera="LSSTCam", exposure_id=2026112000100, obs_id="MC_O_20261120_000100", controller="O", day_obs=20261120,
        seq_num=100, detector=detector, detector_name="R22_S11", image_type=ImageType.SCIENCE, begin=VALID_FROM,
        physical_filter="r_57",
    )  # fmt: skip


def time_calib_loading(cache: CalibCache, detector: int) -> float:
    """Return the time until all pixels of the calibs are in memory [s]."""
    begin = time.perf_counter()
    cache.refresh()
    for kind in KINDS:
        plane = cache.get(make_info(detector), kind)
        plane.pixels.stored.reshape(-1)[::PAGE_PIXELS].max()
    return time.perf_counter() - begin


def require_pixels(cache: CalibCache, detector: int, pixels: np.ndarray) -> None:
    """Exit unless each calib has the pixels that were stored, apart from their rounding."""
    for kind in KINDS:
        loaded = cache.get(make_info(detector), kind).pixels
        if not np.allclose(loaded, pixels, atol=loaded.step if loaded.is_scaled else 0.0):
            sys.exit(f"The times mean little, because the loaded {kind} differs from the stored one.")


def main() -> None:
    n_trials = int(sys.argv[1]) if len(sys.argv) > 1 else 3
    times_s: dict[str, list[float]] = {"not announced": [], "announced": [], "the preload itself": []}
    for trial in range(n_trials):
        for is_announced in (False, True):
            with tempfile.TemporaryDirectory(prefix="rapid-bench-visit-", dir=os.environ.get("BENCH_DIR")) as folder:
                results = open_results(f"{folder}/results.sqlite")
                store = CalibStore(Path(folder) / "calibs", results)
                pixels = np.random.default_rng(trial).normal(1.0, 0.1, SHAPE).astype(np.float32)
                for kind in KINDS:
                    store.certify(
                        kind=kind, camera="LSSTCam", detector=94, image=pixels, variance=pixels, valid_from=VALID_FROM,
                        physical_filter="r_57" if kind == "flat" else None, inputs=[1],
                    )  # fmt: skip
                evict_from_page_cache(Path(folder))
                cache = CalibCache(store, results)
                if is_announced:
                    preloads = PreloadedVisits(results, cache, list)
                    begin, step = time.perf_counter(), 0
                    while preloads.run_step(
                        Preload(
                            group_id="g", camera="LSSTCam", detector=94, filters=("r_57",), begin=VALID_FROM, step=step
                        )
                    ):
                        step += 1
                    times_s["the preload itself"].append(time.perf_counter() - begin)
                    if step != len(KINDS):
                        sys.exit(f"The times mean little, because {step} of {len(KINDS)} calibs were preloaded.")
                times_s["announced" if is_announced else "not announced"].append(time_calib_loading(cache, 94))
                require_pixels(cache, 94, pixels)
                results.close()
    medians = {f"{name} [s]": round(statistics.median(times), 4) for name, times in times_s.items()}
    medians["gained [s]"] = round(medians["not announced [s]"] - medians["announced [s]"], 4)
    print(json.dumps({"n_trials": n_trials, "calibs": len(KINDS), "median": medians}, indent=2))


if __name__ == "__main__":
    main()
