"""The token with which the user who runs `rapid up` signs in, if the settings name no way of signing in."""

import contextlib
import os
import re
import secrets
import stat
from pathlib import Path

TOKEN_FILE = "sign_in_token"  # noqa: S105 - a file name
"""The file in the data folder that keeps the token, so that open pages stay signed in after a restart."""

_TOKEN = re.compile(r"[A-Za-z0-9_-]{22}")


def get_local_token(data: Path) -> str:
    """Return the token of a data folder. A new one replaces it if it is missing, or if another user may know it."""
    path = data / TOKEN_FILE
    with contextlib.suppress(OSError, ValueError):
        status = path.lstat()
        is_private = stat.S_ISREG(status.st_mode) and status.st_uid == os.geteuid() and not status.st_mode & 0o077
        if is_private and _TOKEN.fullmatch(token := path.read_text(encoding="ascii").strip()):
            return token
    token = secrets.token_urlsafe(16)
    with contextlib.suppress(OSError):  # a full disk must not stop the start
        data.mkdir(parents=True, exist_ok=True)
        path.unlink(missing_ok=True)
        with os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "w", encoding="ascii") as file:
            file.write(f"{token}\n")
    return token
