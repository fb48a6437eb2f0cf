"""With more viewers than the display has file descriptors, each is either served or gets a clear error."""

import os
import re
import socket
import subprocess
import sys
from contextlib import ExitStack

import pytest

from rapid.base.http.http_server import ACCEPT_BATCH_SIZE
from rapid.base.runtime.open_files import N_RESERVED_FILES, raise_file_limit
from rapid.job_queue.valkey import EmbeddedValkey
from tests.support.crowd import play_crowd
from tests.support.waiting import TIMEOUT_S

VIEWERS = 1100
DEFAULT_FILE_LIMIT = 1024
"""The soft limit of most systems."""

REQUEST = b"GET /api/events HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n\r\n"


@pytest.fixture(scope="module")
def valkey(tmp_path_factory):
    with EmbeddedValkey(tmp_path_factory.mktemp("valkey")) as server:
        yield server


def count_served(port: int, n_viewers: int) -> int:
    """Open the given number of streams at once, keep them open, and return how many are served.

    On a busy machine some time out. Rejected clients therefore retry, as pages do, until no more are served.
    """
    n_served = 0
    with ExitStack() as opened:
        while n_served < n_viewers:
            address = ("127.0.0.1", port)
            viewers = []
            for _ in range(n_viewers - n_served):
                viewers.append(viewer := opened.enter_context(socket.create_connection(address, timeout=TIMEOUT_S)))
                viewer.sendall(REQUEST)
            statuses = {viewer: viewer.recv(64).decode().split(" ")[1] for viewer in viewers}
            assert set(statuses.values()) <= {"200", "503"}
            refused = [viewer for viewer, status in statuses.items() if status == "503"]
            if len(refused) == len(viewers):
                break
            n_served += len(viewers) - len(refused)
            for viewer in refused:
                viewer.close()
    return n_served


@pytest.mark.slow("1100 viewers connect, one after the other")
@pytest.mark.parametrize(
    ("hard", "n_served"),
    [
        pytest.param(4096, VIEWERS, id="the system allows more: all are served"),
        pytest.param(
            DEFAULT_FILE_LIMIT,
            DEFAULT_FILE_LIMIT - N_RESERVED_FILES,
            id="the system allows no more: the others are refused",
        ),
    ],
)
def test_every_viewer_gets_a_response_and_the_log_stays_small(valkey, tmp_path, hard, n_served):
    if raise_file_limit() < max(hard, VIEWERS + 100):
        pytest.skip(f"this process may open fewer than {max(hard, VIEWERS + 100)} files")
    fields = {"CAMERA": "LSSTComCam", "REDIS_URL": valkey.url, "DATA": tmp_path / "data", "PORT": 0}
    log = tmp_path / "display.log"
    with log.open("w") as errors:
        display = subprocess.Popen(
            [
                "/bin/sh",
                "-c",
                f'ulimit -Sn {DEFAULT_FILE_LIMIT}; ulimit -Hn {hard}; exec "$0" -m rapid display',
                sys.executable,
            ],
            env=os.environ | {f"RAPID_{name}": str(value) for name, value in fields.items()},
            stdout=subprocess.PIPE,
            stderr=errors,
            text=True,
        )
    try:
        actual = re.search(r":(\d+)", display.stdout.readline())
        assert actual, log.read_text()[-2000:]
        assert n_served <= count_served(int(actual[1]), VIEWERS) <= n_served + 4 * ACCEPT_BATCH_SIZE
        assert log.stat().st_size < 20_000, log.read_text()[-2000:]
    finally:
        display.terminate()
        display.wait(TIMEOUT_S)
        display.stdout.close()


@pytest.mark.slow("Redis is down for six seconds")
@pytest.mark.timeout(600)
def test_anonymous_load_does_not_block_an_observer_during_a_redis_restart(tmp_path):
    crowd = play_crowd(tmp_path, n_pages=150, n_scripts=150, n_exposures=50)
    assert set(crowd.statuses["observer"]) == {200, 202}
    assert crowd.answers == {"cancelled": 150}
