"""Keep the data folder to its owner, together with the secrets that `rapid up` generates if the settings have none."""

import contextlib
import os
import re
import secrets
import stat
from pathlib import Path

TOKEN_FILE = "sign_in_token"  # noqa: S105 - a file name
"""The file in the data folder that keeps the token, so that open pages stay signed in after a restart."""

PASSWORD_FILE = "valkey_password"  # noqa: S105 - a file name
"""The file in the data folder that keeps the password of the embedded Valkey server."""

_SECRET = re.compile(r"[A-Za-z0-9_-]{22}")


def create_data_folder(data: Path) -> None:
    """Create a data folder that only its owner can enter, unless it exists. The stores report it if that fails."""
    with contextlib.suppress(OSError):
        data.mkdir(mode=stat.S_IRWXU, parents=True, exist_ok=True)


def close_data_folder(data: Path) -> bool:
    """Create a data folder, or take from other accounts their rights to it. Return whether they had any.

    The group keeps its rights to a folder with the set-group-ID bit, which is how a folder is shared on purpose.

    Raises
    ------
    OSError
        Raised if the folder stays open, because it has another owner or its file system has no permissions.
    """
    create_data_folder(data)
    if not data.is_dir():
        return False
    mode = stat.S_IMODE(data.stat().st_mode)
    open_bits = mode & (stat.S_IRWXO if mode & stat.S_ISGID else stat.S_IRWXO | stat.S_IRWXG)
    if open_bits:
        data.chmod(mode & ~open_bits)
        if data.stat().st_mode & open_bits:
            raise OSError("its file system ignores permissions")
    return bool(open_bits)


def get_local_secret(path: Path) -> str:
    """Return the secret in a file of the data folder. A new one replaces it if it is missing or others may know it."""
    with contextlib.suppress(OSError, ValueError):
        status = path.lstat()
        is_private = stat.S_ISREG(status.st_mode) and status.st_uid == os.geteuid() and not status.st_mode & 0o077
        if is_private and _SECRET.fullmatch(secret := path.read_text(encoding="ascii").strip()):
            return secret
    secret = secrets.token_urlsafe(16)
    create_data_folder(path.parent)
    with contextlib.suppress(OSError):  # a full disk must not stop the start
        path.unlink(missing_ok=True)
        with os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "w", encoding="ascii") as file:
            file.write(f"{secret}\n")
    return secret
