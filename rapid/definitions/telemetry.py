"""Models that identify a telemetry series and a statistic of it, for alert rules and analyses."""

from typing import Annotated, Literal

from pydantic import Field

from rapid.documents import FrozenModel

InfluxName = Annotated[str, Field(min_length=1, max_length=200)]
SampleFilter = dict[InfluxName, str | bool | int | Annotated[float, Field(allow_inf_nan=False)]]


class SeriesName(FrozenModel):
    """Identifies a time series in the telemetry database (InfluxDB): a measurement (its term for a table) and a field."""

    measurement: InfluxName = Field(description="InfluxDB measurement that has the series.")
    field: InfluxName = Field(description="Field with its values.")
    where: SampleFilter = Field(
        default_factory=dict, description="Only samples with these tags or fields: {salIndex: 301}."
    )


class SeriesStatistic(SeriesName):
    """A statistic of the samples of a series in the last ``last_s`` seconds."""

    last_s: float = Field(default=60.0, gt=0, le=86_400, description="Age of the oldest sample that counts [s].")
    statistic: Literal["mean", "median", "min", "max", "spread", "stddev", "sum", "last"] = "mean"
    every_s: float = Field(default=60.0, ge=1, le=86_400, description="Time between two queries [s].")


def describe_mixed_sensors(sensors: dict[str, list[str]]) -> str:
    """Return the end of a warning that a series mixes several sensors. ``sensors`` has the differing values of each tag.

    Examples
    --------
    >>> describe_mixed_sensors({"salIndex": ["204", "301"]}), describe_mixed_sensors({})
    ('mixes 2 sensors (salIndex 204, 301). Select one, as in `where: {salIndex: 204}`.', '')
    """
    if not sensors:
        return ""
    name, values = max(sensors.items(), key=lambda item: len(item[1]))
    shown = ", ".join(values[:6]) + ", …" * (len(values) > 6)
    return f"mixes {len(values)} sensors ({name} {shown}). Select one, as in `where: {{{name}: {values[0]}}}`."
