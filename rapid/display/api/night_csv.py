"""A night's exposures as CSV, for spreadsheets and scripts."""

import csv
import io
from collections.abc import Iterable, Sequence

from rapid.base.text.plain_text import spreadsheet_safe_cell
from rapid.definitions.exposure.times import tai_to_utc
from rapid.display.models import ExposureRow
from rapid.stores.nightlog.models import LogEntry, collect_flags

EXPOSURE_COLUMNS = (
    "exposure_id",
    "day_obs",
    "seq_num",
    "image_type",
    "physical_filter",
    "object_name",
    "program",
    "begin",
    "exposure_time_s",
    "airmass",
    "azimuth_deg",
    "elevation_deg",
    "state",
    "pipeline",
    "version",
    "n_finished",
    "n_failed",
    "n_expected",
    "n_excluded",
    "n_later",
    "n_excluded_amps",
)

LOG_COLUMNS = ("flag", "comments")
"""Columns with the observers' flags and comments."""

VERDICT_COLUMNS = ("verdict", "reason", "begin_utc")


def night_as_csv(rows: Sequence[ExposureRow], log: Iterable[LogEntry] = (), unmeasured: Iterable[str] = ()) -> str:
    """Return rows as CSV, oldest first; a column for every metric that any exposure has.

    Parameters
    ----------
    log
        The entries of the night log, which provide each exposure's flag and comments.
    unmeasured
        Further metrics, which keep their columns although they may have no value in this night.
    """
    entries = list(log)
    flags = collect_flags(entries)
    comments: dict[int, list[str]] = {}
    for entry in entries:
        if entry.exposure_id is not None and entry.text:
            comments.setdefault(entry.exposure_id, []).append(f"{entry.author}: {' '.join(entry.text.split())}")
    metric_names = sorted({key for row in rows for key in row.metrics}.union(unmeasured))
    buffer = io.StringIO()
    writer = csv.writer(buffer, lineterminator="\n")
    writer.writerow([*EXPOSURE_COLUMNS, *LOG_COLUMNS, *VERDICT_COLUMNS, "file_name", *metric_names])
    for row in reversed(rows):
        fields = row.model_dump(mode="json", include=set(EXPOSURE_COLUMNS))
        values = [
            *(fields[name] for name in EXPOSURE_COLUMNS),
            flags.get(row.exposure_id),
            " | ".join(comments.get(row.exposure_id, [])),
            row.headline.mark.value,
            row.headline.reason,
            tai_to_utc(row.begin),
            row.file_name,
            *(row.metrics.get(key) for key in metric_names),
        ]
        writer.writerow([spreadsheet_safe_cell(value) for value in values])
    return buffer.getvalue()
