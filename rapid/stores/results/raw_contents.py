"""Record fingerprints of the raws whose jobs were enqueued, which say for the head and for every job what a raw is."""

from collections.abc import Collection
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any

import sqlalchemy as sa

from rapid.stores.results.raw_changes import REVISION_KEY, RawChanges
from rapid.stores.results.schema import exposure_summary, raw_contents
from rapid.stores.results.sql import SqlStore, match_night, upsert
from rapid.stores.results.withdrawal import Withdrawal

_COLUMNS = raw_contents.c
_OF_EXPOSURE = sa.select(raw_contents).where(
    _COLUMNS.camera == sa.bindparam("camera"), _COLUMNS.exposure == sa.bindparam("exposure")
)


@dataclass(frozen=True)
class StoredRawVersion:
    """A fingerprint of the content of a raw, for comparison with another file.

    Attributes
    ----------
    version_tag
        Identifies the file's modification time, or the object's ETag.
    fingerprint
        The fingerprint of the file's bytes, which stays the same if the same content is written again.
    uri_digest
        A hash of its URI.
    start
        The start of the exposure in its header [TAI].
    uri
        Where it was last seen; empty if it has no fingerprint.
    """

    size_bytes: int
    version_tag: str
    fingerprint: str = ""
    uri_digest: str = ""
    start: datetime | None = None
    uri: str = ""


@dataclass(frozen=True)
class EnqueuedRaws:
    """The raws of one exposure for which jobs were enqueued.

    Attributes
    ----------
    pipelines
        The pipelines whose jobs were enqueued.
    contents
        Fingerprints by detector number, which is followed by ``guider`` for a guider's file.
    """

    pipelines: frozenset[str] = frozenset()
    contents: dict[str, StoredRawVersion] = field(default_factory=dict)
    changes: RawChanges = field(default_factory=RawChanges)

    @property
    def pixel_digest(self) -> str | None:
        """The digest of the first raw's pixels, by which the exposure is found after a correction has changed its id."""
        fingerprint = self.contents[min(self.contents)].fingerprint if self.contents else ""
        parts = fingerprint.split("|")  # The seventh part, if there is one, is the digest of the unpacked pixels.
        return ("".join(parts[6:]) or parts[0]) if len(parts) > 1 else None

    def is_current(self, key: str) -> bool:
        """Return whether a raw is not known to be of an earlier take."""
        return key not in self.contents or self.changes.belongs_to_current_take(self.contents[key].start)


def _row_to_raws(row: Any) -> EnqueuedRaws:
    contents = {
        key: StoredRawVersion(size_bytes, tag, fingerprint, uri_digest, start and datetime.fromisoformat(start), uri)
        for key, (size_bytes, tag, fingerprint, uri_digest, start, uri) in row.document["raws"].items()
    }
    return EnqueuedRaws(frozenset(row.document["pipelines"]), contents, RawChanges.model_validate(row.changes or {}))


def _make_document(raws: EnqueuedRaws) -> dict[str, Any]:
    contents = {
        key: [
            raw.size_bytes,
            raw.version_tag,
            raw.fingerprint,
            raw.uri_digest,
            raw.start and raw.start.isoformat(),
            raw.uri,
        ]
        for key, raw in raws.contents.items()
    }
    return {"pipelines": sorted(raws.pipelines), "raws": contents}


class EnqueuedRawStore(SqlStore):
    """Fingerprints of the enqueued raws of all cameras. Methods block briefly; asyncio roles call them in a thread."""

    def get(self, camera: str, exposure: int) -> EnqueuedRaws:
        """Return the enqueued raws of an exposure; empty if there are none."""
        rows = self._fetch(_OF_EXPOSURE, {"camera": camera, "exposure": exposure})
        return _row_to_raws(rows[0]) if rows else EnqueuedRaws()

    def has_records(self, camera: str) -> bool:
        """Return whether any exposure of a camera has a record."""
        return bool(self._fetch(sa.select(_COLUMNS.exposure).filter_by(camera=camera).limit(1)))

    def find_by_pixels(self, camera: str, digests: Collection[str]) -> list[int]:
        """Return the exposures with any of some values of `EnqueuedRaws.pixel_digest`."""
        rows = self._fetch(sa.select(_COLUMNS.camera, _COLUMNS.exposure).where(_COLUMNS.pixel_digest.in_(digests)))
        return [row.exposure for row in rows if row.camera == camera]  # SQLite would choose the index of cameras.

    def list_changes(self, camera: str, day_obs: int) -> dict[int, RawChanges]:
        """Return the changes of those exposures of a night that have any."""
        statement = sa.select(_COLUMNS.exposure, _COLUMNS.changes).filter_by(camera=camera)
        rows = self._fetch(statement.where(match_night(_COLUMNS.exposure, day_obs)))
        return {row.exposure: RawChanges.model_validate(row.changes) for row in rows if row.changes}

    def of_night(self, camera: str, day_obs: int) -> dict[int, EnqueuedRaws]:
        """Return the enqueued raws of an observing day, by exposure id."""
        statement = sa.select(raw_contents).where(_COLUMNS.camera == camera, match_night(_COLUMNS.exposure, day_obs))
        return {row.exposure: _row_to_raws(row) for row in self._fetch(statement)}

    def put(
        self,
        camera: str,
        exposure: int,
        raws: EnqueuedRaws,
        *,
        withdrawn_detectors: Collection[int] = (),
        successor: int | None = None,
    ) -> None:
        """Write the record of an exposure. Delete the results of retired pipelines, and those of an earlier take.

        Parameters
        ----------
        successor
            The exposure that has its raws now, and gets what observers have said about it.
        """
        changes = raws.changes.model_dump(mode="json", exclude_defaults=True)
        row = {"camera": camera, "exposure": exposure, "document": _make_document(raws), "changes": changes}
        row["pixel_digest"] = raws.pixel_digest
        with self._begin("cannot write raw_contents") as connection:
            if changes:
                self._lock(connection, exposure)  # The writers of summaries take this lock before that of the row.
            upsert(connection, raw_contents, [row], ("camera", "exposure"))

            withdrawal = Withdrawal(connection, camera, exposure)
            if withdrawn_detectors:
                withdrawal.delete_detectors(raws.pipelines, withdrawn_detectors)
            for pipeline in raws.changes.retired:
                withdrawal.delete_pipeline(pipeline)
            if successor is not None:
                withdrawal.hand_over(successor)

    def list_summarised(self, camera: str, exposure: int, *, revision: int = 0) -> dict[str, set[int]]:
        """Return the detectors of the complete prompt summaries of a revision of an exposure's raws, by pipeline."""
        columns = exposure_summary.c
        statement = sa.select(columns.pipeline, columns.document["detectors"].label("detectors")).filter_by(
            camera=camera, exposure=exposure, run="prompt", newest=True, is_complete=True
        )
        if revision:
            statement = statement.where(columns.document[("control", REVISION_KEY)].as_integer() == revision)
        return {row.pipeline: set(map(int, row.detectors or ())) for row in self._fetch(statement)}
