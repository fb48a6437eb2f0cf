"""A young camera with whole counts: one fault opens one alarm of the right kind, and the report begins with the answer."""

import json
from dataclasses import replace
from datetime import date

import numpy as np
import pytest
from typer.testing import CliRunner

from payloads.trend.change_points import find_changes
from rapid.cli import app
from rapid.definitions.camera.store import load_camera
from rapid.stores.results.store import open_results
from rapid.system.running_system import IMPORTED_CAMERAS_FILE
from replay.simulated.trends import METRICS, list_channels, load_arrays

DAYS = np.arange(13)
PERIOD = ("--since", "2026-08-01", "--until", "2026-08-31")


def rapid(data, *arguments):
    result = CliRunner().invoke(
        app, ["calib", "trend", *map(str, arguments), "--data", str(data)], catch_exceptions=False
    )
    return [line for line in result.stdout.splitlines() if "[warning" not in line]


def store_levels(folder, n_days):
    """Store the bias level of biases and darks. One amplifier jumps, and another drifts."""
    channels, rng = list_channels(load_camera("LSSTCam"), rafts=["R22"]), np.random.default_rng(1)
    levels = np.tile(rng.uniform(900, 1100, len(channels)), (len(DAYS), 1))
    levels[:, 3] += 24 * (DAYS >= 7)
    levels[:, 40] += 4 * DAYS
    level = replace(METRICS[0], name="overscan_level_adu")
    metrics = [replace(level, image_type="dark", condition="30 s"), replace(level, image_type="bias", condition="")]
    results = open_results(str(folder / "results.sqlite"))
    load_arrays(
        results.engine,
        "LSSTCam",
        channels,
        metrics,
        lambda _: rng.normal(levels[:n_days], 0.3).round(),
        date(2026, 8, 1),
    )
    results.close()


def test_each_fault_has_one_open_alarm_and_a_labelled_panel(tmp_path):
    store_levels(tmp_path, 13)
    answer, drift, step, _ = rapid(tmp_path, *PERIOD, "--report", tmp_path / "month.svg")
    assert answer == "LSSTCam had 2 changes from 2026-08-01 to 2026-08-31."
    assert drift.startswith("1. R22_S02/C10: Bias level in biases has been drifting since 2026-08-01, so far by +4")
    assert step.startswith("2. R22_S00/C03: Bias level in biases jumped by +2")
    assert step.endswith(" ADU on 2026-08-08. It also shows in 1 other trend.")
    assert "2. R22_S00/C03: Bias level in biases -->" in (tmp_path / "month.svg").read_text()

    alarms = json.loads("".join(rapid(tmp_path, "--alarms", "--all", "--json")))
    assert sorted(alarm["state"] for alarm in alarms) == ["open", "open", "related", "related"]
    (tmp_path / IMPORTED_CAMERAS_FILE).touch()  # No display runs on such a folder, so no command looks for a Redis.
    for alarm in (alarm for alarm in alarms if alarm["state"] == "open"):
        rapid(tmp_path, "--acknowledge", alarm["id"], "--reason", "new board")
    assert rapid(tmp_path, "--alarms") == ["no alarm is open"]


def test_a_report_of_too_few_days_does_not_say_that_nothing_has_changed(tmp_path):
    store_levels(tmp_path, 6)
    answer, note, _ = rapid(tmp_path, *PERIOD, "--report", tmp_path / "month.pdf")
    assert answer == "LSSTCam has too few calibration exposures to show changes from 2026-08-01 to 2026-08-31."
    assert note == "It has recent ones of 6 days, and 10 days are needed."


@pytest.mark.parametrize(
    ("last_values", "shape", "is_unclear"),
    [([12, 12, 12, 12], "step", False), ([4, 8, 12, 16], "drift", False), ([0, 8, 9, 13], "step", True)],
)
def test_steps_and_drifts_compete_in_a_short_series(last_values, shape, is_unclear):
    values = np.array([0.0] * 9 + last_values)
    (change,) = find_changes(DAYS.astype(float), values, noise=1.2, threshold=9.0, min_size=0.0)
    assert (change.shape, change.may_be_drift) == (shape, is_unclear)
