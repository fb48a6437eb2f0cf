"""Settings of the publish role. Those of its destinations belong to their adapters."""

from pathlib import Path
from typing import Any

from pydantic import Field, SecretStr, field_validator

from rapid.config import SettingsGroup


class PublishOptions(SettingsGroup):
    """The receivers of alerts, and what applies to all destinations."""

    notify: SecretStr | None = Field(
        default=None,
        description="Apprise URL of a phone or chat that gets the alerts, such as ntfys://ntfy.sh/TOPIC, or a list of them.",
    )
    alerts: Path | None = Field(
        default=None,
        description="YAML file with the site's alert rules and receivers.",
    )
    publish_webhook: str = Field(
        default="",
        description="URL that is notified when three exposures in a row are not good. Prefer a receiver in `alerts`.",
    )
    publish_nights: int = Field(
        default=2,
        ge=0,
        description="Number of recent nights that the publish role checks for missing objects when it starts.",
    )
    publish_max_age_s: float = Field(
        default=86_400.0,
        gt=0,
        description="Time after which undelivered data count as failed [s]. The default applies only to RubinTV's "
        "bucket; any other value applies to all destinations.",
    )
    publish_drain_s: float = Field(
        default=20.0, ge=0, description="Time that a stopping publish role has to finish its deliveries [s]."
    )
    publish_display_url: str = Field(
        default="", description="Public URL of the display, for links in alerts and in RubinTV's night report."
    )

    @field_validator("notify", mode="before")
    @classmethod
    def _join_urls(cls, value: Any) -> Any:
        return " ".join(value) if isinstance(value, list) and all(isinstance(url, str) for url in value) else value
