"""Checks of the verdicts on a set that need no labels."""

from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import pairwise

from tests.skies.observe import Answer

RARE_CAUSES = ("streaks", "double_stars", "read_out_failed")
MIN_FRAMES = 6
"""Number of frames from which most of them cannot share a rare event by chance."""
NO_LOSS = frozenset({"header_conflict", "moving_target", "deliberate_defocus", "unnamed_filter"})
MAX_ADVISED_FRACTION = 0.02
"""Fraction of the Good frames of all sets that may advise an action."""


def list_inconsistencies(answers: Sequence[Answer]) -> Iterator[str]:
    """Yield each way in which the verdicts on the frames of the sky contradict each other."""
    sky = [answer for answer in answers if answer.series]
    for first, second in pairwise(sky):
        has_stars = first.fwhm_px or second.fwhm_px
        if first.series == second.series and has_stars and first.is_spectrum != second.is_spectrum:
            yield f"the series {first.series} has both stars and spectra"

    for kind in RARE_CAUSES:
        if len(sky) >= MIN_FRAMES and 2 * sum(kind in answer.kinds for answer in sky) > len(sky):
            yield f"most frames claim {kind}"


def _is_good_frame(answer: Answer) -> bool:
    return bool(answer.series) and answer.grade == "good"


def count_advice(answers: Sequence[Answer]) -> Counter[str]:
    """Return how many Good frames of the sky advise an action, by the kind of their leading cause."""
    return Counter(
        answer.leading_kind or "no cause" for answer in answers if _is_good_frame(answer) and answer.has_action
    )


def count_good_frames(answers: Sequence[Answer]) -> Counter[str]:
    """Return the number of Good frames of the sky, and of those with an action and with a cause of loss."""
    good = list(filter(_is_good_frame, answers))
    return Counter(
        {
            "Good frames": len(good),
            "Good frames with an action": sum(answer.has_action for answer in good),
            "Good frames with a cause of loss": sum(not NO_LOSS.issuperset(answer.kinds) for answer in good),
        }
    )


def advises_too_often(total: Counter[str]) -> bool:
    """Return whether too many of the Good frames advise an action."""
    return total["Good frames with an action"] > MAX_ADVISED_FRACTION * total["Good frames"]
