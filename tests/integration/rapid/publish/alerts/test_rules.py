"""Which readings raise an alert condition, and which do not."""

from collections.abc import Callable
from datetime import timedelta
from typing import Any

import numpy as np
import pytest

from rapid.alerts.decide import RuleEngine
from rapid.alerts.exposures import AlertExposure, NewestExposures
from rapid.alerts.past import try_rules
from rapid.alerts.rules import SystemValue, tolerance_rules
from rapid.errors import ConfigurationError
from rapid.outside.telemetry.reader import open_telemetry
from rapid.stores.alerts.models import Reading
from rapid.stores.alerts.store import AlertStore
from tests.support.alerts.receivers import CAMERA, EXAMPLE_RULES, START, make_judged_summary
from tests.support.telemetry import WIND, write_series


def severity_letter(troubles) -> str:
    return "".join(trouble.severity[0] for trouble in troubles) or "."


def severity_history(rules, summaries) -> str:
    """Return the first letter of the condition's severity after each summary, or a dot if there is no condition."""
    engine, recent, letters = RuleEngine(rules), NewestExposures(CAMERA), ""
    for summary in summaries:
        recent.add(AlertExposure.from_summary(summary), now=summary.gathered_at)
        engine.set_exposures(recent.tonight)
        letters += severity_letter(engine.decide(summary.gathered_at))
    return letters


@pytest.mark.parametrize(
    ("image_type", "verdicts", "expected"),
    [
        ("science", "ggbggg", "..www."),
        ("science", "guuguuug", "........"),
        ("science", "bubbggg", "wwssss."),
        ("science", "b?b?bg?gg", "wwwwssss."),
        ("flat", "gbbbg", ".sss."),
    ],
)
def test_poor_exposures_are_one_condition_until_three_good_ones(read, image_type, verdicts, expected):
    summaries = [make_judged_summary(n, letter, image_type=image_type) for n, letter in enumerate(verdicts, 1)]
    assert severity_history(read("").alerts, summaries) == expected


@pytest.mark.parametrize(
    ("summaries", "expected"),
    [
        pytest.param(
            [make_judged_summary(2, "g"), make_judged_summary(1, "b")], "..", id="a late summary of an older exposure"
        ),
        pytest.param(
            [make_judged_summary(1, "b"), make_judged_summary(1, "u")], "w.", id="a verdict that was corrected"
        ),
        pytest.param(
            [make_judged_summary(9999, "g", at=START), make_judged_summary(1, "b")], ".w", id="numbers that start again"
        ),
        pytest.param(
            [make_judged_summary(1, "b"), make_judged_summary(1, "g", pipeline="guider", verdict=None)],
            "ww",
            id="two pipelines",
        ),
        pytest.param(
            [make_judged_summary(1, "b", image_type="flat"), make_judged_summary(2, "g", image_type="bias")],
            "ss",
            id="another type",
        ),
        pytest.param(
            [make_judged_summary(1, "b", image_type="flat"), make_judged_summary(50, "g")],
            "s.",
            id="a flat of half an hour ago",
        ),
    ],
)
def test_only_recent_exposures_count(read, summaries, expected):
    assert severity_history(read("").alerts, summaries) == expected


@pytest.mark.parametrize(("flats", "expected"), [("gg", "..ss."), ("bg", "s....")])
def test_a_rejected_master_raises_an_alert_unless_its_exposures_did(read, flats, expected):
    first, second, later = (
        make_judged_summary(n, letter, image_type="flat") for n, letter in enumerate(f"{flats}g", 1)
    )
    master = make_judged_summary(2, "b", image_type="flat", pipeline="build_flat")
    assert severity_history(read("").alerts, [first, second, master, second, later]) == expected


def test_own_rules_use_metrics_and_headers_and_skip_missing_values(read):
    sky = [
        make_judged_summary(n, "g", metrics={"psf_fwhm_arcsec_median": 1.2}, info={"seeing_arcsec": seeing})
        for n, seeing in enumerate([0.8, 0.8, None, 1.1], 1)
    ]
    flat = make_judged_summary(5, "g", image_type="flat", metrics={"image_median_electron_median": 3.0})
    assert severity_history(read(EXAMPLE_RULES).alerts, [*sky, flat]) == ".ss.s"


def test_the_tolerance_of_a_tile_is_a_rule_that_a_site_can_change(read):
    band = tolerance_rules("seeing", low=0.5, high=1.2, explanation="Sources blend.")
    sky = [
        make_judged_summary(n, "g", metrics={"psf_fwhm_arcsec_median": fwhm})
        for n, fwhm in enumerate([1.2, 1.3, 0.5, 0.4], 1)
    ]
    assert severity_history(read("", tolerances=band).alerts, sky) == ".w.w"
    assert (
        severity_history(read("alerts: [{name: tolerance_seeing, alert: none}]", tolerances=band).alerts, sky) == ".n.n"
    )


