"""The notes of `rapid judge` on sky exposures that go without a calib, or that a calib harms."""

from collections.abc import Iterator, Sequence
from pathlib import Path

from rapid.stores.calibs.explain import CalibUse

_SILENT_REASONS = frozenset({"filter", "state"})
"""A flat of another filter is no surprise, and a rejected master has its own note."""


class CalibNotes:
    """Makes one note for each calib and reason, however many exposures are affected."""

    def __init__(self) -> None:
        self._reported: set[tuple[str, str | None]] = set()

    def make_notes(self, path: Path, uses: Sequence[CalibUse]) -> Iterator[str]:
        """Yield the new notes on an exposure: for each kind that it lacks, why the best calib is not applied."""
        explained_kinds = {use.kind for use in uses if use.is_applied}
        for use in uses:
            is_news = use.kind not in explained_kinds or use.reason_code == "refused"
            if not is_news or use.reason_code in _SILENT_REASONS:
                continue
            explained_kinds.add(use.kind)
            if (use.calib_id, use.reason_code) not in self._reported:
                self._reported.add((use.calib_id, use.reason_code))
                yield f"The master {use.kind} {use.calib_id} is not applied to {path} and similar exposures: {use.reason}."
