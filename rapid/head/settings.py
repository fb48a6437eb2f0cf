"""Settings of the head."""

import re
from pathlib import Path
from typing import Annotated, Any, Literal

from pydantic import Field, SecretStr, field_validator
from pydantic_core import PydanticCustomError

from rapid.base.runtime.plugins import find_source_name
from rapid.base.text.locations import split_locations
from rapid.config import KeysOf, MappingSetting, SettingsGroup
from rapid.definitions.bucket_options import remember_buckets
from rapid.definitions.exposure.identifier_parsing import parse_day


class HeadOptions(SettingsGroup):
    """Where raws and announcements come from, and what the leading head does unasked."""

    raws: str = Field(
        default="",
        description="Where raws arrive: a folder, s3://bucket/prefix, or butler:REPOSITORY. Several absolute folders or "
        "buckets are separated by commas.",
    )
    oldest_night: int | Literal["current"] | None = Field(
        default=None,
        description="Oldest night whose raws the head processes automatically, such as 20261120; all nights if unset. "
        "With `current`, a first start begins with the current night, and a later one catches up on at most two nights.",
    )
    ingest_secret: SecretStr | None = Field(
        default=None,
        description="Secret that bucket notifications over HTTP must carry, as opaqueData or as a bearer token. "
        "If unset, the ingest role accepts none, and the head checks each against the bucket.",
    )
    kafka: Annotated[MappingSetting, KeysOf("rapid.outside.kafka.models:KafkaConfig")] = Field(
        default_factory=dict,
        description='Kafka broker and topics, as a mapping: {"servers": "host:9092", "notifications": ["raws"], "visits": '
        '["lsst.sal.ScriptQueue.logevent_nextVisit"]}. Heads read both, and the ingest role reads the notifications. '
        "In the environment, write it as JSON.",
    )
    visit_stream: str = Field(
        default="", description="Redis stream from which heads read announced visits: redis://HOST:6379/0?stream=NAME."
    )
    gaia_url: str = Field(
        default="",
        pattern=r"^(https?://\S+)?$",
        description="URL of a TAP service from which the head fetches Gaia stars for the observed fields; none if empty.",
    )
    leader_lease_s: float = Field(
        default=3.0,
        gt=0.2,
        description="Duration of the leading head's lease. When it expires, a standby head takes over [s].",
    )
    build_calibs: bool = Field(
        default=True, description="Whether to build calibs automatically when a calibration sequence is complete."
    )
    gather_timeout_s: float = Field(
        default=5.0,
        gt=0,
        description="Time from an exposure's first result until its first summary is made, even if it is incomplete [s].",
    )
    regather_timeout_s: float = Field(
        default=45.0,
        gt=0,
        description="Time from an exposure's first result until an incomplete summary is made again [s].",
    )
    deadline_s: float = Field(
        default=120.0,
        gt=0,
        description="Time from queueing an exposure until a summary is made with whatever results exist [s].",
    )
    analysis_timeout_s: float = Field(default=300.0, gt=0, le=86_400, description="Timeout for an analysis [s].")

    @field_validator("oldest_night", mode="before")
    @classmethod
    def _read_night(cls, night: Any) -> int | str | None:
        if str(night).strip().lower() == "current":
            return "current"
        return parse_day(str(night)) if night else None

    @field_validator("raws", mode="before")
    @classmethod
    def _join_locations(cls, value: Any) -> Any:
        if isinstance(value, list) and all(isinstance(item, str) for item in value):
            value = ",".join(item if ":" in item else str(Path(item).expanduser().absolute()) for item in value)
        first, *others = re.split(r",\s*(?=/|\w+:)", value) if isinstance(value, str) else [""]
        if others and (name := next(filter(None, map(find_source_name, [first, *others])), None)):
            raise PydanticCustomError("raws", "{name}: must be the only location", {"name": name})
        return value

    def model_post_init(self, context: Any, /) -> None:
        """Let this process and its children read raws with the options of their buckets."""
        super().model_post_init(context)
        if "?" in self.raws:
            remember_buckets(self.raw_locations)

    @property
    def raw_locations(self) -> list[str]:
        """The folders, buckets or repository in which raws arrive."""
        return split_locations(self.raws)
