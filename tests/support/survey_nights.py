"""Nights of Rubin's survey with the telescope as built, and the faults of Rubin's list of excluded visits."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import numpy as np

from payloads.focal_plane.sky_angles import moon_metrics
from payloads.mount.metrics import AxisSamples, hexapod_travel_metrics, mount_metrics
from payloads.verdict.verdict import Verdict
from rapid.outside.telemetry.models import TelemetryConfig
from replay.simulated.plan import PlannedExposure, load_plan, make_plan
from replay.simulated.telemetry import simulate_telemetry
from tests.support.changed_exposures import summarise
from tests.support.faulty_exposures import STARS_PER_DETECTOR, FaultyExposure
from tests.support.small_field import DetectorMeasurements, small_lsstcam
from tests.support.verdict_series import Series

DAYS = (20260714, 20260721, 20260728)
"""Observing days with a new moon, a quarter moon and a full moon."""
FAULTS: dict[str, dict[str, Any]] = {
    "small donuts": {"focus_offset_um": 220.0},
    "defocus": {"focus_offset_um": -80.0},
    "short trail with a core": {"tail": {"length_arcsec": (8.0, 6.0), "fraction": 0.25}},
    "long trail with a core": {"tail": {"length_arcsec": (-20.0, 55.0), "fraction": 0.4}},
    "hexapod jump": {"hexapod_jump": {"shift_arcsec": (1.6, 0.0), "fraction": 0.25}},
    "hexapod jump in focus too": {"hexapod_jump": {"shift_arcsec": (2.0, -3.0), "focus_um": 100.0}},
    "slight rotator error": {"rotation_deg": 0.02},
    "stopped rotator": {"rotation_deg": 0.12},
    "slight dome vignetting": {"dome_vignetting": 0.4},
    "dome vignetting": {"dome_vignetting": 0.7},
    "lopsided PSF": {"coma_um": (0.8, -0.5)},
    "open loop": {"open_loop": True},
}
"""Fields of `InjectedCauses`, by the name of the fault."""


def plan_survey(
    faults: Sequence[Mapping[str, Any]], *, seed: int, day_obs: int | None = None, **sky: Any
) -> list[FaultyExposure]:
    """Return the packaged survey night for `small_lsstcam`, with one exposure for each entry of ``faults``."""
    camera, document = small_lsstcam(), load_plan(Path("survey")).model_dump()
    document |= {
        "seed": seed,
        "day_obs": day_obs or DAYS[seed % len(DAYS)],
        "detectors": sorted(camera.by_id),
        "stars_per_detector": STARS_PER_DETECTOR,
        "sky": document["sky"] | sky,
        "blocks": [document["blocks"][0] | {"n": 1, "causes": causes} for causes in faults],
    }
    return [
        FaultyExposure(
            exposure, (), sun_and_moon=moon_metrics(exposure.model_dump(include={"begin", "ra_deg", "dec_deg"}), camera)
        )
        for exposure in make_plan(document).exposures()
    ]


def measure_telemetry(exposure: PlannedExposure) -> dict[str, Any]:
    """Return the metrics that the publish role measures in an exposure's simulated telemetry."""
    config, topics = TelemetryConfig(url="http://unused"), simulate_telemetry(exposure)
    axes = {
        name: AxisSamples(topics[name].time_s, *topics[name].fields.values()).between(0.0, exposure.exposure_time_s)
        for name in config.axes
    }
    metrics = mount_metrics(axes, field_radius_deg=config.field_radius_deg)
    for name, hexapod in config.hexapods.items():
        x, y, z, u, v = (topics[name].fields[field] for field in hexapod.positions)
        metrics |= hexapod_travel_metrics(name, np.array([x, y, u, v]) * np.array(hexapod.sensitivities)[:, None], z)
    return metrics | {"active_optics_loop": config.active_optics.describe(topics["active_optics"].fields["state"][0])}


def judge_next(
    series: Series, planned: FaultyExposure, rows: list[DetectorMeasurements], *, has_telemetry: bool
) -> Verdict:
    """Judge the next exposure of a night: from its images alone, or also with the dome's state and the telemetry."""
    summary = summarise(planned, rows, series.camera)
    if has_telemetry:
        summary.metrics |= measure_telemetry(planned.exposure)
        summary.info["vignetting"] = "PARTIALLY" if planned.exposure.causes.dome_vignetting else None
    return series.add(summary, rows)
