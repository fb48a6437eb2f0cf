"""Name this version's sessions in PostgreSQL, and find those of other versions.

The roles of another version would go on to write their own forms into a migrated store, and nothing would convert them.
"""

import os
import re

import sqlalchemy as sa

from rapid.stores.results.migrations import NEWEST_REVISION

MAX_IDLE_S = 60
"""Idle time after which a session is no role's, because each role probes the store. A pooler keeps such sessions open."""

MAX_GIVEN_NAME_LENGTH = 50
"""PostgreSQL cuts a session's name after 63 characters."""

_OWN_SUFFIX = f"rapid-{NEWEST_REVISION}"
_ANY_SUFFIX = re.compile(r"\brapid-\d{4}$")

# The times of another account's sessions are hidden, so these count however long they have been idle.
_WRITERS = sa.text("""
    SELECT application_name, usename, pid, client_addr FROM pg_stat_activity
    WHERE datname = current_database() AND pid <> pg_backend_pid()
        AND coalesce(backend_type, 'client backend') = 'client backend'
        AND has_table_privilege(usesysid, 'detector_result', 'INSERT')
        AND (state IS DISTINCT FROM 'idle' OR state_change > now() - make_interval(secs => :max_idle_s))
    ORDER BY pid
""")


def name_session(given_name: str | None) -> str:
    """Return libpq's ``application_name``: the name that the URL or the environment gives, and the schema's revision."""
    name = given_name or os.environ.get("PGAPPNAME", "")
    return f"{name[:MAX_GIVEN_NAME_LENGTH]} {_OWN_SUFFIX}".strip()


def list_other_versions(connection: sa.Connection) -> list[str]:
    """Describe the sessions that may be roles of another version."""
    return list_other_roles(connection, with_own_version=False)


def list_other_roles(connection: sa.Connection, *, with_own_version: bool = True) -> list[str]:
    """Describe the other sessions that may be roles.

    Versions up to 0.10.0 do not name their sessions. Other programs, such as ``psql`` and ``pg_dump``, have their own names.
    """
    own_name = str(connection.scalar(sa.select(sa.func.current_setting("application_name"))))
    earlier_names = {"", own_name.removesuffix(_OWN_SUFFIX).strip()}
    return [
        f"process {session.pid} of {session.usename} from {session.client_addr or 'a local or hidden address'}"
        for session in connection.execute(_WRITERS, {"max_idle_s": MAX_IDLE_S})
        if (not (name := session.application_name or "").endswith(_OWN_SUFFIX) or with_own_version)
        and (name[:MAX_GIVEN_NAME_LENGTH] in earlier_names or _ANY_SUFFIX.search(name))
    ]
