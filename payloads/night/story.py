"""Divide a night into *chapters*: periods with one problem, each with its cause and the exposures that it affected."""

from collections.abc import Iterable
from datetime import datetime, timedelta

from pydantic import Field

from payloads.night.exposures import NightExposure, begin_utc, get_exposure_time
from payloads.night.models import ReportModel
from payloads.night.totals import DEGRADED_GRADES, CauseLabel, NightOfExposures
from payloads.night.wording import uncapitalise
from payloads.verdict.verdict import Cause, CauseKind, Judgement
from rapid.base.runtime.iterables import drop_repeats
from rapid.base.text.plurals import pluralize
from rapid.definitions.exposure.names import short_name_exposure

MIN_EFFECTIVE_TIME_LOSS = 0.07
"""Minimum loss of effective exposure time for which a cause is reported even though the exposure is graded Good."""

N_UNAFFECTED_TO_END_CHAPTER = 3
"""Number of consecutive unaffected exposures that end a chapter. Gaps in cloud are often shorter and do not split it."""

MAX_GAP = timedelta(minutes=30)
"""Maximum time between two exposures of one chapter."""

N_PICTURES = 3
"""Number of pictures of a chapter: its first, middle and last bad exposure."""


class Picture(ReportModel):
    """An exposure whose mosaic image illustrates a chapter."""

    exposure_id: int
    seq_num: int
    short_name: str = ""
    product: str = Field(description="Key of its mosaic among the products.")


class Chapter(ReportModel):
    """A period of the night with one problem."""

    begin: datetime | None = Field(description="Start of its first exposure, UTC; None if no header has a time.")
    end: datetime | None = Field(description="End of its last exposure, UTC.")
    cause: str = Field(description="Kind of the cause, as in verdicts; empty if none was found.")
    text: str = Field(description="Title of the cause.")
    n_bad: int
    n_usable: int
    is_secondary: bool = Field(default=False, description="Whether all its degraded exposures have another main cause.")
    hours: float = Field(description="Open-shutter time of the bad exposures that are lost to this cause [h].")
    first: int = Field(description="Sequence number of its first exposure.")
    last: int
    first_name: str = Field(default="", description="Short name of its first exposure.")
    last_name: str = ""
    exposures: list[int] = Field(description="Ids of its exposures, including those that are still graded good.")
    pictures: list[Picture] = Field(default_factory=list)

    @property
    def line(self) -> str:
        """The chapter in one line: ``02:26-02:44 clouds, 55 exposures``."""
        return f"{self.times} {uncapitalise(self.text)}, {pluralize(self.exposures, 'exposure')}".lstrip()

    @property
    def times(self) -> str:
        """Its start and end, to the minute; empty if they are unknown."""
        return "–".join(dict.fromkeys(f"{time:%H:%M}" for time in (self.begin, self.end) if time is not None))

    @property
    def names(self) -> str:
        """The names of its first and last exposure."""
        return " to ".join(dict.fromkeys((self.first_name, self.last_name)))


def make_chapters(night: NightOfExposures[NightExposure]) -> list[Chapter]:
    """Return the chapters of a night in time order. An exposure with two problems appears in both chapters.

    Good exposures end a chapter only if there are several in a row. A chapter runs from the first to the last exposure
    that its cause has degraded, as the verdicts and the alerts do.
    """
    periods: list[tuple[CauseLabel, list[NightExposure]]] = []
    open_periods: dict[CauseLabel, tuple[int, list[NightExposure]]] = {}
    for index, exposure in enumerate(night.in_focus):
        for cause in _list_causes(exposure, night):
            last_index, period_exposures = open_periods.get(cause, (-1, []))
            if (
                not period_exposures
                or index - last_index > N_UNAFFECTED_TO_END_CHAPTER
                or _time_between(period_exposures[-1], exposure) > MAX_GAP
            ):
                period_exposures = []
                periods.append((cause, period_exposures))
            period_exposures.append(exposure)
            open_periods[cause] = (index, period_exposures)
    chapters = [
        _make_chapter(cause, _trim(cause, period_exposures, night), night) for cause, period_exposures in periods
    ]
    order = {exposure.exposure: index for index, exposure in enumerate(night.sky)}
    return sorted(chapters, key=lambda chapter: order[chapter.exposures[0]])


