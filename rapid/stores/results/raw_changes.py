"""What has happened to the raws of an exposure since their first jobs. Most exposures have no such record.

Each change gets the next *revision*, and a result has the revision of the raw from which it was made. A result with an
earlier one is due again, and is refused if it comes late.
"""

import math
from datetime import datetime

import sqlalchemy as sa
from pydantic import Field

from rapid.definitions.exposure.starts import match_start
from rapid.definitions.pipeline.store import reads_guider_files
from rapid.documents import FrozenModel
from rapid.stores.results.models import DetectorResult
from rapid.stores.results.schema import raw_contents

REVISION_KEY = "raw_revision"
"""The entry in the ``control`` of a batch and of its summaries that has the revision for which it was enqueued."""

_COLUMNS = raw_contents.c
_LOCK_CHANGES = (
    sa.select(_COLUMNS.changes)
    .where(_COLUMNS.camera == sa.bindparam("camera"), _COLUMNS.exposure == sa.bindparam("exposure"))
    .with_for_update(read=True)
)


class RawChanges(FrozenModel):
    """The changes of an exposure's raws."""

    revisions: dict[str, int] = Field(default_factory=dict, description="By the key of each raw that has changed.")
    take_starts: tuple[datetime, ...] = Field(default=(), description="Of a retaken exposure; the current one is last.")
    retired: frozenset[str] = Field(default=frozenset(), description="The pipelines of a wrong image type.")

    @property
    def revision(self) -> int:
        """The revision of the last change; 0 if there is none."""
        return max(self.revisions.values(), default=0)

    def is_of_current_raw(self, result: DetectorResult) -> bool:
        """Return whether a result was made after the last change of its raw."""
        return result.is_build or result.raw_revision >= self.revisions.get(find_raw_key(result), 0)

    def belongs_to_current_take(self, start: datetime | None) -> bool:
        """Return whether a raw's start is no nearer to that of an earlier take. Each detector may have its own."""
        return match_start(start, dict(enumerate(self.take_starts)), math.inf) in {None, len(self.take_starts) - 1}


def format_raw_key(raw_key: tuple[int, bool]) -> str:
    """Return the stored key of a detector's raw, or of its guider file."""
    return f"{raw_key[0]} guider" if raw_key[1] else str(raw_key[0])


def find_raw_key(result: DetectorResult) -> str:
    """Return the stored key of a result's raw."""
    return format_raw_key((result.detector, reads_guider_files(result.pipeline)))


def lock_changes(connection: sa.Connection, camera: str, exposure: int) -> RawChanges:
    """Return the changes of an exposure's raws, and let further ones wait until the transaction ends."""
    document = connection.execute(_LOCK_CHANGES, {"camera": camera, "exposure": exposure}).scalar()
    return RawChanges.model_validate(document or {})
