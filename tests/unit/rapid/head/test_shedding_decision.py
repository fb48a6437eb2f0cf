"""The decision when to shed load, and when to process all detectors again."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from rapid.coordination.control.models import SheddingPolicy
from rapid.head.decide import CadenceEstimator, LoadShedder, predict_finish_s
from rapid.job_queue.models import PoolLoad

DETECTORS_PER_LEVEL = (189, 95, 45, 9)
POLICY = SheddingPolicy(ladder=("ccd_checkerboard", "raft_checkerboard", "minimal"), calm_exposures=2)


def make_load(
    workers: int = 10, queued: int = 0, running: int = 0, backlog: int = 0, job_s: float | None = 1.0
) -> PoolLoad:
    return PoolLoad(
        workers=workers, queued_current=queued, running_current=running, running_backlog=backlog, job_s=job_s
    )


@pytest.mark.parametrize(
    ("state", "n_detectors", "expected"),
    [
        pytest.param(make_load(), 189, 18.9, id="jobs over workers"),
        pytest.param(make_load(queued=11), 189, 20.0, id="what waits goes first"),
        pytest.param(make_load(running=10, backlog=10), 180, 19.0, id="running jobs are half done"),
        pytest.param(make_load(workers=500), 189, 1.0, id="never less than one job"),
        pytest.param(make_load(workers=0), 189, None, id="without workers nothing is known"),
        pytest.param(make_load(job_s=None), 189, None, id="nor before the first job"),
        pytest.param(make_load(), 0, 0.0, id="nothing to do takes no time"),
    ],
)
def test_the_finish_is_predicted(state: PoolLoad, n_detectors: int, expected: float | None):
    assert predict_finish_s(state, n_detectors) == expected


def decide_levels(policy: SheddingPolicy, job_times: list[float], cadence_s: float = 20.0, start: int = 0) -> list[int]:
    shedder = LoadShedder(start)
    return [shedder.decide(policy, DETECTORS_PER_LEVEL, make_load(job_s=job_s), cadence_s).level for job_s in job_times]


def test_a_light_load_sheds_nothing():
    assert decide_levels(POLICY, [0.5, 1.0, 1.05]) == [0, 0, 0]


def test_an_exposure_that_would_not_be_done_in_time_gets_the_first_pattern_that_fits():
    assert decide_levels(POLICY, [1.1]) == [1]
    assert decide_levels(POLICY, [3.0]) == [2], "two steps at once"
    assert decide_levels(POLICY, [1000.0]) == [3], "the deepest there is, if none fits"


def test_it_steps_up_one_level_after_enough_low_load_exposures():
    assert decide_levels(POLICY, [3.0, 0.1, 0.1, 0.1, 0.1, 0.1]) == [2, 2, 1, 1, 0, 0]


def test_low_load_exposures_must_be_consecutive():
    # The limit is 0.6 of 20 s. The step above level 1 is the whole pattern, and 189 / 10 * 0.7 = 13.2 s exceeds it.
    assert decide_levels(POLICY, [1.5, 0.5, 0.7, 0.5, 0.7]) == [1, 1, 1, 1, 1]


def test_a_load_between_the_two_thresholds_does_not_flap():
    job_s = 1.06  # the whole pattern would take just more than the cadence
    assert decide_levels(POLICY, [job_s] * 50) == [1] * 50


def test_without_measurements_the_level_stays():
    shedder = LoadShedder(2)
    assert shedder.decide(POLICY, DETECTORS_PER_LEVEL, make_load(job_s=None), 20.0).level == 2
    assert shedder.decide(POLICY, DETECTORS_PER_LEVEL, make_load(job_s=100.0), None).level == 2


def test_disabled_shedding_processes_everything():
    policy = POLICY.model_copy(update={"enabled": False})
    assert decide_levels(policy, [1000.0], start=3) == [0]


def test_a_configured_cadence_overrides_the_measured_one():
    policy = POLICY.model_copy(update={"cadence_s": 5.0})
    assert decide_levels(policy, [0.5], cadence_s=100.0) == [1]


def test_the_level_is_limited_to_the_steps_that_the_camera_has():
    shedder = LoadShedder(3)
    assert shedder.decide(POLICY, (1,), make_load(), 20.0).level == 0


@given(st.lists(st.floats(0.001, 100.0), min_size=1, max_size=40), st.floats(1.0, 100.0))
def test_the_chosen_level_fits_or_is_the_deepest(job_times: list[float], cadence_s: float):
    shedder = LoadShedder()
    for job_s in job_times:
        state = make_load(job_s=job_s)
        level = shedder.decide(POLICY, DETECTORS_PER_LEVEL, state, cadence_s).level
        finish_s = predict_finish_s(state, DETECTORS_PER_LEVEL[level])
        assert finish_s is not None
        assert level == len(DETECTORS_PER_LEVEL) - 1 or finish_s <= POLICY.step_down_at * cadence_s


def test_the_cadence_is_the_median_of_intervals_and_pauses_do_not_count():
    cadence = CadenceEstimator()
    assert cadence.median_interval_s is None
    for at_s in (0.0, 34.0, 68.0, 70.0, 104.0, 5000.0, 5034.0):
        cadence.add_arrival(at_s)
    assert cadence.median_interval_s == 34.0
    cadence.add_arrival(100.0)  # an older exposure comes late
    assert cadence.median_interval_s == 34.0
