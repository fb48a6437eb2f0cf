"""Describe the failure of a job, and decide whether a retry can help."""

import errno
import traceback
from typing import Any

from rapid.errors import RapidError, Retry
from rapid.worker.messages import serialise_error

HOST_ERRNOS = frozenset(
    {
        errno.ENOSPC,
        errno.EDQUOT,
        errno.EROFS,
        errno.EIO,
        errno.ESTALE,
        errno.EMFILE,
        errno.ENFILE,
        errno.EACCES,
        errno.EPERM,
    }
)
"""Errors that are not the job's fault: full, read-only or failing disks, and lacking permissions or file descriptors."""


def describe_error(error: BaseException) -> dict[str, Any]:
    """Return an error as a JSON object with its code, message, retry policy and traceback."""
    text = "".join(traceback.format_exception(error))
    if isinstance(error, RapidError):
        return {**serialise_error(error), "traceback": text}
    retry = Retry.LATER if isinstance(error, OSError | MemoryError) else Retry.NEVER
    if isinstance(error, OSError) and error.errno in HOST_ERRNOS:
        retry = Retry.WAIT
    return {
        "code": "payload_crashed",
        "message": f"{type(error).__name__}: {error}",
        "retry": retry.value,
        "traceback": text,
    }
