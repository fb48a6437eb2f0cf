"""Read the login of a server again from its file, because a site may rotate a password while the roles run."""

import contextlib
import os
from pathlib import Path

from rapid.base.text.plain_text import strip_credentials
from rapid.redaction import remember_url


def read_rotated_url(variable: str) -> str:
    """Return the URL in the file that an environment variable names; empty if there is none."""
    with contextlib.suppress(KeyError, OSError, ValueError):  # The file may be in the middle of its replacement.
        return Path(os.environ[variable]).expanduser().read_text(encoding="utf-8-sig").strip()
    return ""


def renew_login(url: str, variable: str) -> str:
    """Return the URL in the file that an environment variable names, if it differs from ``url`` only in its login."""
    current = read_rotated_url(variable)
    if current == url or strip_credentials(current) != strip_credentials(url):
        return url
    remember_url(current)
    return current
