"""Read the login of a server again from its file, because a site may rotate a password while the roles run."""

import contextlib
import os
from pathlib import Path

from rapid.base.text.plain_text import strip_credentials
from rapid.redaction import remember_url


def renew_login(url: str, variable: str) -> str:
    """Return the URL in the file that an environment variable names, if it differs from ``url`` only in its login."""
    if path := os.environ.get(variable):
        with contextlib.suppress(OSError, ValueError):  # The file may be in the middle of its replacement.
            current = Path(path).expanduser().read_text(encoding="utf-8-sig").strip()
            if current != url and strip_credentials(current) == strip_credentials(url):
                remember_url(current)
                return current
    return url
