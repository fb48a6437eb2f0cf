"""Site events: everyday mishaps with folders, the clock and Redis that occur during a night."""

import contextlib
import os
import re
import shlex
import signal
import socket
import subprocess
import sys
import threading
from collections.abc import Callable
from pathlib import Path
from urllib.parse import urlsplit

import redis

from rapid.job_queue.valkey import server_binary
from rapid.stores.results.store import open_results
from rapid.system.supervisor import Supervisor
from rapid.system.supervisor_pipe import PIPE_VARIABLE
from replay.playing import processes
from tests.chaos.schedule import EventKind, Fault
from tests.support.ordinary import put_archive, put_with_odd_name
from tests.support.raws import make_raw

FAKETIME_LIBRARY = next(Path("/usr/lib").glob("*/faketime/libfaketime.so.1"), None)
"""The library of Debian's package `faketime`, which sets the clock of a single process."""

CLOCK_STEP_S = 3600
CHANGED_PASSWORD = "changed"
SECOND_HEAD_LOG = "second-head.log"
_ELECTION_LOG_PATTERN = re.compile(r'"token": (\d+), "event": "head leads"')
RETRY_TIMEOUT_S = 20.0

REFUSALS = {
    "sqlite": (
        "CREATE TRIGGER refuse BEFORE INSERT ON detector_result BEGIN DELETE FROM no_such_table; END",
        "DROP TRIGGER refuse",
    ),
    "postgresql": (
        """CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE read_only_sql_transaction; END';
        CREATE TRIGGER refuse BEFORE INSERT ON detector_result EXECUTE FUNCTION refuse()""",
        "DROP FUNCTION refuse CASCADE",
    ),
}
"""The statements that make each kind of database refuse results, and accept them again."""


class ServerClock:
    """The clock of the Redis server, which can be set without changing that of the machine."""

    def __init__(self, folder: Path) -> None:
        self._offset_file = folder / "ahead"
        self._folder = folder

    def wrap_server(self) -> Path:
        """Return a program that runs the server under this clock."""
        self.set_ahead(0)
        variables = {
            "LD_PRELOAD": FAKETIME_LIBRARY,
            "FAKETIME_TIMESTAMP_FILE": self._offset_file,
            "FAKETIME_NO_CACHE": 1,
            "FAKETIME_DONT_FAKE_MONOTONIC": 1,
        }
        assignments = " ".join(f"{name}={shlex.quote(str(value))}" for name, value in variables.items())
        program = self._folder / "valkey-server"
        program.write_text(f'#!/bin/sh\nexec env {assignments} {shlex.quote(str(server_binary()))} "$@"\n')
        program.chmod(0o755)
        return program

    def set_ahead(self, seconds: int) -> None:
        """Set the clock ahead of the machine's by this number of seconds."""
        new = self._offset_file.with_suffix(".new")
        new.write_text(f"{seconds:+d}")
        new.replace(self._offset_file)


