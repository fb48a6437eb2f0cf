"""Record the edited copies of raws, so that any head can let them count once their originals are gone."""

from dataclasses import asdict, dataclass

import sqlalchemy as sa

from rapid.base.runtime.clock import utc_now
from rapid.stores.results.raw_contents import StoredRawVersion
from rapid.stores.results.schema import raw_copy
from rapid.stores.results.sql import SqlStore, to_naive_utc


@dataclass(frozen=True)
class EditedCopy:
    """A file that has the pixels of a recorded raw, and another header."""

    copy: StoredRawVersion
    original: StoredRawVersion


class RawCopyStore(SqlStore):
    """The edited copies of all cameras. Methods block briefly; asyncio roles call them in a thread."""

    def put(self, camera: str, edited: EditedCopy) -> None:
        """Record a copy, in place of what was known about its file."""
        seen_at = to_naive_utc(utc_now())
        row = {"camera": camera, "uri": edited.copy.uri, "document": asdict(edited), "seen_at": seen_at}
        self._upsert(raw_copy, [row], ("camera", "uri"))

    def list_newest(self, camera: str, limit: int) -> list[EditedCopy]:
        """Return the copies that were seen last."""
        newest = sa.select(raw_copy.c.document).filter_by(camera=camera).order_by(raw_copy.c.seen_at.desc())
        documents = [row.document for row in self._fetch(newest.limit(limit))]
        return [EditedCopy(StoredRawVersion(**one["copy"]), StoredRawVersion(**one["original"])) for one in documents]

    def remove(self, camera: str, uri: str) -> None:
        """Forget a copy."""
        with self._begin("cannot write raw_copy") as connection:
            connection.execute(raw_copy.delete().filter_by(camera=camera, uri=uri))
