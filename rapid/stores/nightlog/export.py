"""The night log as CSV."""

from rapid.base.text.tables import format_csv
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
    "edited_by",
    "edited_at",
)


def as_csv(entries: list[LogEntry]) -> str:
    """Return entries as CSV; an apostrophe goes before a text that a spreadsheet would read as a formula."""
    return format_csv(COLUMNS, (entry.model_dump(mode="json") for entry in entries))
