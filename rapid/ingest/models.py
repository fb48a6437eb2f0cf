"""Input, messages and status of the ingest role."""

from dataclasses import dataclass, field
from datetime import datetime
from enum import StrEnum
from typing import Any

from pydantic import BaseModel, ConfigDict, Field

from rapid.outside.arrival.models import RawHeader

UNPROTECTED_REASON = (
    "notifications over HTTP need a secret: set RAPID_INGEST_SECRET and give it to the senders, or set "
    "RAPID_INGEST_WITHOUT_SECRET=true to accept anybody's"
)


@dataclass(frozen=True)
class QueueEntry:
    """The entry to remove from a Redis list after its file is finished.

    Attributes
    ----------
    claimed_list
        Key of the Redis list that holds the entries which this process has claimed.
    """

    claimed_list: str
    entry: bytes


@dataclass(eq=False)
class IngestItem:
    """A file to ingest.

    Attributes
    ----------
    header
        The header of a raw; None before it is read.
    replaces
        Whether this file was reported as the replacement of an earlier raw.
    arrived_s
        Arrival time on the monotonic clock [s].
    queue_entries
        The Redis list entries that named this file. They are removed when it is finished.
    """

    uri: str
    arrived_s: float
    size_bytes: int | None = None
    header: RawHeader | None = None
    replaces: bool = False
    queue_entries: list[QueueEntry] = field(default_factory=list)
    attempts: int = 0
    """Number of times that the repository rejected it."""
    n_unreachable_attempts: int = 0
    """Number of attempts that failed because the file's server did not respond."""


class FinalState(StrEnum):
    """The final state of a file. The values are labels of the metric ``rapid_ingest_files``."""

    INGESTED = "ingested"
    ALREADY_INGESTED = "already"
    """The file was already in the repository."""

    REPLACED = "replaced"
    HANDLED = "handled"
    """The file is not a raw, and a handler has processed it."""

    IGNORED = "ignored"
    """The file is not a raw, and no rule applies to it."""

    FAILED = "set_aside"
    """The file cannot be read, or the repository rejects it. A person must check it."""


class IngestedMessage(BaseModel):
    """The announcement that raws of one exposure are in the repository."""

    model_config = ConfigDict(extra="ignore", frozen=True)

    camera: str
    exposure_id: int
    detectors: tuple[int, ...]
    dataset_type: str = "raw"
    run: str = Field(description="RUN collection of the raws.")
    at_ms: int = Field(default=0, description="Redis server time, ms since the Unix epoch.")


class FailedFileRecord(BaseModel):
    """The record of a file that could not be ingested, with the reason."""

    model_config = ConfigDict(extra="ignore", frozen=True)

    uri: str
    code: str = Field(description="Stable code of the reason, e.g. raw_truncated or ingest_failed.")
    reason: str
    attempts: int = 0
    exposure_id: int | None = None
    detector: int | None = None
    at: datetime = Field(description="Time of the failure [UTC].")


class IngestStatus(BaseModel):
    """The status of one ingest process."""

    model_config = ConfigDict(extra="ignore", frozen=True)

    name: str
    camera: str
    repository: str
    at_ms: int
    is_up: bool = Field(description="Whether the repository responds.")
    error: str | None = None
    n_waiting: int = Field(description="Files waiting or being ingested in this process.")
    n_queued: int = Field(default=0, description="Files announced over HTTP or Redis that no process has taken yet.")
    oldest_s: float = 0.0
    """Age of the oldest waiting file [s]."""

    counts: dict[str, int] = Field(default_factory=dict, description="Files finished since the start, by outcome.")
    n_set_aside: int = Field(default=0, description="Failed files, of any process.")


class KafkaRecord(BaseModel):
    """One record of a batch from a Kafka REST proxy."""

    model_config = ConfigDict(extra="ignore")

    topic: str = ""
    key: Any = None
    value: Any = Field(description="An S3 notification, as JSON or as its text.")
