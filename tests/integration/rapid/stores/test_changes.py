"""The delivery ledger finds the results that each destination lacks, completely and in order."""

from datetime import datetime, timedelta

import numpy as np
import pytest

from rapid.stores.calibs.store import CalibStore
from rapid.stores.results.changes import DeliveryLedger, DueNight
from rapid.stores.results.models import CalibState
from tests.support.records import WHEN, make_summary

CAMERA = "LSSTCam"
DESTINATION, OTHER_DESTINATION = "butler /repo", "butler /other"


def put(results, seq_num: int, *, day_obs: int = 20261120, run: str = "prompt", **changes):
    exposure = day_obs * 100_000 + seq_num
    summary = make_summary(exposure=exposure, seq_num=seq_num, day_obs=day_obs, run=run, **changes)
    results.put_summary(summary)
    return summary


def due(changes: DeliveryLedger, place: str = DESTINATION) -> dict[str, list[int]]:
    return {
        f"{night.run} {night.day_obs}": [
            summary_due.exposure % 100_000 for summary_due in changes.due_summaries(place, CAMERA, night)
        ]
        for night in changes.due_nights(place, CAMERA)
    }


def put_all(changes: DeliveryLedger, place: str = DESTINATION) -> None:
    for night in changes.due_nights(place, CAMERA):
        for summary_due in changes.due_summaries(place, CAMERA, night):
            changes.record_outcomes(place, CAMERA, [(summary_due, None)])
        changes.record_night(place, CAMERA, night)


@pytest.fixture
def changes(results) -> DeliveryLedger:
    return DeliveryLedger(results.engine)


def test_everything_is_due_once_newest_first_except_unnamed_runs(results, changes):
    for seq_num in (1, 3, 2):
        put(results, seq_num)
    put(results, 7, day_obs=20250101, run="newpsf")
    put(results, 1, run="aaa")
    put(results, 4, run="request-1-0")
    assert list(due(changes).items()) == [
        ("prompt 20261120", [3, 2, 1]), ("aaa 20261120", [1]), ("newpsf 20250101", [7]),
    ]  # fmt: skip
    assert changes.n_due(DESTINATION, CAMERA) == 5
    assert changes.n_due(DESTINATION, "LATISS") == 0
    put_all(changes)
    assert (due(changes), changes.n_due(DESTINATION, CAMERA)) == ({}, 0)
    assert changes.n_due(OTHER_DESTINATION, CAMERA) == 5, "another place has nothing of it"


def test_only_a_changed_result_is_due_again(results, changes):
    summary = put(results, 1)
    put(results, 2)
    put_all(changes)
    results.add_to_summary(summary, n_afterburned=1)
    assert due(changes) == {"prompt 20261120": [1]}
    put_all(changes)
    put(results, 2, version=2)
    assert due(changes) == {"prompt 20261120": [2]}
    put_all(changes)
    assert due(changes) == {}


def test_a_change_during_delivery_stays_due(results, changes):
    put(results, 1)
    (night,) = changes.due_nights(DESTINATION, CAMERA)
    (summary_due,) = changes.due_summaries(DESTINATION, CAMERA, night)
    put(results, 1, version=2)
    changes.record_outcomes(DESTINATION, CAMERA, [(summary_due, None)])
    changes.record_night(DESTINATION, CAMERA, night)
    assert due(changes) == {"prompt 20261120": [1]}


