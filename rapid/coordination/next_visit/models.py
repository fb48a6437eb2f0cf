"""The announcement of an upcoming visit: the event ``nextVisit`` of Rubin's ScriptQueue, and its cancellation.

Field names and units are those of ts_xml, Rubin's interface definitions. Messages in the wrapper of the EFD (Rubin's
telemetry database) are read too, as are those of the *fan-out service*, which repeats each announcement once per detector.
Their forms are those of ``src/main.py`` and ``src/shared/visit.py`` in lsst-dm/next_visit_fan_out, commit 4add312.
"""

import base64
import math
from datetime import UTC, datetime, timedelta
from enum import IntEnum
from typing import Any

from pydantic import BaseModel, ConfigDict, Field, field_validator, model_validator

from rapid.base.text.json_text import load_json
from rapid.definitions.exposure.times import leap_seconds

_TAI_EPOCH = datetime(1970, 1, 1)  # noqa: DTZ001 - a TAI moment has no zone of its own

LATE_ARRIVAL_MARGIN_S = 300.0
"""Time after its announced end during which a visit may still arrive [s]. Telescope and dome can delay a script."""
MAX_VALIDITY_S = 6 * 3600.0
"""Maximum time for which an announcement stays valid."""
MAX_START_TIME_S = 4.1e9
"""Latest accepted start time, the year 2100. A larger value has the wrong unit or cannot be a date."""
ROTATION_SKY = 2
"""Value of ``rotationSystem`` for the camera's angle on the sky, as in headers."""


class CoordinateSystem(IntEnum):
    """The coordinate system of ``position``."""

    NONE = 1
    ICRS = 2
    OBSERVED = 3
    MOUNT = 4


class NextVisit(BaseModel):
    """An announcement of exposures."""

    model_config = ConfigDict(frozen=True, extra="ignore", populate_by_name=True)

    group_id: str = Field(alias="groupId", min_length=1, max_length=200)
    instrument: str = Field(min_length=1, max_length=64)
    sal_index: int = Field(default=0, alias="salIndex", description="Index of the ScriptQueue that sent it.")
    script_index: int = Field(default=0, alias="scriptSalIndex")
    coordinate_system: CoordinateSystem = Field(default=CoordinateSystem.NONE, alias="coordinateSystem")
    position: tuple[float, float] | None = Field(default=None, description="deg; may also be a text with two numbers.")
    start_time: float = Field(
        default=0.0,
        alias="startTime",
        ge=0,
        le=MAX_START_TIME_S,
        allow_inf_nan=False,
        description="TAI, s since 1970; 0 is unknown.",
    )
    rotation_system: int = Field(default=1, alias="rotationSystem", description="Frame of cameraAngle; 2 is the sky.")
    camera_angle: float | None = Field(default=None, alias="cameraAngle", description="deg")
    filters: str = Field(default="", max_length=500, description="Comma separated; empty means any.")
    dome: int = Field(default=0, description="Expected state of the dome, as ts_xml numbers it.")
    duration: float = Field(
        default=0.0, ge=0, allow_inf_nan=False, description="Expected time for all exposures [s]; 0 is unknown."
    )
    n_images: int = Field(default=0, alias="nimages", ge=0, le=10_000, description="0 is unknown.")
    survey: str = Field(default="", max_length=200)
    detectors: tuple[int, ...] | None = Field(default=None, description="In fan-out messages; None means all.")
    sent_time: float = Field(
        default=0.0, alias="private_sndStamp", allow_inf_nan=False, description="TAI, s since 1970; 0 is unknown."
    )

    @model_validator(mode="before")
    @classmethod
    def _accept_single_detector(cls, message: Any) -> Any:
        """Accept the messages of a fan-out service, which have one ``detector`` each."""
        if isinstance(message, dict) and "detector" in message and "detectors" not in message:
            return {**message, "detectors": [message["detector"]]}
        return message

    @field_validator("position", mode="before")
    @classmethod
    def _parse_position_text(cls, position: Any) -> Any:
        if isinstance(position, str):
            try:
                # The fan-out service writes Python's spelling of NaN, which is not valid in JSON.
                return load_json(position.replace("nan", "NaN"))
            except ValueError:
                raise ValueError("must be two numbers, or a text of them as [ra, dec]") from None
        return position

    @field_validator("camera_angle")
    @classmethod
    def _drop_non_finite_angle(cls, angle: float | None) -> float | None:
        return angle if angle is not None and math.isfinite(angle) else None

    @field_validator("position")
    @classmethod
    def _drop_invalid_position(cls, position: tuple[float, float] | None) -> tuple[float, float] | None:
        # Announcements without a pointing have NaN, or 0, 0 and the system NONE.
        return None if position is None or not all(abs(angle) <= 360.0 for angle in position) else position

    @property
    def begin(self) -> datetime | None:
        """Announced start, TAI; None if unknown."""
        return _TAI_EPOCH + timedelta(seconds=self.start_time) if self.start_time > 0 else None

    @property
    def pointing_deg(self) -> tuple[float, float] | None:
        """Announced right ascension and declination [deg]; None without a pointing on the sky."""
        return self.position if self.coordinate_system is CoordinateSystem.ICRS else None

    @property
    def sky_angle_deg(self) -> float | None:
        """Announced position angle of the camera on the sky [deg]; None if unknown."""
        return self.camera_angle if self.pointing_deg is not None and self.rotation_system == ROTATION_SKY else None

    @property
    def physical_filters(self) -> tuple[str, ...]:
        """Announced filters; empty means any."""
        return tuple(name for part in self.filters.split(",") if (name := part.strip()))

    def merge_detectors(self, earlier: "NextVisit | None") -> "NextVisit":
        """Add the detectors of an earlier, otherwise equal announcement; fan-out messages have one detector each.

        Examples
        --------
        >>> one, two = (NextVisit(groupId="g", instrument="LSSTCam", detector=n) for n in (5, 3))
        >>> two.merge_detectors(one).detectors
        (3, 5)
        """
        if earlier is None or earlier.identity_json != self.identity_json:
            return self
        if earlier.detectors is None or self.detectors is None:
            return self.model_copy(update={"detectors": None})
        return self.model_copy(update={"detectors": tuple(sorted({*earlier.detectors, *self.detectors}))})

    @property
    def identity_json(self) -> str:
        """Its JSON without the detectors and the send time, which is equal for all messages of one announcement."""
        return self.model_dump_json(exclude={"detectors", "sent_time"})

    def is_over(self, *, now_s: float) -> bool:
        """Return whether the visit's exposures are long overdue.

        If no start time was announced, the time at which the message was sent is used instead.

        Parameters
        ----------
        now_s
            UTC, s since 1970.
        """
        return (
            0
            < (self.start_time or self.sent_time)
            < now_s + _get_tai_offset_s(now_s) - self.duration - LATE_ARRIVAL_MARGIN_S
        )

    def remaining_validity_s(self, *, now_s: float) -> float:
        """Return how long the announcement stays valid [s], which is until `LATE_ARRIVAL_MARGIN_S` after its announced end.

        Parameters
        ----------
        now_s
            UTC, s since 1970.
        """
        wait_s = max(self.start_time - _get_tai_offset_s(now_s) - now_s, 0.0) if self.start_time > 0 else 0.0
        return min(wait_s + self.duration + LATE_ARRIVAL_MARGIN_S, MAX_VALIDITY_S)


