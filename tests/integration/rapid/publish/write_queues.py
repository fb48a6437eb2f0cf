"""Write the stores of a publish role that was stopped during outages, for a later version to take over.

Run it in a checkout of the commit whose formats are to be kept::

    .venv/bin/python -m tests.integration.rapid.publish.write_queues tests/integration/rapid/publish/data/COMMIT

ConsDB, InfluxDB and Sasquatch have exposures 1 to 3, except that Sasquatch refused exposure 2. Then they become
unavailable, and exposures 4 and 5 wait.
"""

import argparse
import asyncio
import shutil
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from tempfile import TemporaryDirectory

from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import BatchKey, EventKind
from rapid.job_queue.valkey import EmbeddedValkey
from rapid.stores.results.changes import DeliveryLedger
from rapid.stores.results.store import open_results
from rapid.system.publish import run_publish
from rapid.system.settings import RoleSettings, make_settings
from tests.integration.rapid.publish.consdb_server import ConsDBServer, serve_consdb
from tests.support.records import make_result, make_summary
from tests.support.waiting import wait_until

DAY = 20261120


class MockMetricServer:
    """A mock of InfluxDB and Sasquatch, which records what each accepted and can refuse requests."""

    def __init__(self) -> None:
        self.url = ""
        self.is_up = True
        self.refused: set[str] = set()
        self.taken: dict[str, list[int]] = {"influx": [], "sasquatch": []}
        self.lock = threading.Lock()

    def answer(self, path: str, body: str) -> int:
        """Return the status for a call."""
        name = "influx" if path.startswith("/write") else "sasquatch"
        if not self.is_up:
            return 503
        if any(exposure in body for exposure in self.refused) and name == "sasquatch":
            return 422
        with self.lock:
            numbers = (number for number in range(1, 10) if f"{DAY}{number:05d}" in body)
            self.taken[name] += [number for number in numbers if "exposure" in path or "rapid_exposure" in body]
        return 200


@contextmanager
def serve_metrics() -> Iterator[MockMetricServer]:
    """Run the server on a free loopback port."""
    recorded = MockMetricServer()

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
            self.send_response(recorded.answer(self.path, body))
            self.send_header("Content-Length", "2")
            self.end_headers()
            self.wfile.write(b"{}")

        def log_message(self, *_: object) -> None:
            """Log nothing."""

    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    recorded.url = f"http://127.0.0.1:{server.server_port}"
    try:
        yield recorded
    finally:
        server.shutdown()
        server.server_close()


def settings_for(folder: Path, board: str, consdb: ConsDBServer, metrics: MockMetricServer) -> RoleSettings:
    """Return the settings of a publish role with three destinations."""
    return make_settings(
        camera="LSSTCam",
        redis_url=board,
        data=folder,
        metrics_port=0,
        publish_consdb=consdb.url,
        publish_influx={"url": metrics.url, "database": "rapid"},
        publish_sasquatch={"url": metrics.url},
    )


def take(folder: Path, board: JobQueue, seq_num: int, gathered_at: datetime) -> None:
    """Store an exposure's results, as worker and gather do."""
    results = open_results(str(folder / "results.sqlite"))
    results.put_result(make_result(seq_num, metrics={"psf_sigma_px": 1.7, "image_median_electron": 880.0}))
    results.put_summary(make_summary(seq_num, gathered_at=gathered_at))
    results.close()
    board.publish(EventKind.SUMMARY_READY, batch=BatchKey(exposure_id=DAY * 100_000 + seq_num, pipeline="quicklook"))


@contextmanager
def publishing(settings: RoleSettings) -> Iterator[None]:
    """Run the publish role in a thread."""
    stop, loop = asyncio.Event(), asyncio.new_event_loop()
    thread = threading.Thread(target=loop.run_until_complete, args=(run_publish(settings, stop),))
    thread.start()
    try:
        yield
    finally:
        loop.call_soon_threadsafe(stop.set)
        thread.join()
        loop.close()


def count_due(ledger: DeliveryLedger) -> list[int]:
    """Return the number of summaries that each destination lacks."""
    return [ledger.n_due(*place) for place in ledger.list_destinations()]


def write(folder: Path) -> None:
    """Write the folder."""
    hour_ago = datetime.now(UTC) - timedelta(hours=1)
    with TemporaryDirectory() as temporary, EmbeddedValkey(Path(temporary)) as valkey, serve_consdb() as consdb:
        board, results = JobQueue(valkey.url, "LSSTCam"), open_results(str(folder / "results.sqlite"))
        board.load()
        ledger = DeliveryLedger(results.engine)
        with serve_metrics() as metrics, publishing(settings_for(folder, valkey.url, consdb, metrics)):
            wait_until(lambda: count_due(ledger) == [0, 0, 0])
            metrics.refused = {f"{DAY}00002"}
            for seq_num in (1, 2, 3):
                take(folder, board, seq_num, hour_ago)
            wait_until(lambda: count_due(ledger) == [0, 0, 0])
            metrics.is_up, consdb.status = False, 503
            for seq_num in (4, 5):
                take(folder, board, seq_num, datetime.now(UTC))
            wait_until(lambda: count_due(ledger) == [2, 2, 2])
        results.close()
        board.close()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("folder", type=Path, help="made anew")
    wanted = parser.parse_args().folder.absolute()
    shutil.rmtree(wanted, ignore_errors=True)
    wanted.mkdir(parents=True)
    write(wanted)
