"""Requests that Rubin's observing scripts push to Redis lists, through OCPS, the service with which they start pipelines.

Scripts of ts_standardscripts push ``{instrument}-FROM-OCS_FOCUSSWEEP`` (BaseFocusSweep) and
``{instrument}-FROM-OCS_DONUTPAIR`` (BaseTakeAOSSequence) with ``id,id,...``. Each push becomes a request. Its outcome, even
a refusal, is written to a list that is named after the pushed value, because the script knows no request id.

MTAOS, the active optics system, pushes ``{instrument}-FROM-OCS_CWFS`` with one id, to ask for the wavefront of the corner
sensors. It then polls the Butler repository for the tables of `rapid.rubin.active_optics.destination`.

More lists are for new scripts: ``{instrument}-FROM-OCS_GROUP`` takes a GROUPID, ``{instrument}-FROM-OCS_EXPOSURES`` takes
ids. Their exposures are processed when all are there. ``{instrument}-FROM-OCS_ANALYSIS`` takes ``name`` or
``name,from,to``. These lists also accept a whole request as JSON.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from rapid.coordination.control.models import ControlState
from rapid.coordination.requests.models import Combine, RequestSpec
from rapid.coordination.requests.reading import read_json, read_spec
from rapid.coordination.requests.request_lists import RequestList
from rapid.coordination.requests.selection import MAX_EXPOSURES
from rapid.coordination.requests.time_span import LAST_HALF_HOUR
from rapid.errors import BadRequestError
from rapid.job_queue.redis_operation import Command, RedisOperation

MAX_VALUE = 20_000
"""Maximum length of a pushed value, enough for a thousand ids."""

ACTIVE_OPTICS_LIST = "CWFS"
"""The list of MTAOS. Its requests run the pipeline that the operators have chosen for the corners, or ``wavefront``."""

PUSHED_DEADLINE_S = 1800.0
"""Deadline of a pushed request. Its exposures have already been taken, and no client waits for the answer."""


MAX_UNREAD = 20
"""Number of values that are read of each list and of the inbox, newest first. Nobody waits for older ones."""


@dataclass(frozen=True)
class PushedList(RequestList):
    """One kind of list to which scripts push, and how the results of its exposures are combined."""

    kind: str
    combine: Combine | None = None

    def key(self, camera: str) -> str:
        """Return the list's key in Redis."""
        return f"{camera}-FROM-OCS_{self.kind}"

    def read(self, value: bytes, control: ControlState) -> RequestSpec:
        """Return the request for a pushed value. MTAOS gets the pipeline that the operators have chosen for the corners."""
        spec = read_pushed(self.kind, value)
        if self.kind == ACTIVE_OPTICS_LIST and control.wavefront_pipeline:
            return spec.model_copy(update={"pipeline": control.wavefront_pipeline})
        return spec

    @property
    def label(self) -> str:
        """The label of its requests, by which the publisher recognises them."""
        return f"{self.kind} from the OCS"


PUSHED_LISTS = (
    PushedList("FOCUSSWEEP", Combine.FOCUS_SWEEP),
    PushedList("DONUTPAIR", Combine.DONUT_PAIR),
    PushedList(ACTIVE_OPTICS_LIST),
    PushedList("GROUP"),
    PushedList("EXPOSURES"),
    PushedList("ANALYSIS"),
)


def read_pushed(kind: str, value: bytes) -> RequestSpec:
    """Return the request for a pushed value.

    Raises
    ------
    BadRequestError
        Raised for anything but comma-separated exposure ids; or a GROUPID, or a request as JSON, where a list takes them.

    Examples
    --------
    >>> read_pushed("DONUTPAIR", b"2025111500227,2025111500228").combine.value
    'donut_pair'
    """
    pushed_list = next((candidate for candidate in PUSHED_LISTS if candidate.kind == kind), None)
    if pushed_list is None:
        raise BadRequestError("kind", f"there is no list {kind[:40]!r}")
    if len(value) > MAX_VALUE:
        raise BadRequestError("value", f"is longer than {MAX_VALUE} characters")
    text = value.decode(errors="replace").strip()
    defaults: dict[str, Any] = {"deadline_s": PUSHED_DEADLINE_S, "label": pushed_list.label}
    if pushed_list.combine is not None:
        return read_spec({**defaults, "select": {"exposures": _split_ids(text)}, "combine": pushed_list.combine.value})
    if kind == ACTIVE_OPTICS_LIST:
        corner_sensor_fields = {"pipeline": "wavefront", "detectors": "wavefront", "priority": "urgent"}
        return read_spec({**defaults, "select": {"exposures": _split_ids(text)}, **corner_sensor_fields})
    if text.startswith("{"):
        document = read_json(text)
        return read_spec(
            {"when_whole": kind != "ANALYSIS", **defaults, **document} if isinstance(document, dict) else document
        )
    if kind == "ANALYSIS":
        name, *span = (part.strip() for part in text.split(","))
        return read_spec({**defaults, "select": {"time": span or LAST_HALF_HOUR}, "analysis": name})
    if kind == "GROUP":
        if not text:
            raise BadRequestError("value", "is empty, not a GROUPID")
        return read_spec({**defaults, "select": {"group": {"group_id": text}}, "when_whole": True})
    return read_spec({**defaults, "select": {"exposures": _split_ids(text)}, "when_whole": True})


def _split_ids(text: str) -> list[str]:
    parts = [part.strip() for part in text.split(",")]
    if len(parts) > MAX_EXPOSURES:
        raise BadRequestError("value", f"{len(parts)} exposures are too many; {MAX_EXPOSURES} at most")
    for index, part in enumerate(parts):
        if not (part.isascii() and part.isdigit()):
            raise BadRequestError(f"value.{index}", f"{part[:40]!r} is not an exposure id")
    return parts


def read_unread(prefix: str, keys_by_kind: Mapping[str, str]) -> RedisOperation[list[tuple[str, bytes]]]:
    """Return the kind and the value of each recent push that is still in one of these lists, or in the inbox."""
    unread: list[tuple[str, bytes]] = []
    for kind, key in keys_by_kind.items():
        values = yield Command(("LRANGE", key, 0, MAX_UNREAD - 1))
        unread += [(kind, value) for value in values]
    entries = yield Command(("XREVRANGE", f"{prefix}requests", "+", "-", "COUNT", MAX_UNREAD))
    for _, names_and_values in entries:
        fields = dict(zip(names_and_values[::2], names_and_values[1::2], strict=True))
        kind = fields.get(b"kind", b"").decode(errors="replace")
        if kind in keys_by_kind and b"value" in fields:
            unread.append((kind, fields[b"value"]))
    return unread
