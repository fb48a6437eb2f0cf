"""Add up the good time for each target and filter, or for each program and band of a survey."""

from collections.abc import Callable, Iterable, Sequence
from typing import NamedTuple

from pydantic import Field

from payloads.night.graded import ReportedExposure
from payloads.night.models import ReportModel
from payloads.quantiles import median_or_none
from payloads.verdict.verdict import Judgement
from rapid.definitions.exposure.target_names import normalise_target, select_targets

MAX_TARGETS_OF_A_PROGRAM = 12
"""Number of targets per program above which they are the fields of a survey, which nobody follows one by one."""

FOCUS_ROW, UNNAMED_ROW = "Focus exposures", "No target named"


class CountedExposure(NamedTuple):
    """The fields of an exposure from which the times follow. A season of whole ones is slow to read."""

    target: str | None
    program: str | None
    physical_filter: str | None
    band: str | None
    is_sky: bool
    is_for_focus: bool
    grade: Judgement
    exposure_time_s: float
    fwhm: float | None


Countable = ReportedExposure | CountedExposure


class TargetTime(ReportModel):
    """The open-shutter time of one target and filter, or of one program and band, by grade."""

    target: str
    physical_filter: str | None
    n_exposures: int
    n_good: int
    good_minutes: float
    usable_minutes: float
    bad_minutes: float
    unjudged_minutes: float = Field(description="Time of the exposures without a verdict, or graded Cannot tell.")
    median_fwhm: float | None = Field(description="Of the exposures that are Good or Usable.")

    @property
    def minutes(self) -> float:
        """The whole open-shutter time."""
        return self.good_minutes + self.usable_minutes + self.bad_minutes + self.unjudged_minutes


def is_survey(exposures: Sequence[Countable], *, is_mosaic: bool) -> bool:
    """Whether most exposures belong to programs, and their targets are mere fields: unnamed, many, or of a mosaic."""
    in_programs = [exposure for exposure in exposures if exposure.program]
    n_targets = len({normalise_target(exposure.target) for exposure in in_programs if exposure.target})
    n_programs = len({exposure.program for exposure in in_programs})
    are_fields = is_mosaic or not n_targets or n_targets > MAX_TARGETS_OF_A_PROGRAM * n_programs
    return 2 * len(in_programs) > len(exposures) and are_fields


def make_target_test(text: str | None, exposures: Iterable[Countable]) -> Callable[[Countable], bool]:
    """Return a test of whether a filter selects an exposure's target or program; see `select_targets`.

    The meaning of the filter depends on the names that occur, which are taken from ``exposures``. None selects all.
    """
    if text is None:
        return lambda _: True
    wanted = text.strip().removeprefix("!")
    keys = select_targets(wanted, (name for one in exposures for name in (one.target, one.program)))
    is_inverted = wanted != text.strip()
    return lambda one: keys.isdisjoint(map(normalise_target, (one.target, one.program))) == is_inverted


def name_target(exposure: Countable, *, by_program: bool) -> str:
    """Return the target or program for which an exposure counts."""
    if exposure.is_for_focus:
        return FOCUS_ROW
    return (exposure.program if by_program else exposure.target) or UNNAMED_ROW


def add_up_targets(exposures: Sequence[Countable], *, by_program: bool) -> list[TargetTime]:
    """Return the times by target and filter: targets in the order of the night, programs by their time, focus last.

    A target has the first of its spellings.
    """
    spellings: dict[str, str] = {}
    groups: dict[str, dict[str | None, list[Countable]]] = {}
    for exposure in exposures:
        physical_filter = (exposure.band if by_program else None) or exposure.physical_filter
        name = name_target(exposure, by_program=by_program)
        by_filter = groups.setdefault(spellings.setdefault(normalise_target(name), name), {})
        by_filter.setdefault(physical_filter, []).append(exposure)
    rows = {
        target: [_add_up(target, physical_filter, members) for physical_filter, members in by_filter.items()]
        for target, by_filter in groups.items()
    }
    order = sorted(rows, key=lambda name: (name == FOCUS_ROW, -by_program * sum(row.minutes for row in rows[name])))
    return [row for target in order for row in rows[target]]


def _add_up(target: str, physical_filter: str | None, members: Sequence[Countable]) -> TargetTime:
    def minutes(*grades: Judgement | None) -> float:
        return sum(exposure.exposure_time_s for exposure in members if exposure.grade in grades) / 60

    fwhms = [
        exposure.fwhm for exposure in members if exposure.fwhm and exposure.grade in {Judgement.GOOD, Judgement.USABLE}
    ]
    return TargetTime(
        target=target,
        physical_filter=physical_filter,
        n_exposures=len(members),
        n_good=sum(exposure.grade is Judgement.GOOD for exposure in members),
        good_minutes=minutes(Judgement.GOOD),
        usable_minutes=minutes(Judgement.USABLE),
        bad_minutes=minutes(Judgement.BAD),
        unjudged_minutes=minutes(Judgement.CANNOT_TELL, None),
        median_fwhm=median_or_none(fwhms),
    )
