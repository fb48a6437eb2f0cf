"""A Butler repository as the provider of raws, for a head that processes them only after they are ingested.

Messages of the ingest role (`rapid.ingest.store`) say which exposures to query. A query of the newest days, at the
start and every minute, finds raws whose message was missed. Only raws found in the repository count.
"""

import asyncio
import math
from collections.abc import AsyncIterator, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import structlog

from rapid.base.runtime.backoff import backoff_delay
from rapid.base.runtime.iterables import drop_repeats
from rapid.base.runtime.numbers import clamp
from rapid.base.runtime.outage import Outage
from rapid.definitions.camera.models import Camera
from rapid.errors import ConfigurationError, NotFoundError, RapidError, StoreError
from rapid.ingest import store
from rapid.job_queue.client import AsyncJobQueue
from rapid.outside.arrival.inspect_raw import inspect_raw, read_arrivals
from rapid.outside.arrival.models import Arrival, RawHeader
from rapid.rubin.butler.lazy_import import close_butler, daf_butler
from rapid.rubin.butler.raws import find_raws, read_uris
from rapid.rubin.butler.repository import convert_transient_errors, open_reader

log = structlog.get_logger()

SCHEME = "butler:"
FULL_QUERY_INTERVAL_S = 60.0
"""Interval between queries for all raws of the newest days [s]."""
INITIAL_BACKOFF_S = 2.0
MAX_BACKOFF_S = 16.0
"""Maximum backoff before files are read again after a server error [s]."""
N_HEADER_THREADS = 8
DATASET_TYPES = ("raw", "guider_raw")


def read_root(url: str) -> str:
    """Return the root in ``butler:ROOT``. Raise `ConfigurationError` if it is missing, or the Butler is not installed."""
    if not (root := url.removeprefix(SCHEME)):
        raise ConfigurationError("raws", "butler: must be followed by the root of a repository")
    daf_butler()
    return root


