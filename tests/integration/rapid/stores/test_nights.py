"""Nights are counted again only after a change, and every change is detected."""

import pytest

from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import open_results


def summary(day_obs: int, seq_num: int, **changes) -> ExposureSummary:
    fields = {"version": 1, "reason": "complete", "n_finished": 1, "n_expected": 1, "is_complete": True} | changes
    return ExposureSummary.model_validate(
        {
            "camera": "LSSTCam",
            "exposure": day_obs * 100_000 + seq_num,
            "day_obs": day_obs,
            "seq_num": seq_num,
            "pipeline": "quicklook",
            "image_type": "science",
            "detectors": {94: {"state": "finished"}},
        }
        | fields
    )


@pytest.fixture
def results(tmp_path):
    store = open_results(str(tmp_path / "results.sqlite"))
    yield store
    store.close()


def test_nights_are_counted_again_only_after_a_change(results, monkeypatch):
    for day in (20261117, 20261118, 20261119, 20261120):
        results.put_summary(summary(day, 1))
    assert results.nights("LSSTCam") == [(20261120, 1), (20261119, 1), (20261118, 1), (20261117, 1)]
    counted = []
    count = results._night_counts._count_exposures
    monkeypatch.setattr(
        results._night_counts, "_count_exposures", lambda *night: counted.extend(night[1]) or count(*night)
    )
    results.put_summary(summary(20261117, 2))
    assert results.nights("LSSTCam")[-1] == (20261117, 2)
    assert counted == [20261117]
    assert results.nights("LATISS") == []


@pytest.mark.parametrize(
    "change",
    [
        pytest.param(summary(20261117, 2), id="another exposure"),
        pytest.param(summary(20261117, 1, version=2, reason="regather"), id="a new version"),
        pytest.param(summary(20261117, 3, n_finished=0, is_complete=False), id="one without any result"),
    ],
)
def test_a_nights_change_marker_changes_with_its_contents(results, change):
    results.put_summary(summary(20261117, 1))
    before = results.night_stamp("LSSTCam", day_obs=20261117)
    assert results.night_stamp("LSSTCam", day_obs=20261117) == before
    results.put_summary(change)
    assert results.night_stamp("LSSTCam", day_obs=20261117) != before


def test_a_night_of_many_exposures_is_read_whole(results):
    for seq_num in range(1, 1102):
        results.put_summary(summary(20261117, seq_num))
    assert len(results.summaries("LSSTCam", day_obs=20261117, limit=None)) == 1101
