"""List the value and the origin of every setting, without secrets."""

import json
import os
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from pathlib import Path
from pkgutil import resolve_name

from pydantic import BaseModel, SecretStr

from rapid.base.runtime.settings_file import FOUND_VARIABLE
from rapid.config import CONFIG_VARIABLE, PREFIX, KeysOf, find_origins
from rapid.redaction import redact_value
from rapid.system.adapters.selection import list_settings_off_duty
from rapid.system.role_settings import get_settings_class, settings_table
from rapid.system.settings import make_settings

DEFAULT_ORIGIN = "default"
HIDDEN = "(hidden)"

_SECRET_KEYS = ("token", "pass", "pwd", "secret", "user", "auth", "key.pem", "jaas")
"""Parts of the keys whose values are hidden in a setting that is a mapping."""


@dataclass(frozen=True)
class SettingInEffect:
    """A setting with its value as text, and with the place from which that value came."""

    variable: str
    default: str
    description: str
    value: str
    origin: str

    @property
    def name(self) -> str:
        """Its name in the settings file."""
        return self.variable.removeprefix(PREFIX).lower()

    @property
    def is_set(self) -> bool:
        """Whether something has overridden the default."""
        return self.origin != DEFAULT_ORIGIN

    def to_json(self) -> dict[str, str]:
        """Return the entry of ``rapid config --json``."""
        documentation = {"name": self.variable, "default": self.default, "description": self.description}
        return documentation | {"value": self.value, "origin": self.origin}


def list_settings_in_effect() -> list[SettingInEffect]:
    """Return the settings with which a command would run here.

    Raises
    ------
    ConfigurationError
        Raised, naming the field, for a value that is not valid.
    """
    origins = find_origins(get_settings_class())  # first, because loading puts some settings into the environment
    settings = make_settings(uses_camera=False)
    own_settings = make_settings(inherit_from_running_system=False)
    for name, value in settings:
        if name not in origins and name in {"camera", "raws", "redis_url"} and value != getattr(own_settings, name):
            origins[name] = f"the last `rapid up` on {settings.data}"
    for name in origins.keys() & list_settings_off_duty(settings):
        origins[name] += ", but shadow mode switches it off"
    if file := os.environ.get(CONFIG_VARIABLE):
        is_found = file == os.environ.get(FOUND_VARIABLE)
        origins["config"] = "the current folder" if is_found else f"--config or {CONFIG_VARIABLE}"
    listed = []
    for variable, default, description in settings_table():
        name = variable.removeprefix(PREFIX).lower()
        value = getattr(settings, name) if name in get_settings_class().model_fields else os.environ.get(variable)
        text = _format_value(name, value)
        listed.append(SettingInEffect(variable, default, description, text, origins.get(name, DEFAULT_ORIGIN)))
    return listed


def _format_value(name: str, value: object) -> str:
    if value is None or value in ("", {}):
        return ""
    if isinstance(value, SecretStr) or name == "publish_webhook":
        return HIDDEN if value else ""
    if isinstance(value, Mapping) and (fields := _list_login_fields(name)):
        value = {key: item if key in fields else HIDDEN for key, item in value.items()}  # such as a mistyped "password"
    plain = _hide_secrets(value)
    return plain if isinstance(plain, str) else json.dumps(plain, default=str)


def _list_login_fields(name: str) -> Collection[str]:
    """Return the valid keys of a setting that is a mapping with a login; none for other settings."""
    markers = get_settings_class().model_fields[name].metadata
    return [key for marker in markers if isinstance(marker, KeysOf) for key in resolve_name(marker.model).model_fields]


def _hide_secrets(value: object) -> object:
    if isinstance(value, BaseModel):
        value = value.model_dump(exclude_defaults=True)
    if isinstance(value, Mapping):
        return {
            str(key): HIDDEN if any(part in str(key).lower() for part in _SECRET_KEYS) else _hide_secrets(item)
            for key, item in value.items()
        }
    if isinstance(value, list):
        return list(map(_hide_secrets, value))
    return redact_value(str(value)) if isinstance(value, str | Path) else value
