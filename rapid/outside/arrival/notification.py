"""Parse S3 event notifications, which announce new objects in a bucket, and skip invalid records.

The supported formats are those of AWS (directly, through SNS or through EventBridge), MinIO and Ceph. Notifications may
be repeated and out of order. Test events and invalid records are skipped; the valid records of the same body are used.

Ceph differs in two fields: its keys are not URL-encoded, and its ``sequencer`` (the number that orders the events of a
key) is a clock value with the lowest byte first, which cannot be used for ordering.
"""

import hmac
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any
from urllib.parse import unquote_plus

import structlog

from rapid.base.runtime.lru_cache import LruCache
from rapid.base.runtime.mappings import get_text
from rapid.base.text.json_text import describe_json_error, load_json

log = structlog.get_logger()

MAX_BODY_BYTES = 4 << 20
"""Maximum size of a body, which is a thousand records of 4 KB. Servers send fewer at once."""

MAX_RECORDS = 10_000

MAX_TAG_LENGTH = 128
"""Maximum stored length of an ETag or sequencer. Servers send up to 40 characters."""

MAX_KEY_BYTES = 1024
"""Maximum length of a key in S3."""


CEPH_EVENT_SOURCE = "ceph:s3"
"""The ``eventSource`` of Ceph's object gateway."""

EVENT_BRIDGE_SOURCE = "aws.s3"
"""The ``source`` of an event that AWS sends through EventBridge. Its keys are not URL-encoded."""


@dataclass(frozen=True)
class ObjectCreated:
    """An object was written.

    Attributes
    ----------
    sequencer
        Hex digits that order the events of one key; empty if the server gives no usable ones.
    """

    bucket: str
    key: str
    size_bytes: int | None = None
    etag: str = ""
    sequencer: str = ""


@dataclass(frozen=True)
class NotificationReceipt:
    """Numbers of records in a notification: accepted, not about a wanted new object, invalid, and lacking the correct secret."""

    n_taken: int = 0
    n_ignored: int = 0
    n_bad: int = 0
    n_refused: int = 0


def is_newer(sequencer: str, other_sequencer: str) -> bool:
    """Whether one event of a key came after another; if unknown, it counts as newer.

    Sequencers are hex numbers of different lengths. AWS's documents disagree on whether the shorter one is padded on the
    left or on the right, so an event counts as newer if it is by either rule: a repeated event does no harm.

    Examples
    --------
    >>> is_newer("0055AED6DCD90281E6", "0055AED6DCD90281E5"), is_newer("0055", "005501"), is_newer("", "01")
    (True, False, True)
    """
    if not sequencer or not other_sequencer:
        return True
    width = max(len(sequencer), len(other_sequencer))
    return any(
        pad(sequencer.upper(), width, "0") > pad(other_sequencer.upper(), width, "0") for pad in (str.ljust, str.rjust)
    )


def parse_notification(
    body: bytes | str, *, secret: str | None = None, presented_secret: str = ""
) -> tuple[list[ObjectCreated], NotificationReceipt]:
    """Return the objects that were created according to a notification.

    Parameters
    ----------
    body
        The request's or queue message's body.
    secret
        Required value of ``opaqueData`` (Ceph's field for a secret) in every record; None for no check. It is compared in
        constant time, and never appears in an error message.
    presented_secret
        The secret in the request's HTTP header, where MinIO sends it. If it is correct, the records need no ``opaqueData``.

    Returns
    -------
    created : list of ObjectCreated
        In the order of the records.
    receipt : NotificationReceipt
    """
    try:
        document = load_json(body)
    except ValueError as error:
        log.warning("notification refused", reason=f"it {describe_json_error(error)}")
        return [], NotificationReceipt(n_bad=1)
    records = _extract_records(document)
    if not isinstance(records, list):
        return [], NotificationReceipt(n_ignored=1)  # s3:TestEvent and other messages without records
    if len(records) > MAX_RECORDS:
        log.warning("notification refused", reason=f"it has more than {MAX_RECORDS} records")
        return [], NotificationReceipt(n_bad=len(records))
    if secret is not None and _matches_secret(presented_secret, secret):
        secret = None
    created: list[ObjectCreated] = []
    n_ignored = n_bad = n_refused = 0
    for record in records:
        if not isinstance(record, dict):
            n_bad += 1
        elif secret is not None and not _has_secret(record, secret):
            n_refused += 1
        elif not str(record.get("eventName", "")).removeprefix("s3:").startswith("ObjectCreated:"):
            n_ignored += 1
        elif (event := _parse_record(record)) is None:
            n_bad += 1
        else:
            created.append(event)
    return created, NotificationReceipt(len(created), n_ignored, n_bad, n_refused)


