"""Faults of the electronics in two weeks of simulated raws are measured, stored and reported as trend alarms."""

from datetime import UTC, datetime

import numpy as np
import pytest

from payloads.trend.findings import Kind
from payloads.trend.models import AlarmState
from rapid.stores.results.store import open_results
from rapid.stores.trends.search import TrendSearch
from rapid.worker.run import PipelineRunner, RawInput
from replay.simulated.fits_writer import raw_bytes
from replay.simulated.night import primary_header

N_NIGHTS = 14
NIGHT_OF_CHANGE = 11
"""First night of the changes."""

JUMPING_AMP, DEAD_AMP = "C12", "C05"
JUMP_ADU = 4


@pytest.fixture
def nights(observatory, tmp_path):
    """Simulate a bias for each night, process it, and store the results."""
    results = open_results(str(tmp_path / "results.sqlite"))
    runner = PipelineRunner()
    det = observatory.detector
    names = [amp.name for amp in det.amps]
    for night in range(N_NIGHTS):
        (exposure,) = observatory.plan({"kind": "bias", "n": 1}, day_obs=20261101 + night, seed=night)
        stack, _ = observatory.renderer.render(exposure, det)
        if night >= NIGHT_OF_CHANGE:
            # The imaging pixels change their level but the overscan does not, so the change is not subtracted.
            box = det.amp_by_name[JUMPING_AMP].data
            stack[names.index(JUMPING_AMP)][box.slices] += JUMP_ADU
            stack[names.index(DEAD_AMP)] = 20_000
        raw = raw_bytes(primary_header(exposure, observatory.camera, det), stack, det)
        results.put_result(runner.run(RawInput(exposure.obs_id, raw), camera=observatory.camera).result)
    yield results
    results.close()


def test_a_bias_jump_and_a_dead_amplifier_are_identified_and_dated(nights, observatory):
    TrendSearch(nights.engine).run(now=datetime(2026, 11, 15, tzinfo=UTC))
    watch = TrendSearch(nights.engine)
    alarms = [item for item in watch.alarms.alarms("TruthCam") if item.state is AlarmState.OPEN]
    assert {item.onset_day for item in alarms} == {20261101 + NIGHT_OF_CHANGE}
    assert sorted(item.amp for item in alarms) == [DEAD_AMP, JUMPING_AMP], [item.text for item in alarms]
    (jump,) = [item for item in alarms if (item.amp, item.metric) == (JUMPING_AMP, "mean_e")]
    assert jump.kind is Kind.STEP
    gain = observatory.detector.amp_by_name[JUMPING_AMP].gain
    assert jump.size == pytest.approx(JUMP_ADU * gain, rel=0.1)
    assert [item.kind for item in alarms if item.amp == DEAD_AMP] == [Kind.DEAD]
    actual = watch.trends.history("TruthCam", "stdev_e", detector=94, amp=DEAD_AMP)
    assert np.array(actual[0].amps[DEAD_AMP][NIGHT_OF_CHANGE:]) == pytest.approx(0.0, abs=1e-6)
    assert actual[0].days[0] == 20261101
