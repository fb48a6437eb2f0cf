"""The delivery state of an earlier release is imported, so that nothing is lost or sent twice."""

import json
import shutil
from pathlib import Path

import pytest
import redis

from rapid.job_queue.client import JobQueue
from rapid.job_queue.valkey import EmbeddedValkey
from rapid.stores.results.changes import DeliveryLedger
from rapid.stores.results.store import open_results
from tests.integration.rapid.publish.consdb_server import serve_consdb
from tests.integration.rapid.publish.write_queues import count_due, publishing, serve_metrics, settings_for
from tests.support.waiting import wait_until

DATA = Path(__file__).parent / "data"
MARKS = "rapid:{LSSTCam}:publish_marks"


@pytest.mark.parametrize("commit", sorted(path.name for path in DATA.iterdir()))
def test_the_queues_of_an_earlier_version_are_taken_over(commit, tmp_path):
    folder = shutil.copytree(DATA / commit, tmp_path / "data")
    with EmbeddedValkey(tmp_path) as valkey, serve_consdb() as consdb, serve_metrics() as metrics:
        board = JobQueue(valkey.url, "LSSTCam")
        board.load()
        if (folder / "marks.json").exists():  # Later releases keep the delivery state in the results store.
            with redis.Redis.from_url(valkey.url) as client:
                client.hset(MARKS, mapping=json.loads((folder / "marks.json").read_text()))
        settings = settings_for(folder, valkey.url, consdb, metrics)
        results = open_results(settings.results)
        ledger = DeliveryLedger(results.engine)

        def is_done() -> bool:
            return count_due(ledger) == [0, 0, 0]

        with publishing(settings):
            wait_until(is_done)
        assert {key[2] for key in consdb.rows} == {4, 5}
        assert sorted(metrics.taken["influx"]) == [4, 5]
        assert sorted(metrics.taken["sasquatch"]) == [2, 4, 5], "what it refused is tried again"
        assert not list(folder.glob("sinks/*/waiting"))
        with publishing(settings):
            wait_until(is_done)
        assert len(metrics.taken["influx"]) == 2, "a restart sends nothing again"
        results.close()
        board.close()
