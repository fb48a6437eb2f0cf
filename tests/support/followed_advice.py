"""A simulated observer follows the first advice of a verdict; the next exposure is taken, measured and judged."""

import re
from dataclasses import dataclass, replace

from payloads.verdict.verdict import Judgement, Verdict
from tests.support.changed_exposures import ChangedExposure, Outcome, with_causes

TRANSIENT_CHANGES = {"double", "trail", "unread"}
"""Changes that affect only one exposure, and are gone in the next."""
CHANGES_REMOVED_BY_ACTION = {
    "dark_part": {"dim"},
    "light_missing": {"dim", "cloud", "exposure_time"},
    "cover_closed": {"dim"},
    "clouds": {"cloud"},
    "patchy_clouds": {"cloud"},
    "no_stars": {"cloud", "blur", "defocus", *TRANSIENT_CHANGES},
    "faded_stars": {"veil", "cloud", "blur", *TRANSIENT_CHANGES},
    "stars_missing": {"veil", "cloud", *TRANSIENT_CHANGES},
    **dict.fromkeys(("read_out_failed", "double_stars", "dead_amps"), TRANSIENT_CHANGES),
    **{kind: {"glow", "saturated"} for kind in ("stray_light", "bright_sky", "overexposed")},
    **{kind: {"double", "trail", "pointing"} for kind in ("tracking", "motion", "wrong_field")},
    **{kind: {"blur", "defocus"} for kind in ("focus", "tilt", "aberrations")},
    "blur": {"blur", "defocus", *TRANSIENT_CHANGES},
}
"""The changes that the action for a cause removes. All other changes stay as they are."""


GRADE_RANKS = {Judgement.GOOD: 0, Judgement.USABLE: 1, Judgement.CANNOT_TELL: 2, Judgement.BAD: 2}
LOSS_TOLERANCE = 0.005
"""Change of the lost effective exposure time that is neither better nor worse."""


def follow_advice(outcome: Outcome) -> ChangedExposure | None:
    """Return the next exposure after the first advice was followed exactly, or None if there is no advice."""
    what = outcome.what
    cause = next((cause for cause in outcome.verdict.causes_to_correct if cause.advice), None)
    if cause is None:
        return None
    corrected = set() if cause.variant == "move" else CHANGES_REMOVED_BY_ACTION.get(cause.kind, set())
    header = "" if what.header in corrected else what.header
    focus_um = 0.0 if "defocus" in corrected else what.exposure.causes.focus_offset_um
    if move := re.search(r"hexapod by ([+-]\d+)", outcome.verdict.advice.replace("−", "-")):
        focus_um += int(move[1])
    exposure = with_causes(what.exposure, focus_offset_um=focus_um, wrong_field=header == "pointing")
    following = {"exposure_id": exposure.exposure_id + 1, "seq_num": exposure.seq_num + 1}
    changes = tuple(change for change in what.changes if change.kind not in corrected)
    return replace(what, exposure=exposure.model_copy(update=following), changes=changes, header=header)


@dataclass(frozen=True)
class FollowedAdvice:
    """An exposure with advice, and the next one."""

    first: Outcome
    next: Outcome

    @property
    def is_better(self) -> bool:
        """Whether the next exposure has more effective exposure time, or less extra light, and is judged better too."""
        has_less_glow = self.next.what.name.count("glow") < self.first.what.name.count("glow")
        gained = has_less_glow or self.next.lost < self.first.lost - LOSS_TOLERANCE
        return gained and _is_judged_better(self.next.verdict, self.first.verdict)

    @property
    def is_worse(self) -> bool:
        """Whether the next exposure has less effective exposure time."""
        return self.next.lost > self.first.lost + LOSS_TOLERANCE


def _is_judged_better(second: Verdict, first: Verdict) -> bool:
    """Whether the grade is better, or is the same while the cause that was named first is no longer reported."""
    if GRADE_RANKS[second.judgement] != GRADE_RANKS[first.judgement]:
        return GRADE_RANKS[second.judgement] < GRADE_RANKS[first.judgement]
    first_cause = next(cause for cause in first.causes_to_correct if cause.advice)
    return all(
        cause.kind is not first_cause.kind or (cause.cost or 1.0) < (first_cause.cost or 1.0)
        for cause in second.causes_to_correct
    )


def scores(outcomes: list[Outcome], followed: list[FollowedAdvice]) -> dict[str, tuple[int, int]]:
    """Return, for each quality criterion, the number of exposures that meet it and the number that were tested."""
    poor = [outcome for outcome in outcomes if outcome.lost > 0.1]
    untouched = [outcome for outcome in outcomes if outcome.what.name == "untouched"]
    return {
        "lost more than a tenth, and reported": (sum(not outcome.is_hidden for outcome in poor), len(poor)),
        "the first remedy makes the next exposure better": (
            sum(outcome.is_better for outcome in followed),
            len(followed),
        ),
        "the first remedy makes it no worse": (sum(not outcome.is_worse for outcome in followed), len(followed)),
        "untouched, and Good": (
            sum(outcome.verdict.judgement is Judgement.GOOD for outcome in untouched),
            len(untouched),
        ),
        "untouched, and Good without notes": (sum(outcome.verdict.is_plain for outcome in untouched), len(untouched)),
    }