@pytest.mark.parametrize("restarts", [False, True], ids=["one head", "a new head after each alert"])
@pytest.mark.parametrize(
    ("fields", "values", "expected"),
    [
        ("", [11, 12, None, float("nan"), 11], ".www."),
        ("until: {max: 10}", [11, 13, 11, 13, 10, 11], ".www.."),
        ("for_s: 120", [13, 13, 11, 13, 13, 13, 13], ".....ww"),
        ("for_s: 6600", [13] * 111, "." * 110 + "w"),
        ("pause_s: 240", [13, 11, 13, 13, 13, 13], "w...ww"),
        ("expire_after_s: 90", [13, None, None], "ww."),
        ("only_while: no_worker", [13], "."),
        ("only_while: full_disk", [13, 11], "w."),
    ],
)
def test_a_rule_on_one_value_per_minute_fires_and_resolves(read, results, fields, values, expected, restarts):
    rules = read(f"alerts: [{{name: wind, kafka: {{topic: a, field: b}}, when: {{min: 12}}, {fields}}}]").alerts
    engine, store, letters = RuleEngine(rules), AlertStore(results.engine), ""
    engine.set_system_value(SystemValue.DISK_FREE_PERCENT, {"/data": Reading(at=START, value=1.0)})
    for minute, value in enumerate(values):
        now = START + timedelta(minutes=minute)
        engine.add_value(rules[-1], value, at=now)
        disk, *wind = engine.decide(now)
        letters += severity_letter(wind)
        if restarts and "w" in letters:
            store.reconcile("LSSTCam", [disk, *wind], now=now)
            engine = RuleEngine(rules, store.latest("LSSTCam", since=START))
    assert letters == expected


@pytest.mark.parametrize(
    ("hour", "cadence_s", "silent_s", "facts", "is_late"),
    [
        (3, 34, 290, {}, False),
        (3, 34, 310, {}, True),
        (3, 600, 1100, {}, False),
        (3, 600, 1210, {}, True),
        (3, 34, 400, {"info": {"exposure_time_s": 300}}, False),
        pytest.param(3, 34, 4 * 3600, {}, True, id="still night"),
        pytest.param(3, 34, 7 * 3600, {}, False, id="after dawn"),
        pytest.param(9, 34, 310, {}, False, id="the last field in twilight"),
        pytest.param(18, 34, 310, {}, True, id="a test by day"),
        pytest.param(18, 34, 310, {"image_type": "bias"}, False, id="the end of the calibrations"),
        (18, 34, 310, {"image_type": "bias", "info": {"group_index": 2, "group_size": 20}}, True),
    ],
)
def test_an_image_is_late_after_an_exposure_and_a_long_pause(hour, cadence_s, silent_s, facts, is_late):
    recent, last = NewestExposures(CAMERA), START.replace(hour=hour)
    for n, at in enumerate((last - timedelta(seconds=cadence_s), last), 1):
        recent.add(AlertExposure.from_summary(make_judged_summary(n, "g", at=at, **facts)), now=at)
    assert (recent.cadences_since_last_image(last + timedelta(seconds=silent_s)).value >= 2) is is_late


