"""Summaries of calibration sequences without a group."""

from datetime import UTC, datetime, timedelta

from tests.support.records import make_summary

START = datetime.fromisoformat("2026-11-20T17:00:00")
LATER = datetime(2026, 11, 20, 23, 0, tzinfo=UTC)


def make_summaries(kinds: str, *, exposure_s: float = 1.0, pause_s: float = 60.0, **changes):
    """Return one summary for each letter: bias, dark, flat in r or i, light."""
    types = {"b": ("bias", None), "d": ("dark", None), "r": ("flat", "r"), "i": ("flat", "i"), "l": ("science", "r")}
    summaries = []
    for number, letter in enumerate(kinds, 1):
        kind, physical_filter = types[letter.lower()]
        begin = START + timedelta(seconds=pause_s * number)
        info = {"begin": begin.isoformat(), "exposure_time_s": exposure_s, "physical_filter": physical_filter}
        metrics = {"verify_outcome": "fail" if letter.isupper() else "pass"}
        info_fields = {
            "pipeline": kind if kind != "science" else "quicklook",
            "image_type": kind,
            "info": info,
            "metrics": metrics,
        }
        summaries.append(make_summary(number, gathered_at=begin.replace(tzinfo=UTC), **{**info_fields, **changes}))
    return summaries
