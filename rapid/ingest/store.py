"""The ingest role's data in Redis: lists of files to ingest, ingested raws, failed files, and process statuses.

The lists are reliable queues, as in the Rubin Observatory's embargo-butler service. A process claims an entry by moving it
to a list of its own, and removes it from there when the file is finished, so that a killed process loses no file.
The entries of our lists are URIs; those of embargo-butler's ``QUEUE:bucket`` are ``bucket/key``.
"""

import json
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from pydantic import ValidationError

from rapid.ingest.models import FailedFileRecord, IngestedMessage, IngestStatus
from rapid.job_queue.redis_operation import Command, RedisOperation, decode_pairs, follow_stream, read_newest_id

QUEUE_KEY = "ingest_queue"
CLAIMED_KEY_PREFIX = "ingest_taken:"
PROCESS_NAMES_KEY = "ingest_names"
EMBARGO_BUTLER_LISTS_KEY = "ingest_lists"
STATUS_KEY_PREFIX = "ingest_status:"
FAILED_FILES_KEY = "ingest_set_aside"
INGESTED_STREAM_KEY = "ingested"
ANNOUNCED_KEY_PREFIX = "ingested:"

STATUS_EXPIRE_S = 60
"""Lifetime of a status [s]. Live processes renew it every few seconds. If it expires, the process's files are requeued."""

ANNOUNCED_EXPIRE_S = 3 * 86_400
MAX_EVENTS = 20_000
MAX_FAILED_FILES = 5_000

HANDLED_FILES_KEY = "ingest_handled"
MAX_HANDLED_FILES = 200_000

BLOCK_S = 10.0


@dataclass(frozen=True)
class QueueKeys:
    """The Redis keys of a queue of files, and of the list of entries that this process has claimed from it."""

    queue: str
    claimed_list: str
    is_embargo_butler: bool = False
    """Whether the list is embargo-butler's, with entries ``bucket/key``."""


def own_queue(prefix: str, name: str) -> QueueKeys:
    """Return the keys of Rapid Analysis's own ingest queue, for the process ``name``."""
    return QueueKeys(f"{prefix}{QUEUE_KEY}", f"{prefix}{CLAIMED_KEY_PREFIX}{name}")


def embargo_butler_queue(bucket: str, name: str) -> QueueKeys:
    """Return the names of embargo-butler's lists for a bucket.

    Examples
    --------
    >>> embargo_butler_queue("rubin-summit", "ingest-0")
    QueueKeys(queue='QUEUE:rubin-summit', claimed_list='WORKER:rubin-summit:ingest-0', is_embargo_butler=True)
    """
    return QueueKeys(f"QUEUE:{bucket}", f"WORKER:{bucket}:{name}", is_embargo_butler=True)


def queue_files(prefix: str, uris: Sequence[str]) -> RedisOperation[None]:
    """Append files to the ingest queue. Once this returns, they survive a kill of this process."""
    if uris:
        yield Command(("LPUSH", f"{prefix}{QUEUE_KEY}", *uris))


def claim_files(names: QueueKeys, limit: int, *, timeout_s: float = BLOCK_S) -> RedisOperation[list[bytes]]:
    """Wait for files, move them to this process's list, and return their entries; an empty list after the timeout."""
    first = yield Command(
        ("BLMOVE", names.queue, names.claimed_list, "RIGHT", "LEFT", f"{timeout_s:.3f}"), block_s=timeout_s
    )
    if first is None:
        return []
    entries = [bytes(first)]
    while len(entries) < limit:
        moved = yield Command(("LMOVE", names.queue, names.claimed_list, "RIGHT", "LEFT"))
        if moved is None:
            break
        entries.append(bytes(moved))
    return entries


def unfinished_files(names: QueueKeys) -> RedisOperation[list[bytes]]:
    """Return the entries that an earlier process of this name had taken and not finished."""
    entries = yield Command(("LRANGE", names.claimed_list, 0, -1))
    return [bytes(entry) for entry in entries]


def remove_claimed(claimed_list: str, entry: bytes) -> RedisOperation[None]:
    """Remove a finished entry from the list of this process."""
    yield Command(("LREM", claimed_list, 0, entry))


def put_status(prefix: str, status: IngestStatus, lists: Iterable[QueueKeys] = ()) -> RedisOperation[None]:
    """Write a process's status, which shows that it is alive, and the embargo-butler lists that it reads."""
    yield Command(("SET", f"{prefix}{STATUS_KEY_PREFIX}{status.name}", status.model_dump_json(), "EX", STATUS_EXPIRE_S))
    yield Command(("SADD", f"{prefix}{PROCESS_NAMES_KEY}", status.name))
    if embargo_butler_lists := [
        json.dumps([status.name, names.queue, names.claimed_list]) for names in lists if names.is_embargo_butler
    ]:
        yield Command(("SADD", f"{prefix}{EMBARGO_BUTLER_LISTS_KEY}", *embargo_butler_lists))


