"""Say what an exclusion covers."""

from collections import Counter
from collections.abc import Sequence
from datetime import datetime

import sqlalchemy as sa

from rapid.base.text.plurals import pluralize
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.definitions.exposure.times import tai_to_utc
from rapid.stores.exclusions.groups import name_group
from rapid.stores.exclusions.models import ExclusionTarget
from rapid.stores.results.schema import exposure_summary

_SUMMARY = exposure_summary.c


def describe_targets(targets: Sequence[ExclusionTarget]) -> str:
    """Return the number and the names of some CCDs and amplifiers."""
    counts = Counter("amplifier" if target.amp else "whole CCD" for target in targets)
    return f"{' and '.join(pluralize(count, kind) for kind, count in counts.items())} ({name_group(targets)})"


def count_covered(
    connection: sa.Connection, camera: str, valid_from: datetime, valid_to: datetime | None
) -> Counter[int]:
    """Return the number of processed exposures that have begun in a period, by night."""
    begin = _SUMMARY.document["info", "begin"].as_string().label("begin")
    query = sa.select(_SUMMARY.day_obs, _SUMMARY.exposure, begin).filter_by(camera=camera, run="prompt", newest=True)
    # The observing day of an exposure is at most one day before its date.
    first_day_obs = int(f"{datetime.fromordinal(max(valid_from.toordinal() - 2, 1)):%Y%m%d}")
    covered = set()
    for row in connection.execute(query.where(_SUMMARY.day_obs >= first_day_obs)):
        began_at = tai_to_utc(StoredMetadata({"begin": row.begin}).begin)
        if began_at and valid_from <= began_at and (valid_to is None or began_at < valid_to):
            covered.add((row.day_obs, row.exposure))
    return Counter(day_obs for day_obs, _ in covered)


def describe_covered(counts: Counter[int]) -> str:
    """Return a sentence on the result of `count_covered`; empty if no exposure is covered."""
    if not counts:
        return ""
    return f"It reaches back to {pluralize(counts.total(), 'exposure')} in {pluralize(counts, 'night')}."
