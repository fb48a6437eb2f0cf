"""Run work in a child process with a line-based request/reply protocol, so that it cannot block or crash its parent.

`LineProcess` sends the requests, and `serve_lines` is the child's loop. Requests go to the child's standard input.
Replies come through a separate pipe, because libraries and science code may print anything. A reply always matches its
request: a child is killed if it does not reply in time or if its request is cancelled. No child outlives its parent.
"""

import asyncio
import contextlib
import os
import select
import signal
import sys
import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager

from rapid.base.runtime.descendants import adopt_descendants, kill_descendants, kill_group
from rapid.base.runtime.low_priority_timeout import wait_allowing_for_load
from rapid.base.runtime.offline import keep_astropy_offline
from rapid.base.runtime.process_start import SINGLE_THREAD_ENV, end_startup
from rapid.base.runtime.reply_timeout import reply_timeout
from rapid.base.runtime.stack_dumps import dump_stacks_on_signal
from rapid.base.runtime.standby import ModuleCommand, Standby, take_standby
from rapid.errors import RapidError, Retry

SECRET_VARIABLES = (
    "RAPID_TOKEN",
    "RAPID_VALKEY_PASSWORD",
    "RAPID_INGEST_SECRET",
    "RAPID_PUBLISH_CONSDB_TOKEN",
    "RAPID_NOTIFY",
)
"""Variables that are withheld from children, with their ``_FILE`` forms, because children run third-party science code."""

KEEP_ALIVE_LINE = b"\n"
"""An empty line by which the child restarts the timeout, for example while numba compiles a function."""

NOTE_PREFIX = "#"
"""The start of a line by which the child says what it is doing. It restarts the timeout too."""

KEEP_ALIVE_INTERVAL_S = 1.0
MAX_DELAY_S = 1800.0
"""Time after which a single delay counts towards the timeout after all, because it will probably never end."""

DelayWatcher = Callable[[Callable[[object], None]], AbstractContextManager[None]]
"""A function that takes a callback and returns a context manager. Within it, the callback is called whenever work is
delayed by something that must not count towards the timeout, and with None when that has ended."""

MEMORY_ADVICE = "run fewer workers, or give them more memory"

MAX_LINE_BYTES = 1 << 26
"""Maximum length of a reply, 64 MiB, which is far more than any document needs. Pixels are passed in files."""


class ChildProcessFailedError(RapidError):
    """A child process died or exceeded its timeout. It was killed, and the next request starts a new one."""

    code = "no_answer"
    retry = Retry.LATER


def _explain_status(status: int) -> str:
    if status == -signal.SIGKILL:
        return f"the process was killed (status {status}), probably for lack of memory; {MEMORY_ADVICE}"
    return f"the process ended with status {status}"


def has_secrets(environment: Mapping[str, str]) -> bool:
    """Return whether an environment has secrets that children must not get. A forked child could read them in /proc."""
    return any(name.upper().startswith(SECRET_VARIABLES) for name in environment)


class _ForkedChild:
    """A standby with the part of the interface of `asyncio.subprocess.Process` that `LineProcess` uses."""

    def __init__(self, standby: Standby) -> None:
        self._standby = standby
        self.pid, self.kill = standby.pid, standby.kill

    @property
    def returncode(self) -> int | None:
        return self._standby.poll()

    async def wait(self) -> int:
        loop, has_ended = asyncio.get_running_loop(), asyncio.Event()
        descriptor = self._standby.open_end_descriptor()
        loop.add_reader(descriptor, has_ended.set)
        try:
            await has_ended.wait()
        finally:
            loop.remove_reader(descriptor)
            os.close(descriptor)
        return self._standby.wait()


