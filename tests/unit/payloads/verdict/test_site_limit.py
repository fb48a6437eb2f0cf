"""A site's requirement on a metric is graded and worded as the packaged ones are."""

import pytest

from payloads.verdict.causes import CauseKind
from payloads.verdict.grades import Judgement
from payloads.verdict.requirements import load_requirements, read_request_entries
from payloads.verdict.verdict import Verdict
from rapid.display.explanations import explain
from rapid.display.headline import make_verdict_headline
from rapid.errors import ConfigurationError
from tests.support.simple_verdicts import judge_metrics
from tests.support.site_metrics import describe_metrics

FROST = "{require: frost_e, limit: 10, bad_limit: 20, title: Frost on the window, action: Turn on the heater}"
TOO_WARM = "{require: window_c, limit: -5, bad_limit: 0, title: Warm window}"
TOO_COLD = "{require: window_c, limit: -20, bad_limit: -30, title: Cold window}"


@pytest.fixture
def load(tmp_path, monkeypatch):
    describe_metrics(tmp_path / "metrics", monkeypatch, "frost_e", "window_c", "n_ghosts", "pressure")

    def load_entries(*entries):
        path = tmp_path / "requirements.yaml"
        path.write_text(f"requirements: [{', '.join(entries)}]")
        return load_requirements(path)

    return load_entries


@pytest.mark.parametrize(
    ("value", "grade"), [(-3, "good"), (10, "good"), (10.01, "usable"), (20, "usable"), (21, "bad")]
)
def test_a_maximum_gives_the_three_grades(load, value, grade):
    assert judge_metrics(load(FROST), frost_e=value).judgement == grade


@pytest.mark.parametrize(
    ("value", "grade", "title"),
    [
        (1, "bad", "Warm window"),
        (0, "usable", "Warm window"),
        (-5, "good", ""),
        (-20, "good", ""),
        (-25, "usable", "Cold window"),
        (-31, "bad", "Cold window"),
    ],
)
def test_a_maximum_and_a_minimum_make_a_range_also_below_zero(load, value, grade, title):
    verdict = judge_metrics(load(TOO_WARM, TOO_COLD), window_c=value)
    assert (verdict.judgement, verdict.main_cause_title) == (grade, title)
    assert [check.requirement for check in verdict.checks].count("window_c") == 1


def test_the_verdict_has_the_words_of_the_site_and_survives_storage(load):
    verdict = judge_metrics(load(FROST), frost_e=25.5)
    assert (
        verdict.text == "Bad. Frost on the window. Frost 25.500 e⁻ (your limit 10.000 e⁻). Action: Turn on the heater."
    )
    assert CauseKind(verdict.main_cause) is CauseKind.SITE_LIMIT
    assert Verdict.model_validate(verdict.to_stored()) == verdict
    (missed,) = make_verdict_headline(verdict).missed
    assert (missed.requirement, missed.text) == ("frost_e", "limit 10.000 e⁻")


def test_a_limit_of_zero_and_a_tiny_one_keep_their_digits(load):
    requirements = load(
        "{require: n_ghosts, limit: 0, bad_limit: 2}", "{require: pressure, limit: 2.0e-6, bad_limit: 1.0e-5}"
    )
    verdict = judge_metrics(requirements, n_ghosts=1, pressure=1.2e-5)
    assert verdict.reason == "Pressure is too high. Pressure 0.000012 (your limit 0.000002)."
    assert "Also: Ghosts is too high." in verdict.text


def test_braces_in_the_words_of_a_site_are_no_placeholders(load):
    verdict = judge_metrics(
        load("{require: frost_e, limit: 1, bad_limit: 2, title: '{x} <b>', action: '{0}'}"), frost_e=3
    )
    assert (verdict.main_cause_title, verdict.advice) == ("{x} <b>", "{0}")


def test_each_missed_metric_is_explained_with_its_own_action(load):
    verdict = judge_metrics(load(FROST, TOO_WARM), frost_e=15, window_c=3)
    assert [cause.title for cause in verdict.causes_to_correct] == ["Warm window", "Frost on the window"]
    assert {one.kind: one.todo for one in explain(verdict, {}) if one.kind in {"frost_e", "window_c"}} == {
        "frost_e": "Turn on the heater.",
        "window_c": "",
    }


