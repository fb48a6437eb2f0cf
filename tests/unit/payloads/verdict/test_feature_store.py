"""The history that verdicts need is stored, bounded, and independent of the order in which exposures arrive."""

import json
from datetime import UTC, datetime

import numpy as np
import pytest
from typer.testing import CliRunner

from payloads.verdict.baselines import ExposureHistory, summarise_night
from payloads.verdict.features.groups.setup import Units
from payloads.verdict.judge import judge_features
from payloads.verdict.peers import NightTable
from rapid.cli import app
from rapid.judging.verdicts import judge_stored_night, judge_summary
from rapid.stores.exclusions.bad_exposures import BadExposureStore
from rapid.stores.results import features as stored
from rapid.stores.results import night_sample
from rapid.stores.results.store import open_results
from tests.support.features import make_features
from tests.support.records import make_summary
from tests.support.settling import settle
from tests.support.verdict.reference import make_summary_and_result


@pytest.fixture
def results(tmp_path):
    store = open_results(str(tmp_path / "results.sqlite"))
    yield store
    store.close()


def store_features(store, records):
    """Store records in order; return the summary of the last one."""
    for features in records:
        summary = make_summary(features.exposure_id % 100_000, day_obs=features.day_obs)
        store.put(summary, features)
    return summary


def add_result_and_judge(results, summary, result):
    results.put_result(result)
    summary.verdict = judge_summary(summary, results)
    results.put_summary(summary)


def test_features_that_are_read_in_pages_go_to_the_summaries_of_their_own_pipeline(results, monkeypatch):
    monkeypatch.setattr(stored, "N_IDS_PER_QUERY", 2)
    store = stored.FeatureStore(results.engine)
    records = [make_features(index) for index in range(5)]
    last = store_features(store, records)
    summaries = [make_summary(seq_num, day_obs=last.day_obs) for seq_num in range(1, 7)]
    of_other_pipeline = last.model_copy(update={"pipeline": "guider"})

    found = store.get_measured([*summaries[:3], of_other_pipeline, *summaries[3:]])
    assert list(found) == list(zip(summaries[:5], records, strict=True))


def test_the_history_has_the_records_and_the_baselines_of_their_nights(results):
    store = stored.FeatureStore(results.engine)
    records = [make_features(index, night=night, fwhm=2.5 + 0.1 * index) for night in range(3) for index in range(6)]
    last = make_features(6, night=2, fwhm=6.0, dimming=0.5)
    summary = store_features(store, [*records, last])
    history = store.history(summary, last)
    assert [night.day_obs for night in history.nights] == [20261120, 20261121]
    assert history.nights[0].quantities == summarise_night(records[:6], ("R", "")).quantities
    assert (history.tonight, history.same_field) == (records[12:], records)