class LineProcess:
    """A child process that is started by the first request and handles one request at a time.

    It is a standby (`rapid.base.runtime.standby`) if there is one, and otherwise a new interpreter.

    Parameters
    ----------
    module
        Module for ``python -m``, which calls `serve_lines`.
    timeout_s
        Timeout of a request [s]; None if the caller enforces its own. It restarts after each keep-alive line.
    default_env
        Environment variables for the process, unless they are already set.
    has_low_priority
        Whether the process yields to others. Its timeout then allows for the time that it waits for a core.
    """

    start_process = staticmethod(asyncio.create_subprocess_exec)
    """Starts the process. Tests replace it with a faster way to run the same command."""

    def __init__(
        self,
        module: str,
        *,
        timeout_s: float | None,
        default_env: Mapping[str, str] | None = None,
        has_low_priority: bool = False,
    ) -> None:
        self.timeout_s = timeout_s
        self.last_note = ""
        """What the child last said that it was doing for the last request."""
        self._has_low_priority = has_low_priority
        self._module = module
        self._default_env = default_env or {}
        self._process: asyncio.subprocess.Process | _ForkedChild | None = None
        self._is_in_request = False
        self._replies: asyncio.StreamReader
        self._reply_pipe: asyncio.ReadTransport | None = None
        self._request_pipe: asyncio.WriteTransport | None = None

    @property
    def pid(self) -> int | None:
        """The process id; None unless the process is running and can reply."""
        process = self._process
        return process.pid if process and self._reply_pipe and process.returncode is None else None

    async def request(self, line: str) -> bytes:
        """Send a request line and return the reply line.

        Raises
        ------
        ChildProcessFailedError
            Raised if there is no reply in time, or if the process has ended.
        """
        try:
            process = self._process if self._process and self.pid else await self._start()
            assert self._request_pipe is not None  # noqa: S101 - a running process has one
            self._is_in_request = True
            self._request_pipe.write(line.encode() + b"\n")
            reply = await self._read_reply(process.pid)
            if reply.endswith(b"\n"):
                self._is_in_request = False
                return reply
            async with asyncio.timeout(self.timeout_s):
                status = await process.wait()
            failure = ChildProcessFailedError(_explain_status(status), status=status)
        except TimeoutError:
            failure = ChildProcessFailedError(f"it took longer than {self.timeout_s:g} s")
        except (OSError, ValueError) as error:  # the process cannot start, or a line exceeds the limit
            await self.end()
            raise ChildProcessFailedError(f"{type(error).__name__}: {error}") from error
        except asyncio.CancelledError:
            self._kill()  # otherwise its reply would be read as the reply to the next request
            raise
        await self.end()
        raise failure

    async def _read_reply(self, pid: int) -> bytes:
        self.last_note = ""
        while True:
            line = await self._read_line(pid)
            if line.startswith(NOTE_PREFIX.encode()):
                self.last_note = line.decode().removeprefix(NOTE_PREFIX).rstrip()
            elif line != KEEP_ALIVE_LINE:
                return line

    async def _read_line(self, pid: int) -> bytes:
        if self.timeout_s is None:
            return await self._replies.readline()
        if self._has_low_priority:
            return await wait_allowing_for_load(self._replies.readline, pid=pid, timeout_s=self.timeout_s)
        async with reply_timeout(self.timeout_s):
            return await self._replies.readline()

    async def end(self) -> None:
        """Kill the process and whatever it has started, and wait for its end."""
        self._kill()
        process, self._process = self._process, None
        if process is not None:
            await process.wait()

    def _kill(self) -> None:
        if self._process is not None and self._process.returncode is None:
            kill_descendants(self._process.pid)
            with contextlib.suppress(ProcessLookupError):
                self._process.kill()
        if self._process is not None and self._is_in_request:  # Long after its end, its id may be another process's.
            kill_group(self._process.pid)
        self._is_in_request = False
        reply_pipe, self._reply_pipe = self._reply_pipe, None
        if reply_pipe is not None:
            reply_pipe.close()
        request_pipe, self._request_pipe = self._request_pipe, None
        if request_pipe is not None and not request_pipe.is_closing():
            request_pipe.abort()

    async def _start(self) -> asyncio.subprocess.Process | _ForkedChild:
        await self.end()
        inherited_env = {
            name: value for name, value in os.environ.items() if not name.upper().startswith(SECRET_VARIABLES)
        }
        self._replies = asyncio.StreamReader(limit=MAX_LINE_BYTES)
        env, loop = {**self._default_env, **inherited_env, **SINGLE_THREAD_ENV}, asyncio.get_running_loop()
        with contextlib.ExitStack() as childs_ends:
            our_end, reply_end = os.pipe()
            childs_ends.callback(os.close, reply_end)
            self._reply_pipe, _ = await loop.connect_read_pipe(
                lambda: asyncio.StreamReaderProtocol(self._replies), os.fdopen(our_end, "rb")
            )
            request_end, our_end = os.pipe()
            childs_ends.callback(os.close, request_end)
            self._request_pipe, _ = await loop.connect_write_pipe(asyncio.Protocol, os.fdopen(our_end, "wb"))
            if (standby := take_standby()) is not None:
                standby.start(
                    ModuleCommand(self._module, [str(reply_end)], env), {0: request_end, 2: 2, reply_end: reply_end}
                )
                self._process = _ForkedChild(standby)
            else:
                command = (sys.executable, "-P", "-m", self._module, str(reply_end))
                self._process = await self.start_process(*command, stdin=request_end, pass_fds=(reply_end,), env=env)
        return self._process


