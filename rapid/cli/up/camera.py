"""Find the camera for `rapid up FOLDER`, and report which values of its definition were guessed."""

import contextlib
import os
import shlex
import socket
import threading
from collections.abc import Iterator
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from rapid.base.http.http_server import check_port
from rapid.base.text.plain_text import one_line
from rapid.base.text.plurals import pluralize
from rapid.cli.camera.new import InferredCamera, add_missing_rig, find_raws, infer_camera
from rapid.cli.up.guesses import is_unnamed_master, mark_if_provisional, revise_definitions
from rapid.definitions.camera.guesses import find_guesses
from rapid.errors import ConfigurationError, NotFoundError, UnsupportedFormatError
from rapid.outside.arrival.decide import FileKind, classify_file
from rapid.system.running_system import CAMERAS_FOLDER, read_running_settings, write_running_settings

POLL_INTERVAL_S = 1.0
"""Polling interval while the folder has no raw [s]."""

MIN_UNSUPPORTED_FILES = 3
"""Number of images in other formats from which no raw is expected any more. A converter may lag behind by one or two."""


PAGE = b"""<!doctype html>
<html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="dark"><link rel="icon" href="data:,"><title>Waiting for the first image</title>
<body style="font: 1.1rem/1.5 system-ui; max-width: 34rem; margin: 20vh auto; padding: 1rem">
<h1>Waiting for the first image</h1>
<p>Rapid Analysis is watching your folder, which has no raw yet. This page changes by itself when the first one arrives.</p>
<script>setInterval(() => fetch(".").then((answer) => answer.ok && location.reload(), () => {}), 2000);</script>
</body></html>
"""


def find_folder_camera(raws: Path, data: Path) -> str:
    """Return the name or the definition file of the camera whose raws are in a folder; wait for the first raw.

    A new definition is saved in the data folder. Later starts use that file, with the user's edits.

    Raises
    ------
    ConfigurationError
        Raised if the raws cannot be read without an edit of the definition.
    """
    for revision in revise_definitions(raws, data):
        print(revision, flush=True)
    inferred = _wait_for_camera(raws, data)
    if not inferred.is_readable:
        raise ConfigurationError("camera", str(inferred.question))
    if inferred.path is None:
        return inferred.camera.name
    origin = "inferred from the headers and saved as" if inferred.is_new else "as described in"
    print(f"camera    {inferred.camera.name}, {origin} {inferred.path}", flush=True)
    if line := add_missing_rig(inferred.path, inferred.samples):
        print(f"          added: {one_line(line)}", flush=True)
    guessed_keys = dict.fromkeys(
        guess.key for guess in find_guesses(inferred.path.read_text(encoding="utf-8")) if guess.key
    )
    if guessed_keys:
        print(f"          guessed: {', '.join(guessed_keys)}. To correct them, edit that file and restart.", flush=True)
    print(f"files     `rapid status {one_line(shlex.quote(str(raws)))}` says what has become of each", flush=True)
    if inferred.is_new:
        mark_if_provisional(inferred.path, raws, data)
    if inferred.question:
        print(f"question  {inferred.question}", flush=True)
    return str(inferred.path)


def _refuse_unsupported(files: list[Path]) -> None:
    unsupported = [file for file in files if classify_file(file.name) is FileKind.UNSUPPORTED]
    if len(unsupported) >= MIN_UNSUPPORTED_FILES:
        problem = UnsupportedFormatError(unsupported[0].name).message
        raise ConfigurationError("raws", f"the folder has {pluralize(unsupported, 'image')}, but no raw: {problem}")


def _wait_for_camera(raws: Path, data: Path) -> InferredCamera:
    def infer() -> InferredCamera | None:
        with contextlib.suppress(NotFoundError):
            others: list[Path] = []
            files = find_raws([raws], skipped=[data], others=others)
            if not files:
                _refuse_unsupported(others)
            return infer_camera([] if all(map(is_unnamed_master, files)) else files, data / CAMERAS_FOLDER)
        return None

    if inferred := infer():
        return inferred
    is_in_use = read_running_settings(data)  # by another system, whose record must stay
    with contextlib.nullcontext() if is_in_use else write_running_settings(data, {"raws": str(raws)}):
        print(f"rapid: waiting for the first raw in {raws} to infer the camera (or give --camera)", flush=True)
        while (inferred := infer()) is None:
            threading.Event().wait(POLL_INTERVAL_S)
    return inferred


class _Handler(BaseHTTPRequestHandler):
    timeout = 5.0

    def do_GET(self) -> None:
        """Answer with the page. Its status tells scripts, and the page itself, that this is not yet the display."""
        self.send_response(HTTPStatus.SERVICE_UNAVAILABLE)
        self.send_header("Content-Type", "text/html; charset=utf-8")
        self.end_headers()
        self.wfile.write(PAGE)

    def log_message(self, *_arguments: object) -> None:
        """Log nothing, because the terminal is the observer's."""


@contextlib.contextmanager
def serve_while_empty(raws: Path, host: str, port: int) -> Iterator[int]:
    """Serve the page at the display's address if a folder has no raw. Yield the port that the display must use."""
    if any(classify_file(name) is FileKind.RAW for _, _, names in os.walk(raws) for name in names):
        yield port
        return

    class Server(ThreadingHTTPServer):
        address_family = socket.AF_INET6 if ":" in host else socket.AF_INET
        daemon_threads = False  # No thread may remain when the roles are forked.

    check_port("port", host, port)
    with Server((host, port), _Handler) as server:
        thread = threading.Thread(target=server.serve_forever, daemon=True)
        thread.start()
        print(f"page      http://{f'[{host}]' if ':' in host else host}:{server.server_port}/", flush=True)
        try:
            yield server.server_port
        finally:
            server.shutdown()
            thread.join()
