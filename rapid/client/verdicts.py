"""Ask the head for the night's verdict on an exposure. Events only say when to ask again."""

import os
import re
import time
import uuid
from collections.abc import Iterable, Mapping
from typing import Any

from payloads.verdict.verdict import ExposureVerdict
from rapid.client.errors import NoAnswerError
from rapid.coordination.requests.answers import RequestAnswer
from rapid.coordination.requests.commands import RequestCommands
from rapid.coordination.requests.message import is_exposure_name
from rapid.coordination.requests.models import RequestSpec, RequestState
from rapid.coordination.requests.selection import Selection
from rapid.definitions.exposure.naming import RAW_ENDING
from rapid.errors import BadRequestError
from rapid.job_queue.redis_operation import RedisOperation, read_newest_id
from rapid.job_queue.verdicts import wait_for_judged_exposure

LOOK_UP_TIMEOUT_S = 10.0
"""Time after which a question that no head has answered is asked again."""

MIN_LOOK_UP_S = 1.0
"""Time that the head has for its answer, however short the caller's timeout is."""

FILE_TIMEOUT_S = 60.0
"""Time allowed for a file that a request names to be found and judged."""

_FILE_NAME = re.compile(rf"{RAW_ENDING}$", re.IGNORECASE)
_MAY_BE_NAME = re.compile(rf"\d\D|\D\d|{RAW_ENDING}$", re.IGNORECASE)
"""Text for which the head is asked. It looks up a plain number by itself, and a mere word is refused at once."""


def find_verdict(
    commands: RequestCommands, exposure: int | str | None, *, by: str, timeout_s: float
) -> RedisOperation[ExposureVerdict | None]:
    """Return the verdict on an exposure that is given by its id or its file, or on the next one; None after the timeout.

    Raises
    ------
    NoAnswerError
        Raised if no head answers in time.
    """
    deadline_s, events = time.monotonic() + timeout_s, f"{commands.prefix}events"
    if exposure is None:
        after_id = yield from read_newest_id(events)
        exposure = yield from wait_for_judged_exposure(commands.prefix, None, after_id=after_id, timeout_s=timeout_s)
        if exposure is None:
            return None

    while True:
        after_id = yield from read_newest_id(events)
        verdict = yield from _look_up(commands, exposure, by=by, deadline_s=deadline_s)
        if verdict and not verdict.is_provisional:
            return verdict

        exposure = verdict.exposure_id if verdict else exposure
        awaited_id = (
            exposure if isinstance(exposure, int) else None
        )  # An unknown file may be that of the next exposure.
        remaining_s = max(deadline_s - time.monotonic(), 0.0)
        if not (
            yield from wait_for_judged_exposure(commands.prefix, awaited_id, after_id=after_id, timeout_s=remaining_s)
        ):
            # What counts may have changed during the wait.
            return (yield from _look_up(commands, exposure, by=by, deadline_s=deadline_s)) if verdict else None


def identify_exposures(commands: RequestCommands, exposures: Any, *, by: str) -> RedisOperation[list[Any]]:
    """Return one exposure or several as a list, with the ids in the place of the names of files, times and ranges.

    Other values stay as they are, for the schema to report or for the head to look up.
    """
    is_list = isinstance(exposures, Iterable) and not isinstance(exposures, str | Mapping)
    identified = []
    for exposure in exposures if is_list else [exposures]:
        name = os.fspath(exposure) if isinstance(exposure, os.PathLike) else exposure
        if isinstance(name, str) and is_exposure_name(name) and _MAY_BE_NAME.search(name):
            identified += yield from _identify(commands, name, by=by)
        else:
            identified.append(name)
    return identified


def _identify(commands: RequestCommands, name: str, *, by: str) -> RedisOperation[list[int | str]]:
    if _FILE_NAME.search(name) and not (yield from find_verdict(commands, name, by=by, timeout_s=FILE_TIMEOUT_S)):
        raise BadRequestError("exposures", f"the file {name[:200]!r} has no verdict after {FILE_TIMEOUT_S:g} s")
    answer = yield from _ask_head(commands, name, by=by, deadline_s=time.monotonic() + LOOK_UP_TIMEOUT_S)
    return list(answer.named_ids) if answer and answer.named_ids else [name]


def _look_up(
    commands: RequestCommands, exposure: int | str, *, by: str, deadline_s: float
) -> RedisOperation[ExposureVerdict | None]:
    answer = yield from _ask_head(commands, exposure, by=by, deadline_s=deadline_s)
    return answer.verdict if answer else None


def _ask_head(
    commands: RequestCommands, exposure: int | str, *, by: str, deadline_s: float
) -> RedisOperation[RequestAnswer | None]:
    deadline_s, record = max(deadline_s, time.monotonic() + MIN_LOOK_UP_S), None
    while record is None:
        if (remaining_s := deadline_s - time.monotonic()) <= 0:
            raise NoAnswerError("no head has answered, so the current verdict is not known", exposure_id=exposure)
        spec = RequestSpec(
            select=Selection(verdict=str(exposure)), deadline_s=LOOK_UP_TIMEOUT_S, client_key=f"auto-{uuid.uuid4().hex}"
        )
        ticket = yield from RequestCommands.post(commands, spec, by=by)
        record = yield from RequestCommands.wait(commands, ticket, timeout_s=min(remaining_s, LOOK_UP_TIMEOUT_S))
    if record.state is RequestState.FAILED and record.error and record.error.code == "refused":
        raise BadRequestError("exposure_id", record.error.message)  # The name fits several exposures.
    return record.answer
