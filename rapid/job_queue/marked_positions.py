"""Positions that observers mark in images, and waiting for the next one."""

import time
from datetime import datetime

from pydantic import Field

from rapid.documents import FrozenModel
from rapid.job_queue.models import EventKind
from rapid.job_queue.redis_operation import RedisOperation, follow_stream, read_newest_id
from rapid.job_queue.replies import decode_events


class MarkedPosition(FrozenModel):
    """A marked position. Its sky coordinates and offset are None if the pointing or the camera's angle is unknown."""

    exposure_id: int
    detector: int
    detector_name: str
    x: float = Field(description="Column [px]; (0, 0) is the centre of the detector's lower left pixel.")
    y: float
    ra_deg: float | None = Field(description="ICRS, as in the detector's star table.")
    dec_deg: float | None
    offset_east_arcsec: float | None = Field(
        description="Eastward telescope offset that puts the marked position on the aim point."
    )
    offset_north_arcsec: float | None
    aim: str = Field(description="Name of the camera's aim point (where targets are centred), or boresight.")
    by: str = Field(description="The observer who marked it.")
    marked_at: datetime


def wait_for_position(
    prefix: str, exposure_id: int | None, *, timeout_s: float
) -> RedisOperation[MarkedPosition | None]:
    """Return the next position that is marked, in a given exposure or in any; None after the timeout."""
    deadline = time.monotonic() + timeout_s
    last_event_id = yield from read_newest_id(f"{prefix}events")
    while (wait_s := deadline - time.monotonic()) > 0:
        entries = yield from follow_stream(f"{prefix}events", last_event_id, timeout_s=wait_s, limit=500)
        for event in (event for entry in entries for event in decode_events(*entry)):
            last_event_id = event.event_id
            if event.kind is not EventKind.POSITION_MARKED:
                continue
            position = MarkedPosition.model_validate(event.data)
            if exposure_id in {None, position.exposure_id}:
                return position
    return None