def get_statuses(prefix: str) -> RedisOperation[list[IngestStatus]]:
    """Return the status of all live processes."""
    names = yield Command(("SMEMBERS", f"{prefix}{PROCESS_NAMES_KEY}"))
    statuses = []
    for name in sorted(bytes(member).decode() for member in names):
        text = yield Command(("GET", f"{prefix}{STATUS_KEY_PREFIX}{name}"))
        if text is None:
            continue
        try:
            statuses.append(IngestStatus.model_validate_json(text))
        except ValidationError:
            continue  # written by another version
    return statuses


def requeue_orphaned_files(prefix: str) -> RedisOperation[int]:
    """Put the files of dead processes back on the lists; return their number."""
    n_entries = yield from _requeue_embargo_butler_entries(prefix)
    names = yield Command(("SMEMBERS", f"{prefix}{PROCESS_NAMES_KEY}"))
    for name in sorted(bytes(member).decode() for member in names):
        if (yield Command(("EXISTS", f"{prefix}{STATUS_KEY_PREFIX}{name}"))):
            continue
        n_entries += yield from _put_back(f"{prefix}{CLAIMED_KEY_PREFIX}{name}", f"{prefix}{QUEUE_KEY}")
        yield Command(("SREM", f"{prefix}{PROCESS_NAMES_KEY}", name))
    return n_entries


def _requeue_embargo_butler_entries(prefix: str) -> RedisOperation[int]:
    """Put entries that our dead processes had taken back on embargo-butler's lists; return their number."""
    n_entries = 0
    for entry in (yield Command(("SMEMBERS", f"{prefix}{EMBARGO_BUTLER_LISTS_KEY}"))):
        try:
            name, queue, claimed_list = json.loads(entry)
        except ValueError:
            continue  # written by another version
        if (yield Command(("EXISTS", f"{prefix}{STATUS_KEY_PREFIX}{name}"))):
            continue
        n_entries += yield from _put_back(claimed_list, queue)
        yield Command(("SREM", f"{prefix}{EMBARGO_BUTLER_LISTS_KEY}", entry))
    return n_entries


def _put_back(claimed_list: str, queue: str) -> RedisOperation[int]:
    n_entries = 0
    while (yield Command(("LMOVE", claimed_list, queue, "LEFT", "RIGHT"))) is not None:
        n_entries += 1
    return n_entries


def n_queued(names: QueueKeys) -> RedisOperation[int]:
    """Return the number of files that no process has taken yet."""
    length = yield Command(("LLEN", names.queue))
    return int(length)


# Ingested files


def announce_ingested(prefix: str, message: IngestedMessage) -> RedisOperation[None]:
    """Announce that raws are in the repository; this is idempotent."""
    # Write the stream first, so that after a kill in between the message is sent twice rather than never.
    yield Command(
        (
            "XADD",
            f"{prefix}{INGESTED_STREAM_KEY}",
            "MAXLEN",
            "~",
            MAX_EVENTS,
            "*",
            "data",
            message.model_dump_json(exclude={"at_ms"}),
        )
    )
    key = _ingested_key(prefix, message.exposure_id, message.dataset_type)
    yield Command(("SADD", key, *message.detectors))
    yield Command(("EXPIRE", key, ANNOUNCED_EXPIRE_S))


def get_announced(prefix: str, exposure_id: int, dataset_type: str = "raw") -> RedisOperation[frozenset[int]]:
    """Return the detectors of an exposure that were announced as ingested in the last days."""
    members = yield Command(("SMEMBERS", _ingested_key(prefix, exposure_id, dataset_type)))
    return frozenset(int(member) for member in members)


def _ingested_key(prefix: str, exposure_id: int, dataset_type: str) -> str:
    return f"{prefix}{ANNOUNCED_KEY_PREFIX}{exposure_id}" + ("" if dataset_type == "raw" else f".{dataset_type}")


def last_ingested_id(prefix: str) -> RedisOperation[str]:
    """Return the id of the newest message."""
    return read_newest_id(f"{prefix}{INGESTED_STREAM_KEY}")


