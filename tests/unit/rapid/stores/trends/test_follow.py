"""Trends are searched when calibrations arrive, once for all new ones, and not after the role stops."""

import asyncio
import threading

import pytest

from rapid.errors import StoreError
from rapid.stores.results.store import open_results
from rapid.stores.trends.follow import TrendFollower
from rapid.stores.trends.search import TrendSearch
from tests.support.records import make_result, make_summary
from tests.support.waiting import TIMEOUT_S


class FakeSearch:
    """A stand-in for the search that counts its calls, and can block or fail."""

    def __init__(self, monkeypatch):
        self.loop = asyncio.get_running_loop()
        self.begun = asyncio.Queue()
        self.may_go = threading.Event()
        self.may_go.set()
        self.errors = []
        search = TrendSearch.run

        def run(watch, camera, **fields):
            self.loop.call_soon_threadsafe(self.begun.put_nowait, camera)
            assert self.may_go.wait(TIMEOUT_S)
            if self.errors:
                raise self.errors.pop()
            return search(watch, camera, **fields)

        monkeypatch.setattr(TrendSearch, "run", run)

    async def one(self):
        return await asyncio.wait_for(self.begun.get(), TIMEOUT_S)


@pytest.fixture
def results(tmp_path):
    store = open_results(str(tmp_path / "results.sqlite"))
    yield store
    store.close()


@pytest.fixture
async def follow(results):
    stop, tasks = asyncio.Event(), []

    def start(interval_s):
        follower = TrendFollower(results.engine, "LSSTCam", interval_s=interval_s)
        tasks.append(asyncio.create_task(follower.run(stop)))
        return follower

    yield start
    stop.set()
    await asyncio.wait_for(asyncio.gather(*tasks), TIMEOUT_S)


def make_bias_summary():
    return make_summary(pipeline="bias", image_type="bias")


async def test_results_stored_while_stopped_are_searched_at_startup(results, follow, monkeypatch):
    results.put_result(make_result(pipeline="bias", image_type="bias"))
    searches = FakeSearch(monkeypatch)
    follow(0.01)
    assert await searches.one() == "LSSTCam"


async def test_a_calibration_triggers_a_search_and_a_sky_image_does_not(results, follow, monkeypatch):
    searches = FakeSearch(monkeypatch)
    follower = follow(1000.0)
    await asyncio.create_task(asyncio.to_thread(lambda: None))  # its own task has begun before this one
    follower(make_summary(), results, None)
    follower(make_bias_summary(), results, None)
    await searches.one()
    assert searches.begun.empty()


async def test_results_during_a_search_trigger_one_more_search(results, follow, monkeypatch):
    searches = FakeSearch(monkeypatch)
    searches.may_go.clear()
    follower = follow(0.01)
    await searches.one()
    for _ in range(20):
        follower(make_bias_summary(), results, None)
    searches.may_go.set()
    await searches.one()
    assert searches.begun.empty()


async def test_a_failed_search_does_not_stop_later_ones(results, follow, monkeypatch):
    searches = FakeSearch(monkeypatch)
    searches.errors = [StoreError("away"), ValueError("odd")]
    follower = follow(0.01)
    for _ in range(3):
        await searches.one()
        follower(make_bias_summary(), results, None)
