"""The night log as CSV."""

import csv
import io

from rapid.base.text.plain_text import spreadsheet_safe_cell
from rapid.stores.nightlog.models import LogEntry

COLUMNS = (
    "id",
    "day_obs",
    "exposure_id",
    "seq_num",
    "created_at",
    "author",
    "flag",
    "text",
    "replaces",
    "verdict",  # the observer's grade
    "judged",  # the computed grade
)


def as_csv(entries: list[LogEntry]) -> str:
    """Return entries as CSV; an apostrophe goes before a text that a spreadsheet would read as a formula."""
    buffer = io.StringIO()
    writer = csv.writer(buffer, lineterminator="\n")
    writer.writerow(COLUMNS)
    for entry in entries:
        fields = entry.model_dump(mode="json")
        writer.writerow([spreadsheet_safe_cell(fields[name]) for name in COLUMNS])
    return buffer.getvalue()