def follow_ingested(
    prefix: str, after_id: str, *, timeout_s: float = BLOCK_S, limit: int = 500
) -> RedisOperation[list[tuple[str, IngestedMessage]]]:
    """Wait for messages and return them with their ids; an empty list after the timeout."""
    messages = []
    for entry_id, fields_and_values in (
        yield from follow_stream(f"{prefix}{INGESTED_STREAM_KEY}", after_id, timeout_s=timeout_s, limit=limit)
    ):
        name = entry_id.decode()
        try:
            message = IngestedMessage.model_validate_json(decode_pairs(fields_and_values).get(b"data", b""))
        except ValidationError:
            continue  # written by another version
        messages.append((name, message.model_copy(update={"at_ms": int(name.partition("-")[0])})))
    return messages


# Failed files


def record_failed_file(prefix: str, record: FailedFileRecord) -> RedisOperation[None]:
    """Record a file that could not be ingested. Beyond the maximum number, the oldest records are dropped."""
    yield Command(("HSET", f"{prefix}{FAILED_FILES_KEY}", record.uri, record.model_dump_json()))
    n_entries = yield Command(("HLEN", f"{prefix}{FAILED_FILES_KEY}"))
    if int(n_entries) > MAX_FAILED_FILES:
        records = yield from get_failed_files(prefix)
        oldest = [
            failed.uri for failed in sorted(records, key=lambda failed: failed.at)[: int(n_entries) - MAX_FAILED_FILES]
        ]
        yield from delete_failed_file_records(prefix, oldest)


def get_failed_files(prefix: str) -> RedisOperation[list[FailedFileRecord]]:
    """Return the failed files, newest first."""
    fields_and_values = yield Command(("HGETALL", f"{prefix}{FAILED_FILES_KEY}"))
    records = []
    for text in fields_and_values[1::2]:
        try:
            records.append(FailedFileRecord.model_validate(json.loads(text)))
        except (ValidationError, ValueError):
            continue  # written by another version
    return sorted(records, key=lambda record: record.at, reverse=True)


def count_failed_files(prefix: str) -> RedisOperation[int]:
    """Return the number of failed files."""
    count = yield Command(("HLEN", f"{prefix}{FAILED_FILES_KEY}"))
    return int(count)


def delete_failed_file_records(prefix: str, uris: Iterable[str]) -> RedisOperation[int]:
    """Delete the records of failed files, and return how many there were."""
    names = list(uris)
    if not names:
        return 0
    n_released = yield Command(("HDEL", f"{prefix}{FAILED_FILES_KEY}", *names))
    return int(n_released)


def retry_failed_files(prefix: str, uris: Sequence[str]) -> RedisOperation[list[str]]:
    """Put failed files back on our list, and return their URIs."""
    records = {record.uri: record for record in (yield from get_failed_files(prefix))}
    failed_uris = [uri for uri in uris if uri in records]
    yield from queue_files(prefix, failed_uris)  # first, so that a kill in between loses no file
    yield from delete_failed_file_records(prefix, failed_uris)
    return failed_uris


def was_handled(prefix: str, uri: str, fingerprint: str) -> RedisOperation[bool]:
    """Return whether a handler has already processed a file with this content."""
    score = yield Command(("ZSCORE", f"{prefix}{HANDLED_FILES_KEY}", f"{fingerprint} {uri}"))
    return score is not None


def record_handled(prefix: str, uri: str, fingerprint: str, *, at_s: float) -> RedisOperation[None]:
    """Record that a handler has processed a file, so that a restart does not repeat it."""
    yield Command(("ZADD", f"{prefix}{HANDLED_FILES_KEY}", f"{at_s:.3f}", f"{fingerprint} {uri}"))
    yield Command(("ZREMRANGEBYRANK", f"{prefix}{HANDLED_FILES_KEY}", 0, -MAX_HANDLED_FILES - 1))


def entry_uri(entry: bytes, *, is_embargo_butler: bool) -> str | None:
    """Return the URI of a list's entry; None if the entry names no file.

    Examples
    --------
    >>> entry_uri(b"rubin-summit/LSSTCam/20251115/x.fits", is_embargo_butler=True)
    's3://rubin-summit/LSSTCam/20251115/x.fits'

    A profile before the bucket selects credentials for the Butler; we ignore it and use those of the environment.

    >>> entry_uri(b"embargo@rubin-summit/LSSTCam/20251115/x.fits", is_embargo_butler=True)
    's3://rubin-summit/LSSTCam/20251115/x.fits'
    """
    try:
        text = entry.decode()
    except UnicodeDecodeError:
        return None
    if not text or "\x00" in text:
        return None
    if not is_embargo_butler:
        return text
    authority, _, key = text.removeprefix("s3://").partition("/")
    bucket = authority.rpartition("@")[2]
    return f"s3://{bucket}/{key}" if bucket and key else None
