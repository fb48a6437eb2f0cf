"""The migration gives the verdicts of earlier releases their meaning, and leaves today's as they are."""

import pytest

from payloads.verdict.verdict import Verdict
from rapid.stores.results.migrations.verdicts import convert_verdict
from tests.support.features import judge_last, make_features

VERDICT_OF_EARLIER_RELEASE = {
    "judgement": "good",
    "reason": "a third of the field is dark, on the left: probably the dome.",
    "causes": [
        {
            "kind": "light_missing",
            "text": "a third of the field is dark, on the left: probably the dome",
            "evidence": [
                {"what": "costs of this exposure's science", "value": 30.0, "error": 2.0, "unit": "%"},
                {"what": "where in the field", "value": "on the left"},
                {"what": "kind of cause", "value": "dark_part"},
            ],
        },
        {"kind": "atmosphere", "text": "the atmosphere 0.7″", "evidence": [{"what": "rest", "value": 0.7}]},
    ],
    "not_measured": [
        {"what": "light that arrives", "why": "no catalogue"},
        {"what": "CCDs still to come", "why": "5 of 9"},
    ],
}


def test_the_phrases_of_an_earlier_release_become_fields():
    verdict = Verdict.model_validate(convert_verdict(VERDICT_OF_EARLIER_RELEASE))
    (shadow,) = verdict.causes_to_correct
    assert (shadow.kind, shadow.cost, shadow.cost_error, shadow.place) == ("dark_part", 0.3, 0.02, "on the left")
    assert (verdict.is_provisional, verdict.unchecked) == (True, ("clouds",))
    assert Verdict.model_validate(verdict.to_stored()) == verdict


@pytest.fixture
def verdict():
    records = [*map(make_features, range(8)), make_features(8, noise=45.0, dimming=0.5, electronics={"n_pending": 1})]
    return judge_last(records)


def test_a_verdict_of_today_is_not_changed(verdict):
    assert Verdict.model_validate(convert_verdict(verdict.to_stored())) == verdict
    assert Verdict.model_validate_json(verdict.model_dump_json()) == verdict
