"""Monitor the stores of a role, and report those that do not respond: in the log, in ``/readyz`` and in Redis."""

import asyncio
import contextlib
from collections.abc import Iterable
from functools import partial
from pathlib import Path

import structlog

from rapid.base.runtime.reply_timeout import reply_timeout
from rapid.base.runtime.store_probe import StoreProbe, ping_folder
from rapid.board.dispatch.board import AsyncJobQueue
from rapid.board.dispatch.unavailable_stores import report_unavailable_stores
from rapid.errors import StoreError
from rapid.stores.results.store import ResultsStore
from rapid.system.settings import RoleSettings

log = structlog.get_logger()

PROBE_INTERVAL_S = 2.5
"""Interval between probes of a store [s]."""

REDIS_TIMEOUT_S = 1.8
"""Timeout for Redis [s]. It is a little shorter than the timeout of ``/readyz``, so that its response can name the cause."""

BUCKET_PREFIXES = ("s3:", "s3+")


def make_results_probe(results: ResultsStore) -> StoreProbe:
    """Return the probe of the results store, for a role that writes to it."""
    return StoreProbe("results store", partial(results.ping, writes=True))


def make_location_probe(name: str, url: str | Path, *, writes: bool = False) -> StoreProbe:
    """Return the probe of a folder or a bucket."""

    def ping() -> None:
        if str(url).startswith(BUCKET_PREFIXES):
            from rapid.stores.products.s3 import parse_store_url, ping_server  # a role without buckets starts faster

            ping_server(parse_store_url(str(url)))
        else:
            ping_folder(_url_to_path(url), writes=writes)

    return StoreProbe(name, ping)


def make_raws_probe(url: str) -> StoreProbe:
    """Return the head's probe of the raws. It also fails if the folder has vanished, but not if it never existed."""
    if url.startswith(BUCKET_PREFIXES):
        return make_location_probe("raws", url)
    folder, has_existed = _url_to_path(url), False

    def ping() -> None:
        nonlocal has_existed
        ping_folder(folder)
        if folder.is_dir():
            has_existed = True
        elif has_existed:
            raise StoreError(f"the folder {folder} is gone, so no new image is found; put it back or mount it again")

    return StoreProbe("raws", ping)


def _url_to_path(url: str | Path) -> Path:
    return Path(str(url).removeprefix("butler:").removeprefix("file://"))


def make_file_probes(settings: RoleSettings, *, in_buckets: bool) -> list[StoreProbe]:
    """Return the probes of the stores of raws, calibs and products: those in S3 buckets, or else those in folders.

    Each host mounts the folders itself, so many roles probe them. A bucket looks the same from every host, so only the
    head and the gather probe buckets regularly.
    """
    locations = [("raws", url) for url in settings.raw_locations]
    locations += [("calibs", str(settings.calibs)), ("products store", settings.products)]
    return [
        make_location_probe(name, url)
        for name, url in locations
        if url and url.startswith(BUCKET_PREFIXES) == in_buckets
    ]


class StoreMonitor:
    """Runs the store probes of one process, and reports their failures under the name ``process``."""

    def __init__(self, job_queue: AsyncJobQueue, process: str, probes: Iterable[StoreProbe]) -> None:
        self._job_queue = job_queue
        self._process = process
        self._probes = tuple(probes)

    @property
    def reasons(self) -> dict[str, str]:
        """The reason why each unavailable store is unavailable, by store name."""
        return {probe.name: failure for probe in self._probes if (failure := probe.failure)}

    async def check(self) -> None:
        """Raise `StoreError`, naming the failing stores, unless Redis and all other stores respond."""
        reasons = self.reasons
        try:
            async with reply_timeout(REDIS_TIMEOUT_S):
                await self._job_queue.ping()
        except (TimeoutError, StoreError) as error:
            reasons["board"] = str(error) or "no response in time"
        if reasons:
            raise StoreError("; ".join(f"{name}: {reason}" for name, reason in reasons.items()))

    async def run(self) -> None:
        """Probe and report until cancelled. Nothing is sent to Redis while all stores respond."""
        reported: dict[str, str] = {}
        while True:
            await asyncio.sleep(PROBE_INTERVAL_S)
            reasons = self.reasons
            for probe in self._probes:
                probe.start()
            for name in reasons.keys() - reported.keys():
                log.error("a store does not respond", store=name, reason=reasons[name])
            if reasons or reported:
                # Redis may be unavailable too, or have an older ACL that does not allow this key.
                with contextlib.suppress(StoreError, TimeoutError):
                    async with reply_timeout(REDIS_TIMEOUT_S):
                        await self._job_queue.execute(report_unavailable_stores, self._process, reasons)
            reported = reasons
