"""Describe the failure of a job, and decide whether a retry can help."""

import errno
import traceback
from typing import Any

from rapid.base.runtime.line_process import MEMORY_ADVICE
from rapid.base.runtime.scratch import describe_full_folder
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
    retry = Retry.LATER if isinstance(error, OSError | MemoryError) else Retry.NEVER  # for the last worker that tries
    if isinstance(error, OSError) and error.errno in HOST_ERRNOS:
        retry = Retry.WAIT
    return {
        "code": "payload_crashed",
        "message": _explain(error),
        "retry": retry.value,
        "traceback": text,
    }


def _explain(error: BaseException) -> str:
    if isinstance(error, OSError) and error.errno in {errno.ENOSPC, errno.EDQUOT}:
        return describe_full_folder(error)
    if isinstance(error, MemoryError):
        return f"there is not enough memory; {MEMORY_ADVICE} (MemoryError: {error})"
    return f"{type(error).__name__}: {error}"
