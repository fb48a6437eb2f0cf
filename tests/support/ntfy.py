"""A real ntfy server on loopback, in its default configuration, which refuses attachments: conda-forge's package `ntfy`."""

import contextlib
import json
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from rapid.base.http.http_client import HttpClient
from rapid.job_queue.valkey import free_port
from tests.support.waiting import wait_until


@contextlib.contextmanager
def serve_ntfy(folder: Path) -> Iterator[str]:
    """Run a server, and yield its host and port. Skips the test if it is not installed."""
    program = shutil.which("ntfy")
    if program is None:
        pytest.skip("needs ntfy: micromamba install --channel conda-forge ntfy")
    (folder / "ntfy.yaml").write_text("")  # instead of this machine's configuration
    address = f"127.0.0.1:{free_port()}"
    command = [program, "serve", "--config", str(folder / "ntfy.yaml"), "--listen-http", address]
    with (folder / "ntfy.log").open("w") as log, subprocess.Popen(command, stdout=log, stderr=log) as server:
        try:

            def is_ready() -> bool:
                assert server.poll() is None, (folder / "ntfy.log").read_text()
                return HttpClient().request("GET", f"http://{address}/v1/health").is_ok

            wait_until(is_ready, "the start of ntfy")
            yield address
        finally:
            server.kill()


def read_topic(address: str, topic: str) -> list[dict]:
    """Return the messages of a topic, oldest first."""
    return list(map(json.loads, HttpClient().request("GET", f"http://{address}/{topic}/json?poll=1").text.splitlines()))
