"""Find the night's verdict on an exposure: in the results store, through the head, or else by waiting for its event."""

import os
import re
import time
import uuid
from collections.abc import Iterable, Mapping
from typing import Any

from payloads.verdict.verdict import ExposureVerdict
from rapid.board.requests.commands import RequestCommands
from rapid.board.requests.models import RequestSpec, RequestState
from rapid.board.requests.selection import Selection
from rapid.definitions.exposure.naming import RAW_ENDING
from rapid.errors import BadRequestError
from rapid.job_queue.redis_operation import Command, RedisOperation, read_newest_id
from rapid.job_queue.verdicts import wait_for_verdict

LOOK_UP_TIMEOUT_S = 10.0
"""Time allowed for the head's answer. Without a head, only the verdicts among the recent events are found."""

FILE_TIMEOUT_S = 60.0
"""Time allowed for a file that a request names to be found and judged."""


def find_verdict(
    commands: RequestCommands, exposure: int | str | None, *, by: str, timeout_s: float
) -> RedisOperation[ExposureVerdict | None]:
    """Return the verdict on an exposure that is given by its id or its file, or on the next one; None after the timeout."""
    if exposure is None:
        return (yield from wait_for_verdict(commands.prefix, None, timeout_s=timeout_s))

    deadline_s = time.monotonic() + timeout_s
    while True:
        after_id = yield from read_newest_id(f"{commands.prefix}events")
        stored = yield from _look_up(commands, exposure, by=by)
        if stored and not stored.is_provisional:
            return stored

        remaining_s = max(deadline_s - time.monotonic(), 0.0)
        exposure = stored.exposure_id if stored else exposure
        if isinstance(exposure, int):
            return (yield from wait_for_verdict(commands.prefix, exposure, timeout_s=remaining_s)) or stored
        # The file is not known yet. It may be that of the next exposure.
        if (yield from wait_for_verdict(commands.prefix, None, timeout_s=remaining_s, after_id=after_id)) is None:
            return None


def identify_files(commands: RequestCommands, exposures: Any, *, by: str) -> RedisOperation[Any]:
    """Return one exposure or several, with the ids in place of the names of files. Each file must have a verdict."""
    is_list = isinstance(exposures, Iterable) and not isinstance(exposures, str | Mapping)
    identified = []
    for exposure in exposures if is_list else [exposures]:
        name = os.fspath(exposure) if isinstance(exposure, os.PathLike) else exposure
        if isinstance(name, str) and re.search(rf"{RAW_ENDING}$", name, re.IGNORECASE):
            verdict = yield from find_verdict(commands, name, by=by, timeout_s=FILE_TIMEOUT_S)
            if verdict is None:
                raise BadRequestError("exposures", f"the file {name[:200]!r} has no verdict after {FILE_TIMEOUT_S:g} s")
            name = verdict.exposure_id
        identified.append(name)
    return identified if is_list else identified[0]


def _look_up(commands: RequestCommands, exposure: int | str, *, by: str) -> RedisOperation[ExposureVerdict | None]:
    has_inbox = yield Command(("EXISTS", commands.inbox))
    if not has_inbox:
        return None

    spec = RequestSpec(
        select=Selection(verdict=str(exposure)), deadline_s=LOOK_UP_TIMEOUT_S, client_key=f"auto-{uuid.uuid4().hex}"
    )
    ticket = yield from RequestCommands.post(commands, spec, by=by)
    record = yield from RequestCommands.wait(commands, ticket, timeout_s=LOOK_UP_TIMEOUT_S)
    if record is None:
        return None
    if record.state is RequestState.FAILED and record.error and record.error.code == "refused":
        raise BadRequestError("exposure_id", record.error.message)  # The name fits several exposures.
    return record.answer.verdict if record.answer else None
