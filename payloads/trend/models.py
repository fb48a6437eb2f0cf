"""Data models for trends: metric series, their drift over the focal plane, alarms and other events."""

from dataclasses import dataclass
from datetime import UTC, date, datetime, timedelta
from enum import StrEnum
from typing import Any

import numpy as np
from numpy.typing import NDArray
from pydantic import BaseModel, Field

from payloads.trend.findings import Kind
from rapid.definitions.exposure.ids import day_obs_to_date
from rapid.definitions.exposure.times import date_to_day_obs
from rapid.definitions.metrics import describe
from rapid.documents import FrozenModel, NoExtraFieldsModel
from rapid.errors import NotFoundError

FIRST_DAY, LAST_DAY = 19900101, 99991231
"""The range of valid observing days."""

SKY_IMAGE_TYPE = "science"


def day_obs_of_ordinal(ordinal: float) -> int:
    """Return the observing day of a day number as `datetime.date.toordinal` gives it, rounded to the nearest day.

    Examples
    --------
    >>> day_obs_of_ordinal(day_obs_to_date(20261120).toordinal() + 0.4)
    20261120
    """
    return date_to_day_obs(date.fromordinal(max(round(ordinal), 1)))


def days_before(day_obs: int, n_days: int) -> int:
    """Return the observing day some days earlier."""
    return date_to_day_obs(day_obs_to_date(day_obs) - timedelta(days=n_days))


class NoTrendError(NotFoundError):
    """No stored values match a query. ``field`` names the part of the query that is unknown."""

    def __init__(self, field: str, name: object, *, owner: str) -> None:
        super().__init__("trend of" if field == "metric" else f"trend of {field}", name, owner=owner)
        self.field = field
        self.facts["field"] = field


class SeriesKey(FrozenModel):
    """The identity of a series, whose values are measured in the same way and so can be compared."""

    camera: str
    metric: str
    image_type: str
    condition: str = Field(default="", description='Filter and exposure time, e.g. "r_57 4 s"; empty for a bias.')
    pipeline: str
    run: str = "prompt"

    @property
    def title(self) -> str:
        """The series in one line.

        Examples
        --------
        >>> SeriesKey(camera="LSSTCam", metric="n_hot_px", image_type="dark", condition="30 s", pipeline="dark").title
        'n_hot_px (dark 30 s)'
        """
        description = " ".join(part for part in (self.image_type, self.condition) if part)
        kind = f", {self.pipeline}" if self.pipeline not in {self.image_type, ""} else ""
        return f"{self.metric} ({description}{kind})"

    @property
    def images(self) -> str:
        """The images in which it is measured, in words.

        Examples
        --------
        >>> SeriesKey(camera="LSSTCam", metric="n_hot_px", image_type="dark", condition="30 s", pipeline="dark").images
        'darks (30 s)'
        """
        plural = {"bias": "biases", SKY_IMAGE_TYPE: "exposures of the sky"}.get(self.image_type, f"{self.image_type}s")
        is_master = self.pipeline == f"build_{self.image_type}"
        is_usual = is_master or self.pipeline in {self.image_type, ""}
        details = ", ".join(filter(None, (self.condition, "" if is_usual else self.pipeline)))
        return f"{'master ' * is_master}{plural}" + (f" ({details})" if details else "")

    @property
    def description(self) -> str:
        """The metric's title and its images, such as "Bias level in biases"."""
        return f"{describe(self.metric).title} in {self.images}"


class SeriesSummary(SeriesKey):
    """A series with its length and date range."""

    unit: str = ""
    n_exposures: int
    first_day: int
    last_day: int


class SeriesHistory(BaseModel):
    """The values of one detector in one series, in chronological order."""

    key: SeriesKey
    unit: str
    detector: int | None = Field(description="None for a metric of whole exposures of the sky.")
    detector_name: str
    exposures: list[int]
    days: list[int] = Field(description="Observing day of each exposure.")
    times: list[datetime | None] = Field(description="Start of each exposure, TAI; None where it is not known.")
    amps: dict[str, list[float | None]] = Field(
        description='Values by amp; the key "" has those of the whole detector. None where not measured.'
    )
    limit: float | None = Field(default=None, description="The present limit on a metric of the sky.")


class AmpDrift(BaseModel):
    """The change in one amplifier's metric over a range of days."""

    first: float | None = Field(description="Median of the first tenth of the exposures.")
    last: float | None = Field(description="Median of the last tenth of the exposures.")
    change: float | None = Field(description="Last minus first.")
    change_percent: float | None
    change_sigma: float | None = Field(description="Change divided by its standard error.")
    slope_per_day: float | None = Field(description="Theil-Sen slope through the medians of ten segments.")


class DriftMap(BaseModel):
    """The change in one metric for every amplifier of a camera."""

    key: SeriesKey
    unit: str
    first_day: int
    last_day: int
    n_exposures: int
    amps: dict[int, dict[str, AmpDrift]] = Field(description="By detector and amp.")
    names: dict[int, str] = Field(description="Names of the detectors.")


class Scope(StrEnum):
    """Part of the camera that has changed."""

    CAMERA = "camera"
    RAFT = "raft"
    DETECTOR = "detector"
    AMP = "amp"


