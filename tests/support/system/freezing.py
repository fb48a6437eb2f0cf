"""Freeze a role without stopping the others."""

import contextlib
import os
import signal
import sqlite3
from pathlib import Path

from tests.support.waiting import TIMEOUT_S, wait_until


def freeze_role(pid: int, data: Path) -> None:
    """Stop a role and its children between two writes, or it would keep the only lock of the SQLite file in ``data``."""
    with contextlib.closing(sqlite3.connect(data / "results.sqlite", timeout=TIMEOUT_S)) as writer:
        writer.execute("BEGIN IMMEDIATE")
        os.killpg(pid, signal.SIGSTOP)
        threads = Path(f"/proc/{pid}/task")
        wait_until(lambda: all("\tT (stopped)" in (thread / "status").read_text() for thread in threads.iterdir()))
