"""The head publishes the situation of its camera, and no reader vouches for a verdict without that record."""

from contextlib import closing
from datetime import timedelta

import httpx
import pytest
import redis

from payloads.verdict.verdict import Verdict
from rapid.client import RapidClient
from rapid.coordination.next_visit.models import NextVisit
from rapid.coordination.next_visit.store import announce
from rapid.coordination.verdicts.reader import SituationAssembler, read_queue_news
from rapid.coordination.verdicts.situation import EXPIRY_S, SITUATION_KEY, put_situation
from rapid.job_queue.client import JobQueue
from tests.support.display.stage import DAY_MS, HEAD, IDLE
from tests.support.display.verdict_on_pages import gather
from tests.support.waiting import TIMEOUT_S, wait_until


@pytest.fixture
def assemble(stage):
    """Return a function that assembles the record of a running system with one Good exposure. Nobody publishes it."""
    with closing(JobQueue(stage.settings.redis_url, stage.camera.name, lease_ms=DAY_MS)) as job_queue:
        job_queue.acquire_leadership(HEAD, ttl_ms=DAY_MS)
        job_queue.claim(IDLE)
    stage.post(1)
    stage.finish(range(9))
    gather(stage, Verdict(judgement="good"))
    assembler = SituationAssembler(stage.results, stage.camera)
    return lambda: assembler.complete(stage.job_queue.connection.run(read_queue_news(stage.job_queue)))


def test_a_verdict_is_current_only_until_the_record_expires(stage, assemble, url):
    def wait_for(currency: str) -> None:
        def read_page() -> str:
            return httpx.get(f"{url}/api/cameras", timeout=TIMEOUT_S).json()[0]["current"]["currency"]

        wait_until(lambda: read_page() == currency, f"a verdict that is {currency}", interval_s=0.2)
        assert client.situation().currency == currency

    key = f"{stage.job_queue.prefix}{SITUATION_KEY}"
    with (
        RapidClient(stage.settings.redis_url, stage.camera.name) as client,
        redis.Redis.from_url(stage.settings.redis_url) as server,
    ):
        wait_for("unknown")
        stage.job_queue.execute(put_situation, assemble())
        assert 0 < server.ttl(key) <= EXPIRY_S
        server.persist(key)
        wait_for("current")
        server.pexpire(key, 1)
        wait_for("unknown")
        assert "no exposure" not in client.situation().note


def test_the_deadlines_of_a_record_allow_for_an_announced_visit(stage, assemble):
    def list_currencies(record) -> list[str]:
        return [record.judge(record.last.at + timedelta(minutes=minutes)).currency for minutes in (1, 8, 30, 300)]

    assert list_currencies(assemble()) == ["current", "late", "late", "quiet"]
    visit = NextVisit(group_id="long", instrument=stage.camera.name, duration=900)
    stage.job_queue.execute(announce, visit, validity_s=3600, now_ms=stage.job_queue.now_ms())
    assert list_currencies(assemble()) == ["current", "current", "late", "quiet"]


def test_a_later_summary_does_not_make_an_old_image_new(stage, assemble):
    first = assemble()
    summary = stage.results.latest_summary(stage.camera.name, first.last.exposure_id)
    later = {"version": 2, "gathered_at": summary.gathered_at + timedelta(hours=1)}
    stage.results.put_summary(summary.model_copy(update=later))
    assert (assemble().last, assemble().arrivals[0].version) == (first.last, 2)
