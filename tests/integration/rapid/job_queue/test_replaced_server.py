"""The address of Redis leads to a new server, while open connections stay with the old one."""

import asyncio
import contextlib
import gc

import pytest
import redis

from rapid.base.runtime.tasks import background_tasks
from rapid.definitions.camera.store import load_camera
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.head.role import Head
from rapid.job_queue import address_watch
from rapid.job_queue.client import AsyncJobQueue, JobQueue
from rapid.job_queue.data_loss import read_data_loss
from rapid.job_queue.users import read_acl_rules
from rapid.job_queue.valkey import free_port
from rapid.outside.arrival.source import open_source
from rapid.stores.results.store import open_results
from tests.support.failover import run_server
from tests.support.waiting import async_wait_until, wait_until

CAMERA = "LATISS"


class Address:
    """A link to the socket of the old server, and later to that of the new one."""

    def __init__(self, folder, old, new):
        self._link = folder / "link"
        self.old, self.new = old, new
        self._link.symlink_to("old.sock")

    def url(self, role):
        return f"unix://{role}:secret@{self._link}"

    def move(self):
        wait_until(lambda: any(client["cmd"] in {"info", "client|info"} for client in self.old.client_list()))
        self._link.unlink()
        self._link.symlink_to("new.sock")

    def list_old_users(self):
        return {client["user"] for client in self.old.client_list()} - {"default"}


@pytest.fixture
def address(tmp_path_factory, monkeypatch):
    monkeypatch.setattr(address_watch, "CHECK_INTERVAL_S", 0.05)
    folder, servers = tmp_path_factory.mktemp("move"), []
    with contextlib.ExitStack() as running:
        for name in ("old", "new"):
            socket = folder / f"{name}.sock"
            running.enter_context(run_server(folder / name, "--port", free_port(), "--unixsocket", socket))
            servers.append(running.enter_context(redis.Redis(unix_socket_path=str(socket))))
            for role in ("head", "worker", "script"):
                servers[-1].execute_command("ACL", "SETUSER", role, "on", ">secret", *read_acl_rules(role, CAMERA))
        yield Address(folder, *servers)


def test_a_worker_moves_without_a_head(address):
    url = address.url("worker")
    with address_watch.watch_address(url), JobQueue(url, CAMERA) as job_queue:
        job_queue.ping()
        address.move()
        wait_until(lambda: address_watch.count_moves(url))
        job_queue.ping()
        wait_until(lambda: not address.list_old_users())
    assert address_watch.count_moves(url) == 1


@pytest.mark.parametrize("n_steps", range(6))
async def test_a_connection_that_is_being_opened_during_a_move_does_not_stay_open(address, monkeypatch, n_steps):
    async with AsyncJobQueue(address.url("head"), CAMERA) as job_queue:
        calls = [asyncio.create_task(job_queue.execute(read_data_loss)) for _ in range(3)]
        for _ in range(n_steps):
            await asyncio.sleep(0)  # noqa: TID251 - one step of the event loop, not a wait
        monkeypatch.setattr("rapid.job_queue.connection.count_moves", lambda _url: 1)
        assert await job_queue.execute(read_data_loss) is None
        assert await asyncio.gather(*calls) == [None] * 3
    gc.collect()  # A connection that is still open warns now, which fails the test.
    await async_wait_until(lambda: not address.list_old_users())


async def test_a_head_takes_the_scripts_along_and_records_the_loss(address, tmp_path):
    url, camera = address.url("head"), load_camera(CAMERA)
    (tmp_path / "raws").mkdir()
    source = open_source(str(tmp_path / "raws"), camera=camera)
    with (
        address_watch.watch_address(url, is_head=True),
        redis.Redis.from_url(address.url("script")) as script,
        contextlib.closing(open_results(str(tmp_path / "results.sqlite"))) as results,
    ):
        script.ping()
        async with AsyncJobQueue(url, CAMERA) as job_queue:
            head = Head("head", camera, job_queue, results, source, default_pipeline_registry())
            async with background_tasks(head.run(asyncio.Event())):
                await asyncio.to_thread(wait_until, lambda: address.old.exists(f"{job_queue.prefix}leader"))
                assert await job_queue.execute(read_data_loss) is None

                address.move()
                await async_wait_until(lambda: job_queue.execute(read_data_loss))
                await asyncio.to_thread(wait_until, lambda: address.new.exists(f"{job_queue.prefix}leader"))
                assert not address.list_old_users()
