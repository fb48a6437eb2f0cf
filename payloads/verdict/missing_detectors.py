"""Count the CCDs without a result: those that are missing, and those that may still come."""

from collections import Counter
from dataclasses import dataclass

from payloads.verdict.advice import advise
from payloads.verdict.models import Cause, CauseKind, Evidence, cost_of
from payloads.verdict.sky_exposure import SummaryLike
from payloads.verdict.verdict import TO_COME, NotMeasured
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.read_out import selects_all_detectors

SWITCHED_OFF = frozenset({"excluded", "superseded"})
IN_WORK = frozenset({"queued", "running"})
ADVICE_ON_LOST = {None: "not_read", "waiting": "not_arrived", "failed": "not_processed", "quarantined": "not_processed"}
"""By the state of a missing detector; one that was not read out has none."""
EARLY_PART = 1 / 3
"""Least fraction of the expected CCDs with a result, before missing stars count against an exposure."""


@dataclass(frozen=True)
class DetectorCount:
    """The science CCDs that an exposure should have.

    Attributes
    ----------
    n_to_come
        Those that are in work, or whose raws are late.
    lost
        Name of the advice on each missing one, by its number.
    """

    n_expected: int
    n_to_come: int
    lost: dict[int, str]

    def usable_part(self, n_bad: float) -> float | None:
        """Return the usable part of the focal plane if so many CCDs' worth of the pixels are bad; None if none is expected."""
        return max(1.0 - (len(self.lost) + n_bad) / self.n_expected, 0.0) if self.n_expected else None

    def gaps(self) -> list[NotMeasured]:
        """Return what marks a verdict as provisional; empty if no more CCDs will come."""
        why = f"{self.n_to_come} of {self.n_expected} have no result yet"
        return [NotMeasured(what=TO_COME, why=why)] if self.n_to_come else []

    def causes(self, camera: Camera) -> list[Cause]:
        """Return the missing CCDs as a cause, with the advice for the most frequent reason."""
        if not self.lost:
            return []
        names, part = sorted(camera.by_id[number].name for number in self.lost), len(self.lost) / self.n_expected
        more = f" and {len(names) - 3} more" if len(names) > 3 else ""
        return [
            Cause(
                kind=CauseKind.MISSING_DETECTORS,
                size=round(part, 4),
                components=tuple(names),
                text=f"{len(names)} of {self.n_expected} CCDs are missing",
                advice=advise(Counter(self.lost.values()).most_common(1)[0][0]),
                evidence=(Evidence(what="CCDs", value=", ".join(names[:3]) + more), cost_of(part)),
            )
        ]


def count_detectors(summary: SummaryLike, camera: Camera, *, late: frozenset[int]) -> DetectorCount:
    """Return the expected and the missing science CCDs of an exposure; ``late`` ones are not missing yet."""
    states = {number: "queued" if number in late else status.state for number, status in summary.detectors.items()}
    wanted = camera.science_ids if selects_all_detectors(summary.control) else camera.science_ids & states.keys()
    expected = {number: states.get(number) for number in sorted(wanted) if states.get(number) not in SWITCHED_OFF}
    return DetectorCount(
        n_expected=len(expected),
        n_to_come=sum(state in IN_WORK for state in expected.values()),
        lost={number: ADVICE_ON_LOST[state] for number, state in expected.items() if state in ADVICE_ON_LOST},
    )


def is_early(summary: SummaryLike, n_results: int) -> bool:
    """Whether only few of the CCDs have a result yet."""
    return n_results < EARLY_PART * sum(status.state not in SWITCHED_OFF for status in summary.detectors.values())
