"""The lease that lets one process at a time settle the nights of a camera, which depend on each other."""

import contextlib
import math
import os
import socket
import time
import uuid
from collections.abc import Iterator
from pathlib import Path

import sqlalchemy as sa

from rapid.errors import LeaseLostError
from rapid.stores.results.due_schema import settling_lease
from rapid.stores.results.sql import SqlStore, insert_for

LEASE_S = 30.0
"""Time without a renewal after which another process takes over."""

_COLUMNS = settling_lease.c
_UNIX_TIME = {"sqlite": "(julianday('now') - 2440587.5) * 86400", "postgresql": "date_part('epoch', clock_timestamp())"}
"""The database's clock, which all hosts share."""


def _name_host() -> str:
    """Return a name that two processes share only if they see each other's process ids."""
    try:
        return f"{socket.gethostname()}/{Path('/proc/self/ns/pid').stat().st_ino}"
    except OSError:
        return uuid.uuid4().hex


def _has_ended(owner: str) -> bool:
    """Return whether the owner of a lease is known to be dead, so that nobody need wait for the lease to expire."""
    host, pid, _ = owner.rsplit(" ", 2)
    if host != _name_host():
        return False
    try:
        os.kill(int(pid), 0)
    except OSError as error:
        return isinstance(error, ProcessLookupError)
    return False


class SettlingLease(SqlStore):
    """One contender for the lease of a camera."""

    def __init__(self, engine: sa.Engine, camera: str) -> None:
        super().__init__(engine)
        self._camera = camera
        self._owner = f"{_name_host()} {os.getpid()} {uuid.uuid4().hex}"
        self._is_own = sa.and_(_COLUMNS.camera == camera, _COLUMNS.owner == self._owner)
        self._now_s: sa.ColumnElement[float] = sa.literal_column(_UNIX_TIME[engine.dialect.name], sa.Double())
        self._renewed_s = -math.inf

    def acquire(self) -> bool:
        """Take the lease unless a living process holds it, and return whether that has succeeded."""
        rows = self._fetch(sa.select(settling_lease, self._now_s.label("now_s")).where(_COLUMNS.camera == self._camera))
        for row in rows:
            is_valid = abs(row.now_s - row.renewed_s) < LEASE_S  # The clock may have been set back.
            if row.owner != self._owner and is_valid and not _has_ended(row.owner):
                return False

        with self._begin("cannot write settling_lease") as connection:
            for row in rows:
                connection.execute(settling_lease.delete().filter_by(owner=row.owner, renewed_s=row.renewed_s))
            claim = insert_for(connection.dialect)(settling_lease).on_conflict_do_nothing()
            connection.execute(claim.values(camera=self._camera, owner=self._owner, renewed_s=self._now_s))
            return connection.execute(sa.select(_COLUMNS.owner).where(self._is_own)).first() is not None

    def keep(self) -> None:
        """Renew the lease if a third of it has passed; raises `LeaseLostError`."""
        if time.monotonic() - self._renewed_s > LEASE_S / 3:
            with self.fenced():
                pass

    @contextlib.contextmanager
    def fenced(self) -> Iterator[sa.Connection]:
        """Open a transaction during which the lease is certain to be held; raises `LeaseLostError`."""
        now_s = time.monotonic()
        renewal = settling_lease.update().where(self._is_own).values(renewed_s=self._now_s)
        with self._begin("cannot settle a night") as connection:
            if not connection.execute(renewal).rowcount:
                raise LeaseLostError(f"another process now settles the nights of {self._camera}")
            yield connection
        self._renewed_s = now_s

    def release(self) -> None:
        """Give the lease up, if it is held."""
        self._change(settling_lease.delete().where(self._is_own))

    def revoke(self) -> None:
        """End the lease whoever holds it. This is for a copy of the database, on which its holder does not work."""
        self._change(settling_lease.delete().filter_by(camera=self._camera))
