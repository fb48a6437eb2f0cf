"""Commands to the cluster and supervisors in the results store. A command's outcome is recorded only once."""

from datetime import datetime, timedelta

import sqlalchemy as sa

from rapid.stores.results.cluster_commands.models import (
    ClusterCommand,
    CommandKind,
    CommandSpec,
    CommandState,
    SupervisorRecord,
)
from rapid.stores.results.log_schema import cluster_order, supervisor
from rapid.stores.results.sql import SqlStore, match_values, to_naive_utc

COMMAND_TIMEOUT_S = 60.0
"""A command expires after this time, so that it is not carried out unexpectedly when a head or supervisor returns."""

SUPERVISOR_TIMEOUT_S = 45.0
"""A supervisor without a heartbeat for this time (three times its interval) is no longer listed."""


class ClusterCommandStore(SqlStore):
    """Commands and supervisors of all cameras."""

    def add(self, camera: str, spec: CommandSpec, *, author: str, now: datetime) -> ClusterCommand:
        """Add a command, in the state waiting."""
        row = spec.model_dump(mode="json") | {"camera": camera, "author": author[:200], "created_at": now}
        command_id = self._insert(cluster_order, **row, state=CommandState.WAITING.value, outcome="")
        return ClusterCommand(
            **spec.model_dump(), id=command_id, camera=camera, author=author, created_at=now, state=CommandState.WAITING
        )

    def end(self, command_id: int, state: CommandState, outcome: str, *, now: datetime) -> bool:
        """Record the outcome of a command; return False if it had one already."""
        table = cluster_order
        statement = (
            table.update()
            .where(table.c.id == command_id, table.c.state == CommandState.WAITING.value)
            .values(state=state.value, outcome=outcome[:1000], ended_at=to_naive_utc(now))
        )
        return self._change(statement) == 1

    def waiting(self, camera: str, kinds: frozenset[CommandKind], *, target: str | None = None) -> list[ClusterCommand]:
        """Return waiting commands of some kinds, oldest first; optionally only those for one target."""
        columns = cluster_order.c
        conditions = match_values(
            (columns.camera, camera), (columns.state, CommandState.WAITING.value), (columns.target, target)
        )
        statement = sa.select(cluster_order).where(*conditions, columns.kind.in_(sorted(kind.value for kind in kinds)))
        return self._fetch_records(ClusterCommand, statement.order_by(columns.id))

    def recent(self, camera: str, *, limit: int = 50) -> list[ClusterCommand]:
        """Return the newest commands, newest first."""
        columns = cluster_order.c
        statement = sa.select(cluster_order).where(columns.camera == camera).order_by(columns.id.desc()).limit(limit)
        return self._fetch_records(ClusterCommand, statement)

    def expire(self, camera: str, *, now: datetime) -> int:
        """Mark the commands that no process executed in time as expired; return their number."""
        table = cluster_order
        cutoff = to_naive_utc(now - timedelta(seconds=COMMAND_TIMEOUT_S))
        statement = (
            table.update()
            .where(table.c.camera == camera, table.c.state == CommandState.WAITING.value, table.c.created_at < cutoff)
            .values(
                state=CommandState.EXPIRED.value,
                outcome="no process was running to carry it out",
                ended_at=to_naive_utc(now),
            )
        )
        return self._change(statement)

    def put_supervisor(self, camera: str, record: SupervisorRecord) -> None:
        """Record a supervisor's heartbeat."""
        row = record.model_dump() | {"camera": camera, "seen_at": to_naive_utc(record.seen_at)}
        self._upsert(supervisor, [row], ("camera", "name"))

    def drop_supervisor(self, camera: str, name: str) -> None:
        """Remove a supervisor that stops."""
        self._change(supervisor.delete().where(supervisor.c.camera == camera, supervisor.c.name == name))

    def supervisors(self, camera: str, *, now: datetime) -> list[SupervisorRecord]:
        """Return the running supervisors, by name."""
        columns = supervisor.c
        since = to_naive_utc(now - timedelta(seconds=SUPERVISOR_TIMEOUT_S))
        statement = (
            sa.select(supervisor).where(columns.camera == camera, columns.seen_at > since).order_by(columns.name)
        )
        return self._fetch_records(SupervisorRecord, statement)
