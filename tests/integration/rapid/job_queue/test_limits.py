"""Scripts that repeat a mistake, a full server, and a server with a password."""

import contextlib
import threading

import psutil
import pytest
import redis

from rapid.client import RapidClient
from rapid.coordination.requests.models import RequestRecord, RequestState
from rapid.coordination.requests.store import RequestQueue
from rapid.job_queue.client import JobQueue
from rapid.job_queue.valkey import EmbeddedValkey


def test_only_the_last_thousand_refused_requests_stay(job_queue, valkey):
    requests = RequestQueue(job_queue.connection, job_queue.instrument)
    for number in range(1, 1051):
        record = RequestRecord(request_id=f"{number}-0", camera="LSSTCam", state=RequestState.REFUSED, created_ms=1)
        requests.put(record, lead_token=1)
    with redis.Redis.from_url(valkey.url) as client:
        assert [len(client.keys(f"{job_queue.prefix}{kind}:*")) for kind in ("request", "request_log", "answer")] == [
            1000
        ] * 3
        assert 0 < client.ttl(f"{job_queue.prefix}request:1050-0") <= 3600


def test_a_script_waits_for_a_full_server_longer_than_for_an_outage(job_queue, valkey):
    script = RapidClient(valkey.url, job_queue.instrument, outage_s=0.1)
    with redis.Redis.from_url(valkey.url) as client, contextlib.closing(script):
        client.config_set("maxmemory", 1)
        freeing = threading.Timer(1.0, client.config_set, ("maxmemory", 0))
        freeing.start()
        try:
            assert script.request(exposures=2026112000001, accept_s=0).record().state is RequestState.POSTED
        finally:
            freeing.join()


def test_an_embedded_server_with_a_password_refuses_other_clients(tmp_path):
    with EmbeddedValkey(tmp_path, password="a #long/p@ss word") as server:
        with JobQueue(server.url, "LSSTCam") as job_queue:
            assert not job_queue.status().workers
        with redis.Redis("127.0.0.1", server.port) as stranger, pytest.raises(redis.AuthenticationError):
            stranger.ping()
        assert "p@ss" not in " ".join(psutil.Process(server.pid).cmdline())