class ButlerSource:
    """Reports the raws of a Butler repository to the head as they are ingested.

    Parameters
    ----------
    url
        ``butler:`` and the repository's root.
    job_queue
        The job queue, whose Redis holds the messages of the ingest role.
    run
        RUN collection of the raws.
    n_days
        Number of newest observing days to query; older raws need a request.
    """

    def __init__(
        self,
        url: str,
        camera: Camera,
        job_queue: AsyncJobQueue,
        *,
        run: str,
        n_days: int = 2,
        sweep_s: float = FULL_QUERY_INTERVAL_S,
    ) -> None:
        self._root = read_root(url)
        self._camera = camera
        self._job_queue = job_queue
        self._run = run
        self._n_days = n_days
        self._full_query_interval_s = sweep_s
        self._butler: Any = None

    async def arrivals(self) -> AsyncIterator[Arrival]:
        """Yield the raws in the repository, newest exposure first, then new ones.

        Every call starts again with all raws. It keeps retrying while the repository or Redis does not respond.
        """
        seen_uris: set[str] = set()
        loop = asyncio.get_running_loop()
        butler_thread = ThreadPoolExecutor(1, thread_name_prefix="butler")
        header_pool = ThreadPoolExecutor(N_HEADER_THREADS, thread_name_prefix="header")
        last_message_id = "0-0"
        full_query_at = loop.time()
        uris_to_retry: list[str] = []
        retry_at, n_failed_reads = math.inf, 0
        outage = Outage("the repository cannot be read at present", errors=RapidError, first_s=INITIAL_BACKOFF_S)
        try:
            while True:
                try:
                    exposures: list[int] | None = None
                    is_retry = loop.time() >= retry_at
                    if is_retry:
                        retry_at = math.inf
                    elif loop.time() >= full_query_at:
                        # Note the last message id before the query, so that a raw ingested meanwhile cannot be missed.
                        last_message_id = await self._job_queue.execute(store.last_ingested_id)
                    else:
                        messages = await self._job_queue.execute(
                            store.follow_ingested,
                            last_message_id,
                            timeout_s=clamp(min(full_query_at, retry_at) - loop.time(), 0.001, store.BLOCK_S),
                        )
                        if not messages:
                            continue
                        last_message_id = messages[-1][0]
                        exposures = sorted({message.exposure_id for _, message in messages}, reverse=True)
                    if is_retry:
                        uris, uris_to_retry = uris_to_retry, []
                    else:
                        uris = await loop.run_in_executor(butler_thread, self._query, exposures)
                        outage.record_success()
                        if exposures is None:
                            full_query_at = loop.time() + self._full_query_interval_s
                    arrivals, unreadable_uris = await self._read_arrivals(
                        [uri for uri in uris if uri not in seen_uris], header_pool
                    )
                    for arrival in arrivals:
                        seen_uris.add(arrival.uri)
                        yield arrival
                    if unreadable_uris:
                        # Retry unreadable files separately, so that they do not delay the others.
                        log.warning("raws cannot be read at present", n=len(unreadable_uris), uri=unreadable_uris[0])
                        uris_to_retry = drop_repeats([*uris_to_retry, *unreadable_uris])
                        n_failed_reads = n_failed_reads + 1 if is_retry else 1
                        retry_at = loop.time() + backoff_delay(n_failed_reads, INITIAL_BACKOFF_S, MAX_BACKOFF_S)
                except (StoreError, ConfigurationError) as error:
                    # Before the first raw is ingested there is no repository.
                    full_query_at = loop.time()
                    await outage.back_off(error)
        finally:
            await loop.run_in_executor(butler_thread, self._close)
            butler_thread.shutdown(wait=False)
            header_pool.shutdown(wait=False, cancel_futures=True)

    async def _read_arrivals(
        self, uris: Sequence[str], header_pool: ThreadPoolExecutor
    ) -> tuple[list[Arrival], list[str]]:
        """Return the arrivals, and the URIs of the files whose server did not respond."""
        loop = asyncio.get_running_loop()
        arrivals: list[Arrival] = []
        unreadable_uris: list[str] = []
        for begin in range(0, len(uris), 500):
            chunk = uris[begin : begin + 500]
            outcomes = await asyncio.gather(*(loop.run_in_executor(header_pool, self._read_file, uri) for uri in chunk))
            arrivals += [arrival for outcome in outcomes for arrival in outcome or ()]
            unreadable_uris += [uri for uri, outcome in zip(chunk, outcomes, strict=True) if outcome is None]
        return arrivals, unreadable_uris

    def _read_file(self, uri: str) -> list[Arrival] | None:
        """Return the arrivals of a file, or None if its server does not respond."""
        try:
            return read_arrivals(uri, self._camera)
        except NotFoundError:
            log.warning("a raw listed in the repository no longer exists", uri=uri)
            return []
        except StoreError as error:
            log.info("a raw of the repository cannot be read at present", uri=uri, error=error.message)
            return None

    def _query(self, exposures: Iterable[int] | None) -> list[str]:
        """Return the URIs of raws, of some exposures or of the newest days, newest exposure first."""
        with convert_transient_errors():
            if self._butler is None:
                self._butler = open_reader(self._root)
            instrument = {"instrument": self._camera.name}
            if exposures is None:
                try:
                    days = self._butler.query_dimension_records("day_obs", **instrument, explain=False, limit=None)
                except daf_butler().DimensionValueError:
                    return []  # the instrument is not registered: nothing has been ingested
                constraints = [
                    {"day_obs": day} for day in sorted((day.id for day in days), reverse=True)[: self._n_days]
                ]
            else:
                constraints = [{"exposure": exposure_id} for exposure_id in exposures]
            order = ["-exposure", "detector"]
            uris = [
                uri
                for constraint in constraints
                for dataset_type in DATASET_TYPES
                for uri in read_uris(
                    self._butler,
                    find_raws(
                        self._butler, dataset_type, run=self._run, data_id={**instrument, **constraint}, order_by=order
                    ),
                ).values()
            ]
        if not uris:
            self._close()  # reconnect next time: this connection may not see a dataset type that was registered later
        return uris

    def _close(self) -> None:
        if self._butler is not None:
            close_butler(self._butler)
            self._butler = None

    def read(self, uri: str) -> bytes:
        """Return a raw's bytes."""
        from rapid.outside.arrival.source import read_raw

        return read_raw(uri)

    def read_header(self, uri: str) -> RawHeader:
        """Return the header and metadata of a raw; see `rapid.outside.arrival.source.RawSource`."""
        return inspect_raw(uri, self._camera)[0]
