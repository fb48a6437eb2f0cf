"""The limit of open files and connections of a process."""

import contextlib
import resource

N_RESERVED_FILES = 256
"""Number of file descriptors reserved for databases, logs and output files, and so not available to HTTP clients."""


def raise_file_limit() -> int:
    """Raise this process's limit of open files to the system's maximum; return it.

    The usual soft limit of 1,024 only protects programs that call ``select()``, which cannot handle more descriptors.
    """
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if soft != hard:
        with contextlib.suppress(ValueError, OSError):  # macOS allows less than it reports
            resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    soft, _ = resource.getrlimit(resource.RLIMIT_NOFILE)
    return 1 << 20 if soft == resource.RLIM_INFINITY else soft


def max_client_connections() -> int:
    """Return the number of HTTP client connections that may stay open without using the reserved file descriptors."""
    return max(raise_file_limit() - N_RESERVED_FILES, 8)
