"""Just after an outage of Redis, the waits that processes report raise no further alert."""

from dataclasses import replace
from datetime import UTC, datetime

import pytest
import redis

from rapid.alerts.rules import SystemValue
from rapid.base.runtime.progress import Stage
from rapid.coordination.health.findings import FindingKind, HealthFinding
from rapid.coordination.health.reader import HealthReader
from rapid.coordination.health.system_values import measure_findings
from rapid.job_queue.client import JobQueue
from tests.support.valkey import serve_valkey


@pytest.fixture
def redis_url(tmp_path):
    with serve_valkey(tmp_path) as server, JobQueue(server.url, "LATISS") as job_queue:
        job_queue.load_lua_functions()
        yield server.url


@pytest.mark.parametrize(
    ("kind", "name"),
    [(FindingKind.SHARED_STORE, SystemValue.N_SYSTEM_FAULTS), (FindingKind.STOPPED, SystemValue.N_STOPPED_STAGES)],
)
async def test_a_wait_from_an_outage_neither_raises_nor_ends_an_alert(redis_url, kind, name):
    reader = HealthReader(redis_url, "LATISS")
    wait = HealthFinding(kind, Stage.ENQUEUING, "redis", "It waits.", "Look.", waited_s=70.0)

    def measure(health, *findings):
        readings = measure_findings(replace(health, findings=findings), datetime.now(UTC))
        return readings[name][""].value if name in readings else None

    with redis.Redis.from_url(redis_url) as client:
        before = await reader.read()
        client.config_set("min-replicas-to-write", 1)
        try:
            during = await reader.read()
        finally:
            client.config_set("min-replicas-to-write", 0)
        after = await reader.read()
    await reader.close()

    assert [bool(health.redis_error) for health in (before, during, after)] == [False, True, False]
    assert [measure(health, wait) for health in (before, during, after)] == [1, 1, None]
    assert measure(after) == 0
