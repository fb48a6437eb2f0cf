"""Compute the time spans in which each calib is used, for a calibration collection of the Butler.

The functions are pure. They apply the same rule as our calib registry (`rapid.stores.results.registry`): of all calibs valid
at a time, the one whose validity started last is used, in its newest version.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from datetime import datetime

from rapid.stores.results.models import CalibRecord


@dataclass(frozen=True)
class ValiditySpan:
    """A time span in which a calib is used.

    Attributes
    ----------
    begin, end
        TAI without a time zone; ``end`` is None if the span is open.
    """

    calib_id: str
    begin: datetime
    end: datetime | None


def choose_spans(records: Iterable[CalibRecord]) -> list[ValiditySpan]:
    """Return the spans in order of time. A calib has several if a later calib interrupts its validity range.

    Parameters
    ----------
    records
        Certified calibs of one detector, kind and filter.
    """
    calibs = list(records)
    boundaries = sorted({moment for calib in calibs for moment in _get_validity(calib) if moment is not None})
    spans: list[ValiditySpan] = []
    span_ends: list[datetime | None] = [*boundaries[1:], None]
    for begin, end in zip(
        boundaries, span_ends, strict=False
    ):  # not strict: without calibs, `boundaries` is empty but `span_ends` is not
        valid_calibs = [calib for calib in calibs if _is_valid_at(calib, begin)]
        if not valid_calibs:
            continue
        calib_id = max(valid_calibs, key=lambda calib: (_without_zone(calib.valid_from), calib.version)).calib_id
        if spans and spans[-1].calib_id == calib_id and spans[-1].end == begin:
            begin = spans.pop().begin
        spans.append(ValiditySpan(calib_id, begin, end))
    return spans


def _get_validity(record: CalibRecord) -> tuple[datetime, datetime | None]:
    return _without_zone(record.valid_from), None if record.valid_to is None else _without_zone(record.valid_to)


def _is_valid_at(record: CalibRecord, moment: datetime) -> bool:
    begin, end = _get_validity(record)
    return begin <= moment and (end is None or moment < end)


def _without_zone(moment: datetime) -> datetime:
    return moment.replace(tzinfo=None)