def _trim(
    cause: CauseLabel, period_exposures: list[NightExposure], night: NightOfExposures[NightExposure]
) -> list[NightExposure]:
    degraded = [
        index for index, exposure in enumerate(period_exposures) if night.get_grade(exposure) in DEGRADED_GRADES
    ]
    ends = [index for index in degraded if night.find_main_cause(period_exposures[index]) == cause] or degraded
    return period_exposures[ends[0] : ends[-1] + 1] if ends else period_exposures


def _time_between(before: NightExposure, after: NightExposure) -> timedelta:
    earlier_begin, later_begin = begin_utc(before), begin_utc(after)
    return later_begin - earlier_begin if earlier_begin is not None and later_begin is not None else timedelta()


def _list_causes(exposure: NightExposure, night: NightOfExposures[NightExposure]) -> list[CauseLabel]:
    """Return the causes that degraded an exposure. For a Good one, only those with a large loss; none if overridden.

    A cause's ``cost`` is the fraction of the effective exposure time that it takes away.
    """
    causes = exposure.verdict.causes_to_correct if exposure.verdict is not None else ()
    if night.get_grade(exposure) in DEGRADED_GRADES:
        # Skip causes that are only remarks and do not affect the image, such as an inconsistent header.
        harmful = (cause for cause in causes if _is_harmful(cause))
        return drop_repeats([night.find_main_cause(exposure), *map(_label, harmful)])
    is_good = exposure.verdict is not None and exposure.verdict.judgement is Judgement.GOOD
    costly = (cause for cause in causes if is_good and (cause.cost or 0.0) >= MIN_EFFECTIVE_TIME_LOSS)
    return drop_repeats(map(_label, costly))


def _is_harmful(cause: Cause) -> bool:
    return bool(cause.cost or cause.grade or cause.kind.spec.explains) or cause.kind is CauseKind.SITE_LIMIT


def _label(cause: Cause) -> CauseLabel:
    return CauseLabel(cause.kind.value, cause.title)


def _make_chapter(
    cause: CauseLabel, period_exposures: list[NightExposure], night: NightOfExposures[NightExposure]
) -> Chapter:
    bad = [exposure for exposure in period_exposures if night.get_grade(exposure) is Judgement.BAD]
    main_causes = {
        night.find_main_cause(exposure) for exposure in period_exposures if night.get_grade(exposure) in DEGRADED_GRADES
    }
    begins = [
        (begin, get_exposure_time(exposure))
        for exposure in period_exposures
        if (begin := begin_utc(exposure)) is not None
    ]
    return Chapter(
        begin=min((begin for begin, _ in begins), default=None),
        end=max((begin + timedelta(seconds=seconds) for begin, seconds in begins), default=None),
        cause=cause.kind,
        text=cause.title,
        n_bad=len(bad),
        n_usable=sum(night.get_grade(exposure) is Judgement.USABLE for exposure in period_exposures),
        is_secondary=bool(main_causes) and cause not in main_causes,
        hours=sum(get_exposure_time(exposure) for exposure in bad if night.find_main_cause(exposure) == cause) / 3600,
        first=period_exposures[0].seq_num,
        last=period_exposures[-1].seq_num,
        first_name=short_name_exposure(period_exposures[0].exposure, period_exposures[0].info),
        last_name=short_name_exposure(period_exposures[-1].exposure, period_exposures[-1].info),
        exposures=[exposure.exposure for exposure in period_exposures],
        pictures=_choose_pictures(bad or period_exposures),
    )


def _choose_pictures(period_exposures: Iterable[NightExposure]) -> list[Picture]:
    pictures = [
        Picture(
            exposure_id=exposure.exposure,
            seq_num=exposure.seq_num,
            short_name=short_name_exposure(exposure.exposure, exposure.info),
            product=key,
        )
        for exposure in period_exposures
        if (key := exposure.products.get("mosaic")) is not None
    ]
    indices = (
        sorted({round(index * (len(pictures) - 1) / (N_PICTURES - 1)) for index in range(N_PICTURES)})
        if pictures
        else []
    )
    return [pictures[index] for index in indices]
