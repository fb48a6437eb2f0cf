"""Load the settings of a role or a command, with the values of the system that runs on the data folder."""

import os
import sys
from pathlib import Path
from typing import Any

from rapid.base.text.known_names import find_closest
from rapid.base.text.site_files import is_yaml_name
from rapid.config import load_settings, unknown_variables
from rapid.definitions.camera.packaged import is_packaged
from rapid.definitions.duties import READ_ONLY_BUTLER_VARIABLE, Duty
from rapid.definitions.fwhm_limit import share_fwhm_limit
from rapid.errors import Store, StoreError
from rapid.system.default_camera import note_default_camera
from rapid.system.role_settings import RoleSettings, get_settings_class, settings_table
from rapid.system.running_system import IMPORTED_CAMERAS_FILE, LAST_START_FILE, read_running_settings, recall_camera

__all__ = ["RoleSettings", "make_settings"]


def make_settings(
    *, inherit_from_running_system: bool = True, uses_camera: bool = True, **overrides: Any
) -> RoleSettings:
    """Return the settings. The order of precedence is arguments, environment, secret files, YAML file, defaults.

    Parameters
    ----------
    inherit_from_running_system
        Whether camera, raws and Redis URL default to those of a `rapid up` that is running on the data folder. If none
        is running, the camera defaults to the one with which it ran last.
    uses_camera
        Whether the caller works with the camera. If so, the user is told when it is only the default one.

    Raises
    ------
    ConfigurationError
        Raised, naming the field, for a value that is not valid.
    """
    settings_class = get_settings_class()
    for name in unknown_variables(settings_class):
        # Other programs have similar variables: warn only if a name is almost that of a setting.
        suggestion = find_closest(name, [variable for variable, _, _ in settings_table()], cutoff=0.9)
        if suggestion:
            sys.stderr.write(f"rapid: {name} is not a setting and is ignored; did you mean {suggestion}?\n")
    settings = load_settings(settings_class, overrides)
    share_fwhm_limit(settings.max_fwhm_arcsec)
    if (
        inherit_from_running_system
        and "redis_url" not in settings.model_fields_set
        and (running := read_running_settings(settings.data))
    ):
        explicit = settings.model_fields_set
        if "camera" not in explicit or Path(settings.camera).stem.lower() == running.get("camera", "").lower():
            settings = settings.model_copy(update={name: running[name] for name in running.keys() - explicit})
    if inherit_from_running_system and "camera" not in settings.model_fields_set:
        redis_url = settings.redis_url if "redis_url" in settings.model_fields_set else None
        if camera := recall_camera(settings.data, redis_url=redis_url):
            settings = settings.model_copy(update={"camera": camera})
        elif uses_camera:
            note_default_camera(settings.camera)
    if not is_packaged(settings.camera) and not is_yaml_name(settings.camera):
        from rapid.system.camera_definitions import find_definition

        redis_url = None if lacks_redis(settings) else settings.redis_url
        find_definition(settings.camera, data=settings.data, redis_url=redis_url)
    _share_duty_of_payloads(settings)
    return settings


def lacks_redis(settings: RoleSettings) -> bool:
    """Return whether the settings are about a data folder, on which no system runs, and name no Redis.

    The server at the default address may then belong to any other system.
    """
    is_own_folder = any((settings.data / name).exists() for name in (LAST_START_FILE, IMPORTED_CAMERAS_FILE))
    return "redis_url" not in settings.model_fields_set and (is_own_folder or "data" in settings.model_fields_set)


def require_redis_url(settings: RoleSettings) -> str:
    """Return the address of the Redis that a command may use; raises `StoreError` if there is none."""
    if lacks_redis(settings):
        raise StoreError(
            f"no system runs on the data folder {settings.data}", store=Store.REDIS, error="ConnectionError"
        )
    return settings.redis_url


def _share_duty_of_payloads(settings: RoleSettings) -> None:
    """Tell payloads whether they may write to the observatory's repository."""
    if settings.has_duty(Duty.ACTIVE_OPTICS):
        os.environ.pop(READ_ONLY_BUTLER_VARIABLE, None)
    else:
        os.environ[READ_ONLY_BUTLER_VARIABLE] = "1"