async def request_once(module: str, line: str, *, timeout_s: float) -> bytes:
    """Run one request in a new process, which frees its memory afterwards. Raises like `LineProcess.request`."""
    process = LineProcess(module, timeout_s=timeout_s)
    try:
        return await process.request(line)
    finally:
        await process.end()


class _KeepAlive:
    """The callback of a `DelayWatcher`. It sends keep-alive lines until a delay ends, which may take minutes on a slow machine."""

    def __init__(self, send: Callable[[str], None]) -> None:
        self._send = send
        self._has_ended = threading.Event()

    def __call__(self, delay: object) -> None:
        self._has_ended.set()
        self._send("")
        if delay is not None:
            self._has_ended = threading.Event()
            threading.Thread(target=self._repeat, args=(self._has_ended,), name="keep-alive", daemon=True).start()

    def _repeat(self, has_ended: threading.Event) -> None:
        with contextlib.suppress(OSError, ValueError):  # the pipe is closed
            for _ in range(round(MAX_DELAY_S / KEEP_ALIVE_INTERVAL_S)):
                if has_ended.wait(KEEP_ALIVE_INTERVAL_S):
                    return
                self._send("")


@contextlib.contextmanager
def open_reply_pipe(delays: DelayWatcher | None = None) -> Iterator[Callable[[str], None]]:
    """In the child process, yield the function that sends a reply. For ``delays``, see `serve_lines`."""

    def send(line: str) -> None:
        with write_lock:
            replies.write(line + "\n")
            replies.flush()

    def end_with_parent() -> None:
        poller = select.poll()
        poller.register(reply_pipe, select.POLLERR)
        poller.poll()
        kill_descendants(os.getpid())
        os._exit(0)

    reply_pipe, write_lock = int(sys.argv[1]), threading.Lock()
    os.set_inheritable(reply_pipe, False)  # so that the parent sees EOF when this process dies
    os.dup2(2, 1)  # printed output goes to the log
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # The parent ends this process.
    adopt_descendants()
    dump_stacks_on_signal()
    threading.Thread(target=end_with_parent, name="parent", daemon=True).start()
    with (
        contextlib.suppress(BrokenPipeError),
        os.fdopen(reply_pipe, "w", encoding="utf-8", closefd=False) as replies,
        delays(_KeepAlive(send)) if delays is not None else contextlib.nullcontext(),
    ):
        yield send


def serve_lines(handle: Callable[[str], str], *, niceness: int, delays: DelayWatcher | None = None) -> None:
    """In the child process, reply to every line of standard input until the parent has ended.

    Parameters
    ----------
    handle
        Returns the reply to a line. If it raises, the process ends with a traceback in the log.
    niceness
        Added to the niceness of the process, so that background work does not delay exposures.
    delays
        Reports delays that do not count towards the time limit, e.g. `payloads.kernel.watch_compilations`.
    """
    os.nice(niceness)
    keep_astropy_offline()
    end_startup()
    with open_reply_pipe(delays) as send:
        for line in sys.stdin:
            send(handle(line))
