"""What a process keeps of the history is never out of date, and a stored night is judged again as its report is."""

from contextlib import closing
from datetime import UTC, datetime

import numpy as np
import pytest

from rapid.judging.hindsight import judge_whole_night
from rapid.judging.verdicts import judge_stored_night, judge_summary
from rapid.stores.results.features import FeatureStore
from rapid.stores.results.observer_input import ForgettingStore
from rapid.stores.results.store import open_results
from tests.support.features import make_features
from tests.support.records import make_summary
from tests.support.stored_features import store_features
from tests.support.verdict.reference import make_summary_and_result


def judge_and_store(results, seq_num, *, day_obs=20261120, **fields):
    summary, result = make_summary_and_result(seq_num, **fields)
    place = {"day_obs": day_obs, "exposure": day_obs * 100_000 + seq_num}
    summary = summary.model_copy(update=place)
    results.put_result(result.model_copy(update=place))
    summary.verdict = judge_summary(summary, results)
    results.put_summary(summary)
    return summary.verdict


@pytest.mark.parametrize("day_obs", [20261120, 20261118])
def test_after_the_clock_is_set_back_the_exposures_with_higher_ids_are_the_earlier_ones(results, day_obs):
    for seq_num in (500, 501, 502):
        judge_and_store(results, seq_num)
    verdict = judge_and_store(results, 1, day_obs=day_obs, loss_mag=1.0, clock_epoch=1)
    assert verdict.main_cause == "clouds"
    store, summary = (
        FeatureStore(results.engine),
        make_summary(2, day_obs=day_obs, camera="LATISS", info={"clock_epoch": 1}),
    )
    tonight = store.tonight(summary)
    nights = store.history(summary, tonight[-1]).nights
    order = [night.day_obs for night in nights] + [record.exposure_id % 100_000 for record in tonight]
    assert order == ([500, 501, 502, 1] if day_obs == 20261120 else [20261120, 1])


def test_a_process_sees_what_another_has_added_or_changed(results, results_url):
    def list_widths():
        return [record.psf.fwhm_arcsec.value for record in FeatureStore(results.engine).tonight(make_summary(9))]

    store_features(results, "LSSTCam", [make_features(0, fwhm=1.0), make_features(2, fwhm=3.0)])
    assert list_widths() == [1.0, 3.0]
    with closing(open_results(results_url)) as other:
        store_features(other, "LSSTCam", [make_features(1, fwhm=2.0), make_features(2, fwhm=4.0)])
        assert list_widths() == [1.0, 2.0, 4.0]
        ForgettingStore(other.engine).forget("LSSTCam", [2026112000001], subject="s", author="a", now=datetime.now(UTC))
    assert list_widths() == [2.0, 4.0]


def test_the_kept_search_finds_the_deepest_exposures_of_a_drifting_field(results):
    rng, records = np.random.default_rng(1), []
    for index in (*range(1, 30), 0, *range(30, 36)):
        setup = {"ra_deg": (359.9 + 0.006 * index) % 360.0, "dec_deg": rng.normal(0.0, 0.002)}
        dimming = 0.01 * rng.integers(100) - 2.0 * (not index)
        features = make_features(
            index, setup=setup, dimming=dimming, noise=1e4, sources={"n_star_like": int(rng.integers(1000))}
        )
        earlier = [
            record
            for record in records
            if record.exposure_id < features.exposure_id and features.setup.has_same_pointing(record.setup)
        ]
        deepest = sorted(earlier, key=lambda record: (-record.photometry.dimming_mag.value, record.exposure_id))[-8:]
        found = FeatureStore(results.engine).deepest_of_field(make_summary(index + 1), features.setup)
        assert {record.exposure_id for record in found} == {record.exposure_id for record in deepest}
        store_features(results, "LSSTCam", [features])
        records.append(features)


def test_a_night_is_judged_again_as_its_report_is_after_exposures_were_forgotten(results):
    for seq_num, loss_mag in enumerate((0.0, 0.0, 1.0, 1.0), 1):
        judge_and_store(results, seq_num, loss_mag=loss_mag)
    forgotten = [2026112000001, 2026112000002, 2026112000003]
    ForgettingStore(results.engine).forget("LATISS", forgotten, subject="s", author="a", now=datetime.now(UTC))
    reported = judge_whole_night(results, "LATISS", 20261120).revise(results.summaries("LATISS")[::-1])
    verdicts = [verdict for _, verdict in judge_stored_night(results, "LATISS", 20261120)]
    assert verdicts == [summary.verdict for summary in reported]
    assert [verdict.main_cause for verdict in verdicts] == [None, None, "clouds", "clouds"]


def test_other_dark_sky_levels_apply_to_stored_features(results, tmp_path):
    judge_and_store(results, 1)
    limits = tmp_path / "limits.yaml"
    entry = "{require: sky, limit: 5, cameras: [LATISS], reason: r, source: s}"
    limits.write_text(f"requirements: [{entry}]\ndark_sky_e_s: {{LATISS: {{r: 2.0}}}}")
    ((_, verdict),) = judge_stored_night(results, "LATISS", 20261120, requirements=limits)
    assert [check.value for check in verdict.checks if check.requirement == "sky"] == [
        pytest.approx(600.0 / 30.0 / 2.0)
    ]
