"""The real fan-out service (lsst-dm/next_visit_fan_out, 4add312) announces visits, on both of its platforms.

Its ``main.py`` runs unmodified. It reads the script queue's messages from its standard input instead of Kafka.
"""

import asyncio
import json
import os
import re
from datetime import UTC, datetime
from pathlib import Path

import pytest
from fastapi import FastAPI

from rapid.base.http.access import Access, AccessSettings
from rapid.coordination.next_visit import store
from rapid.coordination.next_visit.announcements import VisitAnnouncements
from rapid.coordination.next_visit.stream import VisitStream
from rapid.head.visit_routes import visit_router
from rapid.job_queue.client import AsyncJobQueue
from tests.support.coordination.announcements import GROUP, SUMMIT_MESSAGE, TOKEN
from tests.support.neighbours import needs, serve_app
from tests.support.valkey import serve_valkey
from tests.support.waiting import TIMEOUT_S

pytestmark = needs("FAN_OUT_CHECKOUT", "FAN_OUT_PYTHON")

DETECTORS = tuple(range(189))
WITHOUT_KAFKA = """
import asyncio, functools, json, runpy, sys
from unittest import mock
import aiokafka, kafkit.registry, prometheus_client, redis.asyncio

async def records(_):
    for line in sys.stdin:
        yield mock.Mock(value=line)
    await asyncio.Event().wait()

aiokafka.AIOKafkaConsumer = lambda *_, **__: mock.AsyncMock(__aiter__=records)
kafkit.registry.Deserializer.deserialize = mock.AsyncMock(side_effect=lambda data: {"message": json.loads(data)})
prometheus_client.start_http_server = mock.Mock()  # would listen on all interfaces
# It has no setting for the port, and opens a connection per detector, which new versions of redis-py limit to 100.
redis.asyncio.Redis = functools.partial(redis.asyncio.Redis, port=int(sys.argv[1]), max_connections=1000)
runpy.run_path("main.py")
"""
UNUSED = (
    "KAFKA_CLUSTER", "CONSUMER_GROUP", "OFFSET", "KAFKA_SCHEMA_REGISTRY_URL", "SASL_USERNAME", "SASL_PASSWORD",
    "SASL_MECHANISM", "SECURITY_PROTOCOL",
)  # fmt: skip


def configure(source: Path, folder: Path, *, url: str, platform: str) -> dict[str, str]:
    """Write the service's file of instruments; return its environment."""
    # It insists on lists of detectors for the visits of its own tests.
    visits = re.findall(r"\d{5,}", (source / "main.py").read_text())
    detectors = {f"{name}-TEST-{visit}": {} for name in ("HSC", "LSSTCam", "LSSTCam-imSim") for visit in visits}
    instruments = {
        "knative-urls": {"LSSTCam": url},
        "redis-streams": {"LSSTCam": "instrument:lsstcam"},
        "detectors": detectors | {"LSSTCam": dict.fromkeys(DETECTORS, True)},
    }
    (folder / "instruments.yaml").write_text(json.dumps(instruments))
    return dict.fromkeys(UNUSED, "") | {
        "SUPPORTED_INSTRUMENTS": "LSSTCam", "INSTRUMENT_CONFIG_FILE": str(folder / "instruments.yaml"),
        "NEXT_VISIT_TOPIC": "nextVisit", "MESSAGE_EXPIRATION": "3600", "MAX_FAN_OUT_MESSAGES": "1000",
        "RETRY_KNATIVE_REQUESTS": "false", "PLATFORM": platform, "REDIS_HOST": "127.0.0.1",
    }  # fmt: skip


@pytest.mark.parametrize("platform", ["knative", "keda"])
async def test_the_messages_for_all_detectors_become_one_visit(platform, tmp_path):
    source, now = Path(os.environ["FAN_OUT_CHECKOUT"]) / "src", datetime.now(UTC).timestamp()
    visit = SUMMIT_MESSAGE | dict.fromkeys(("startTime", "private_sndStamp", "private_efdStamp"), now)
    with serve_valkey(tmp_path / "valkey") as valkey:
        async with AsyncJobQueue(valkey.url, "LSSTCam") as job_queue:
            await job_queue.load_lua_functions()
            visits, app, stop = VisitAnnouncements("LSSTCam", job_queue), FastAPI(), asyncio.Event()
            app.include_router(visit_router(visits, Access(AccessSettings(token=TOKEN))))
            async with serve_app(app) as address, asyncio.timeout(TIMEOUT_S), asyncio.TaskGroup() as tasks:
                tasks.create_task(VisitStream(f"{valkey.url}?stream=instrument:lsstcam", visits).run(stop))
                service = await asyncio.create_subprocess_exec(
                    os.environ["FAN_OUT_PYTHON"], "-c", WITHOUT_KAFKA, str(valkey.port), cwd=source,
                    env=configure(source, tmp_path, url=f"http://fan-out:{TOKEN}@{address}/next_visit", platform=platform),
                    stdin=asyncio.subprocess.PIPE,
                )  # fmt: skip
                try:
                    service.stdin.write(json.dumps(visit).encode())
                    service.stdin.close()
                    last = "0-0"
                    while [one.visit.detectors for one in await visits.states()] != [DETECTORS]:
                        for news in await job_queue.execute(store.follow, last, timeout_s=5.0):
                            last = news.entry_id
                finally:
                    stop.set()
                    service.kill()
                    await service.wait()
            (state,) = await visits.states()
    assert (state.visit.group_id, state.visit.pointing_deg) == (GROUP, (134.5, -65.25))
    assert state.visit.physical_filters
    assert "g_6" not in state.visit.physical_filters