class SiteEvents:
    """Starts site events, and ends them after their duration.

    Parameters
    ----------
    raws
        The folder of raws.
    disk
        A lock that is held while that folder is unavailable, so that the camera waits.
    """

    def __init__(self, supervisor: Supervisor, raws: Path, disk: threading.Lock, clock: ServerClock) -> None:
        self.n_unusable = 0
        """The number of unusable files that were delivered."""
        self._supervisor = supervisor
        self._raws = raws
        self._disk = disk
        self._clock = clock
        self._timers: dict[EventKind, threading.Timer] = {}

    def inject(self, event: Fault) -> None:
        """Start an event. One that has a duration ends by itself."""
        kind = EventKind(event.kind)
        if kind in self._timers:
            self._timers.pop(kind).join()  # Events of one kind do not overlap.
        match kind:
            case EventKind.ODD_NAME:
                with self._disk:
                    folder = self._raws / f"share-{self.n_unusable}"
                    folder.mkdir(exist_ok=True)
                    put_with_odd_name(folder, make_raw(1))
                self.n_unusable += 1
            case EventKind.ARCHIVE:
                with self._disk:
                    put_archive(self._raws, f"TS_O_20261120_archive{self.n_unusable}.fits")
                self.n_unusable += 1
            case EventKind.RESTART:
                for name, pid in self._supervisor.processes().items():
                    if name.startswith("head"):
                        processes.signal_group(pid, signal.SIGKILL)
            case _:
                begin = {
                    EventKind.AWAY: self._take_folder_away,
                    EventKind.CLOCK: self._set_clock,
                    EventKind.SECOND_HEAD: self._start_head,
                    EventKind.OUT_OF_MEMORY: self._fill_memory,
                    EventKind.READ_ONLY: self._make_replica,
                    EventKind.WRONG_PASSWORD: self._change_password,
                    EventKind.PRODUCTS_READ_ONLY: self._lock_products,
                    EventKind.RESULTS_READ_ONLY: self._refuse_results,
                }[kind]
                end = begin()
                if end is not None:
                    self._timers[kind] = timer = threading.Timer(event.for_s, end)
                    timer.start()

    def find_shared_fencing_tokens(self) -> set[str]:
        """Return the fencing tokens under which both a head and its duplicate were the leader."""
        first, second = set[str](), set[str]()
        for log in (self._supervisor.data / "logs").glob("*head*.log"):
            (second if log.name == SECOND_HEAD_LOG else first).update(
                _ELECTION_LOG_PATTERN.findall(log.read_text(errors="replace"))
            )
        return first & second

    def finish(self) -> None:
        """Wait until all events have ended."""
        for timer in self._timers.values():
            timer.join()

    def _take_folder_away(self) -> Callable[[], None]:
        elsewhere = self._raws.with_name("raws.away")
        self._disk.acquire()
        self._raws.rename(elsewhere)

        def restore() -> None:
            elsewhere.rename(self._raws)
            self._disk.release()

        return restore

    def _lock_products(self) -> Callable[[], None]:
        folder = Path(self._supervisor.settings.products)
        mode = folder.stat().st_mode
        folder.chmod(0)
        return lambda: folder.chmod(mode)

    def _refuse_results(self) -> Callable[[], None]:
        results = open_results(self._supervisor.settings.results)
        begin, end = REFUSALS[results.engine.dialect.name]
        with results.engine.begin() as connection:
            connection.exec_driver_sql(begin)

        def restore() -> None:
            with contextlib.closing(results), results.engine.begin() as connection:
                connection.exec_driver_sql(end)

        return restore

    def _set_clock(self) -> Callable[[], None] | None:
        if FAKETIME_LIBRARY is None:
            return None
        self._clock.set_ahead(CLOCK_STEP_S)
        return lambda: self._clock.set_ahead(0)

    def _start_head(self) -> Callable[[], None]:
        """Start a second head under the name of a running one, as a copied unit file would."""
        role = next(role for role in self._supervisor._roles if role.name.startswith("head"))
        environment = self._supervisor._environment(role)
        del environment[PIPE_VARIABLE]
        with (self._supervisor.data / "logs" / SECOND_HEAD_LOG).open("a") as log:
            head = subprocess.Popen(
                [sys.executable, "-m", "rapid", "head"],
                env=environment,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )

        def kill() -> None:
            processes.signal_group(head.pid, signal.SIGKILL)
            head.wait()

        return kill

    def _fill_memory(self) -> Callable[[], None]:
        return self._make_redis_refuse(("CONFIG", "SET", "maxmemory", "1"), ("CONFIG", "SET", "maxmemory", "0"))

    def _make_replica(self) -> Callable[[], None]:
        primary = socket.create_server(("127.0.0.1", 0))  # It never answers, so no data is replicated.
        end = self._make_redis_refuse(("REPLICAOF", "127.0.0.1", primary.getsockname()[1]), ("REPLICAOF", "NO", "ONE"))

        def restore() -> None:
            end()
            primary.close()

        return restore

    def _change_password(self) -> Callable[[], None]:
        changed = ("ACL", "SETUSER", "default", "resetpass", f">{CHANGED_PASSWORD}")
        restored = (*changed[:-1], f">{urlsplit(self._supervisor.redis_url).password}")
        return self._make_redis_refuse(changed, restored, ("CLIENT", "KILL", "TYPE", "normal"))

    def _make_redis_refuse(
        self, begin: tuple[object, ...], end: tuple[object, ...], *extra_commands: tuple[object, ...]
    ) -> Callable[[], None]:
        """Send commands that make Redis refuse requests, and return a function that undoes them."""
        self._send(begin, *extra_commands)
        return lambda: self._send(end)

    def _send(self, *commands: tuple[object, ...]) -> None:
        """Send commands to Redis, even if its password has been changed or it has been restarted."""
        never_set, address = threading.Event(), urlsplit(self._supervisor.redis_url)
        for _ in range(int(RETRY_TIMEOUT_S / 0.2)):
            for password in (address.password, CHANGED_PASSWORD):
                with (
                    contextlib.suppress(redis.RedisError),
                    redis.Redis(address.hostname, address.port, password=password, socket_timeout=5.0) as client,
                    client.client() as connection,
                ):
                    for command in commands:
                        connection.execute_command(*command)
                    return
            never_set.wait(0.2)
        raise TimeoutError(f"Redis does not accept {commands[0]}")


def run_without_root_access(action: Callable[[], None]) -> None:
    """Call a function in a thread whose child processes must obey file permissions, even under root."""
    errors: list[BaseException] = []

    def run() -> None:
        try:
            if os.geteuid() == 0:
                drop_file_capabilities()
            action()
        except BaseException as error:  # noqa: BLE001 - raised again below
            errors.append(error)

    thread = threading.Thread(target=run)
    thread.start()
    thread.join()
    if errors:
        raise errors[0]


def drop_file_capabilities() -> None:
    """Drop the capabilities to bypass file permissions for this thread's children (prctl(2), capabilities(7))."""
    import ctypes

    bounding_set_drop, dac_override, dac_read_search = 24, 1, 2
    for capability in (dac_override, dac_read_search):
        ctypes.CDLL(None).prctl(bounding_set_drop, capability, 0, 0, 0)
