"""Record the content of posted raws, so that a later head can tell which raws are new."""

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any

import sqlalchemy as sa

from rapid.stores.results.schema import exposure_summary, raw_contents
from rapid.stores.results.sql import SqlStore


@dataclass(frozen=True)
class StoredContent:
    """A mark of the content of a raw, to compare it with another one.

    Attributes
    ----------
    mark, ends
        As in `rapid.outside.arrival.models.Content`.
    place
        Digest of its URI.
    """

    size_bytes: int
    mark: str
    ends: str = ""
    place: str = ""


@dataclass(frozen=True)
class PostedRaws:
    """The posted raws of one exposure.

    Attributes
    ----------
    pipelines
        The pipelines to which they were posted.
    contents
        By detector number, with ``guider`` after it for a guider's file.
    """

    pipelines: frozenset[str] = frozenset()
    contents: dict[str, StoredContent] = field(default_factory=dict)


def _posted_of(document: dict[str, Any]) -> PostedRaws:
    contents = {place: StoredContent(*content) for place, content in document["raws"].items()}
    return PostedRaws(frozenset(document["pipelines"]), contents)


class RawContents(SqlStore):
    """The posted raws of all cameras. Methods block and are quick; an asyncio role calls them in a thread."""

    def get(self, camera: str, exposure: int) -> PostedRaws:
        """Return the posted raws of an exposure; empty if there are none."""
        t = raw_contents.c
        rows = self._fetch(sa.select(t.document).where(t.camera == camera, t.exposure == exposure))
        return _posted_of(rows[0].document) if rows else PostedRaws()

    def of_night(self, camera: str, day_obs: int) -> dict[int, PostedRaws]:
        """Return the posted raws of an observing day, by exposure id."""
        t = raw_contents.c
        is_of_night = t.exposure.between(day_obs * 100_000, day_obs * 100_000 + 99_999)
        rows = self._fetch(sa.select(t.exposure, t.document).where(t.camera == camera, is_of_night))
        return {row.exposure: _posted_of(row.document) for row in rows}

    def put(self, camera: str, posted: Iterable[tuple[int, PostedRaws]]) -> None:
        """Write the posted raws of exposures, in place of earlier entries."""
        rows = [
            {
                "camera": camera,
                "exposure": exposure,
                "document": {
                    "pipelines": sorted(raws.pipelines),
                    "raws": {where: list(vars(one).values()) for where, one in raws.contents.items()},
                },
            }
            for exposure, raws in posted
        ]
        self._upsert(raw_contents, rows, ("camera", "exposure"))

    def complete_pipelines(self, camera: str, exposure: int, *, run: str = "prompt") -> frozenset[str]:
        """Return the pipelines with a complete summary of an exposure."""
        t = exposure_summary.c
        wanted = (t.camera == camera, t.exposure == exposure, t.run == run, t.newest, t.is_complete)
        return frozenset(row.pipeline for row in self._fetch(sa.select(t.pipeline).where(*wanted)))
