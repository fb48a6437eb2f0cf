"""The settings of a Kafka broker and its topics, and the model of a record."""

from dataclasses import dataclass
from enum import StrEnum
from typing import Any

from pydantic import Field, field_validator
from pydantic_core import PydanticCustomError

from rapid.config import read_table
from rapid.documents import FrozenModel

NEXT_VISIT_TOPIC = "lsst.sal.ScriptQueue.logevent_nextVisit"
"""The Rubin Observatory's topic that announces the next visit (one or more exposures of a field)."""
CANCELED_VISIT_TOPIC = "lsst.sal.ScriptQueue.logevent_nextVisitCanceled"
"""Its topic that cancels an announced visit."""

RESERVED_OPTIONS = frozenset({"bootstrap.servers", "group.id", "enable.auto.commit", "auto.offset.reset", "error_cb"})
"""Options of librdkafka that a site cannot set, because committing at the wrong time would lose records."""


class KafkaConfig(FrozenModel):
    """A broker and its topics: the setting ``kafka``."""

    servers: str = Field(min_length=1, description="host:port, comma separated.")
    notifications: tuple[str, ...] = Field(
        default=(), description="Topics of bucket notifications, read by heads and by the ingest role."
    )
    visits: tuple[str, ...] = Field(
        default=(), description=f"Topics of announced visits, read by heads: {NEXT_VISIT_TOPIC}."
    )
    canceled: tuple[str, ...] = Field(default=(), description=f"Topics of canceled visits: {CANCELED_VISIT_TOPIC}.")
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
    """Validate the setting ``kafka``; return None if it is empty.

    Raises
    ------
    ConfigurationError
        Raised for an invalid setting; the message names the field.
    """
    return read_table(KafkaConfig, setting, field="kafka") if setting else None


@dataclass(frozen=True)
class KafkaMessage:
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
