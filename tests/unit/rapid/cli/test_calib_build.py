"""The output of `rapid calib build`."""

import pytest

from rapid.board.requests.answers import CalibAnswer
from rapid.cli.calib_build import _format_result, _is_certified

CALIB_ID = "LATISS-000-bias-20261120T200108-v1"


@pytest.mark.parametrize(
    ("state", "command"),
    [("withdrawn", f"exclude {CALIB_ID} --undo"), ("rejected", f"certify {CALIB_ID} --reason"), ("certified", "")],
)
def test_a_build_that_equals_an_uncertified_calib_says_how_to_certify_it_again(state, command):
    answer = CalibAnswer(
        kind="bias", inputs=(1, 2), calib_ids={"RXX_S00": CALIB_ID}, passed=True, states={"RXX_S00": state}, n_amps=16
    )
    text = _format_result(answer)
    assert command in text
    assert ("again" in text) is bool(command)
    assert _is_certified(answer) is (state == "certified")