def test_rules_are_tried_on_the_summaries_and_the_telemetry_of_a_past_night(read, results, influx):
    for n, letter in enumerate("gbgbbbggg", 1):
        results.put_summary(make_judged_summary(n, letter))
    time_s = np.arange(5.0, 3600.0, 10.0)
    write_series(influx, WIND, START, time_s, speed=np.where(np.isin(time_s // 300, (1, 3, 9)), 15.0, 5.0))
    telemetry = open_telemetry({"url": influx.url}, read_s=60).statistics
    trials = try_rules(read(EXAMPLE_RULES).alerts, results, CAMERA, 20251120, telemetry=telemetry)
    assert {name: [f"{call.at:%H:%M}" for call in trial.calls] for name, trial in trials.items() if trial.calls} == {
        "bad_exposure": ["03:01"],
        "no_image": ["03:11"],
        "wind": ["03:06", "03:46"],  # the gust between them falls into the cooldown
    }
    assert [f"{rise.at:%H:%M}" for rise in trials["poor_exposures"].rises] == ["03:04"]
    assert "seeing_arcsec" in trials["worse_than_the_sky"].not_tried


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("psf_fwhm_arcsec_median", "psf_fwhm_arcsec_medain", r"did you mean psf_fwhm_arcsec_median\? \(line 11\)"),
        ("- seeing_arcsec", "- seing_arcsec", "did you mean seeing_arcsec"),
        ("seeing_arcsec", "CCD-TEMP", "no FITS keywords .* airmass"),
        ("- seeing_arcsec", "> 1", "the limit belongs in `when`"),
        ("- seeing_arcsec", "+ open('x')", "cannot use"),
        ("min: 0.4", "mn: 0.4", r"alerts.1.when.mn: .* did you mean min\? \(line 12\)"),
        ("{min: 12}", "'> 12'", "limits like"),
        ("    when: {min: 12}\n", "", "needs `when`"),
        ("alert: serious", "alert: terrible", "critical"),
        ("wind_forecast", "wind_forcast", "did you mean wind_forecast"),
        ("name: flat_without_light", "name: wind", r"given twice \(line 15\)"),
        ("in_a_row: 2", "only_while: wnd", "did you mean wind"),
        ("in_a_row: 2", "only_while: worse_than_the_sky", "wait for each other"),
        ("alerts:", "alerts:\n  - {name: no_imag, alert: none}", "did you mean no_image"),
        ("alerts:", "tell: [{slack: hooks.example/SECRET}]\nalerts:", "must be an address"),
        ("alerts:", "tell: [{email: a@b.example, smtp: 'a:SECRET@b:c'}]\nalerts:", "HOST:PORT"),
    ],
)
def test_a_mistake_in_the_file_is_named(read, old, new, message):
    with pytest.raises(ConfigurationError, match=f"alerts.yaml: .*{message}") as caught:
        read(EXAMPLE_RULES.replace(old, new, 1))
    assert "SECRET" not in str(caught.value)


@pytest.mark.parametrize(
    ("fields", "field", "allowed"),
    [
        *((f"summary: airmass, when: {text}", "when", "limits like") for text in ("2..3", "≥ 2", "'2,5'", "'2.5'")),
        ("summary: psf_fwhm_arcsec, when: [1, 10%]", "when", "limits like"),
        ("summary: airmass, when: {max: 0.5}", "when", "at least 1"),
        ("summary: airmass, when: {min: .nan}", "when", "limits like"),
        ("summary: airmass, when: {min: 2, present: false}", "when", "limits like"),
        ("summary: airmass * 2, when: high", "when", "limits like"),
        ("summary: airmass, when: {min: 2}, until: {min: 3}", "until", "does not include"),
        ("summary: verdict, when: [bad, usble]", "when", "good, usable, bad"),
        ("summary: verdict, when: bad, until: bad", "until", "does not include"),
        ("summary: image_type, when: light", "when", "science"),
        ("summary: physical_filter, when: {min: 1}", "when", "a text"),
        ("summary: can_see_sky, when: 0", "when", "true or false"),
        ("telemetry: {measurement: a, field: b}, when: '12'", "when", "limits like"),
        ("kafka: {topic: a, field: b}, when: '>= 3'", "when", "limits like"),
        ("system: n_workers, when: {max: -1}", "when", "at least 0"),
    ],
)
def test_a_condition_that_is_never_met_is_refused_with_the_allowed_form(read, fields, field, allowed):
    with pytest.raises(ConfigurationError, match=rf"alerts.yaml: alerts.0.{field}: .*{allowed}.*line 1"):
        read(f"alerts: [{{name: mine, {fields}}}]")


def test_grades_may_have_capitals_and_former_spellings_are_read(read):
    rule = "{name: mine, summary: verdict, when: [Bad, cannot_tell], until: Good, %s: 5}"
    old = read(f"alerts: [{rule % 'pause_s'}]\ntell: [{{webhook: 'http://a.example'}}]")
    assert old == read(f"alerts: [{rule % 'cooldown_s'}]\nreceivers: [{{webhook: 'http://a.example'}}]")
    assert (old.alerts[-1].when, old.alerts[-1].until, old.alerts[-1].cooldown_s) == (["bad"], "good", 5)


@pytest.mark.parametrize(
    ("file_name", "label"), [("M 31\n{n}.fits", "M 31 {n}.fits"), ("0007_*.fits", "000007"), (None, "000007")]
)
def test_an_alert_names_an_exposure_by_its_only_file(
    read: Callable[[str], Any], file_name: str | None, label: str
) -> None:
    engine, summary = RuleEngine(read("").alerts), make_judged_summary(7, "b", info={"file_name": file_name})
    engine.set_exposures([AlertExposure.from_summary(summary)])
    (condition,) = engine.decide(summary.gathered_at)
    assert condition.text.startswith(f"Exposure {label}: Bad.")
