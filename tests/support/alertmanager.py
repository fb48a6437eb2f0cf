"""A real Prometheus Alertmanager on loopback, without clustering: Debian's package `prometheus-alertmanager`."""

import contextlib
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from rapid.base.http.http_client import HttpClient
from rapid.job_queue.valkey import free_port
from tests.support.waiting import wait_until


@contextlib.contextmanager
def serve_alertmanager(folder: Path) -> Iterator[str]:
    """Run a server whose only receiver drops everything, and yield its URL. Skips the test if it is not installed."""
    program = shutil.which("prometheus-alertmanager") or shutil.which("alertmanager")
    if program is None:
        pytest.skip("needs Alertmanager: apt-get install prometheus-alertmanager")
    (folder / "alertmanager.yaml").write_text("route: {receiver: nobody}\nreceivers: [{name: nobody}]\n")
    address = f"127.0.0.1:{free_port()}"
    command = [program, f"--config.file={folder}/alertmanager.yaml", f"--storage.path={folder}/alertmanager"]
    command += [f"--web.listen-address={address}", "--cluster.listen-address="]
    with (folder / "alertmanager.log").open("w") as log, subprocess.Popen(command, stderr=log) as server:
        try:

            def is_ready() -> bool:
                assert server.poll() is None, (folder / "alertmanager.log").read_text()
                return HttpClient().request("GET", f"http://{address}/-/ready").is_ok

            wait_until(is_ready, "the start of Alertmanager")
            yield f"http://{address}"
        finally:
            server.kill()
