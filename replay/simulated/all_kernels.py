"""Compile every Numba kernel by running it once on simulated raws, so that workers later load it from the cache."""

import time
from collections.abc import Callable

import numpy as np

from payloads.focal_plane import kernels
from payloads.isr.colours import equalise_colour_levels
from payloads.isr.fused import PlanePool
from payloads.isr.inputs import make_amp_layout
from payloads.isr.readout import read_stored
from payloads.quality.kernels import average_in_fours
from payloads.quality.sky import measure_sky
from payloads.raw import rice
from payloads.raw.pixels import StoredCounts
from payloads.raw.seams import find_seam
from payloads.trend import kernels as trend_kernels
from payloads.verdict import star_moments
from rapid.definitions.camera.store import load_camera
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.errors import RapidError
from rapid.worker.registry import make_payloads
from rapid.worker.run import PipelineRunner, RawInput
from replay.simulated.night import NightSimulator
from replay.simulated.plan import NightPlan

WARM_UP_PLAN = {
    "camera": "TestCam205",
    "day_obs": 20260101,
    "seed": 1,
    "stars_per_detector": 40,
    "detectors": [94],
    "blocks": [
        {"kind": "bias", "n": 1},
        {"kind": "dark", "n": 1, "exposure_time_s": 30},
        {"kind": "flat", "n": 1, "physical_filter": "r_57"},
        {"kind": "science", "n": 1, "physical_filter": "r_57"},
        {"kind": "donut_pair", "physical_filter": "r_57"},
    ],
}
"""One small raw of each kind. Small raws suffice, because numba compiles for array types, not sizes."""


def compile_all_kernels(report: Callable[[str], None]) -> dict[str, float]:
    """Run every kernel once, and return the duration of each step [s].

    Parameters
    ----------
    report
        Called with the reason for every pipeline that is skipped.
    """
    durations_s: dict[str, float] = {}
    begin = time.monotonic()
    for warm_up in _list_warm_ups(report):
        warm_up()
    durations_s["payloads"] = time.monotonic() - begin
    begin = time.monotonic()
    kernels.load_kernels()
    durations_s["summary"] = time.monotonic() - begin
    return durations_s | run_pipelines_on_raws()


def compile_in_reverse_order() -> None:
    """Run the kernels in a different order from `compile_all_kernels`, so that two processes share the compilation."""
    for warm_up in _list_warm_ups(report=lambda _text: None)[:0:-1]:  # the other process begins with the first
        warm_up()
    kernels.load_kernels()
    run_pipelines_on_raws()


def _list_warm_ups(report: Callable[[str], None]) -> list[Callable[[], None]]:
    """Return the ``warm_up`` method of each payload that has one, and those of kernels that no simulated raw needs."""
    methods: dict[type, Callable[[], None]] = {}
    for pipeline in default_pipeline_registry().pipelines:
        try:
            methods |= {
                type(payload): payload.warm_up for payload in make_payloads(pipeline) if hasattr(payload, "warm_up")
            }
        except RapidError as error:  # The payload needs an optional dependency that is not installed.
            report(f"{pipeline.name}: left out, {error.message}")
    return [
        *methods.values(),
        rice.warm_up,
        star_moments.load_kernels,
        trend_kernels.load_kernels,
        _run_kernels_of_other_cameras,
    ]


def _run_kernels_of_other_cameras() -> None:
    """Run the kernels for large images, for uncompressed ones, and for colour cameras."""
    image = np.random.default_rng(0).random((256, 256), np.float32)
    measure_sky(image, None, factor=4)
    average_in_fours(
        image, np.zeros(image.shape, np.uint8), np.empty((64, 64), np.float32), np.empty((64, 64), np.uint8)
    )
    equalise_colour_levels(image)
    find_seam((1000 * image).astype(np.int16))
    detector = load_camera("TestCam205").by_id[94]
    layout = make_amp_layout(detector.amps, height=detector.height, width=detector.width)
    shape = detector.amps[0].raw_height, detector.amps[0].raw_width
    _, readout = PlanePool().acquire(layout, *shape)
    for dtype in (">i2", ">f4"):
        values = np.zeros(shape, dtype)
        values.flags.writeable = False  # as in a file
        read_stored(StoredCounts(values, 0), layout, 0, readout, None)


def run_pipelines_on_raws() -> dict[str, float]:
    """Run the pipeline for each kind of raw, and return the duration of each [s]."""
    durations_s: dict[str, float] = {}
    runner = PipelineRunner()
    simulator = NightSimulator(NightPlan.model_validate(WARM_UP_PLAN), lambda _key, _data: None)
    try:
        for exposure in simulator.exposures:
            begin = time.monotonic()
            key, data = next(raw for raw in simulator.raws(exposure) if not raw[0].endswith(".json"))
            run = runner.run(RawInput(uri=key, data=data))
            name = run.result.pipeline
            durations_s[name] = durations_s.get(name, 0.0) + time.monotonic() - begin
    finally:
        simulator.close()
    return durations_s
