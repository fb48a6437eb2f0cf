"""Count what has become of every row of the imported tables."""

from enum import StrEnum
from typing import NamedTuple

from pydantic import Field

from rapid.documents import NoExtraFieldsModel

MAX_PLACES = 20
"""Number of rows whose places are kept for each table and reason. A season has millions of rows."""


class RowOutcome(StrEnum):
    """What has become of a row. A merged row adds to a visit or a CCD that an earlier row has begun."""

    USED = "used"
    MERGED = "merged"
    SKIPPED = "skipped"
    REFUSED = "refused"


class RowPlace(NamedTuple):
    """The name of a row's table, and its place there, such as ``line 12``."""

    table: str
    place: str

    def __str__(self) -> str:
        return f"{self.table}, {self.place}"


class RowCount(NoExtraFieldsModel):
    """The rows of one table that have the same outcome for the same reason."""

    table: str
    outcome: RowOutcome
    reason: str
    n_rows: int = 0
    places: list[str] = Field(default_factory=list, description="Those of the first rows.")


class RowAccount:
    """The outcome of each row, and what the user must be told about single rows and tables.

    Attributes
    ----------
    problems
        A message for each file, row or value that is lost.
    warnings
        The guesses and doubts.
    unused_columns
        The columns from which nothing is read, by table.
    """

    def __init__(self) -> None:
        self.counts: dict[tuple[str, RowOutcome, str], RowCount] = {}
        self.problems: list[str] = []
        self.warnings: list[str] = []
        self.unused_columns: dict[str, list[str]] = {}

    def add(self, row: RowPlace, outcome: RowOutcome, reason: str = "") -> None:
        """Count a row."""
        if (count := self.counts.get(key := (row.table, outcome, reason))) is None:
            count = self.counts[key] = RowCount(table=row.table, outcome=outcome, reason=reason)
        count.n_rows += 1
        if count.n_rows <= MAX_PLACES:
            count.places.append(row.place)
