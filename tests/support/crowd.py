"""Load a display with many open pages and waiting scripts, and restart Redis while an observer works."""

import asyncio
import contextlib
import json
import time
from collections import Counter, defaultdict
from collections.abc import AsyncIterator
from pathlib import Path
from urllib.parse import urlsplit

import psutil

from rapid.base.runtime.backoff import pause
from rapid.base.runtime.open_files import raise_file_limit
from rapid.base.runtime.tasks import background_tasks
from rapid.stores.results.store import open_results
from rapid.system.settings import make_settings
from rapid.system.supervisor import Supervisor
from replay.playing.processes import wait_for_append_only_file
from tests.support.season import NIGHT, fill_season
from tests.support.waiting import TIMEOUT_S

TOKEN = "the-observers-token"
REQUEST = {"select": {"group": {"group_id": "never"}}, "deadline_s": 1800}
OBSERVER_CALLS = {
    "page Now": ("GET", "/now", None),
    "picture": ("GET", "/products/LSSTCam/mosaic.v1.jpg", None),
    "change of control": ("PATCH", "/api/control", {"pattern": "all"}),
    "new request": ("POST", "/api/requests", REQUEST),
}


class Crowd:
    """The simulated clients and their measurements.

    Attributes
    ----------
    seconds
        Times of the observer's calls, by phase and call.
    cpu_seconds
        The display's CPU time during the same calls, which depends little on other load.
    statuses
        HTTP statuses, by kind of caller.
    """

    def __init__(self, roles: Supervisor) -> None:
        self.roles = roles
        self.port = urlsplit(roles.display_url).port
        self.seconds: defaultdict[tuple[str, str], list[float]] = defaultdict(list)
        self.cpu_seconds: defaultdict[tuple[str, str], list[float]] = defaultdict(list)
        self._display_clock = ~roles.processes()["display"] << 3 | 2  # as clock_getcpuclockid(3) of Linux
        self.statuses: defaultdict[str, Counter[int]] = defaultdict(Counter)
        self.answers: Counter[str] = Counter()
        self.n_connected = self.n_reloaded = 0
        self.reload_cpu_s = self.peak_mb = 0.0

    @contextlib.asynccontextmanager
    async def open(self, method: str, path: str, document: object = None) -> AsyncIterator[asyncio.StreamReader]:
        """Send a call, with the token if it is a change. An HTTP library would take more CPU time than the display."""
        body = "" if document is None else json.dumps(document)
        headers = "Accept-Encoding: gzip" if "nights" in path else "Content-Type: application/json"
        headers += "" if method == "GET" else f"\r\nAuthorization: Bearer {TOKEN}"
        reader, writer = await asyncio.open_connection("127.0.0.1", self.port)
        with contextlib.closing(writer):
            writer.write(f"{method} {path} HTTP/1.0\r\n{headers}\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
            yield reader

    async def call(self, caller: str, method: str, path: str, document: object = None) -> bytes | None:
        """Return the body of an answer; None for an error."""
        async with self.open(method, path, document) as reader:
            head, _, body = (await reader.read()).partition(b"\r\n\r\n")
        status = int(head.split()[1])
        self.statuses[caller][status] += 1
        return body if status < 300 else None

    async def get_with_retries(self, caller: str, path: str) -> bytes:
        while (body := await self.call(caller, "GET", path)) is None:
            await pause(2.0)
        return body

    async def page(self) -> None:
        """Follow the stream, and load what the page Now loads after a reset."""
        while True:
            async with self.open("GET", "/api/events") as stream:
                if b" 200 " not in await stream.readline():
                    continue
                self.n_connected += 1
                async for line in stream:
                    if line.startswith(b"event: reset"):
                        for path in ("/api/now", "/api/alerts", f"/api/nights/{NIGHT}"):
                            await self.get_with_retries("page", path)
                        self.n_reloaded += 1

    async def script(self, address: str) -> None:
        self.answers[
            json.loads(await self.get_with_retries("script", f"{address}?wait_s=300"))["request"]["state"]
        ] += 1

    async def observe(self, phase: str, n_rounds: int = 1) -> None:
        for _ in range(n_rounds):
            for name, call in OBSERVER_CALLS.items():
                begin_s, cpu_s = time.monotonic(), time.clock_gettime(self._display_clock)
                await self.call("observer", *call)
                self.seconds[phase, name].append(time.monotonic() - begin_s)
                self.cpu_seconds[phase, name].append(time.clock_gettime(self._display_clock) - cpu_s)
            await pause(0.5)

    async def play(self, n_pages: int, n_scripts: int) -> None:
        display = psutil.Process(self.roles.processes()["display"])
        await self.get_with_retries("probe", "/readyz")
        address = json.loads(await self.call("observer", *OBSERVER_CALLS["new request"]))["self_url"]
        await self.get_with_retries("probe", f"{address}?wait_s=120&after_version=0")  # wait until the head runs
        await self.observe("alone", 9)
        async with (
            background_tasks(*(self.script(address) for _ in range(n_scripts))) as scripts,
            background_tasks(*(self.page() for _ in range(n_pages))),
        ):
            while self.n_connected < n_pages:
                await pause(0.2)
            await self.observe("in the crowd", 9)
            cpu_s = sum(display.cpu_times()[:2])
            await asyncio.to_thread(wait_for_append_only_file, self.roles.redis_url, TIMEOUT_S)
            self.roles.delay_restart("valkey", 6.0)
            psutil.Process(valkey_pid := self.roles.processes()["valkey"]).kill()
            await asyncio.to_thread(self.roles.wait_for_process, "valkey", timeout_s=TIMEOUT_S, other_than=valkey_pid)
            while self.n_reloaded < n_pages:
                await self.observe("while all reload")
            self.reload_cpu_s = sum(display.cpu_times()[:2]) - cpu_s
            await self.call("observer", "DELETE", address)
            await asyncio.gather(*scripts)


def play_crowd(data: Path, *, n_pages: int, n_scripts: int, n_exposures: int) -> Crowd:
    """Run head and display over a night of LSSTCam, and the crowd on them."""
    raise_file_limit()
    settings = make_settings(camera="LSSTCam", raws=str(data / "raws"), data=data, port=0, token=TOKEN)
    with contextlib.closing(open_results(settings.results)) as store:
        fill_season(store, n_nights=1, n_exposures=n_exposures, n_numbers=130)
    (data / "products/LSSTCam").mkdir(parents=True)
    (data / "products/LSSTCam/mosaic.v1.jpg").write_bytes(bytes(300_000))
    roles = Supervisor(settings, n_workers=0, n_gathers=0, pool_workers={})
    roles.start()
    try:
        crowd = Crowd(roles)
        asyncio.run(asyncio.wait_for(crowd.play(n_pages, n_scripts), 400))
        status = Path(f"/proc/{roles.processes()['display']}/status").read_text()
        crowd.peak_mb = int(status.split("VmHWM:")[1].split()[0]) / 1024
    finally:
        roles.stop()
    return crowd
