"""Run all roles on one machine as separate processes, with an embedded Valkey.

A role or Valkey server that exits unexpectedly is restarted, with backoff if that happens repeatedly, and so is a role
that stops responding. The job queue keeps its jobs meanwhile. On stop, every role is asked to finish its current work (to *drain*). If the supervisor itself is
killed, the roles notice and drain by themselves (`rapid.system.supervisor_pipe`), and Valkey exits after the last of them.
"""

import contextlib
import json
import os
import shutil
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from pathlib import Path

from pydantic import SecretStr

from rapid.base.runtime.backoff import backoff_delay
from rapid.base.runtime.descendants import kill_descendants, kill_group
from rapid.base.runtime.line_process import has_secrets
from rapid.base.runtime.process_start import is_starting
from rapid.base.runtime.standby import ModuleCommand, Standby, can_fork, fork_standbys, release_standbys, take_standby
from rapid.base.runtime.template import Template
from rapid.config import reveal_secret
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.errors import StoreError
from rapid.job_queue.valkey import EmbeddedValkey
from rapid.system.adapters.selection import has_destinations, list_adapter_roles
from rapid.system.pools import find_dedicated_pools, list_general_pools
from rapid.system.private_data import PASSWORD_FILE, get_local_secret
from rapid.system.running_system import remember_requirements
from rapid.system.settings import RoleSettings
from rapid.system.shared_modules import PAYLOAD_MODULES, ROLE_MODULES, load_shared_modules
from rapid.system.supervisor_pipe import HEARTBEAT, HEARTBEAT_INTERVAL_S, SupervisorPipe

INITIAL_BACKOFF_S = 0.5
MAX_BACKOFF_S = 30.0
STABLE_AFTER_S = 60.0
"""Run time after which a process counts as stable, so that its restart backoff is reset [s]."""

LOOPBACK = "127.0.0.1"
"""Default address of the metrics port on a single machine."""

MAX_DISPLAY_STARTS = 3
"""Number of failed starts after which the supervisor stops waiting for the display, as for a port that is in use."""

POLL_S = 0.5
N_LOG_LINES = 5
"""Number of log lines shown when a role has exited. The end of a traceback has the reason."""

MAX_LOG_BYTES = 50_000_000
"""Size at which a role's log is rotated to ``NAME.log.1``, which replaces the previous one."""
LOG_CHECK_S = 10.0

SHUTDOWN_TIMEOUT_S = 10.0
"""Time to wait at shutdown for a killed process or a monitor thread [s]. Either may never exit if it uses a hung disk."""

BUSY_PATIENCE = 10
"""Factor by which a silent role gets more time while it uses the processor, as when it compiles code."""

VALKEY = "valkey"

ROLES_WITH_A_CHILD = frozenset({"worker", "gather"})
"""Roles that need a child process for the first exposure: for its payloads, and for its plots."""


def rotate_log(log: Path) -> None:
    """Rotate a log that is too large by copying and truncating it. The role writes in append mode, so it need not reopen it."""
    with contextlib.suppress(OSError):
        if log.stat().st_size > MAX_LOG_BYTES:
            shutil.copyfile(log, log.with_name(f"{log.name}.1"))
            os.truncate(log, 0)


@dataclass
class RoleProcess:
    """The process of one role, and its number of recent restarts."""

    name: str
    arguments: list[str]
    module: str = "rapid"
    process: subprocess.Popen[str] | Standby | None = None
    restarts: int = 0
    started: float = 0.0
    first_line: str = ""
    """The first line that it has printed. The display prints its URL."""
    has_printed_line: threading.Event = field(default_factory=threading.Event)
    stdout_reader: threading.Thread | None = None
    """The thread that reads its standard output."""
    is_retired: bool = False
    """Whether the process must not be restarted."""
    is_stop_expected: bool = False
    silent_s: float | None = None
    """Time since its last heartbeat; None before the first."""
    cpu_s: float = 0.0
    log_offsets: tuple[int, int] = (0, 0)  # size of its log [bytes] at its last two starts


