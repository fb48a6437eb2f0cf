"""The forms in which reports write durations, dates and numbers."""

import math
import re
from collections.abc import Sequence


def format_duration(hours: float) -> str:
    """Return a duration in seconds, minutes or hours.

    Examples
    --------
    >>> format_duration(0.01), format_duration(0.03), format_duration(0.5), format_duration(2.5)
    ('36 s', '108 s', '30 min', '2.5 h')
    """
    if hours < 2 / 60:  # the same threshold as on the display's pages
        return f"{3600 * hours:.{1 if 0 < 3600 * hours < 1 else 0}f} s"
    return f"{math.floor(60 * hours + 0.5)} min" if hours < 1.5 else f"{hours:.1f} h"


def format_minutes(minutes: float, largest: float) -> str:
    """Return minutes for a table, without their unit. The table's largest value decides on the decimals of all.

    Examples
    --------
    >>> [format_minutes(minutes, 20.0) for minutes in (0.0, 0.02, 7.5)], format_minutes(7.4, 125.0)
    (['–', '<0.1', '7.5'], '7')
    """
    decimals = 1 if largest < 100 else 0
    if not round(minutes, decimals):
        return f"<{10**-decimals:g}" if minutes else "–"
    return f"{minutes:.{decimals}f}"


def format_day(day_obs: int) -> str:
    """Return an observing day as an ISO date."""
    return f"{day_obs // 10_000:04d}-{day_obs // 100 % 100:02d}-{day_obs % 100:02d}"


def format_night_title(camera: str, day_obs: int) -> str:
    """Return the heading of a camera's night."""
    return f"{camera}, night of {format_day(day_obs)}"


def format_fwhm(fwhm: float, unit: str) -> str:
    """Return a FWHM with its unit, which is ``″`` or ``px``."""
    return f"{fwhm:.2f}″" if unit == "″" else f"{fwhm:.1f} px"


def format_percent(fraction: float) -> str:
    """Return a fraction, such as the transparency, in whole percent."""
    return f"{100 * fraction:.0f} %"


def bind_units(text: str) -> str:
    """Return a text in which no line can break between a number and its unit."""
    return re.sub(r"(?<=\d) (?=%|(?:s|min|h|px|mag|UTC)\b)", "\N{NO-BREAK SPACE}", text)


def uncapitalise(title: str) -> str:
    """Return a title for the middle of a sentence.

    Examples
    --------
    >>> uncapitalise("Patchy cloud"), uncapitalise("FWHM drift")
    ('patchy cloud', 'FWHM drift')
    """
    return title if title[1:2].isupper() else title[:1].lower() + title[1:]


def join_with_and(parts: Sequence[str]) -> str:
    """Return a list as in a sentence: "a, b and c"."""
    return " and ".join(filter(None, (", ".join(parts[:-1]), *parts[-1:])))
