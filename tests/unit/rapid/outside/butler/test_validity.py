"""The validity spans of calibs follow the rule of look-ups."""

from datetime import UTC, datetime

import pytest

from rapid.rubin.butler.validity import choose_spans
from rapid.stores.results.models import CalibRecord


def make_calib_record(name: str, begin: int, end: int | None = None, version: int = 1) -> CalibRecord:
    return CalibRecord(
        calib_id=name, camera="LSSTCam", detector=94, kind="bias", valid_from=_day(begin),
        valid_to=None if end is None else _day(end), version=version, path="x", sha256="0", created_at=datetime.now(UTC),
    )  # fmt: skip


def _day(day: int) -> datetime:
    return datetime(2026, 11, day)  # noqa: DTZ001 - TAI has no zone


@pytest.mark.parametrize(
    ("calibs", "spans"),
    [
        ([], []),
        ([make_calib_record("a", 1)], [("a", 1, None)]),
        ([make_calib_record("a", 1), make_calib_record("b", 5)], [("a", 1, 5), ("b", 5, None)]),
        ([make_calib_record("a", 1), make_calib_record("b", 5, 7)], [("a", 1, 5), ("b", 5, 7), ("a", 7, None)]),
        ([make_calib_record("a", 1, version=1), make_calib_record("c", 1, version=2)], [("c", 1, None)]),
        ([make_calib_record("a", 1), make_calib_record("c", 1, 4, version=2)], [("c", 1, 4), ("a", 4, None)]),
        ([make_calib_record("a", 1, 3), make_calib_record("b", 5, 7)], [("a", 1, 3), ("b", 5, 7)]),
        ([make_calib_record("a", 1, 9), make_calib_record("b", 2, 9), make_calib_record("c", 3, 4)], [("a", 1, 2), ("b", 2, 3), ("c", 3, 4), ("b", 4, 9)]),
        ([make_calib_record("a", 5, 5)], []),
    ],
    ids=[
        "none", "one", "a later one ends it", "a later one interrupts it", "the newest version", "a version that ends",
        "a gap", "one within another", "an empty validity",
    ],
)  # fmt: skip
def test_the_calib_whose_validity_began_last_is_chosen(calibs, spans):
    for given in (calibs, calibs[::-1]):
        chosen_spans = [(s.calib_id, s.begin.day, None if s.end is None else s.end.day) for s in choose_spans(given)]
        assert chosen_spans == spans
