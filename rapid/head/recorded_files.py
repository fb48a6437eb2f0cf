"""Look at the files that the index of raws names, to learn whether they still hold what it has recorded."""

from rapid.definitions.exposure.detector_files import split_uri
from rapid.errors import NotFoundError, RawError, StoreError
from rapid.head.arrival_queue import HeadSource
from rapid.outside.arrival.models import RawHeader, RawVersion
from rapid.outside.arrival.raw_relation import RawRelation, compare_raws


class RecordedFiles:
    """Reads the headers of raws again. Its methods block on the store of raws."""

    def __init__(self, source: HeadSource) -> None:
        self._read_header = getattr(source, "read_header", None)

    def find(self, recorded: RawVersion) -> RawHeader | None:
        """Return the present header of a file if it still has its pixels. Raises `RawError` or `StoreError`."""
        if self._read_header is None:
            return None
        try:
            header: RawHeader = self._read_header(split_uri(recorded.uri)[0])
        except NotFoundError:
            return None
        return header if _compare(header, recorded).has_same_pixels else None

    def is_there(self, recorded: RawVersion) -> bool:
        """Return whether a raw is not known to have left its file, or to have another start in it."""
        if not recorded.uri:
            return True
        try:
            header = self.find(recorded)
        except (RawError, StoreError):
            return True
        return header is not None and _compare(header, recorded) is not RawRelation.REDATED


def _compare(header: RawHeader, recorded: RawVersion) -> RawRelation:
    return compare_raws(header.make_version(recorded.uri), recorded)
