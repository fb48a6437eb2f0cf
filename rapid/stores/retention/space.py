"""The space that is left in a store, and its description for `rapid status`, `rapid cleanup` and the alert."""

from dataclasses import dataclass

from rapid.base.text.byte_sizes import format_size
from rapid.base.text.plurals import pluralize

WARNING_NIGHTS = 7
"""A store with space for no more than this number of nights needs attention."""
MAX_NIGHTS = 3650
"""Number of nights beyond which no estimate is given."""


@dataclass(frozen=True)
class DiskForecast:
    """The free space of a disk or below a limit, and the number of nights for which it is enough.

    Attributes
    ----------
    folder
        A folder on the disk, or the name of the store that has the limit.
    nights_left
        None beyond `MAX_NIGHTS`.
    setting
        The setting that names the limit; empty for a disk.
    """

    folder: str
    free_bytes: int
    bytes_per_night: int
    nights_left: int | None
    setting: str = ""

    @property
    def is_nearly_full(self) -> bool:
        """Whether it needs attention."""
        return self.nights_left is not None and self.nights_left <= WARNING_NIGHTS

    def describe(self) -> str:
        """Return a sentence about the space that is left, and what to do if it is nearly full."""
        sizes = f"{format_size(self.free_bytes)} free, {format_size(self.bytes_per_night)} per night"
        if self.setting:
            sentence = f"The space for {self.folder} will last {self._describe_duration()} ({sizes})."
            action = f"Shorten the retention periods, or raise {self.setting}."
        else:
            sizes += ", including any raws on this disk"
            sentence = f"The disk of {self.folder} will last {self._describe_duration()} ({sizes})."
            action = "Shorten the retention periods, or move raws away."
        return f"{sentence} {action}" if self.is_nearly_full else sentence

    def _describe_duration(self) -> str:
        if self.nights_left is None:
            return "more than ten years"
        return f"about {pluralize(self.nights_left, 'night')}" if self.nights_left else "less than one night"
