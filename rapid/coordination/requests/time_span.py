"""The time span for which a user requests an analysis, such as that of the mount's jitter."""

import re
from datetime import UTC, datetime, timedelta
from typing import Annotated, Any

from pydantic import AfterValidator, BeforeValidator

from rapid.base.runtime.clock import utc_now
from rapid.definitions.exposure.times import as_utc

MAX_SPAN = timedelta(days=31)
LAST_HALF_HOUR = ("30m", "now")

YEARS = range(1970, 2262)
"""The years that InfluxDB, the telemetry database, can represent: it counts nanoseconds since 1970 in 64 bits."""

_RELATIVE_TIME = re.compile(r"-?(\d{1,5}(?:\.\d+)?) ?(s|m|min|h|d)")
_SECONDS_PER_UNIT = {"s": 1, "m": 60, "min": 60, "h": 3600, "d": 86_400}


def _parse_time(value: Any) -> Any:
    if not isinstance(value, str):
        return value
    text, now = value.strip(), utc_now().replace(microsecond=0)
    if text.lower() == "now":
        return now
    if relative_time := _RELATIVE_TIME.fullmatch(text):
        return now - timedelta(seconds=float(relative_time[1]) * _SECONDS_PER_UNIT[relative_time[2]])
    try:
        return datetime.fromisoformat(text.removesuffix("UTC").strip())
    except ValueError:
        raise ValueError("must be a time like 2026-11-21T03:00 (UTC), 30m (ago) or now") from None


def _check_span(span: tuple[datetime, datetime]) -> tuple[datetime, datetime]:
    if any(moment.year not in YEARS for moment in span):
        raise ValueError(f"must be between {YEARS[0]} and {YEARS[-1]}")
    begin, end = (as_utc(moment).astimezone(UTC) for moment in span)
    if end <= begin:
        raise ValueError("the end must be after the start")
    if end - begin > MAX_SPAN:
        raise ValueError(f"is longer than {MAX_SPAN.days} days")
    return begin, end


Moment = Annotated[datetime, BeforeValidator(_parse_time)]
TimeSpan = Annotated[tuple[Moment, Moment], AfterValidator(_check_span)]
