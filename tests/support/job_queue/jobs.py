"""Keys, batches and workers for the tests of the job queue."""

from collections.abc import Iterator
from contextlib import contextmanager

import redis

from rapid.job_queue.models import BatchKey, BatchSpec, WorkerSpec
from rapid.job_queue.valkey import EmbeddedValkey
from tests.support.waiting import wait_until

DAY = 20261120 * 100_000


def make_key(seq_num: int, pipeline: str = "quicklook") -> BatchKey:
    return BatchKey(exposure_id=DAY + seq_num, pipeline=pipeline)


def make_spec(seq_num: int, detectors: object = (0, 1, 2), *, arrived: object = None, **fields: object) -> BatchSpec:
    """Return a batch in which all raws have arrived, unless the arrived ones are given."""
    detectors = tuple(detectors)
    raws = {detector: f"/raws/{seq_num}/{detector}.fits" for detector in (detectors if arrived is None else arrived)}
    return BatchSpec(
        key=fields.pop("key", make_key(seq_num)),
        camera="LSSTCam",
        image_type="science",
        expected=frozenset(detectors),
        raws=raws,
        **fields,
    )


def worker(name: str = "w0", **fields: object) -> WorkerSpec:
    return WorkerSpec(worker_id=name, **fields)


@contextmanager
def expect_wake_up(valkey: EmbeddedValkey, n_clients: int = 1) -> Iterator[None]:
    """Wait until clients block, and check that the server has released them by the end of the ``with`` block.

    A blocked call is renewed every few seconds, so its result alone would also arrive without a wake-up.
    """
    with redis.Redis.from_url(valkey.url) as client:
        wait_until(lambda: client.info("clients")["blocked_clients"] == n_clients)
        yield
        assert client.info("clients")["blocked_clients"] == 0
