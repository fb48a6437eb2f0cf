"""Control a replay with keys, or from another terminal over a local socket.

A client sends one command line and gets one line of JSON back. The commands are ``pause``, ``resume``, ``seek 120``,
``step 3``, ``speed 10``, ``status`` and ``stop``.
"""

import contextlib
import json
import math
import os
import selectors
import socket
import sys
import threading
from collections.abc import Callable, Iterator
from pathlib import Path

from rapid.base.text.json_text import encode_json
from rapid.errors import ConfigurationError, StoreError
from replay.playing.clock import NightClock

MAX_LINE_BYTES = 200
RESPONSE_TIMEOUT_S = 5.0
KEY_HELP = "space: pause or continue   . : one step   + -: twice or half the speed   < >: 60 s back or forward   q: end"


def run_command(clock: NightClock, line: str) -> None:
    """Carry out a command.

    Raises
    ------
    ConfigurationError
        Raised for an unknown command; the message names the mistake.
    """
    command, _, argument = line.strip().partition(" ")
    commands_without_argument: dict[str, Callable[[], None]] = {
        "pause": clock.pause,
        "resume": clock.resume,
        "stop": clock.stop,
        "status": lambda: None,
    }
    if command in commands_without_argument:
        if argument:
            raise ConfigurationError("command", f"{command} takes nothing; got {argument!r}")
        commands_without_argument[command]()
    elif command == "step":
        clock.step(_parse_int(argument or "1"))
    elif command == "seek":
        clock.seek(_parse_float(argument, "seek 120, a time of the night [s]"))
    elif command == "speed":
        clock.set_rate(math.inf if argument == "max" else _parse_float(argument, "speed 10, or speed max"))
    else:
        raise ConfigurationError(
            "command", f"{command[:20]!r} is none of pause, resume, seek, step, speed, status, stop"
        )


def _parse_float(text: str, example: str) -> float:
    try:
        return float(text)
    except ValueError as error:
        raise ConfigurationError("command", f"{text[:20]!r} is not a number: {example}") from error


def _parse_int(text: str) -> int:
    try:
        return int(text)
    except ValueError as error:
        raise ConfigurationError("command", f"{text[:20]!r} is not a whole number") from error


@contextlib.contextmanager
def _watch(file: socket.socket | int, handle_input: Callable[[], None], *, name: str) -> Iterator[None]:
    """Call a function in a thread whenever a socket or a file descriptor has input, until the context ends."""
    wake_writer, wake_reader = socket.socketpair()

    def listen() -> None:
        with selectors.DefaultSelector() as selector:
            selector.register(file, selectors.EVENT_READ)
            selector.register(wake_reader, selectors.EVENT_READ)
            while not any(key.fileobj is wake_reader for key, _ in selector.select()):
                handle_input()

    thread = threading.Thread(target=listen, name=name, daemon=True)
    with wake_writer, wake_reader:
        thread.start()
        try:
            yield
        finally:
            wake_writer.send(b"x")
            thread.join(RESPONSE_TIMEOUT_S)


class ControlSocket:
    """Listens on a Unix socket while a night is played.

    Parameters
    ----------
    path
        Created at the start and removed at the end; only its owner may use it.
    status
        Returns further fields for the responses, which always have state, position and speed.
    """

    def __init__(self, path: Path, clock: NightClock, status: Callable[[], dict[str, object]]) -> None:
        self._path = path
        self._clock = clock
        self._status = status
        self._server = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        self._watching = _watch(self._server, self._accept, name="replay control")

    def __enter__(self) -> "ControlSocket":
        with contextlib.suppress(FileNotFoundError):
            if self._path.is_socket():
                self._path.unlink()  # left behind by a killed replay
        try:
            self._server.bind(str(self._path))
        except OSError as error:
            raise StoreError(f"{self._path} cannot be listened on: {error}") from error
        self._path.chmod(0o600)
        self._server.listen(4)
        self._watching.__enter__()
        return self

    def __exit__(self, *_: object) -> None:
        self._watching.__exit__(None, None, None)
        self._server.close()
        self._path.unlink(missing_ok=True)

    def _accept(self) -> None:
        client, _ = self._server.accept()
        with client, contextlib.suppress(OSError):
            client.settimeout(RESPONSE_TIMEOUT_S)
            self._respond(client)

    def _respond(self, client: socket.socket) -> None:
        line = client.recv(MAX_LINE_BYTES).decode(errors="replace").split("\n", 1)[0]
        response: dict[str, object] = {}
        try:
            run_command(self._clock, line)
        except ConfigurationError as error:
            response["error"] = error.message
        response |= {
            "state": self._clock.state.value,
            "position_s": round(self._clock.position_s, 3),
            "speed": self._clock.rate if self._clock.rate < float("inf") else None,
            **self._status(),
        }
        client.sendall(encode_json(response) + b"\n")


def send_command(path: Path, line: str) -> dict[str, object]:
    """Send a command to a running replay and return the response.

    Raises
    ------
    StoreError
        Raised if no replay listens on that socket.
    ConfigurationError
        Raised if the command is unknown.
    """
    try:
        with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as client:
            client.settimeout(RESPONSE_TIMEOUT_S)
            client.connect(str(path))
            client.sendall(line.encode() + b"\n")
            data = b""
            while chunk := client.recv(4096):
                data += chunk
        response: dict[str, object] = json.loads(data)
    except (OSError, ValueError) as error:
        raise StoreError(f"no replay is running at {path}: {error}") from error
    if "error" in response:
        raise ConfigurationError("command", str(response["error"]).removeprefix("command: "))
    return response


def handle_key(clock: NightClock, key: str) -> None:
    """Run the command bound to a key. Other keys do nothing."""
    if key == " ":
        (clock.pause if clock.state.value == "running" else clock.resume)()
    elif key in {".", "n"}:
        clock.step()
    elif key == "+":
        clock.set_rate(clock.rate * 2)
    elif key == "-":
        clock.set_rate(clock.rate / 2 if clock.rate < float("inf") else 100.0)
    elif key in {"<", ","}:
        clock.seek(max(clock.position_s - 60.0, 0.0))
    elif key == ">":
        clock.seek(clock.position_s + 60.0)
    elif key == "q":
        clock.stop()


@contextlib.contextmanager
def read_terminal_keys(clock: NightClock) -> Iterator[bool]:
    """Read keys while a block runs; yields whether there is a terminal."""
    if not sys.stdin.isatty():
        yield False
        return
    import termios
    import tty

    fd = sys.stdin.fileno()
    saved_attributes = termios.tcgetattr(fd)

    def read_key() -> None:
        with contextlib.suppress(ConfigurationError):
            handle_key(clock, os.read(fd, 1).decode(errors="replace"))

    try:
        tty.setcbreak(fd)
        with _watch(fd, read_key, name="keys"):
            yield True
    finally:
        termios.tcsetattr(fd, termios.TCSADRAIN, saved_attributes)
