"""Skip the raws of nights before a given one, for a watched folder or bucket that also holds old data."""

from collections.abc import AsyncGenerator, AsyncIterator

from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.formats import parse_name
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.outside.arrival.models import Arrival, IsProcessedCheck, RawHeader, RawVersion
from rapid.outside.arrival.source import RawSource


def skip_older(is_done: IsProcessedCheck, camera: Camera, oldest_night: int) -> IsProcessedCheck:
    """Return ``is_done``, extended so that the file watcher does not even open files whose names show an older night."""

    def is_skipped(version: RawVersion) -> bool:
        name = parse_name(version.uri, camera)
        return _is_older(name.exposure_id if name else None, oldest_night) or is_done(version)

    return is_skipped


class RecentNightsSource:
    """Wraps a `RawSource` (a watched folder or bucket), and drops the arrivals of nights before ``oldest_night``."""

    def __init__(self, source: RawSource, oldest_night: int) -> None:
        self._source = source
        self._oldest_night = oldest_night

    async def arrivals(self) -> AsyncIterator[Arrival]:
        """Yield the arrivals of recent nights, and those whose night is unknown."""
        arrivals = self._source.arrivals()
        try:
            async for arrival in arrivals:
                if not _is_older(arrival.exposure_id, self._oldest_night):
                    yield arrival
        finally:
            if isinstance(arrivals, AsyncGenerator):
                await arrivals.aclose()

    def read(self, uri: str) -> bytes:
        """Return a raw's bytes."""
        return self._source.read(uri)

    def read_header(self, uri: str) -> RawHeader:
        """Return the identity and header values of a raw."""
        return self._source.read_header(uri)


def _is_older(exposure_id: int | None, night: int) -> bool:
    return exposure_id is not None and exposure_id_to_day_obs(exposure_id) < night
