"""All real frames on which the verdict was developed, judged again from their features. They are model-labelled."""

import json

import pytest

from payloads.verdict.features.models import Features
from tests.support.features import reported
from tests.support.judged_series import judge_records
from tests.support.paths import ROOT

SETS = sorted((ROOT / "tests" / "data" / "real_frames").glob("*.jsonl"))
KNOWN_ERRORS = {"night_focus_sweep": {0}}  # One ring that fills the window is not recognised.
"""The lines of each set, counted from 0, whose verdict contradicts the label."""


def contradicts(label, verdict):
    kinds = reported(verdict)
    return (
        verdict.judgement not in label.get("grades", [verdict.judgement])
        or ("main_causes" in label and not set(kinds[:1]) & set(label["main_causes"]))
        or not set(kinds).isdisjoint(label.get("wrong_causes", ()))
    )


@pytest.mark.slow("judges whole nights")
@pytest.mark.parametrize("with_hindsight", [False, True], ids=["live", "hindsight"])
@pytest.mark.parametrize("path", SETS, ids=lambda path: path.stem)
def test_the_verdicts_agree_with_the_labels(path, with_hindsight):
    labels = [json.loads(line) for line in path.read_text("utf-8").splitlines()]
    records = [Features.model_validate(label["features"]) for label in labels]
    pairs = enumerate(zip(labels, judge_records(records, with_hindsight=with_hindsight), strict=True))
    errors = {line: verdict.text for line, (label, verdict) in pairs if contradicts(label, verdict)}
    assert errors.keys() <= KNOWN_ERRORS.get(path.stem, set()), errors