@pytest.mark.parametrize(
    ("metrics", "why"),
    [
        ({}, "the metric frost_e was not measured"),
        ({"frost_e": None}, "the metric frost_e was not measured"),
        ({"frost_e": "thick"}, "the metric frost_e is not a number"),
        ({"frosst_e": 30.0}, "the metric frost_e was not measured, and may be a misspelling of frosst_e"),
    ],
)
def test_a_missing_value_is_never_passed_in_silence(load, metrics, why):
    verdict = judge_metrics(load(FROST), **metrics)
    assert verdict.judgement is Judgement.GOOD
    assert "Frost on the window not checked" in verdict.word
    assert f"Frost on the window not checked: {why}." in make_verdict_headline(verdict).unchecked
    assert f"Frost on the window not checked: {why}." in verdict.unchecked_notes
    assert [check.value for check in verdict.checks if check.requirement == "frost_e"] == [None]


def test_a_more_specific_entry_lifts_the_limit(load):
    requirements = load(FROST, "{require: frost_e, limit: null, bands: [r]}")
    assert judge_metrics(requirements, frost_e=99) == judge_metrics(frost_e=99)


def test_a_worse_fault_of_ours_leads(load):
    verdict = judge_metrics(load(FROST), frost_e=15, psf_e=0.6, psf_e1=0.6)
    assert verdict.judgement is Judgement.BAD
    assert verdict.main_cause != CauseKind.SITE_LIMIT
    assert "Also: Frost on the window. Turn on the heater." in verdict.text


@pytest.mark.parametrize(
    ("entry", "message"),
    [
        ("{require: sky_levle_e, limit: 1, bad_limit: 2}", "did you mean sky_level_e?"),
        ("{require: elipticity, limit: 0.1, bad_limit: 0.2}", "did you mean ellipticity?"),
        ("{require: seeing, limit: 1, bad_limit: 2}", "no quantity or metric seeing; the nearest are seeing_arcsec"),
        ("{require: hfr, limit: 1, bad_limit: 2}", "The graded quantities are fwhm"),
        ("{require: eccentricity, limit: null}", "the nearest are ellipticity"),
        ("{require: fwhm., limit: 1, bad_limit: 2}", "the nearest are fwhm"),
        ("{require: glow_e_max, limit: 1, bad_limit: 2}", "describe it in a file of RAPID_METRICS_PATH"),
        ("{require: pointing_note, limit: 1, bad_limit: 2}", "is a text"),
        ("{require: Sky, limit: 1, bad_limit: 2}", "did you mean sky?"),
        ("{require: image quality, limit: 1, bad_limit: 2}", "did you mean image_quality?"),
        ("{require: 'psf_*', limit: 1, bad_limit: 2}", "must be the name of a quantity or a metric"),
        ("{require: frost_e, limit: 1}", "it needs a `bad_limit`"),
        ("{require: frost_e, limit: 1, bad_limit: 1}", "it needs a `bad_limit`"),
        ("{require: frost_e, limit: 1, bad_limit: 2, image_types: flat}", "apply to exposures of the sky"),
        ("{require: frost_e, limit: 1, bad_limit: 2, min_px: 2}", "do not apply to a metric"),
        ('{require: frost_e, limit: 1, bad_limit: 2, title: "a\\e[2J"}', "requirements.0.title"),
        ("{require: sky, limit: 1, title: Lamp}", "are for metrics"),
    ],
)
def test_a_mistake_is_refused_with_its_line(load, entry, message):
    with pytest.raises(ConfigurationError) as caught:
        load(entry)
    assert message in caught.value.message
    assert "(line 1)" in caught.value.message


def test_the_new_keys_change_no_checksum_of_a_site_without_them(load):
    entry = load("{require: sky, limit: 3}").requirements[-1]
    assert entry.model_dump_json() == (
        '{"require":"sky","limit":3.0,"bad_limit":null,"min_px":null,"moon_margin":null,'
        '"reason":"The site has set this limit.","source":"requirements.yaml",'
        '"cameras":[],"bands":[],"image_types":[],"programs":[],"targets":[]}'
    )


def test_only_a_new_request_must_name_a_described_metric():
    entries = [{"require": "frost_e", "limit": 1, "bad_limit": 2}]
    assert read_request_entries(entries)[0].require == "frost_e"
    with pytest.raises(ValueError, match="no quantity or metric frost_e"):
        read_request_entries(entries, is_new=True)
