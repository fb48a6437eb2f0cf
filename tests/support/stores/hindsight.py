"""Nights in a results store, to be judged with hindsight."""

from datetime import UTC, datetime

from typer.testing import CliRunner

from payloads.verdict.verdict import Judgement
from rapid.cli import app
from rapid.judging.verdicts import judge_summary
from tests.support.verdict.reference import make_summary_and_result

CAMERA, DAY_OBS, NOW = "LATISS", 20261120, datetime(2026, 11, 21, 12, tzinfo=UTC)
GOOD, BAD = Judgement.GOOD, Judgement.BAD


def expose(results, seq_num, *, loss_mag=0.0):
    summary, result = make_summary_and_result(seq_num, loss_mag=loss_mag)
    results.put_result(result)
    summary.verdict = judge_summary(summary, results)
    results.put_summary(summary)
    return summary


def run_night(tmp_path, *arguments, **environment):
    command = ["night", *arguments, "--camera", CAMERA, "--data", str(tmp_path)]
    result = CliRunner().invoke(app, command, env=environment)
    assert result.exit_code == 0, result.output
    return result
