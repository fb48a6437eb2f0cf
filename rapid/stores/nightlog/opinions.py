"""What observers have said about exposures, and how that changes a computed grade.

A grade and a flag are separate facts. An observer's grade replaces the computed one. A flag can only lower the result,
whichever of them came first, and an excluded exposure is Bad.
"""

from collections import Counter
from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace

from payloads.verdict.current import GradeSource
from payloads.verdict.grades import Judgement
from rapid.base.text.people import name_person
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.stores.exclusions.bad_exposures import BadExposureStore
from rapid.stores.nightlog.models import Flag, LogEntry, select_entries_in_force
from rapid.stores.nightlog.store import NightLog
from rapid.stores.results.store import ResultsStore

MAX_EXCLUSIONS = 100_000

BEST_GRADE_BY_FLAG = {Flag.JUNK: Judgement.BAD, Flag.QUESTIONABLE: Judgement.USABLE}


@dataclass(frozen=True)
class ObserverDecision:
    """A grade that a person has caused, and a sentence about it."""

    grade: Judgement
    source: GradeSource
    author: str
    note: str


@dataclass(frozen=True)
class Opinion:
    """The grade, the flag and the exclusion that are in force for one exposure."""

    graded: ObserverDecision | None = None
    flagged: ObserverDecision | None = None
    excluded: ObserverDecision | None = None
    flag: Flag | None = None

    def decide(self, computed: Judgement | None) -> ObserverDecision | None:
        """Return what takes the place of a computed grade; None if that counts."""
        if self.excluded or self.flagged is None:
            return self.excluded or self.graded
        if self.flagged.grade is Judgement.BAD:
            return self.graded if self.graded and self.graded.grade is Judgement.BAD else self.flagged
        grade = self.graded.grade if self.graded else computed
        return self.flagged if grade is Judgement.GOOD else self.graded

    def apply(self, computed: Judgement | None) -> Judgement | None:
        """Return the grade that counts."""
        decision = self.decide(computed)
        return decision.grade if decision else computed


NO_OPINION = Opinion()

Opinions = Mapping[int, Opinion]
"""By exposure id."""


def read_opinions(results: ResultsStore, camera: str, day_obs: int) -> dict[int, Opinion]:
    """Return the opinions on those exposures of a night that have any."""
    opinions: dict[int, Opinion] = {}
    for entry in select_entries_in_force(NightLog(results.engine).entries(camera, day_obs=day_obs)):
        if entry.exposure_id is not None and (entry.verdict or entry.flag):
            opinions[entry.exposure_id] = _add_entry(opinions.get(entry.exposure_id, NO_OPINION), entry)

    for exclusion in BadExposureStore(results.engine).list_exclusions(camera, day_obs=day_obs, limit=MAX_EXCLUSIONS):
        if exclusion.detector is None:
            note = f"Excluded by {name_person(exclusion.author)}: {exclusion.reason}"
            excluded = ObserverDecision(Judgement.BAD, GradeSource.EXCLUSION, exclusion.author, note)
            opinions[exclusion.exposure] = replace(opinions.get(exclusion.exposure, NO_OPINION), excluded=excluded)
    return opinions


def _add_entry(opinion: Opinion, entry: LogEntry) -> Opinion:
    ending = f"by {name_person(entry.author)}" + (f": {entry.text}" if entry.text else ".")
    if entry.verdict:
        note = f"Graded {entry.verdict.word} {ending}"
        opinion = replace(opinion, graded=ObserverDecision(entry.verdict, GradeSource.OBSERVER, entry.author, note))
    if entry.flag:
        note = f"Flagged {entry.flag.value} {ending}"
        flagged = ObserverDecision(BEST_GRADE_BY_FLAG[entry.flag], GradeSource.FLAG, entry.author, note)
        opinion = replace(opinion, flagged=flagged, flag=entry.flag)
    return opinion


def decide_grades(
    opinions: Opinions, computed: Mapping[int, Judgement | None]
) -> tuple[dict[int, Judgement], dict[int, str]]:
    """Return the grades that take the place of computed ones, and a sentence about each, by exposure id."""
    decisions = {
        exposure_id: decision
        for exposure_id, opinion in opinions.items()
        if (decision := opinion.decide(computed.get(exposure_id)))
    }
    grades = {exposure_id: decision.grade for exposure_id, decision in decisions.items()}
    return grades, {exposure_id: decision.note for exposure_id, decision in decisions.items()}


def describe_overruling(results: ResultsStore, camera: str, exposure_ids: Collection[int]) -> str:
    """Return sentences on those of some exposures whose flag or exclusion overrules the observer's grade."""
    counts: Counter[tuple[GradeSource, Judgement]] = Counter()
    for day_obs in sorted(set(map(exposure_id_to_day_obs, exposure_ids))):
        for exposure_id, opinion in read_opinions(results, camera, day_obs).items():
            decision = opinion.decide(None)
            if exposure_id in exposure_ids and opinion.graded and decision and decision.grade != opinion.graded.grade:
                counts[decision.source, decision.grade] += 1
    return " ".join(
        f"But the {source.value} keeps {'it' if len(exposure_ids) == 1 else f'{count} of them'} {grade.word}."
        for (source, grade), count in sorted(counts.items())
    )
