"""The totals and the texts that `rapid cleanup` prints."""

from collections.abc import Sequence
from dataclasses import asdict, dataclass, field
from typing import Any

from rapid.base.text.byte_sizes import format_size
from rapid.base.text.plurals import pluralize
from rapid.base.text.tables import format_table
from rapid.stores.products.naming import StoredFile
from rapid.stores.retention.history import DeletionRecord
from rapid.stores.retention.models import FileCategory, KeepReason, RetentionPolicy

KEEP_EXPLANATIONS = {
    KeepReason.UNKNOWN: "The results store does not know them. If it was restored from a backup, see --recover.",
    KeepReason.LINK: "They are links, which are not followed.",
    KeepReason.UNRECORDED: "They have expired, but nothing shows that this installation wrote them. See --adopt.",
    KeepReason.INHERITED: "They have expired, but the results store was copied or moved since they were written. "
    "If the original is no longer in use, see --adopt.",
    KeepReason.CHANGED: "They have expired, but a person or another installation has written them since.",
    KeepReason.PERHAPS_USED: "They are superseded calibs, but results that the store lacks may have used them.",
    KeepReason.TAGGED: "They have expired, but they are in a tagged collection of the Butler.",
}


@dataclass
class FileTotals:
    """Totals for one group of files. ``n_recent`` counts the expired files that are kept as too recently written."""

    n_files: int = 0
    size_bytes: int = 0
    n_recent: int = 0
    nights: list[int] = field(default_factory=list)

    def add(self, files: Sequence[StoredFile], day_obs: int | None, *, n_recent: int = 0) -> None:
        """Add the files of one night, or calibs."""
        self.n_files += len(files)
        self.size_bytes += sum(file.size_bytes for file in files)
        self.n_recent += n_recent
        if files and day_obs is not None and day_obs not in self.nights:
            self.nights.append(day_obs)

    def format_nights(self) -> str:
        """Return the first and the last night."""
        return " to ".join(map(str, sorted({*self.nights[:1], *self.nights[-1:]})))


class CleanupReport:
    """The totals of the files that are deleted or could be, and of those that are left alone."""

    def __init__(self, policy: RetentionPolicy, *, is_deleted: bool) -> None:
        self._policy, self._is_deleted = policy, is_deleted
        self.expired = {category: FileTotals() for category in FileCategory}
        self.kept = {reason: FileTotals() for reason in KeepReason}

    def to_document(self) -> dict[str, Any]:
        """Return the totals for JSON."""
        return {
            "is_deleted": self._is_deleted,
            **{category.value: asdict(total) for category, total in self.expired.items()},
            "kept": {reason.value: asdict(total) for reason, total in self.kept.items()},
        }

    def format_lines(self) -> list[str]:
        """Return a table of the totals, and the notes below it."""
        rows = []
        for category, total in self.expired.items():
            days = self._policy.days.get(category)
            if category in {FileCategory.BUTLER_OUTPUTS, FileCategory.SHADOW_OUTPUTS} and days is None:
                continue  # most sites have no Butler
            period = (
                pluralize(days, "day") if days is not None else "forever" if category.needs_retention_period else "-"
            )
            size = format_size(total.size_bytes)
            rows.append((category.label, period, f"{total.n_files:,}", size, total.format_nights()))
        lines = format_table(("", "retention", "files", "size", "nights"), rows, align="<>>>")
        lines += ["", self._describe_outcome()]
        if n_recent := sum(total.n_recent for total in self.expired.values()):
            lines.append(f"Files that are kept because they were written recently: {n_recent:,}. See --min-age-hours.")
        if kept := {reason: total for reason, total in self.kept.items() if total.n_files}:
            lines += ["", "These files are left alone; --list-kept prints them:"]
        for reason, total in kept.items():
            details = ", ".join(filter(None, [format_size(total.size_bytes), total.format_nights()]))
            lines.append(f"  {pluralize(total.n_files, 'file')} ({details}). {KEEP_EXPLANATIONS[reason]}")
        return lines

    def _describe_outcome(self) -> str:
        size = format_size(sum(total.size_bytes for total in self.expired.values()))
        if not any(total.n_files for total in self.expired.values()):
            return "Nothing was deleted." if self._is_deleted else "There is nothing to delete."
        if self._is_deleted:
            return f"Deleted {size}. --history lists the files."
        return f"Nothing was deleted. Add --delete to free {size}, or --list to see the files."


def format_deletion(record: DeletionRecord) -> list[str]:
    """Return a line that says when, why and by whom files were deleted, followed by a line for each file."""
    period = "" if record.retention_days is None else f" after {pluralize(record.retention_days, 'day')}"
    amount = f"{pluralize(record.files, 'file')} ({format_size(sum(record.files.values()))})"
    action = f"deleted {amount}" if record.is_finished else f"was interrupted while it deleted {amount}"
    label = next((category.label for category in FileCategory if category == record.category), record.category)
    heading = f"{record.at:%Y-%m-%d %H:%M:%S} UTC  {record.author} {action}: {label}{period}"
    return [heading, *(f"  {record.store.removesuffix('/')}/{key}" for key in sorted(record.files))]