def _extract_records(document: Any) -> Any:
    """Return the records of a notification, unwrapping an SNS or EventBridge message; None if it has no records."""
    if not isinstance(document, dict):
        return None
    if isinstance(message := document.get("Message"), str) and document.get("Type") == "Notification":  # SNS
        try:
            document = load_json(message)
        except ValueError:
            return None
        if not isinstance(document, dict):
            return None
    if document.get("Type") == "SubscriptionConfirmation":
        address = str(document.get("SubscribeURL"))[:2000]
        log.warning(
            "SNS sends notifications once its subscription is confirmed: open the confirmation URL", address=address
        )
        return None
    if document.get("source") == EVENT_BRIDGE_SOURCE and isinstance(detail := document.get("detail"), dict):
        s3_object = detail.get("object")
        s3_entity = {"bucket": detail.get("bucket"), "object": s3_object}
        if isinstance(s3_object, dict):
            s3_entity["object"] = {**s3_object, "eTag": s3_object.get("etag")}
        event_name = str(document.get("detail-type")).replace(" ", "") + ":"  # "Object Created"
        return [{"eventSource": EVENT_BRIDGE_SOURCE, "eventName": event_name, "s3": s3_entity}]
    return document.get("Records")


def _has_secret(record: Mapping[str, Any], secret: str) -> bool:
    record_secret = record.get("opaqueData")
    return isinstance(record_secret, str) and _matches_secret(record_secret, secret)


def _matches_secret(presented_secret: str, secret: str) -> bool:
    # JSON may contain lone surrogates, which cannot be encoded. Such a text is not the secret.
    return hmac.compare_digest(presented_secret.encode(errors="replace"), secret.encode())


def _parse_record(record: Mapping[str, Any]) -> ObjectCreated | None:
    """Return the object in a record; None if bucket or key is missing or impossible."""
    s3 = record.get("s3")
    bucket = s3.get("bucket") if isinstance(s3, dict) else None
    s3_object = s3.get("object") if isinstance(s3, dict) else None
    if not isinstance(bucket, dict) or not isinstance(s3_object, dict):
        return None
    bucket_name, key, size = bucket.get("name"), s3_object.get("key"), s3_object.get("size")
    if not isinstance(bucket_name, str) or not isinstance(key, str) or not bucket_name or not key:
        return None
    is_ceph = record.get("eventSource") == CEPH_EVENT_SOURCE
    if not is_ceph and record.get("eventSource") != EVENT_BRIDGE_SOURCE:
        key = unquote_plus(key)
    if not (_is_valid_name(bucket_name) and _is_valid_name(key)):
        return None
    return ObjectCreated(
        bucket=bucket_name,
        key=key,
        size_bytes=size if isinstance(size, int) and not isinstance(size, bool) and size >= 0 else None,
        etag=get_text(s3_object, "eTag").strip('"')[:MAX_TAG_LENGTH],
        sequencer="" if is_ceph else get_text(s3_object, "sequencer")[:MAX_TAG_LENGTH],
    )


def _is_valid_name(text: str) -> bool:
    """Whether a text can be used over HTTP and in Redis: it has no lone surrogate and no NUL, and is not too long."""
    try:
        return len(text.encode()) <= MAX_KEY_BYTES and "\x00" not in text
    except UnicodeEncodeError:
        return False


class EventOrderFilter:
    """Remembers the newest sequencer (S3's event order number) of each object key, to skip late and repeated events."""

    def __init__(self, max_remembered: int = 250_000) -> None:
        # Keyed by hash, because an object key can be 1 KB long.
        self._newest: LruCache[int, str] = LruCache(max_remembered)

    def admit(self, created: ObjectCreated) -> bool:
        """Whether an event is the newest of its key; if so, remember it."""
        previous = self._newest.get(hash(created.key))
        if previous is not None and not is_newer(created.sequencer, previous):
            return False
        self._newest[hash(created.key)] = created.sequencer
        return True
