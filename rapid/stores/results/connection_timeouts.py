"""Timeouts for connections to PostgreSQL. They are in a module of their own, which needs no database driver."""

from typing import Any

LIBPQ_TIMEOUTS: dict[str, Any] = {
    "connect_timeout": 5,
    "keepalives_idle": 5,
    "keepalives_interval": 2,
    "keepalives_count": 3,
    "tcp_user_timeout": 10_000,
}
"""Parameters of libpq. Without them, a process waits a quarter of an hour for a dead server.

The times are in seconds, except for ``tcp_user_timeout``, which is in milliseconds.
"""
