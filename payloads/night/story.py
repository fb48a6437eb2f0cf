"""Tell a night as a story: when something was wrong, what it was, and how many exposures it cost."""

from collections.abc import Iterable
from datetime import datetime, timedelta

from pydantic import Field

from payloads.night.exposures import NightExposure, begin_utc, seconds_of
from payloads.night.models import Part
from payloads.night.totals import WANTING, Night, cause_in_words
from payloads.verdict.verdict import Judgement

MIN_LOSS = 0.07
"""Minimum loss with which the cause of a good exposure is part of the story."""

N_GOOD_BETWEEN = 3
"""Number of exposures without a trouble after which it counts as a new one: clouds have gaps."""

LONGEST_PAUSE = timedelta(minutes=30)
"""Time without exposures after which a trouble counts as a new one."""

N_PICTURES = 3
"""Number of pictures of a chapter: its first, middle and last bad exposure."""


class Picture(Part):
    """An exposure with its picture."""

    exposure_id: int
    seq_num: int
    product: str = Field(description="Key of its mosaic among the products.")


class Chapter(Part):
    """A time of the night with one trouble."""

    begin: datetime | None = Field(description="Start of its first exposure, UTC; None if no header has a time.")
    end: datetime | None = Field(description="End of its last exposure, UTC.")
    cause: str = Field(description="Kind of the cause, as in verdicts; empty if none was found.")
    text: str = Field(description="The cause in words.")
    n_bad: int
    n_usable: int
    hours: float = Field(description="Open-shutter time of the bad exposures that are lost to this cause [h].")
    first: int = Field(description="Sequence number of its first exposure.")
    last: int
    exposures: list[int] = Field(description="Ids of its exposures, also of those that are good all the same.")
    pictures: list[Picture] = Field(default_factory=list)

    @property
    def line(self) -> str:
        """The chapter in one line: ``02:26-02:44 clouds, 55 exposures``."""
        n = len(self.exposures)
        text = self.text[:1].lower() + self.text[1:]
        time = f"{self.begin:%H:%M}–{self.end:%H:%M} " if self.begin is not None and self.end is not None else ""
        return f"{time}{text}, {n} exposure{'' if n == 1 else 's'}"


def story_of(night: Night[NightExposure]) -> list[Chapter]:
    """Return the troubles of a night in order of time; an exposure with two of them is in both.

    Good exposures do not end a trouble unless there are several in a row.
    """
    runs: list[tuple[str, list[NightExposure]]] = []
    current: dict[str, tuple[int, list[NightExposure]]] = {}
    for place, one in enumerate(night.sky):
        for cause in _causes_of(one, night):
            last, members = current.get(cause, (-1, []))
            if not members or place - last > N_GOOD_BETWEEN or _pause(members[-1], one) > LONGEST_PAUSE:
                members = []
                runs.append((cause, members))
            members.append(one)
            current[cause] = (place, members)
    return [_chapter(cause, members, night) for cause, members in runs]


def _pause(before: NightExposure, after: NightExposure) -> timedelta:
    ended, began = begin_utc(before), begin_utc(after)
    return began - ended if ended is not None and began is not None else timedelta()


def _causes_of(one: NightExposure, night: Night[NightExposure]) -> list[str]:
    """Return the troubles of an exposure; of a good one those that cost much, unless observers have overruled them."""
    said = one.verdict.causes_to_correct if one.verdict is not None else ()
    if night.judgement_of(one) in WANTING:
        return list(dict.fromkeys([night.cause_of(one), *(cause.kind.value for cause in said)]))
    is_good = one.verdict is not None and one.verdict.judgement is Judgement.GOOD
    return list(dict.fromkeys(cause.kind.value for cause in said if is_good and (cause.cost or 0.0) >= MIN_LOSS))


def _chapter(cause: str, members: list[NightExposure], night: Night[NightExposure]) -> Chapter:
    bad = [one for one in members if night.judgement_of(one) is Judgement.BAD]
    begins = [(begin, seconds_of(one)) for one in members if (begin := begin_utc(one)) is not None]
    return Chapter(
        begin=min((begin for begin, _ in begins), default=None),
        end=max((begin + timedelta(seconds=seconds) for begin, seconds in begins), default=None),
        cause=cause,
        text=cause_in_words(cause),
        n_bad=len(bad),
        n_usable=sum(night.judgement_of(one) is Judgement.USABLE for one in members),
        hours=sum(seconds_of(one) for one in bad if night.cause_of(one) == cause) / 3600,
        first=members[0].seq_num,
        last=members[-1].seq_num,
        exposures=[one.exposure for one in members],
        pictures=_pictures(bad or members),
    )


def _pictures(members: Iterable[NightExposure]) -> list[Picture]:
    pictures = [
        Picture(exposure_id=one.exposure, seq_num=one.seq_num, product=key)
        for one in members
        if (key := one.products.get("mosaic")) is not None
    ]
    places = (
        sorted({round(place * (len(pictures) - 1) / (N_PICTURES - 1)) for place in range(N_PICTURES)})
        if pictures
        else []
    )
    return [pictures[place] for place in places]