def test_a_rejected_result_is_listed_and_is_due_again_after_a_change_or_a_retry(results, changes):
    summary = put(results, 1)
    put(results, 2)
    changes.begin(DESTINATION, CAMERA)
    first, second = changes.due(DESTINATION, CAMERA, limit=9)
    changes.record_outcomes(DESTINATION, CAMERA, [(first, "no such\0column\udc80"), (second, "x" * 2000)])
    assert changes.due(DESTINATION, CAMERA, limit=9) == []
    assert {summary_due.due.name: summary_due.error[:9] for summary_due in changes.list_rejected(DESTINATION, CAMERA)} == {
        "2026112000002 quicklook prompt": "no such c", "2026112000001 quicklook prompt": "xxxxxxxxx",
    }  # fmt: skip
    results.add_to_summary(summary, n_afterburned=1)
    (changed,) = changes.due(DESTINATION, CAMERA, limit=9)
    assert changed.exposure == summary.exposure
    changes.record_outcomes(DESTINATION, CAMERA, [(changed, None)])
    assert changes.due(DESTINATION, CAMERA, limit=9) == []
    assert (changes.retry_rejected(DESTINATION, CAMERA), changes.retry_rejected(DESTINATION, CAMERA)) == (1, 0)
    assert [summary_due.name for summary_due in changes.due(DESTINATION, CAMERA, limit=9)] == [first.name]


def test_a_new_destination_is_not_sent_earlier_results(results, changes):
    for day_obs, seq_num in ((20261101, 1), (20261119, 2), (20261120, 3), (20261120, 4)):
        put(results, seq_num, day_obs=day_obs, gathered_at=WHEN + timedelta(hours=seq_num))
    assert changes.begin(DESTINATION, CAMERA, first_night=20261119)
    assert [summary_due.exposure % 100_000 for summary_due in changes.due(DESTINATION, CAMERA, limit=9)] == [4, 3, 2]
    assert not changes.begin(DESTINATION, CAMERA), "only once"
    assert changes.begin(OTHER_DESTINATION, CAMERA, first_night=20261120)
    assert [summary_due.exposure % 100_000 for summary_due in changes.due(OTHER_DESTINATION, CAMERA, limit=9)] == [4, 3]
    assert changes.list_destinations() == [(OTHER_DESTINATION, CAMERA), (DESTINATION, CAMERA)]


def test_a_recreated_destination_is_sent_everything(results, changes):
    put(results, 1)
    for place in (DESTINATION, OTHER_DESTINATION):
        put_all(changes, place)
    changes.forget(DESTINATION, CAMERA)
    assert due(changes) == {"prompt 20261120": [1]}
    assert due(changes, OTHER_DESTINATION) == {}
    assert changes.due_nights(DESTINATION, CAMERA) == [DueNight(20261120, "prompt", 1)]


def test_calibs_are_due_when_their_state_changes(results, changes, tmp_path):
    calibs = CalibStore(tmp_path / "calibs", results)

    def certify(kind: str, value: float, physical_filter: str | None = None) -> str:
        return calibs.certify(
            kind=kind, camera=CAMERA, detector=94, image=np.full((4, 5), value, np.float32),
            valid_from=datetime(2026, 11, 1), physical_filter=physical_filter,  # noqa: DTZ001 - TAI has no zone
        ).calib_id  # fmt: skip

    first = certify("bias", 1.0)
    certify("flat", 1.0, "r_57")
    lines = changes.due_calibs(DESTINATION, CAMERA)
    assert [(summary_due.kind, summary_due.detector, summary_due.physical_filter) for summary_due in lines] == [
        ("flat", 94, "r_57"),
        ("bias", 94, ""),
    ]
    changes.record_calibs(DESTINATION, CAMERA, lines[0].event)
    assert changes.due_calibs(DESTINATION, CAMERA) == []
    assert changes.due_calibs(DESTINATION, "LATISS") == []
    results.set_calib_state(CAMERA, first, CalibState.WITHDRAWN, author="me")
    (line,) = changes.due_calibs(DESTINATION, CAMERA)
    assert line.kind == "bias"
    assert len(changes.due_calibs(OTHER_DESTINATION, CAMERA)) == 2
    changes.record_outcomes(DESTINATION, CAMERA, [(line.ledger_row, "refused")])
    assert changes.due_calibs(DESTINATION, CAMERA) == []
    assert [summary_due.due.name for summary_due in changes.list_rejected(DESTINATION, CAMERA)] == ["calib bias 94"]
    assert changes.retry_rejected(DESTINATION, CAMERA) == 1
    assert changes.due_calibs(DESTINATION, CAMERA) == [line]
