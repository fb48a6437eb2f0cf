"""The settings that several of these adapters need."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from pydantic import Field

from rapid.system.adapters import SettingsGroup

BUTLER_DUTY = "butler"
"""The duty to ingest raws into a Butler repository, and to publish our results to one."""

RUBINTV_DUTY = "rubintv"
"""The duty to fill RubinTV's bucket and its cluster status, to obey its admin page, and to write the pointing offsets."""


class ChannelSettings(SettingsGroup):
    """The file with a camera's names in RubinTV and ConsDB."""

    publish_channels: Path | None = Field(
        default=None,
        description="YAML file with the site's RubinTV channels and columns. It replaces the packaged one.",
    )


class RepositoryOptions(SettingsGroup):
    """How a new Butler repository is made."""

    butler_db: str = Field(
        default="",
        description="Database of a new Butler repository, such as postgresql+psycopg://user@host/db; SQLite if empty. "
        "The password is read from PGPASSWORD or ~/.lsst/db-auth.yaml.",
    )
    butler_schema: str = Field(default="", description="Schema of a new Butler repository in a PostgreSQL database.")
    butler_instrument: str = Field(
        default="",
        description="Python class with which a new instrument is registered, such as lsst.obs.lsst.LsstCam; none if empty.",
    )


def name_raws_run(settings: Mapping[str, Any], camera: str) -> str:
    """Return the RUN collection of a camera's raws."""
    return settings.get("ingest_run") or f"{camera}/raw/all"
