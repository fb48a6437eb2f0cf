"""A focus sweep gives its action once, with its last exposure."""

import math

import pytest

from payloads.verdict.features.setup import read_setup
from rapid.definitions.camera.store import load_camera
from tests.support.features import judge_last, make_features
from tests.support.records import make_summary

N_TAKEN = 7


@pytest.mark.parametrize(("group_size", "has_action"), [(9, False), (N_TAKEN, True), (None, True)])
def test_a_sweep_has_no_action_while_its_header_announces_more_exposures(group_size, has_action):
    records = []
    for index in range(1, N_TAKEN + 1):
        summary = make_summary(image_type="focus", info={"group_index": index, "group_size": group_size})
        setup = read_setup(summary, load_camera("LATISS")).model_dump(include={"is_sweep_unfinished"})
        setup["focus_position_mm"] = 0.1 * index
        records.append(make_features(index, fwhm=math.hypot(2.0, 1.5 * (index - 4)), setup=setup))

    verdict = judge_last(records)
    assert verdict.is_in_sweep
    assert bool(verdict.advice) is has_action


@pytest.mark.parametrize(("is_announced", "beginning"), [(True, "Extend the sweep"), (False, "Before you end")])
def test_a_sweep_that_ends_as_announced_before_best_focus_is_to_be_extended(is_announced, beginning):
    records = []
    for index in range(4):
        setup = {"image_type": "focus", "focus_position_mm": 0.1 * index, "focuser_unit": ("mm", 1.0)}
        setup["is_sweep_unfinished"] = is_announced and index < 3
        records.append(make_features(index, fwhm=math.hypot(2.0, 1.5 * (index - 6)), setup=setup))
    assert judge_last(records).advice.startswith(beginning)
