"""Let commands find the `rapid up` process that uses a data folder, because its Redis port changes with each start."""

import contextlib
import json
import os
import threading
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import TYPE_CHECKING

from rapid.base.text.locations import split_locations
from rapid.base.text.plain_text import strip_credentials
from rapid.definitions.camera.packaged import is_packaged
from rapid.definitions.fwhm_limit import read_fwhm_limit, share_fwhm_limit
from rapid.errors import RefusedError, StoreError

if TYPE_CHECKING:
    from rapid.system.role_settings import RoleSettings

CAMERAS_FOLDER = "cameras"
"""Subfolder of the data folder that holds camera definitions."""

IMPORTED_DEFINITIONS = f"{CAMERAS_FOLDER}/imported"
"""The subfolder for cameras that are known only from imported tables. One that is inferred from raws replaces them."""

RUNNING_FILE = "running.json"
REQUIREMENTS_FILE = "requirements.path"
"""The file with the path of the site's requirements with which the roles were last started. It outlasts them."""

FWHM_LIMIT_FILE = "max_fwhm_arcsec"
"""The file with the limit on the FWHM with which `rapid up` was last started."""

LAST_START_FILE = "last_start.json"
"""The file with the camera, folders and Redis server with which `rapid up` was last started. It outlasts the process too."""

IMPORTED_CAMERAS_FILE = "imported_cameras"
"""The file with the names of the cameras in a results store that `rapid import` has created, one in each line."""

DISK_TIMEOUT_S = 7.0
"""Timeout after which the data folder counts as unresponsive [s]. The roles use the same value."""


@contextlib.contextmanager
def write_running_settings(data: Path, settings: Mapping[str, str]) -> Iterator[None]:
    """Write settings of this process to a file in the data folder for the duration of a ``with`` block.

    Without a camera, they say that the process is waiting for the first raw.
    """
    path = data / RUNNING_FILE
    with contextlib.suppress(OSError):  # a full disk must not stop the start
        text = json.dumps({"pid": os.getpid(), "command": _read_command_line(os.getpid()), "settings": dict(settings)})
        data.mkdir(parents=True, exist_ok=True)
        path.touch(mode=0o600)  # the Redis URL may contain a password
        path.write_text(text, encoding="utf-8")
        if "camera" in settings:
            last_start = {"camera": settings["camera"], "redis_url": strip_credentials(settings["redis_url"])}
            last_start |= {"raws": strip_credentials(settings.get("raws", "")), "data": str(data.absolute())}
            (data / LAST_START_FILE).write_text(json.dumps(last_start), encoding="utf-8")
    try:
        yield
    finally:
        with contextlib.suppress(OSError, StoreError):
            check_data_folder(data)
            path.unlink()


def check_is_not_waiting(data: Path) -> None:
    """Raise `RefusedError` if `rapid up` is waiting for the raw from which it infers the camera, and has no roles yet."""
    if (running := read_running_settings(data)) and "camera" not in running:
        raise RefusedError(
            f"`rapid up` is running, and waits for the first raw in {running['raws']} to infer the camera"
        )


def remember_requirements(data: Path, requirements: Path | None) -> None:
    """Record in the data folder which requirements the roles use, so that a report grades with the same limits."""
    _remember(data / REQUIREMENTS_FILE, requirements and requirements.absolute())


def remember_fwhm_limit(data: Path, limit_arcsec: float | None) -> None:
    """Record the setting ``max_fwhm_arcsec`` in the data folder, like the requirements."""
    _remember(data / FWHM_LIMIT_FILE, limit_arcsec)


def _remember(file: Path, value: Path | float | None) -> None:
    """Write a setting into its file, or remove the file if the setting is not set."""
    with contextlib.suppress(OSError):  # a full disk must not stop the start
        file.unlink(missing_ok=True)
        if value is not None:
            file.write_text(f"{value}\n", encoding="utf-8")


def remember_imported_cameras(data: Path, cameras: set[str], *, is_new_store: bool) -> None:
    """Record the cameras of an import, unless it went into the store of a system, whose camera it must not change."""
    path = data / IMPORTED_CAMERAS_FILE
    with contextlib.suppress(OSError, ValueError):  # the store of a system has no such file
        earlier = [] if is_new_store else path.read_text(encoding="utf-8").splitlines()
        path.write_text("".join(f"{name}\n" for name in sorted(cameras.union(earlier))), encoding="utf-8")


