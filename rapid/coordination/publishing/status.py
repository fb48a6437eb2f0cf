"""The status of the publish role, for displays and users."""

from datetime import datetime

from pydantic import BaseModel, ConfigDict, Field

from rapid.base.runtime.clock import utc_now
from rapid.definitions.exposure.times import as_utc
from rapid.stores.results.models import ExposureSummary

MAX_SUMMARY_AGE_S = 600.0
"""Maximum age of a summary whose send times are recorded [s]. An older one predates the role's start or an outage."""


class UndeliveredMessage(BaseModel):
    """A queued outgoing message whose delivery has failed permanently."""

    model_config = ConfigDict(frozen=True)

    key: str
    error: str
    failures: int
    at: datetime = Field(description="UTC.")


class DestinationStatus(BaseModel):
    """The delivery status of one destination."""

    model_config = ConfigDict(frozen=True)

    name: str
    is_up: bool = True
    down_since: datetime | None = Field(default=None, description="UTC.")
    error: str | None = Field(default=None, description="Last error, until the next success.")
    n_waiting: int = 0
    oldest_s: float = Field(default=0.0, description="Waiting time of the oldest message [s].")
    unserved_s: float = Field(
        default=0.0, description="Time for which messages have waited, or were given up, without a success [s]."
    )
    unserved_reason: str = Field(default="", description="The last error during that time.")
    title: str = Field(default="", description="Its name in messages, if it is a receiver of alerts.")
    n_sent: int = Field(default=0, description="Messages sent since the role's start.")
    n_dead: int = Field(default=0, description="Failed messages since the role's start.")
    last_sent: datetime | None = None
    is_incomplete: bool = Field(
        default=False, description="Whether messages were dropped because the outbox was full; they are sent later."
    )
    n_behind: int = Field(
        default=0,
        description="Number of messages that the destination still lacks, including the waiting ones.",
    )
    notes: list[str] = Field(default_factory=list, description="Further notes for users.")
    dead: list[UndeliveredMessage] = Field(default_factory=list, description="The latest messages that failed.")


class PublishStatus(BaseModel):
    """The status of the publish role, as stored in Redis."""

    model_config = ConfigDict(frozen=True)

    name: str = Field(description="Name of the process.")
    camera: str
    at_ms: int = Field(description="Redis time of writing.")
    night: int | None = Field(default=None, description="Newest night it publishes.")
    n_exposures: int = 0
    behind_s: float | None = Field(
        default=None,
        description="Delay from an exposure's summary until its table row and images are in the S3 bucket [s].",
    )
    destinations: list[DestinationStatus] = Field(default_factory=list)
    troubles: list[str] = Field(default_factory=list, description="Errors, newest first.")


class SentRow(BaseModel):
    """The times at which one version of an exposure's summary was sent to a destination, as a table row."""

    model_config = ConfigDict(frozen=True)

    destination: str
    exposure: int
    pipeline: str
    version: int
    begin_ms: int = Field(description="Time at which publish first saw the version [ms since the epoch].")
    end_ms: int = Field(description="Time at which the destination had the row.")

    @classmethod
    def seen(cls, destination: str, summary: ExposureSummary, at: datetime) -> "SentRow | None":
        """Start the record of a version that will be sent; None for an old one, e.g. from before the role's start."""
        if summary.gathered_at is None or (at - as_utc(summary.gathered_at)).total_seconds() > MAX_SUMMARY_AGE_S:
            return None
        version_fields = {"exposure": summary.exposure, "pipeline": summary.pipeline, "version": summary.version}
        return cls(destination=destination, **version_fields, begin_ms=_to_ms(at), end_ms=_to_ms(at))

    def sent_now(self) -> "SentRow":
        """Return a copy with the current time as the time of delivery."""
        return self.model_copy(update={"end_ms": _to_ms(utc_now())})

    @property
    def field(self) -> str:
        """The name of its field in the Redis hash, made of exposure, pipeline, version and destination."""
        return f"{self.exposure} {self.pipeline} {self.version} {self.destination}"

    @classmethod
    def parse(cls, field: str, times: str) -> "SentRow | None":
        """Parse a field of the Redis hash; return None for an unknown form, such as one from a newer release."""
        try:
            exposure, pipeline, version, destination = field.split(" ")
            begin_ms, end_ms = times.split(" ")
            return cls(
                destination=destination,
                exposure=int(exposure),
                pipeline=pipeline,
                version=int(version),
                begin_ms=int(begin_ms),
                end_ms=int(end_ms),
            )
        except ValueError:
            return None


def _to_ms(moment: datetime) -> int:
    return int(moment.timestamp() * 1000)
