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

SERVER_KEEPALIVES = (
    "SET LOCAL tcp_keepalives_idle = 4; SET LOCAL tcp_keepalives_interval = 2; SET LOCAL tcp_keepalives_count = 3; "
    "SET LOCAL tcp_user_timeout = 10000"
)
"""Statements with which the server ends the transaction of a lost machine after ten seconds, and so frees its locks."""
