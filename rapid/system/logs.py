"""Configure structured logging: a constant message with details as fields, written as JSON or as text."""

import contextlib
import io
import logging
import sys
import threading
from collections import deque
from typing import TextIO

import structlog

from rapid.redaction import hide_known_secrets

WRITE_TIMEOUT_S = 1.0
"""Time for which a log call waits for its line to be written [s]. After a timeout, calls do not wait until writing resumes."""

MAX_QUEUED_LINES = 1000
"""Maximum number of lines queued for a hung disk or a full pipe. The oldest are dropped."""


class _NonBlockingStream(io.StringIO):
    """A stream that writes in a thread and ignores errors, so that a full or hung disk does not stop the role."""

    def __init__(self, stream: TextIO) -> None:
        super().__init__()
        self._stream = stream
        self._line_fragments: list[str] = []
        self._queued: deque[str] = deque(maxlen=MAX_QUEUED_LINES)
        self._changed = threading.Condition()
        self._is_idle = True
        self._is_stuck = False
        self._writer: threading.Thread | None = None

    def write(self, text: str) -> int:
        with self._changed:
            self._line_fragments.append(text)
        return len(text)

    def flush(self) -> None:
        # Normally wait for the write, so that the last line of a killed role is in its log.
        with self._changed:
            if not self._line_fragments:
                return
            self._queued.append(hide_known_secrets("".join(self._line_fragments)))
            self._line_fragments.clear()
            self._is_idle = False
            if self._writer is None or not self._writer.is_alive():  # threads do not survive a fork
                self._writer = threading.Thread(target=self._write_queued, name="log", daemon=True)
                self._writer.start()
            self._changed.notify_all()
            self._is_stuck = self._is_stuck or not self._changed.wait_for(lambda: self._is_idle, WRITE_TIMEOUT_S)

    def _write_queued(self) -> None:
        while True:
            with self._changed:
                if not self._queued:
                    self._is_idle, self._is_stuck = True, False
                    self._changed.notify_all()
                    self._changed.wait_for(lambda: self._queued)
                text = "".join(self._queued)
                self._queued.clear()
            with contextlib.suppress(OSError, ValueError):
                self._stream.write(text)
                self._stream.flush()


def _write_traceback(stream: TextIO, exc_info: structlog.typing.ExcInfo) -> None:
    """Write a traceback with its source lines, but without local variables, which may hold secrets."""
    from rich.console import Console  # imported late: this takes a tenth of a second
    from rich.traceback import Traceback

    stream.write("\n")
    Console(file=stream, color_system=None).print(Traceback.from_exception(*exc_info, show_locals=False))


def configure_logs(*, format_: str = "json", level: str = "INFO") -> None:
    """Send logs to standard error, without the secrets of the settings.

    Parameters
    ----------
    format_
        ``json`` or ``text``.
    level
        Minimum severity that is logged.
    """
    renderer: structlog.typing.Processor = structlog.processors.JSONRenderer()
    if format_ != "json":
        renderer = structlog.dev.ConsoleRenderer(colors=False, exception_formatter=_write_traceback)
    processors: list[structlog.typing.Processor] = [
        structlog.contextvars.merge_contextvars,
        structlog.processors.add_log_level,
        structlog.processors.TimeStamper(fmt="iso", utc=True),
    ]
    if format_ == "json":
        processors.append(structlog.processors.format_exc_info)
    stream = _NonBlockingStream(sys.stderr)
    structlog.configure(
        processors=[*processors, renderer],
        wrapper_class=structlog.make_filtering_bound_logger(logging.getLevelNamesMapping()[level]),
        logger_factory=structlog.PrintLoggerFactory(stream),
    )
    logging.basicConfig(level=logging.WARNING, stream=stream)
    # The warnings of urllib3 quote whole URLs and responses. Every failed request is reported by its caller.
    logging.getLogger("urllib3").setLevel(logging.ERROR)