class AlarmState(StrEnum):
    """State of an alarm."""

    OPEN = "open"
    ACKNOWLEDGED = "acknowledged"
    RELATED = "related"
    """Another alarm stands for the same fault."""

    OVER = "over"
    """The alarm is resolved: the metric is back at its old level, or the value was corrected."""


class Alarm(NoExtraFieldsModel):
    """A significant change in a metric."""

    id: int = 0
    camera: str
    series: int = Field(default=0, description="Id of the series in the store.")
    metric: str
    image_type: str
    condition: str
    pipeline: str
    run: str
    scope: Scope
    raft: str | None = None
    detector: int | None = None
    detector_name: str | None = None
    amp: str | None = None
    kind: Kind
    state: AlarmState = AlarmState.OPEN
    onset_day: int = Field(description="First observing day of the change.")
    onset_error_days: float
    exposure: int | None = Field(default=None, description="First exposure of the change; of an outlier, the bad one.")
    size: float | None = Field(
        description="After minus before, in the metric's unit; None if only the relative size is known."
    )
    size_error: float | None = None
    relative: float | None = Field(default=None, description="Size as a fraction of the earlier level.")
    slope_per_day: float | None = Field(
        default=None, description="Slope of a drift per day, in the metric's unit or as a fraction of the level."
    )
    unit: str = ""
    significance: float = Field(description="Size divided by its error.")
    n_channels: int = Field(default=1, description="Number of amplifiers that share the change.")
    detectors: list[int] = Field(
        default_factory=list, description="The detectors that share the change, if several do."
    )
    raised_day: int = Field(description="Last observing day known when it was raised.")
    raised_at: datetime
    updated_at: datetime
    over_reason: str = ""
    related_to: int | None = Field(default=None, description="The alarm that stands for the same fault.")
    acknowledged_by: str | None = None
    acknowledged_at: datetime | None = None
    acknowledge_reason: str = ""

    @property
    def target(self) -> str:
        """Name of the amp, detector, raft or camera: R22_S11/C00, R22_S11, R22."""
        if self.scope is Scope.AMP:
            return f"{self.detector_name}/{self.amp}" if self.amp else f"{self.detector_name}"
        return {Scope.DETECTOR: self.detector_name, Scope.RAFT: self.raft, Scope.CAMERA: self.camera}[self.scope] or ""

    @property
    def key(self) -> SeriesKey:
        """Its series."""
        return SeriesKey.model_validate(self.model_dump(include=set(SeriesKey.model_fields)))

    @property
    def text(self) -> str:
        """The alarm as a sentence."""
        location = f"all of {self.camera}" if self.scope is Scope.CAMERA and self.n_channels else self.target
        day = day_obs_to_date(self.onset_day).isoformat()
        if self.onset_error_days >= 1.0:
            day += f" ± {self.onset_error_days:.0f} d"
        size = self.size_text
        event = {
            Kind.STEP: f"jumped by {size} on {day}",
            Kind.CHANGE: f"has changed by {size} since about {day}",
            Kind.DRIFT: f"has been drifting since {day}, so far by {size}",
            Kind.GROWTH: f"has been growing since {day}, so far by {size}",
            Kind.DEAD: f"fell to nothing on {day}",
            Kind.OUTLIER: f"was off by {size} on {day}" + (f", in exposure {self.exposure}" if self.exposure else ""),
            Kind.MISSING: f"cannot be measured any more since {day}",
        }[self.kind]
        return f"{location}: {self.key.description} {event}"

    @property
    def size_text(self) -> str:
        """The size in the metric's unit, and as a fraction of the level."""
        percent = None if self.relative is None else f"{100 * self.relative:+.3g} %"
        if self.size is None:
            return percent or "an unknown amount"
        size = f"{self.size:+.0f}" if abs(self.size) >= 100 else f"{self.size:+.3g}"
        return f"{size} {describe(self.metric).symbol}".rstrip() + (f" ({percent})" if percent else "")

    def document(self) -> dict[str, Any]:
        """Return the alarm as a JSON document that includes its text and the name of its target."""
        return {**self.model_dump(mode="json"), "target": self.target, "text": self.text}


class CalibBoundary(BaseModel):
    """The start of a master calibration's validity, which may explain a change in a metric."""

    calib_id: str
    kind: str
    physical_filter: str | None
    valid_from: datetime
    day: int = Field(description="Observing day from which it is valid.")
    version: int
    state: str


class ExclusionEvent(BaseModel):
    """An exclusion of a detector, amp or exposure."""

    what: str = Field(description="detector, amp, or exposure.")
    target: str
    first_day: int
    last_day: int | None
    exposure: int | None = None
    reason: str
    author: str


class TrendEvents(BaseModel):
    """All events that affect a detector's metrics."""

    calibs: list[CalibBoundary]
    exclusions: list[ExclusionEvent]
    alarms: list[Alarm]


@dataclass(frozen=True)
class SeriesArrays:
    """The values of one series for a whole camera, as arrays."""

    series: int
    """Id of the series in the store."""

    key: SeriesKey
    exposures: NDArray[np.int64]
    """Exposure ids in chronological order, shape (n_exposures,)."""

    days: NDArray[np.int64]
    """Observing days, YYYYMMDD."""

    values: NDArray[np.float32]
    """Shape (n_exposures, n_channels); NaN where not measured."""


def utc_now() -> datetime:
    """Return the current time in UTC."""
    return datetime.now(UTC)