def test_a_long_night_is_sampled_from_its_beginning_to_its_end(results, monkeypatch):
    monkeypatch.setattr(night_sample, "N_NEWEST", 4)
    monkeypatch.setattr(night_sample, "N_SAMPLED", 4)
    store = stored.FeatureStore(results.engine)
    summary = store_features(store, map(make_features, range(37)))
    numbers = [record.exposure_id % 100_000 for record in store.tonight(summary)]
    assert (numbers[:5], numbers[-4:]) == ([1, 2, 3, 4, 5], [33, 34, 35, 36])
    assert {(number - 1) // 8 for number in numbers} == {0, 1, 2, 3, 4}
    assert len(numbers) <= 5 + 4 + 4


@pytest.mark.parametrize("period", [2, 3, 4, 8])
@pytest.mark.parametrize("n_earlier", [130, 210, 700])
def test_no_rhythm_of_observing_aliases_with_the_sample(period, n_earlier):
    evenly = [index for index in night_sample.sample_earlier(n_earlier) if 5 <= index < n_earlier - 40]
    assert {index % period for index in evenly} == set(range(period))


@pytest.mark.parametrize("with_hindsight", [False, True])
def test_a_rare_filter_of_a_long_night_is_compared_with_all_its_exposures(results, monkeypatch, with_hindsight):
    monkeypatch.setattr(night_sample, "N_NEWEST", 2)
    monkeypatch.setattr(night_sample, "N_SAMPLED", 4)
    records = [make_features(index, setup={"physical_filter": "R" if index % 8 else "Ha"}) for index in range(41)]
    store = stored.FeatureStore(results.engine)
    summary = store_features(store, records)

    history = store.history(summary, records[-1], with_hindsight=with_hindsight)
    assert [record for record in history.tonight if record.setup.physical_filter == "Ha"] == records[:-1:8]


def test_a_damaged_record_is_left_out(results):
    store = stored.FeatureStore(results.engine)
    summary = store_features(store, map(make_features, range(3)))
    with results.engine.begin() as connection:
        table = stored.exposure_features
        connection.execute(table.update().where(table.c.exposure % 100_000 == 1).values(document={"setup": 1}))
    assert [record.exposure_id % 100_000 for record in store.tonight(summary)] == [2]


def test_a_night_is_judged_again_with_other_limits_and_nothing_is_stored(results, tmp_path):
    for exposure in (make_summary_and_result(1), make_summary_and_result(2, loss_mag=0.2)):
        add_result_and_judge(results, *exposure)
    limits = tmp_path / "limits.yaml"
    limits.write_text("requirements: [{require: transparency, limit: 0.95, reason: r, source: s}]", encoding="utf-8")
    command = [
        "night",
        "judge",
        "20261120",
        "--camera",
        "LATISS",
        "--data",
        str(tmp_path),
        "--requirements",
        str(limits),
    ]
    *_, second, total = CliRunner().invoke(app, command).output.splitlines()
    assert (second[:11], second[-10:], total) == ("000002 Bad.", "[was Good]", "1 of 2 grades would change.")
    rows = json.loads(CliRunner().invoke(app, [*command, "--json"]).output)
    assert [(row["stored_judgement"], row["verdict"]["judgement"]) for row in rows] == [
        ("good", "good"),
        ("good", "bad"),
    ]


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.slow("settles a night in several orders")
def test_with_hindsight_the_order_of_processing_does_not_matter(tmp_path, seed):
    rng = np.random.default_rng(seed)
    losses_mag = [0.7, *rng.choice([0.0, 0.0, 0.2, 1.0], 5), 0.0]
    texts = []
    for order in (range(len(losses_mag)), rng.permutation(len(losses_mag))):
        results = open_results(str(tmp_path / f"results{len(texts)}.sqlite"))
        for index in order:
            summary, result = make_summary_and_result(int(index) + 1, loss_mag=losses_mag[index])
            add_result_and_judge(results, summary, result)
            settle(results)
        night = list(judge_stored_night(results, "LATISS", summary.day_obs))
        results.close()
        texts.append([verdict.text for _, verdict in night])
        first_summary, first_verdict = night[0]
        assert (first_summary.verdict.word, first_verdict.main_cause) == ("Good (cloud not checked)", "clouds")
    assert texts[0] == texts[1]


def test_excluded_exposures_leave_the_baselines_of_this_night_and_of_earlier_ones(results):
    sharp = [make_features(index, fwhm=1.0, dimming=-0.8) for index in range(4)]
    ordinary = [make_features(4 + index) for index in range(4)]
    tonight, next_night = make_features(8), make_features(0, night=1)
    summary = store_features(stored.FeatureStore(results.engine), [*sharp, *ordinary])

    def judge(features):
        store = stored.FeatureStore(results.engine)
        summary = make_summary(features.exposure_id % 100_000, day_obs=features.day_obs)
        return judge_features(features, store.history(summary, features))

    assert [judge(features).judgement for features in (tonight, next_night)] == ["bad", "bad"]
    ids = [features.exposure_id for features in sharp]
    BadExposureStore(results.engine).exclude(
        summary.camera, ids, reason="wrong filter", author="a", now=datetime.now(UTC)
    )
    assert [judge(features).text for features in (tonight, next_night)] == ["Good.", "Good."]


def test_a_corrected_gain_is_no_cloud(results):
    for seq_num, gain in ((1, 1.0), (2, 1.0), (3, 0.5), (4, 0.5)):
        summary, result = make_summary_and_result(seq_num, loss_mag=-2.5 * np.log10(gain))
        add_result_and_judge(
            results, summary, result.model_copy(update={"amps": {"C00": {"gain_electron_per_adu": gain}}})
        )
        assert not summary.verdict.reason
    assert not summary.verdict.unchecked


def test_the_features_of_an_older_summary_do_not_replace_newer_ones(results):
    store = stored.FeatureStore(results.engine)
    summary, final = make_summary(1), make_features(0, fwhm=3.0)
    store.put(summary.model_copy(update={"version": 2}), final)
    store.put(summary, make_features(0, fwhm=9.0))
    assert store.get(summary) == final


def test_earlier_nights_are_converted_to_new_units_once_and_not_for_each_verdict():
    first, second = (make_features(number) for number in range(2))
    earlier = summarise_night([first], first.setup.configuration).model_copy(update={"units": Units(pixel_arcsec=7.0)})
    nights = [NightTable(record, ExposureHistory(nights=[earlier])).earlier_nights[0] for record in (first, second)]
    assert nights[0] is nights[1] is not earlier
