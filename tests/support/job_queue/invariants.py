"""Check the invariants of a job queue by reading its keys directly from the server."""

import json
from collections import Counter

import redis

from rapid.job_queue import keys

PREFIX = keys.prefix("LSSTCam")
Contents = dict[str, dict[str, str | float | None]]
"""The content of each key. Members of sets have no value, and other types are left out."""


def _read_all(client: redis.Redis) -> Contents:
    """Read the job queue in three round trips. Every key must be in the key table, with its type."""
    names = sorted({name.decode() for name in client.scan_iter(PREFIX.replace("{", "[{]") + "*", 1000)})
    pipeline = client.pipeline(transaction=False)
    for name in names:
        pipeline.type(name).ttl(name)
    replies = pipeline.execute()
    for name, kind, ttl_s in zip(names, replies[::2], replies[1::2], strict=True):
        spec = keys.find_key(name.removeprefix(PREFIX))
        assert spec is not None, f"key {name} is in no table"
        assert kind.decode() == spec.type, f"{name} is not a {spec.type}"
        if spec.expiry.startswith("60 s"):
            assert ttl_s > 0, f"{name} does not expire"
        if kind == b"hash":
            pipeline.hgetall(name)
        elif kind == b"set":
            pipeline.smembers(name)
        elif kind == b"zset":
            pipeline.zrange(name, 0, -1, withscores=True)
        else:
            pipeline.exists(name)
    return {
        name.removeprefix(PREFIX): _decode(content) for name, content in zip(names, pipeline.execute(), strict=True)
    }


def _decode(content: object) -> dict[str, str | float | None]:
    if isinstance(content, int):
        return {}
    pairs = dict.fromkeys(content) if isinstance(content, set) else dict(content)
    return {key.decode(): value.decode() if isinstance(value, bytes) else value for key, value in pairs.items()}


def check_job_queue(client: redis.Redis) -> None:
    """Check that no job is lost or duplicated, that every detector is in one state, and that every key is documented.

    These are the invariants I1, I3 and I4 of ``docs/explanation/architecture.md``.

    Raises
    ------
    AssertionError
        If an invariant is violated.
    """
    job_queue = _read_all(client)
    location_counts: Counter[str] = Counter()
    for name in job_queue:
        if name.startswith(("queue:", "held:", "pinned:")):
            location_counts.update(job_queue[name].keys())
    timers = job_queue.get("timers", {})
    for timer in timers:
        if timer[0] in "LR":
            location_counts[timer[1:]] += 1
    assigned_jobs = [job for name in job_queue if name.startswith("own:") for job in job_queue[name]]
    owners = {job: owner for name in job_queue if name.startswith("owners:") for job, owner in job_queue[name].items()}
    assert sorted(assigned_jobs) == sorted(owners), "own queues and owners differ"
    queued = {job for name in job_queue if name.startswith(("queue:", "held:")) for job in job_queue[name]}
    assert set(assigned_jobs) <= queued, f"jobs of their own that are queued nowhere: {set(assigned_jobs) - queued}"
    held = {job.rpartition(".")[0] for name in job_queue if name.startswith("held:") for job in job_queue[name]}
    assert held <= {timer[1:] for timer in timers if timer[0] == "H"}, "jobs are held for good"

    _check_takers(job_queue)
    batches = [name.removeprefix("batch:") for name in job_queue if name.startswith("batch:")]
    for batch in batches:
        _check_batch(job_queue, batch, location_counts, timers)
    known_batches = set(batches)
    for job in location_counts:
        assert job.rpartition(".")[0] in known_batches, f"{job} outlived its batch"
    for name in job_queue:
        if ":" in name and name.split(":")[0] in {"expected", "waiting", "unsettled", "finished", "reasons", "raws"}:
            assert name.partition(":")[2] in known_batches, f"{name} outlived its batch"


def _check_takers(job_queue: Contents) -> None:
    """Check that no job is kept from all workers for good, and that the active workers are counted rightly."""
    workers = {name.removeprefix("worker:"): fields for name, fields in job_queue.items() if name.startswith("worker:")}
    for pool in {pool for fields in workers.values() for pool in fields.get("pools", "").split(",") if pool}:
        of_pool = {name: fields for name, fields in workers.items() if pool in fields["pools"].split(",")}
        active = {name: fields for name, fields in of_pool.items() if "is_active" in fields}
        assert active.keys() == job_queue.get(f"active:{pool}", {}).keys()
        nodes = {node: int(count) for node, count in job_queue.get(f"nodes:{pool}", {}).items()}
        assert nodes == Counter(fields["host"] for fields in active.values())
        assert not any("is_resting" in fields for fields in active.values())

        for detector, pins in job_queue.get(f"pins:{pool}", {}).items():
            if f"pinned:{pool}:{detector}" in job_queue:
                takers = [of_pool[name] for name in pins.split(",") if name]
                assert any("is_resting" not in fields for fields in takers), f"nobody may take the jobs of {detector}"

    for name, jobs in job_queue.items():
        for job in jobs if name.endswith((":handover", ":doubted")) else ():
            batch, _, detector = job.rpartition(".")
            failures = json.loads(job_queue.get(f"attempts:{batch}", {}).get(f"failed:{int(detector)}", "null"))
            assert not failures or failures["is_open"] or f"O{job}" in job_queue["timers"], f"{job} has no deadline"


def _check_batch(job_queue: Contents, batch: str, location_counts: Counter[str], timers: dict[str, float]) -> None:
    expected, waiting = job_queue.get(f"expected:{batch}", {}), job_queue.get(f"waiting:{batch}", {})
    unsettled, finished = set(job_queue.get(f"unsettled:{batch}", {})), set(job_queue.get(f"finished:{batch}", {}))
    reasons, leases = job_queue.get(f"reasons:{batch}", {}), job_queue.get(f"leases:{batch}", {})
    expected, waiting = set(expected), set(waiting)
    running = {detector for detector, lease in leases.items() if lease.endswith("|held")}
    assert f"B{batch}" in timers, f"{batch} is never forgotten"
    # Each detector is in exactly one state: unsettled, finished, or settled without a result and with a reason.
    assert unsettled | finished | set(reasons) == expected, f"{batch}: detectors unaccounted for"
    assert not unsettled & finished, f"{batch}: finished but not settled"
    assert not unsettled & set(reasons), f"{batch}: settled with a reason, and not settled"
    # An unsettled detector waits for its raw, or its job is running or in exactly one queue.
    for detector in unsettled:
        job = f"{batch}.{int(detector):03d}"
        if detector in waiting:
            assert location_counts[job] == 0, f"{job} is queued without a raw"
        else:
            assert location_counts[job] == 1, f"{job} is in {location_counts[job]} places"
    for detector in running:
        assert f"L{batch}.{int(detector):03d}" in timers, f"{batch}.{detector} has a lease that never runs out"
    for detector in expected - unsettled - running:
        job = f"{batch}.{int(detector):03d}"
        shed = reasons.get(detector, "").startswith("superseded")
        assert location_counts[job] <= (1 if shed else 0), f"{job} is settled and still queued"
    fields = job_queue.get(f"batch:{batch}", {})
    gathers = job_queue.get("gathers", {})
    complete = fields["final"] == "1" and not unsettled
    is_outdated = len(finished) != int(fields["gathered_n"]) or fields.get("gathered_open") == "1"
    if fields["version"] == "0" or (complete and is_outdated):
        has_failed_gather = f"dead:{batch}.gather" in job_queue
        assert batch in gathers or fields["gathering"] == "1" or has_failed_gather, f"{batch} has no gather to come"
