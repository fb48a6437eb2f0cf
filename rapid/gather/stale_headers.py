"""Report CCDs whose filter is not that of their exposure.

In a bucket, the head reads only some of an exposure's headers, whereas each worker reads that of its own raw. Of the values
that the CCDs share, only the filter changes a result: it chooses the flat and the zero point.
"""

from collections.abc import Sequence

from rapid.stores.results.models import DetectorResult, ExposureSummary

FILTER_CONFLICT = "filter"


def note_stale_filters(summary: ExposureSummary, results: Sequence[DetectorResult]) -> None:
    """Add a contradiction to a summary's metadata if its CCDs disagree on the filter, and the head has found none."""
    conflicts = {conflict.code: conflict.message for conflict in summary.metadata.header_conflicts}
    common_filter = summary.metadata.physical_filter
    filters = {result.physical_filter for result in results} - {None}
    if FILTER_CONFLICT in conflicts or common_filter not in filters or len(filters) == 1:
        return

    stale = next(result for result in results if result.physical_filter not in {None, common_filter})
    conflicts[FILTER_CONFLICT] = (
        f"The CCDs disagree on the filter; {stale.detector_name} has {stale.physical_filter} instead of {common_filter}."
    )
    summary.info = summary.info | {"header_conflicts": conflicts}