def find_requirements(settings: "RoleSettings") -> Path | None:
    """Return the site's requirements: those in the settings, or else those with which `rapid up` last ran."""
    return settings.requirements or recall_requirements(settings.data)


def recall_requirements(data: Path) -> Path | None:
    """Return the site's requirements with which the roles of a data folder were last started; None if there were none.

    The limit on the FWHM of that start takes effect in this process too, unless the settings have one.
    """
    with contextlib.suppress(OSError, ValueError):
        share_fwhm_limit(read_fwhm_limit() or float((data / FWHM_LIMIT_FILE).read_text(encoding="utf-8")))
    with contextlib.suppress(OSError, ValueError):
        if path := (data / REQUIREMENTS_FILE).read_text(encoding="utf-8").removesuffix("\n"):
            return Path(path)
    return None


def recall_camera(data: Path, *, redis_url: str | None) -> str | None:
    """Return the camera for which `rapid up` was last started on a data folder; None if that is unknown.

    In a folder without that record, it is the camera whose definition was saved last, as each start saves one. In a
    folder that an import has created, it is the imported camera, if there is only one and its definition is at hand.

    Parameters
    ----------
    redis_url
        The server that the user has named, if any. Another one than that of `rapid up` belongs to another system.
    """
    check_data_folder(data)
    with contextlib.suppress(OSError, ValueError, LookupError, TypeError):
        last_start = json.loads((data / LAST_START_FILE).read_text(encoding="utf-8"))
        is_same_system = redis_url is None or strip_credentials(redis_url) == last_start["redis_url"]
        return str(last_start["camera"]) if is_same_system else None
    with contextlib.suppress(OSError, ValueError):
        if redis_url is None:
            return max((data / CAMERAS_FOLDER).glob("*.yaml"), key=lambda path: path.stat().st_mtime_ns).stem
    with contextlib.suppress(OSError, ValueError):
        (camera,) = (data / IMPORTED_CAMERAS_FILE).read_text(encoding="utf-8").splitlines()
        return camera if is_packaged(camera) or (data / IMPORTED_DEFINITIONS / f"{camera}.yaml").exists() else None
    return None


def recall_raw_folders(data: Path) -> list[Path]:
    """Return the folders of raws of the last `rapid up`. Those that have moved with the data folder are in their new place."""
    with contextlib.suppress(OSError, ValueError, LookupError, TypeError):
        last_start = json.loads((data / LAST_START_FILE).read_text(encoding="utf-8"))
        folders = [Path(raws) for raws in split_locations(last_start["raws"]) if raws.startswith("/")]
        moved = [Path(os.path.normpath(data.absolute() / os.path.relpath(old, last_start["data"]))) for old in folders]
        return [new if new.is_dir() else old for old, new in zip(folders, moved, strict=True)]
    return []


def check_data_folder(data: Path) -> None:
    """Raise `StoreError` if the disk of a data folder hangs. A command that reads there would block indefinitely."""

    def probe() -> None:
        with contextlib.suppress(OSError):  # an error also shows that the disk responds
            os.statvfs(data)

    thread = threading.Thread(target=probe, name="data folder", daemon=True)
    thread.start()
    thread.join(DISK_TIMEOUT_S)
    if thread.is_alive():
        raise StoreError(f"data folder {data} not reachable: no response within {DISK_TIMEOUT_S:g} s")


def read_running_settings(data: Path) -> dict[str, str]:
    """Return the settings of the running `rapid up`; empty if its process has ended, as after a kill or a restore."""
    check_data_folder(data)
    with contextlib.suppress(OSError, ValueError, LookupError, TypeError):
        record = json.loads((data / RUNNING_FILE).read_text(encoding="utf-8"))
        if _read_command_line(int(record["pid"])) == record["command"]:
            return dict(record["settings"])
    return {}


def _read_command_line(pid: int) -> str:
    """Return a process's command line, which distinguishes it from a later process with the same pid."""
    import psutil  # Most commands find no running system, and start faster without it.

    try:
        return "".join(f"{argument}\0" for argument in psutil.Process(pid).cmdline())
    except psutil.Error as error:
        raise ProcessLookupError(pid) from error
