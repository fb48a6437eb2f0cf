"""Share the definition of a site's camera with commands that are not given its file.

The roles read the file. `rapid up` saves a copy in its data folder, and every head stores one in Redis; commands look
in both. The cameras that come with this package (the *packaged* ones) need neither.
"""

import atexit
import contextlib
import os
import shutil
import tempfile
from pathlib import Path

from rapid.base.runtime.atomic_files import write_atomically
from rapid.definitions.camera.names import list_camera_folders, validate_camera_name
from rapid.definitions.camera.store import portable_definition
from rapid.errors import ConfigurationError, StoreError
from rapid.job_queue import keys
from rapid.job_queue.connection import BlockingConnection
from rapid.job_queue.redis_operation import Command, RedisOperation
from rapid.system.running_system import CAMERAS_FOLDER, IMPORTED_DEFINITIONS, check_data_folder

REDIS_TIMEOUT_S = 3.0
"""Timeout for Redis [s]. It is short, so that a command reports an unknown camera promptly even without Redis."""


def save_definition(data: Path, camera: str) -> None:
    """Save a copy of a camera's definition in the data folder. For a packaged camera, set any old file aside."""
    path = data / CAMERAS_FOLDER / f"{camera}.yaml"
    definition_yaml = portable_definition(camera)
    if not definition_yaml:
        with contextlib.suppress(FileNotFoundError):  # It may be a definition that the user has edited.
            path.rename(path.with_suffix(f".unused-{path.stat().st_mtime_ns}"))
        return
    write_atomically(path, definition_yaml.encode())


def store_definition(camera: str) -> RedisOperation[None]:
    """Store a camera's definition in Redis. For a packaged camera, store an empty string."""
    yield Command(("SET", f"{keys.prefix(camera)}camera", portable_definition(camera)))


def _read_definition(camera: str) -> RedisOperation[str]:
    definition_yaml = yield Command(("GET", f"{keys.prefix(camera)}camera"))
    return definition_yaml.decode() if isinstance(definition_yaml, bytes) else str(definition_yaml or "")


def find_definition(camera: str, *, data: Path, redis_url: str | None) -> None:
    """Look for a camera's definition in the data folder and in Redis, and add it to ``RAPID_CAMERA_PATH``."""
    check_data_folder(data)
    for saved_folder in (data / CAMERAS_FOLDER, data / IMPORTED_DEFINITIONS):
        if saved_folder.is_dir():
            _add_to_camera_path(saved_folder.absolute())
    try:
        validate_camera_name(camera)
        return
    except ValueError:
        if redis_url is None:
            return
    try:
        connection = BlockingConnection(redis_url, outage_s=REDIS_TIMEOUT_S)
        try:
            definition_yaml = connection.run(_read_definition(camera))
        finally:
            connection.close()
    except (StoreError, ConfigurationError):
        return  # the command then reports an unknown camera
    if definition_yaml:
        folder = Path(tempfile.mkdtemp(prefix="rapid-camera-"))
        atexit.register(shutil.rmtree, folder, ignore_errors=True)
        (folder / f"{camera}.yaml").write_text(definition_yaml, encoding="utf-8")
        _add_to_camera_path(folder)


def _add_to_camera_path(folder: Path) -> None:
    folders = list_camera_folders()
    if str(folder) not in folders:
        os.environ["RAPID_CAMERA_PATH"] = os.pathsep.join([*folders, str(folder)])
