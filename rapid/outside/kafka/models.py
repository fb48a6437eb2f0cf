"""The settings of a Kafka broker and its topics, and the model of a record."""

from dataclasses import dataclass
from enum import StrEnum
from typing import Any

from pydantic import Field, field_validator
from pydantic_core import PydanticCustomError

from rapid.config import read_table
from rapid.documents import FrozenModel

VISITS = "lsst.sal.ScriptQueue.logevent_nextVisit"
CANCELED = "lsst.sal.ScriptQueue.logevent_nextVisitCanceled"

RESERVED_OPTIONS = frozenset({"bootstrap.servers", "group.id", "enable.auto.commit", "auto.offset.reset", "error_cb"})
"""Options of librdkafka that a site cannot set, because committing at the wrong time would lose records."""


class KafkaConfig(FrozenModel):
    """A broker and its topics: the setting ``kafka``."""

    servers: str = Field(min_length=1, description="host:port, comma separated.")
    notifications: tuple[str, ...] = Field(
        default=(), description="Topics of bucket notifications, read by the ingest role."
    )
    visits: tuple[str, ...] = Field(default=(), description=f"Topics of announced visits, read by heads: {VISITS}.")
    canceled: tuple[str, ...] = Field(default=(), description=f"Topics of canceled visits: {CANCELED}.")
    group: str = Field(
        default="rapid", min_length=1, description="Prefix of the consumer groups' names: GROUP.CAMERA.ROLE."
    )
    schemas: str = Field(default="", description="Schema registry, for values in Avro: http://host:8081.")
    options: dict[str, Any] = Field(
        default_factory=dict,
        description="Additional options of librdkafka: security.protocol, sasl.mechanism, sasl.username, sasl.password, ...",
    )

    @field_validator("options")
    @classmethod
    def _check_not_reserved(cls, options: dict[str, Any]) -> dict[str, Any]:
        if reserved := sorted(RESERVED_OPTIONS & options.keys()):
            raise PydanticCustomError("taken", "{name} cannot be set here", {"name": reserved[0]})
        return options


def parse_kafka(setting: dict[str, Any]) -> KafkaConfig | None:
    """Return the setting ``kafka``, checked; None if there is none.

    Raises
    ------
    ConfigurationError
        Raised, naming the field.
    """
    return read_table(KafkaConfig, setting, field="kafka") if setting else None


@dataclass(frozen=True)
class Record:
    """One record of a topic."""

    topic: str
    partition: int
    offset: int
    value: bytes | None
    """None for a tombstone."""

    at_ms: int | None = None
    """Time at which the record was written [ms since 1970]; None if the broker gives no timestamp."""


class RecordOutcome(StrEnum):
    """The outcome of a record."""

    TAKEN = "taken"
    """It was accepted and stored."""

    IGNORED = "ignored"
    """It belongs to another camera, or to a bucket that is not configured."""

    BAD = "bad"
    """It cannot be read; the reader continues with the next record."""
