"""Say what changed in the last hour of a night, for the page *Now* and for `rapid status`."""

import statistics
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from itertools import pairwise

from pydantic import Field

from payloads.measured import get_number
from payloads.night.exposures import (
    NightExposure,
    begin_utc,
    find_check,
    get_exposure_time,
    get_filter,
    measured_transparency,
)
from payloads.night.models import ReportModel
from payloads.night.totals import DEGRADED_GRADES, NightOfExposures
from payloads.night.wording import format_percent
from payloads.verdict.verdict import Judgement, LimitedQuantity

PERIOD = timedelta(hours=1)

N_AT_EACH_END = 3
"""Number of exposures whose median stands for each end of the hour. It is odd, so that the median was measured."""

MIN_CHANGE_IN_STEPS = 3.0
"""A change must be this many times the median step between consecutive exposures, or it may be mere scatter."""

MAX_CAUSES = 2
"""Maximum number of causes that are named."""


class LastHour(ReportModel):
    """The hour up to the newest exposure of the sky."""

    begin: datetime = Field(description="Start of its first exposure, UTC.")
    end: datetime = Field(description="Start of its last exposure, UTC.")
    changes: list[str] = Field(description="One sentence for each quantity that has changed.")
    text: str = Field(description="The period, its grades and the changes.")


@dataclass(frozen=True)
class _Quantity:
    """A quantity, and the smallest change that matters to an observer: absolute, or as a fraction of the first value."""

    title: str
    read: Callable[[NightExposure], float | None]
    format: Callable[[float], str]
    min_change: float = 0.0
    min_fraction: float = 0.0


def get_fwhm(exposure: NightExposure) -> float | None:
    """Return the FWHM that pages show for an exposure."""
    return get_number(exposure.metrics, "psf_fwhm_arcsec_median")


def format_fwhm(fwhm: float, *, has_pixel_scale: bool) -> str:
    """Return a FWHM with its unit.

    Examples
    --------
    >>> format_fwhm(0.812, has_pixel_scale=True), format_fwhm(3.0, has_pixel_scale=False)
    ('0.81″', '3.00 px')
    """
    return f"{fwhm:.2f}{'″' if has_pixel_scale else ' px'}"


def _list_quantities(last: NightExposure, *, has_pixel_scale: bool) -> list[_Quantity]:
    def read_sky(exposure: NightExposure) -> float | None:
        """Return the sky level of an exposure that is comparable with the last one."""
        level = get_number(exposure.metrics, "sky_level_e_median")
        is_comparable = get_filter(exposure) == get_filter(last) and get_exposure_time(exposure) > 0
        return level * get_exposure_time(last) / get_exposure_time(exposure) if level and is_comparable else None

    return [
        _Quantity("FWHM", get_fwhm, lambda fwhm: format_fwhm(fwhm, has_pixel_scale=has_pixel_scale), min_fraction=0.1),
        _Quantity("Transparency", measured_transparency, format_percent, min_change=0.1),
        _Quantity(
            "Ellipticity",
            lambda exposure: check.value if (check := find_check(exposure, LimitedQuantity.ELLIPTICITY)) else None,
            "{:.2f}".format,
            min_change=0.05,
        ),
        # A few electrons are only the error of the bias and the dark.
        _Quantity("Sky background", read_sky, "{:.0f} e⁻".format, min_change=30.0, min_fraction=0.3),
    ]


def _describe_change(
    quantity: _Quantity, exposures: Sequence[NightExposure], night: NightOfExposures[NightExposure]
) -> str | None:
    """Return a sentence if a quantity ends at another level, or if it left its level in a degraded exposure."""
    measured = [(exposure, value) for exposure in exposures if (value := quantity.read(exposure)) is not None]
    if len(measured) < 2:
        return None
    values = [value for _, value in measured]
    n = N_AT_EACH_END if len(values) >= 2 * N_AT_EACH_END else 1
    first, last = statistics.median(values[:n]), statistics.median(values[-n:])
    scatter = statistics.median(abs(b - a) for a, b in pairwise(values)) if len(values) > N_AT_EACH_END else 0.0
    threshold = max(quantity.min_change, quantity.min_fraction * abs(first), MIN_CHANGE_IN_STEPS * scatter)
    degraded = [value for exposure, value in measured if night.get_grade(exposure) in DEGRADED_GRADES]
    ends_with_fault = any(night.get_grade(exposure) in DEGRADED_GRADES for exposure, _ in measured[-2:])
    if ends_with_fault and abs(values[-1] - last) >= threshold:
        last = values[-1]  # A median would hide a fault that has just begun or ended.
    # The median decides whether there is a change. The sentence quotes the newest value, as the tiles beside it do.
    newest = values[-1]
    if abs(last - first) >= threshold and abs(newest - last) <= abs(newest - first):
        verb = "rose" if last > first else "fell"
        return f"{quantity.title} {verb} from {quantity.format(first)} to {quantity.format(newest)}."
    extreme = max(degraded, key=lambda value: abs(value - last), default=last)
    if min(abs(extreme - last), abs(extreme - newest)) >= threshold:
        return f"{quantity.title} is back at {quantity.format(newest)} after {quantity.format(extreme)}."
    return None


def _describe_grades(exposures: Sequence[NightExposure], night: NightOfExposures[NightExposure]) -> str:
    grades = Counter(night.get_grade(exposure) for exposure in exposures)
    counts = ", ".join(f"{grades[grade]} {grade.word}" for grade in Judgement if grades[grade])
    ranked_causes = []
    for grade in (Judgement.BAD, Judgement.USABLE):
        causes = Counter(night.find_main_cause(one) for one in exposures if night.get_grade(one) is grade)
        ranked_causes += [cause.title for cause, _ in causes.most_common() if cause.kind]
    titles = ", ".join(list(dict.fromkeys(ranked_causes))[:MAX_CAUSES])
    return f"{counts} ({titles})" if titles else counts or f"{len(exposures)} exposures"


def describe_last_hour(night: NightOfExposures[NightExposure], *, has_pixel_scale: bool = True) -> LastHour | None:
    """Describe the hour up to the newest exposure of the sky; None if it has fewer than two with a start time.

    Exposures that are out of focus on purpose are left out.
    """
    dated = [(begin, exposure) for exposure in night.in_focus if (begin := begin_utc(exposure)) is not None]
    dated.sort(key=lambda pair: pair[0])
    recent = [(begin, exposure) for begin, exposure in dated if dated[-1][0] - begin <= PERIOD]
    if len(recent) < 2:
        return None
    begin, end, exposures = recent[0][0], recent[-1][0], [exposure for _, exposure in recent]
    quantities = _list_quantities(exposures[-1], has_pixel_scale=has_pixel_scale)
    changes = [text for quantity in quantities if (text := _describe_change(quantity, exposures, night))]
    is_measured = any(sum(quantity.read(one) is not None for one in exposures) > 1 for quantity in quantities)
    # A slow drift changes little within an hour, but its cause still stands.
    is_degraded = night.get_grade(exposures[-1]) in DEGRADED_GRADES
    sentences = changes or (["The conditions were steady."] if is_measured and not is_degraded else [])
    text = " ".join([f"{begin:%H:%M}–{end:%H:%M} UTC: {_describe_grades(exposures, night)}.", *sentences])
    return LastHour(begin=begin, end=end, changes=changes, text=text)