class Supervisor:
    """Starts, restarts and stops the roles of one machine.

    Parameters
    ----------
    settings
        Settings of all roles. All files are written below the ``data`` folder.
    n_workers, n_heads, n_gathers
        Number of processes of each role. A second head stands by.
    pool_workers
        Number of dedicated workers, by pool. The general workers do not serve such a pool, unless the number is 0. The
        default is one for each additional pool in this camera's pipelines (`rapid.system.pools`).
    embedded
        Start a Valkey server in the data folder, with the password of the settings or a generated one. If
        false, the setting ``redis_url`` is used.
    with_publisher
        Whether to run `rapid publish` if the settings name a destination.
    publisher_module
        A module to run in place of `rapid publish`, whether the settings name a destination or not.
    backoff_s, max_backoff_s
        Initial and maximum delay before a role that has exited is restarted [s].

    Attributes
    ----------
    on_restart
        Called with the name and exit status of a process that exited unexpectedly. A negative status is the signal
        that killed it.
    max_silence_s
        Time without a heartbeat after which a role is killed, and so replaced; None for no limit. Set it before `start`.
    template
        Forks the roles if this process has no standbys.
    start_process
        Starts the process of a role that is not forked. Tests replace it with a fork server, which is faster.
    """

    start_process: type[subprocess.Popen[str]] = subprocess.Popen
    template: Template | None = None
    max_silence_s: float | None = None

    def __init__(
        self,
        settings: RoleSettings,
        *,
        n_workers: int,
        n_heads: int = 1,
        n_gathers: int = 1,
        pool_workers: Mapping[str, int] | None = None,
        embedded: bool = True,
        with_display: bool = True,
        with_publisher: bool = True,
        publisher_module: str = "",
        backoff_s: float = INITIAL_BACKOFF_S,
        max_backoff_s: float = MAX_BACKOFF_S,
    ) -> None:
        self.settings = settings
        self.data = settings.data.absolute()
        self.on_restart: Callable[[str, int], None] = lambda _name, _status: None
        self._valkey: EmbeddedValkey | None = None
        if embedded:
            password = reveal_secret(settings.valkey_password) or get_local_secret(self.data / PASSWORD_FILE)
            self._valkey = EmbeddedValkey(self.data / VALKEY, password=password)
        self._backoff_s = backoff_s
        self._max_backoff_s = max_backoff_s
        names = [*_make_process_names("head", n_heads), *_make_process_names("gather", n_gathers)]
        if with_display:
            names.append("display")
        if with_publisher and not publisher_module and has_destinations(settings):
            names.append("publish")
        self._adapter_roles = list_adapter_roles(settings) if n_heads else []
        self._roles = [RoleProcess(name, [name.split("-")[0]]) for name in names]
        self._roles += [RoleProcess(name, [name]) for name in self._adapter_roles]
        if publisher_module:
            self._roles.append(RoleProcess("publish", ["publish"], publisher_module))
        dedicated = (
            find_dedicated_pools(default_pipeline_registry(), camera=settings.camera)
            if pool_workers is None
            else dict(pool_workers)
        )
        pools = ",".join(list_general_pools(settings.pools, dedicated))
        self._worker_arguments = ["worker", "--pools", pools]
        self._roles += [RoleProcess(f"worker-{n}", self._worker_arguments) for n in range(n_workers)]
        self._n_workers = n_workers
        self._roles += [
            RoleProcess(f"worker-{pool}-{n}", ["worker", "--pools", pool])
            for pool, n_dedicated in dedicated.items()
            for n in range(n_dedicated)
        ]
        self._monitors: list[threading.Thread] = []
        self._stopping = threading.Event()
        self._start_lock = threading.Lock()
        self._changed = threading.Condition()
        self._restart_delays_s: dict[str, float] = {}
        self._valkey_pid: int | None = None
        self._supervisor_pipe: SupervisorPipe | None = None
        self._guard: subprocess.Popen[bytes] | None = None
        """The process that stops Valkey if the supervisor is killed; see `SupervisorPipe.guard`."""

    @property
    def redis_url(self) -> str:
        """URL of the Redis or Valkey server."""
        return self._valkey.url if self._valkey else self.settings.redis_url

    @property
    def display_url(self) -> str:
        """URL of the display, once it listens; see `wait_for_display`."""
        return self.wait_for_display(self._stopping)

    def wait_for_display(self, stop: threading.Event) -> str:
        """Return the URL of the display once it is listening, or an empty string if ``stop`` is set first.

        There is no timeout, because a first start may take minutes on a busy machine.

        Raises
        ------
        StoreError
            Raised, with the last lines of its log, if it repeatedly exits before it is listening.
        """
        role = next((role for role in self._roles if role.name == "display"), None)
        if role is None:
            raise StoreError("no display is running")
        while not role.has_printed_line.wait(POLL_S):
            if stop.is_set():
                return ""
            if role.restarts >= MAX_DISPLAY_STARTS:
                raise StoreError(f"the display does not start:\n{self.read_log_tail(role.name)}")
        return role.first_line

    def read_log_tail(self, name: str) -> str:
        """Return the last lines of a role's log, and the path of the log."""
        log = self.get_log_path(name)
        role = next((role for role in self._roles if role.name == name), RoleProcess(name, []))
        # If the role is running, it has just been restarted, and the error is in the log of the start before.
        begin = role.log_offsets[role.process is None or role.process.poll() is not None]
        try:
            text = log.read_bytes()
            text = text[begin if begin <= len(text) else 0 :]  # the log may have been rotated
            lines = [line for line in text.decode(errors="replace").splitlines() if line.strip()]
        except OSError:
            lines = []
        last_lines = dict.fromkeys(lines[-N_LOG_LINES:])  # repeated failures repeat their lines
        return "\n".join([*(f"  {line[:500]}" for line in last_lines), f"  (log: {log})"])

    @property
    def role_names(self) -> tuple[str, ...]:
        """Names of its roles' processes, running or not."""
        return tuple(role.name for role in self._roles)

    def processes(self) -> dict[str, int]:
        """Return the process id of every running role, and of the embedded Valkey."""
        running = {
            role.name: role.process.pid
            for role in self._roles
            if role.process is not None and role.process.poll() is None
        }
        return running | ({VALKEY: self._valkey_pid} if self._valkey_pid else {})

    def wait_for_process(self, name: str, *, timeout_s: float, other_than: int | None = None) -> int:
        """Wait until a role runs and return its process id.

        Parameters
        ----------
        other_than
            The pid of a process that has exited, in order to wait for its replacement.

        Raises
        ------
        StoreError
            Raised if it does not run in time.
        """
        with self._changed:
            running_pid = self._changed.wait_for(
                lambda: (pid := self.processes().get(name)) not in {None, other_than} and pid, timeout=timeout_s
            )
        if not running_pid:
            raise StoreError(f"{name} is not running after {timeout_s:.0f} s; see {self.get_log_path(name)}")
        return int(running_pid)

    def wait_for_end(self, name: str, pid: int, *, timeout_s: float) -> None:
        """Wait until a role's process has ended.

        Raises
        ------
        StoreError
            Raised if it has not ended in time.
        """
        with self._changed:
            if not self._changed.wait_for(lambda: self.processes().get(name) != pid, timeout=timeout_s):
                raise StoreError(f"{name} is still running after {timeout_s:.0f} s")

    @property
    def n_workers(self) -> int:
        """Target number of general workers. Dedicated workers are not counted."""
        return self._n_workers

    def scale(self, n_workers: int) -> None:
        """Change the number of general workers. Surplus workers drain, so no job is lost.

        Parameters
        ----------
        n_workers
            At least 1.
        """
        if n_workers < 1:
            raise ValueError("a supervisor runs at least one worker")
        with self._start_lock:
            if self._stopping.is_set():
                return
            by_name = {role.name: role for role in self._roles}
            names = [f"worker-{n}" for n in range(max(n_workers, self._n_workers))]
            retired = [by_name[name] for name in names[n_workers:]]
            for role in retired:
                role.is_retired = True
            self._roles = [role for role in self._roles if not role.is_retired]
            for name in names[self._n_workers : n_workers]:
                role = RoleProcess(name, self._worker_arguments)
                self._roles.append(role)
                self._spawn(role)
                self._start_monitor(lambda role=role: self._monitor_role(role), name)  # type: ignore[misc]  # a default binds it
            self._n_workers = n_workers
        self._terminate(retired)
        self._notify_change()

    def delay_restart(self, name: str, seconds: float) -> None:
        """Delay the next restart of a role, to simulate an outage."""
        self._restart_delays_s[name] = seconds

    def start(self) -> None:
        """Start Valkey and all roles."""
        (self.data / "logs").mkdir(parents=True, exist_ok=True)
        remember_requirements(self.data, self.settings.requirements)
        # A process that has only just started is a good template, unless an adapter has checked the servers of its role.
        if is_starting() and not self._adapter_roles and can_fork():
            load_shared_modules((*ROLE_MODULES, *PAYLOAD_MODULES))
            fork_standbys(len(self._roles))
        self._supervisor_pipe = SupervisorPipe()
        if self._valkey:
            self._start_valkey(self._valkey)
            self._start_monitor(self._monitor_valkey, VALKEY)
        for role in self._roles:
            self._spawn(role)
            self._start_monitor(lambda role=role: self._monitor_role(role), role.name)  # type: ignore[misc]  # a default binds it
        self._start_monitor(self._rotate_logs, "logs")
        self._start_monitor(self._replace_silent_roles, "heartbeats")

    def _start_monitor(self, target: Callable[[], None], name: str) -> None:
        thread = threading.Thread(target=target, name=f"monitor of {name}", daemon=True)
        self._monitors.append(thread)
        thread.start()

    def _environment(self, role: RoleProcess) -> dict[str, str]:
        environment = dict(os.environ)
        secrets = {name: value for name, value in self.settings if isinstance(value, SecretStr)}
        for name, value in self.settings.model_dump(mode="json", exclude={"name", *secrets}).items():
            if value not in (None, "", {}, []):
                environment[f"RAPID_{name.upper()}"] = str(value) if isinstance(value, str) else json.dumps(value)
        for name, secret in secrets.items():
            environment[f"RAPID_{name.upper()}"] = secret.get_secret_value()
        if role is not self._roles[0]:
            environment["RAPID_METRICS_PORT"] = "0"  # only one process can listen there: the head
        environment["RAPID_METRICS_HOST"] = self.settings.metrics_host or LOOPBACK
        environment.update(
            RAPID_REDIS_URL=self.redis_url, RAPID_DATA=str(self.data), RAPID_NAME=role.name, PYTHONUNBUFFERED="1"
        )
        return environment | (self._supervisor_pipe.environment if self._supervisor_pipe else {})

    def _spawn(self, role: RoleProcess) -> None:
        with self.get_log_path(role.name).open("a", encoding="utf-8") as log:
            role.log_offsets = role.log_offsets[1], log.tell()
            environment = self._environment(role)
            pass_fds = self._supervisor_pipe.pass_fds if self._supervisor_pipe else ()
            # In a session of its own, so that Ctrl-C goes only to the supervisor, which stops the roles in order.
            if (standby := take_standby() or (self.template.fork() if self.template else None)) is not None:
                n_children = int(role.arguments[0] in ROLES_WITH_A_CHILD and not has_secrets(os.environ))
                command = ModuleCommand(
                    role.module, role.arguments, environment, has_own_session=True, n_standbys=n_children
                )
                read_end, write_end = os.pipe()
                standby.stdout = os.fdopen(read_end)
                with os.fdopen(write_end, "w"):
                    standby.start(command, {1: write_end, 2: log.fileno()} | {number: number for number in pass_fds})
                role.process = standby
            else:
                role.process = self.start_process(
                    [sys.executable, "-P", "-m", role.module, *role.arguments],
                    env=environment,
                    pass_fds=pass_fds,
                    stdin=subprocess.DEVNULL,
                    stdout=subprocess.PIPE,
                    stderr=log,
                    text=True,
                    start_new_session=True,
                )
        role.started, role.silent_s = time.monotonic(), None
        role.stdout_reader = threading.Thread(target=self._read_stdout, args=(role, role.process), daemon=True)
        role.stdout_reader.start()
        self._notify_change()

    def _notify_change(self) -> None:
        with self._changed:
            self._changed.notify_all()

    @staticmethod
    def _read_stdout(role: RoleProcess, process: "subprocess.Popen[str] | Standby") -> None:
        """Note a role's heartbeats, store the first other line that it prints, and discard the rest."""
        if process.stdout is None:
            return
        with process.stdout:
            for line in process.stdout:
                if line == HEARTBEAT:
                    role.silent_s = 0.0
                elif not role.has_printed_line.is_set():
                    role.first_line = line.strip()
                    role.has_printed_line.set()

    def _rotate_logs(self) -> None:
        """Keep the logs from filling the disk."""
        while not self._stopping.wait(LOG_CHECK_S):
            for name in (*self.role_names, VALKEY):
                rotate_log(self.get_log_path(name))

    def _replace_silent_roles(self) -> None:
        """Kill the roles that have stopped responding. Checks are counted, so that a suspended machine kills none."""
        import psutil

        while self.max_silence_s and not self._stopping.wait(HEARTBEAT_INTERVAL_S):
            for role in self._roles:
                if role.silent_s is None or role.process is None or role.process.poll() is not None:
                    continue
                with contextlib.suppress(psutil.Error):
                    cpu_s = sum(psutil.Process(role.process.pid).cpu_times()[:2])
                    is_busy, role.cpu_s = cpu_s - role.cpu_s > HEARTBEAT_INTERVAL_S / 20, cpu_s
                    role.silent_s += HEARTBEAT_INTERVAL_S / (BUSY_PATIENCE if is_busy else 1)
                if role.silent_s > self.max_silence_s:
                    with contextlib.suppress(OSError), self.get_log_path(role.name).open("a", encoding="utf-8") as log:
                        log.write("It has stopped responding, and is killed.\n")
                    kill_descendants(role.process.pid)
                    kill_group(role.process.pid)

    def _monitor_role(self, role: RoleProcess) -> None:
        """Restart a role whenever it exits unexpectedly."""
        while role.process is not None:
            status = role.process.wait()
            self._notify_change()
            if self._stopping.is_set() or role.is_retired:
                return
            role.restarts = 0 if time.monotonic() - role.started > STABLE_AFTER_S else role.restarts + 1
            if not role.is_stop_expected:
                self.on_restart(role.name, status)
                self._stopping.wait(self._get_restart_delay(role.name, role.restarts))
            role.is_stop_expected = False
            with self._start_lock:
                if self._stopping.is_set() or role.is_retired:
                    return
                self._spawn(role)

    def _get_restart_delay(self, name: str, restarts: int) -> float:
        delay_s = backoff_delay(restarts, self._backoff_s, self._max_backoff_s)
        return max(delay_s, self._restart_delays_s.pop(name, 0.0))

    def _start_valkey(self, valkey: EmbeddedValkey) -> None:
        self._valkey_pid = valkey.start().pid
        if self._guard is not None:
            _kill_guard(self._guard)
        self._guard = self._supervisor_pipe.guard(self._valkey_pid) if self._supervisor_pipe else None
        self._notify_change()

    def _monitor_valkey(self) -> None:
        """Restart Valkey whenever it exits unexpectedly. It restores the job queue from its append-only file."""
        restarts = 0
        while self._valkey is not None:
            started = time.monotonic()
            status = self._valkey.wait()
            self._valkey_pid = None
            self._notify_change()
            if self._stopping.is_set():
                return
            self.on_restart(VALKEY, status)
            restarts = 0 if time.monotonic() - started > STABLE_AFTER_S else restarts + 1
            while not self._stopping.wait(self._get_restart_delay(VALKEY, restarts)):
                with self._start_lock:
                    if self._stopping.is_set():
                        return
                    try:
                        self._start_valkey(self._valkey)
                        break
                    except StoreError:  # e.g. a full disk: its log has the reason, and `on_restart` is called each time
                        restarts += 1
                self.on_restart(VALKEY, 1)

    def restart_roles(self) -> None:
        """Let the roles drain and start again. A display on a random port keeps running, or it would lose its address."""
        roles = [role for role in self._roles if self.settings.port or role.arguments[0] != "display"]
        for role in roles:
            role.is_stop_expected = True
        self._terminate(roles)

    def kill_roles(self) -> None:
        """Kill the roles and their children for good, so that `stop` need not wait for one that hangs."""
        with self._start_lock:
            for role in self._roles:
                role.is_retired = True
        for name, pid in self.processes().items():
            if name != VALKEY:
                kill_descendants(pid)
                kill_group(pid)

    def stop(self) -> None:
        """Ask every role to drain, wait for them to exit, and stop Valkey."""
        with self._start_lock:
            self._stopping.set()
            release_standbys()
        # The head first, so that no new jobs are enqueued; the gather after the workers, so that it gets the last results.
        for kind in ("head", "worker", "display", "gather", "publish", *self._adapter_roles):
            self._terminate([role for role in self._roles if role.arguments[0] == kind])
        if self._valkey:
            self._valkey.stop()
            self._valkey_pid = None
        end_s = time.monotonic() + SHUTDOWN_TIMEOUT_S
        for thread in self._monitors:
            thread.join(max(end_s - time.monotonic(), 0.0))
        if self._guard is not None:
            _kill_guard(self._guard)
        if self._supervisor_pipe is not None:
            self._supervisor_pipe.close()

    def _terminate(self, roles: Iterable[RoleProcess]) -> None:
        running = [role.process for role in roles if role.process is not None and role.process.poll() is None]
        for process in running:
            with contextlib.suppress(ProcessLookupError):
                process.terminate()
                process.send_signal(signal.SIGCONT)  # a suspended process handles SIGTERM only once it is resumed
        deadline = time.monotonic() + self.settings.drain_s + 10.0
        for process in running:
            try:
                process.wait(max(deadline - time.monotonic(), 0.1))
            except subprocess.TimeoutExpired:
                process.kill()
                with contextlib.suppress(subprocess.TimeoutExpired):
                    process.wait(SHUTDOWN_TIMEOUT_S)
        for role in roles:
            if role.stdout_reader is not None:
                role.stdout_reader.join(timeout=5.0)

    def get_log_path(self, name: str) -> Path:
        """Return the log file of a role."""
        if name == VALKEY and self._valkey is not None:
            return self._valkey.log_path
        return self.data / "logs" / f"{name}.log"


def _make_process_names(role: str, n: int) -> list[str]:
    """Return names for a number of processes of a role; a single one has the role's name."""
    return [role] if n == 1 else [f"{role}-{number}" for number in range(n)]


def _kill_guard(guard: "subprocess.Popen[bytes]") -> None:
    guard.kill()
    guard.wait()
