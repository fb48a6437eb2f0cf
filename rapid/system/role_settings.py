"""Settings of the roles: those that all of them need, together with the groups of each part and of each adapter.

Every setting has a default that suits one machine. It can be set in a YAML file, in the environment as ``RAPID_NAME``,
and for common ones on the command line. Secrets come from the environment or a file, never from the command line.
"""

import functools
import os
import re
import secrets
import socket
from typing import Annotated, Any

from pydantic import Field, SecretStr, ValidationInfo, field_validator
from pydantic_core import PydanticCustomError

from rapid.config import (
    CONFIG_VARIABLE,
    PREFIX,
    PROCESS_WIDE_SETTINGS,
    CommaSeparated,
    KeysOf,
    MappingSetting,
    Settings,
    describe_settings,
)
from rapid.display.server_settings import ServerOptions
from rapid.display.settings import DisplayOptions
from rapid.errors import ConfigurationError
from rapid.gather.settings import GatherOptions
from rapid.head.settings import HeadOptions
from rapid.job_queue.options import QueueOptions
from rapid.judging.settings import JudgingOptions
from rapid.publish.settings import PublishOptions
from rapid.stores.retention.settings import RetentionOptions
from rapid.stores.settings import StoreOptions
from rapid.system.adapters.registry import add_adapter_settings, list_duties
from rapid.worker.settings import WorkerOptions


@functools.cache
def _process_suffix(_pid: int) -> str:
    """Return a random suffix that distinguishes a process, even a forked one, from others of the same role and host."""
    return secrets.token_hex(3)


class RoleSettings(  # type: ignore[misc]  # pydantic merges the configurations of the bases
    PublishOptions,
    ServerOptions,
    JudgingOptions,
    GatherOptions,
    WorkerOptions,
    QueueOptions,
    RetentionOptions,
    StoreOptions,
    HeadOptions,
    Settings,
    DisplayOptions,
):
    """Settings of all roles. Loaded settings are of `get_settings_class`, which adds those of the adapters."""

    camera: str = Field(default="LSSTCam", description="Name of the camera, or path of its definition file.")
    name: str = Field(default="", description="Unique name of this process; made from its role and host if empty.")
    node: str = Field(
        default="",
        description="The machine on which this process runs, if its host name does not tell, as in a pod. "
        "A failed job is tried again on another node.",
    )
    outage_s: float = Field(
        default=60.0, gt=0, description="Time for which a call to an unavailable server is retried [s]."
    )
    metrics_port: int = Field(
        default=0, ge=0, le=65535, description="Port for /metrics, /healthz and /readyz; 0 disables them."
    )
    metrics_host: str = Field(
        default="",
        description="Address on which the metrics port listens; by default all interfaces, but 127.0.0.1 under `rapid up`.",
    )
    shadow: bool = Field(
        default=False,
        description="Whether to run beside another system: answer no request of OCPS, notify nobody, and write to no "
        "destination, except for `duties`.",
    )
    duties: CommaSeparated = Field(
        default="",
        description="Duties that are taken over in shadow mode, comma separated, such as metrics,alerts.",
    )
    telemetry: Annotated[MappingSetting, KeysOf("rapid.outside.telemetry.models:TelemetryConfig")] = Field(
        default_factory=dict,
        description="InfluxDB with the telemetry for mount motion, alerts and analyses, as a mapping: "
        '{"url": "http://host:8086", "database": "efd"}. In the environment, write it as JSON.',
    )
    log_format: str = Field(default="json", pattern="^(json|text)$", description="Format of the logs: json or text.")
    log_level: str = Field(
        default="INFO",
        pattern="^(DEBUG|INFO|WARNING|ERROR)$",
        description="Minimum severity that is logged: DEBUG, INFO, WARNING or ERROR.",
    )

    @field_validator("duties")
    @classmethod
    def _normalize_duties(cls, text: str) -> str:
        names = text.lower().replace("-", "_").replace(",", " ").split()
        if unknown := [name for name in names if name not in list_duties()]:
            facts = {"name": unknown[0][:40], "known": ", ".join(list_duties())}
            raise PydanticCustomError("duty", "{name} is not one of {known}", facts)
        return ",".join(names)

    @field_validator("log_level", "log_format", mode="before")
    @classmethod
    def _normalize_case(cls, value: Any, info: ValidationInfo) -> Any:
        if not isinstance(value, str):
            return value
        return (
            value.lower() if info.field_name == "log_format" else {"WARN": "WARNING"}.get(value.upper(), value.upper())
        )

    @property
    def metrics_address(self) -> str:
        """Address on which the metrics port listens."""
        return self.metrics_host or "0.0.0.0"

    def has_duty(self, duty: str) -> bool:
        """Return whether this system has a duty: it is not in shadow mode, or it has taken the duty over."""
        return not self.shadow or (duty != "" and duty in self.duties.split(","))

    def process_name(self, role: str) -> str:
        """Return this process's name. The default is unique, even across containers with the same host name.

        Raises
        ------
        ConfigurationError
            Raised if a worker's name has characters that the job queue does not allow.
        """
        if role == "worker" and not re.fullmatch(r"[A-Za-z0-9_.-]*", self.name):
            raise ConfigurationError("name", f"{self.name[:80]!r} must consist of letters, digits, dots, - and _")
        return self.name or f"{role}.{socket.gethostname().split('.')[0]}.{_process_suffix(os.getpid())}"

    @property
    def adapter_settings(self) -> dict[str, Any]:
        """The values of the adapters' settings by name, except their passwords. Sources and steps can read them."""
        values = ((name, value) for name, value in self if name not in RoleSettings.model_fields)
        return {name: value for name, value in values if not isinstance(value, SecretStr)}


def get_settings_class() -> type[RoleSettings]:
    """Return the class with all settings, including those of the installed adapters."""
    return add_adapter_settings(RoleSettings)


def settings_table() -> list[tuple[str, str, str]]:
    """Return the variable, default and description of every setting, for the manual and for `rapid config`."""
    descriptions = sorted(
        describe_settings(get_settings_class()), key=lambda setting: setting.name in DisplayOptions.model_fields
    )
    return [
        (
            CONFIG_VARIABLE,
            "",
            "YAML file with any of the other settings, in lower case and without RAPID_. If unset, it is rapid.yaml in the current folder; if empty, there is none.",
        ),
        *((f"{PREFIX}{name.upper()}", "", description) for name, description in PROCESS_WIDE_SETTINGS.items()),
        *((setting.variable, setting.default, setting.description) for setting in descriptions),
    ]
