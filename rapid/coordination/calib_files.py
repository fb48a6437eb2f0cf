"""Let the leading head read the file of a new master before it is certified.

A worker whose folder of calibs is not the shared one can write a file and read it back, and so cannot find that out itself.
"""

import time
import uuid

from rapid.documents import Model
from rapid.errors import Store, StoreError
from rapid.job_queue.redis_operation import Command, RedisOperation

WAIT_S = 2.0
READER_TTL_S = 8
"""Time after its last sign of life for which a head is expected to answer."""

ANSWER_TIMEOUT_S = 60.0
KEY_TTL_S = 60


class FileCheck(Model):
    """The question whether a file can be read. ``path`` is relative to the folder of the calibs."""

    id: str
    path: str
    sha256: str


def confirm_file(prefix: str, path: str, sha256: str) -> RedisOperation[None]:
    """Return once the leading head has read a file, or if there is no head.

    Raises
    ------
    StoreError
        Raised if it cannot read the file, or does not answer.
    """
    check, deadline_s = FileCheck(id=uuid.uuid4().hex, path=path, sha256=sha256), time.monotonic() + ANSWER_TIMEOUT_S
    while (yield Command(("EXISTS", f"{prefix}file_reader"))):
        if time.monotonic() > deadline_s:
            raise StoreError(f"the head has not read the new calib {path} in time", store=Store.CALIBS)

        # The question is repeated, because a head may die with it.
        yield Command(("LREM", f"{prefix}file_checks", 0, check.model_dump_json()))
        yield Command(("RPUSH", f"{prefix}file_checks", check.model_dump_json()))
        yield Command(("EXPIRE", f"{prefix}file_checks", KEY_TTL_S))
        if reply := (yield Command(("BLPOP", f"{prefix}file_check:{check.id}", WAIT_S), block_s=WAIT_S)):
            if reply[1] == b"1":
                return
            raise StoreError(
                f"the head cannot read the new calib {path}, so the two do not share their folder", store=Store.CALIBS
            )


def take_check(prefix: str) -> RedisOperation[FileCheck | None]:
    """Say that a head reads files, and wait a moment for a question."""
    yield Command(("SET", f"{prefix}file_reader", 1, "EX", READER_TTL_S))
    reply = yield Command(("BLPOP", f"{prefix}file_checks", WAIT_S), block_s=WAIT_S)
    return FileCheck.model_validate_json(reply[1]) if reply else None


def answer_check(prefix: str, check: FileCheck, *, is_readable: bool) -> RedisOperation[None]:
    """Answer a question."""
    yield Command(("RPUSH", f"{prefix}file_check:{check.id}", int(is_readable)))
    yield Command(("EXPIRE", f"{prefix}file_check:{check.id}", KEY_TTL_S))
