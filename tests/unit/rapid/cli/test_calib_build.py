"""The output of `rapid calib build`."""

import contextlib
from types import SimpleNamespace

import pytest
import typer

from rapid.cli.calib import build as calib_build
from rapid.cli.calib.build import _format_result, _is_certified
from rapid.coordination.requests.answers import CalibAnswer
from rapid.coordination.requests.models import RequestState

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


@pytest.mark.parametrize(
    ("state", "not_tested", "expected"),
    [
        ("certified", {}, [f"  RXX_S00: {CALIB_ID} certified"]),
        (
            "unconfirmed",
            {"RXX_S00": "not confirmed yet"},
            [f"  RXX_S00: {CALIB_ID} unconfirmed", "  RXX_S00: not confirmed yet"],
        ),
    ],
)
def test_the_answer_is_printed_without_a_results_store(monkeypatch, capsys, state, not_tested, expected):
    answer = CalibAnswer(
        kind="flat",
        inputs=(1, 2),
        calib_ids={"RXX_S00": CALIB_ID},
        passed=not not_tested,
        states={"RXX_S00": state},
        not_tested=not_tested,
        n_amps=16,
    )
    record = SimpleNamespace(ticket="1", state=RequestState.DONE, error=None, answer=SimpleNamespace(calib=answer))
    monkeypatch.setattr(calib_build, "wait_for_request", lambda *_, **__: record)
    stores = SimpleNamespace(client=SimpleNamespace(submit=lambda _: record))

    with pytest.raises(typer.Exit) if not_tested else contextlib.nullcontext():
        calib_build.build(stores, "flat", next_n=2)

    assert capsys.readouterr().out.splitlines()[1:] == expected