class NextVisitCanceled(BaseModel):
    """The cancellation of an announcement."""

    model_config = ConfigDict(frozen=True, extra="ignore", populate_by_name=True)

    group_id: str = Field(alias="groupId", min_length=1, max_length=200)
    script_index: int = Field(default=0, alias="scriptSalIndex")


class VisitState(BaseModel):
    """An announced visit and its exposures.

    Attributes
    ----------
    exposures
        The exposures of its group, by their index in the group if headers give one.
    """

    visit: NextVisit
    announced_at_ms: int
    exposures: tuple[int, ...] = ()
    is_whole: bool = Field(default=False, description="All announced exposures have come.")


def _get_tai_offset_s(now_s: float) -> int:
    return leap_seconds(datetime.fromtimestamp(now_s, UTC))


def extract_messages(document: Any) -> list[Any]:
    """Return the announcements of a body: one or several, as they are or in a wrapper.

    Wrappers are that of the EFD, records of a Kafka REST proxy, and CloudEvents, whose data may be a text.

    Raises
    ------
    ValueError
        Raised if the text in a wrapper is not JSON.

    Examples
    --------
    >>> extract_messages({"message": {"groupId": "g"}}), extract_messages([{"value": {"groupId": "g"}}])
    ([{'groupId': 'g'}], [{'groupId': 'g'}])
    >>> extract_messages({"specversion": "1.0", "data": '{"groupId": "g"}'})
    [{'groupId': 'g'}]
    """
    if isinstance(document, list):
        return [message for entry in document for message in extract_messages(entry)]
    if isinstance(document, dict):
        if isinstance(encoded := document.get("data_base64"), str):
            return extract_messages(load_json(base64.b64decode(encoded)))
        for wrapper in ("records", "value", "message", "data"):
            wrapped = document.get(wrapper)
            if isinstance(wrapped, dict | list):
                return extract_messages(wrapped)
            if isinstance(wrapped, str):
                return extract_messages(load_json(wrapped))
    return [document]


def is_for_camera(camera: str, message: Any) -> bool:
    """Whether a message may announce a visit of a camera. The instrument is blank if no exposures will come.

    Examples
    --------
    >>> [is_for_camera("LATISS", {"instrument": name}) for name in ("LATISS", "LSSTCam", "", None)]
    [True, False, False, False]
    """
    return not isinstance(message, dict) or message.get("instrument", camera) == camera
