"""Messages of the file watcher: a raw arrived, the sensors of an exposure are known, or a raw cannot be read.

No raw is dropped silently: every new or changed file gives a `RawArrived` or a `RawQuarantined`.
"""

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import Any

from pydantic import Field, SkipValidation

from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.detector_files import numbered_uri, stand_in_uri
from rapid.definitions.exposure.identity import has_guessed_counter, has_id_from_time, with_seq_num
from rapid.definitions.exposure.models import ExposureInfo
from rapid.definitions.exposure.naming import RawName, parse_raw_name, split_stand_in_uri
from rapid.documents import FrozenModel
from rapid.outside.arrival.fingerprint import Fingerprint


@dataclass(frozen=True)
class RawHeader:
    """The identity and header values of a raw.

    Attributes
    ----------
    header
        Its primary header.
    parts
        The raws of a file with several detectors, each with its own URI; empty for a raw of one detector.
    fingerprint
        None for most objects in a bucket, where the ETag is used to detect changes.
    has_unwritten_pixels
        Whether its pixels seem to be still missing, although the file has its full length.
    has_stand_in_fingerprint
        Whether its fingerprint has only one sample, which shows the same pixels only in files of the same format.
    is_night_from_file_time
        Whether its observing day is that of the file's modification time, because neither header nor path has a date.
    is_shared
        Whether it was not read, but has the values of its exposure; see `rapid.outside.arrival.shared_headers`.
    """

    uri: str
    info: ExposureInfo
    header: dict[str, Any] = field(default_factory=dict)
    parts: tuple["RawHeader", ...] = ()
    fingerprint: Fingerprint | None = None
    has_unwritten_pixels: bool = False
    is_night_from_file_time: bool = False
    is_shared: bool = False
    has_stand_in_fingerprint: bool = False

    @property
    def has_stand_in_id(self) -> bool:
        """Whether its exposure id was assigned, because its header has no start time, or that of a master's input."""
        return split_stand_in_uri(self.uri)[1] is not None

    @property
    def fingerprint_text(self) -> str:
        """Its fingerprint as it is stored; empty if it has none."""
        return self.fingerprint.to_text() if self.fingerprint else ""

    def has_guessed_id(self, camera: Camera) -> bool:
        """Return whether its id comes from its start, or from a counter that may restart."""
        return has_id_from_time(self.info, camera) or has_guessed_counter(self.header, camera, parse_raw_name(self.uri))

    def make_version(self, uri: str) -> "RawVersion":
        """Return a version that has only its fingerprint, for a comparison of the content."""
        return RawVersion(uri, 0, "", self.fingerprint_text)

    def with_stand_in_id(self, day_obs: int, seq_num: int) -> "RawHeader":
        """Return the raw with an assigned observing day and sequence number, also in its URI and its parts."""
        return replace(
            self,
            uri=stand_in_uri(self.uri, day_obs, seq_num),
            info=with_seq_num(self.info, seq_num, day_obs=day_obs),
            parts=tuple(part.with_stand_in_id(day_obs, seq_num) for part in self.parts),
        )

    def select_by_uri(self, uri: str) -> "RawHeader":
        """Return the raw that a URI names in this file, with any number that the URI assigns."""
        name, stand_in = parse_raw_name(uri), split_stand_in_uri(uri)[1]
        if name is not None and name.seq_num is not None and uri == numbered_uri(self.uri, name.seq_num):
            return replace(self, uri=uri, info=with_seq_num(self.info, name.seq_num))
        raw = self.with_stand_in_id(*stand_in) if stand_in else self
        return next((part for part in raw.parts if part.uri == uri), raw)


@dataclass(frozen=True, slots=True)
class RawVersion:
    """One version of a raw: its URI, and the values that show whether two files have the same content.

    Attributes
    ----------
    mtime_or_etag
        The modification time of a file, or the ETag of an object. It changes with the content. A source that knows
        neither gives the size.
    fingerprint_text
        The file's `Fingerprint` as text; empty for an object in a bucket. Unlike ``mtime_or_etag``, it stays the same if
        identical content is written again.
    """

    uri: str
    size_bytes: int
    mtime_or_etag: str
    fingerprint_text: str = ""

    @property
    def modified_ns(self) -> int | None:
        """Its modification time since 1970; None if that is unknown. An ETag has at least 32 characters."""
        tag = self.mtime_or_etag
        return int(tag) if tag.isdecimal() and len(tag) <= 19 and tag != str(self.size_bytes) else None

    @property
    def fingerprint(self) -> Fingerprint | None:
        """Its fingerprint, if that describes its pixels."""
        return Fingerprint.from_text(self.fingerprint_text)


class _ArrivalMessage(FrozenModel):
    uri: str = Field(description="Path of the file, or s3://bucket/key, as for `read_raw`.")


class RawArrived(_ArrivalMessage):
    """A raw is complete and readable, and its exposure and detector are known."""

    camera: str
    exposure_id: int
    detector: int
    is_guider: bool = False
    name: RawName | None = Field(default=None, description="The values parsed from its file name.")
    size_bytes: int = Field(gt=0)
    replaces: str | None = Field(
        default=None, description="URI of an earlier raw with other content, once `KeptRaws` has compared them."
    )
    arrived_at: datetime = Field(description="Time at which the raw was found to be complete [UTC].")
    arrived_monotonic_s: float = Field(
        description="The same time on this process's monotonic clock, for latencies [s]."
    )
    header: SkipValidation[RawHeader | None] = Field(
        default=None, exclude=True, repr=False, description="Identity and header values read on arrival."
    )
    content: SkipValidation[RawVersion | None] = Field(
        default=None, exclude=True, repr=False, description="Values that identify this version of the file."
    )


class ExpectedSensors(_ArrivalMessage):
    """The camera announced the detectors that it reads out in an exposure."""

    exposure_id: int
    detector_names: frozenset[str]


class RawQuarantined(_ArrivalMessage):
    """A raw cannot be used and is left out of processing, with the reason. The file stays where it is."""

    code: str = Field(description="Stable code of the error, e.g. raw_truncated.")
    reason: str
    size_bytes: int | None = None
    exposure_id: int | None = Field(default=None, description="Parsed from the file name, if possible.")
    detector_name: str | None = Field(default=None, description="Parsed from the file name, if possible.")
    quarantined_at: datetime = Field(description="Time at which the raw was quarantined [UTC].")


class HeaderCorrected(_ArrivalMessage):
    """A raw counts again, because the CCDs disagree and its own header was read."""

    exposure_id: int
    header: SkipValidation[RawHeader] = Field(exclude=True, repr=False)


Arrival = RawArrived | ExpectedSensors | RawQuarantined | HeaderCorrected

ProcessedRawsFinder = Callable[[Sequence[RawVersion]], Collection[RawVersion]]
"""Function that returns those of some listed raws that have been processed. It is thread-safe, and never raises."""
