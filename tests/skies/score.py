"""Compare the verdicts on a set with its labels."""

import re
from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, field

import yaml

from tests.skies.consistency import count_advice, count_good_frames, list_inconsistencies
from tests.skies.labels import FOLDER, Frame, FrameSet
from tests.skies.observe import Answer

FWHM_TOLERANCE = 0.15
VOCABULARY = yaml.safe_load((FOLDER / "topics.yaml").read_bytes())


@dataclass
class Score:
    """The score of a set.

    Attributes
    ----------
    results
        The grade and the mistakes of each labelled frame, by its file. This is what is recorded.
    texts
        What was said of these frames.
    """

    results: dict[str, str] = field(default_factory=dict)
    texts: dict[str, str] = field(default_factory=dict)
    counts: Counter[str] = field(default_factory=Counter)


def find_topics(text: str, kinds: Collection[str]) -> set[str]:
    """Return the topics on which a text, or the kinds of its causes, claim a fault."""
    claims = re.sub("|".join(VOCABULARY["no_claim"]), "", text.lower())
    return {
        name
        for name, topic in VOCABULARY["topics"].items()
        if set(topic["kinds"]) & set(kinds) or re.search("|".join(topic["words"]), claims)
    }


def list_mistakes(frame: Frame, answer: Answer) -> Iterator[str]:
    """Yield each way in which an answer contradicts the labels."""
    if frame.allowed and answer.grade not in frame.allowed:
        yield f"should be {' or '.join(frame.allowed)}"

    leading = find_topics(answer.reason, [answer.leading_kind])
    if frame.must_lead_with and leading.isdisjoint(frame.must_lead_with.split("|")):
        yield f"should lead with {frame.must_lead_with}"

    said = find_topics(answer.text, [answer.leading_kind, *answer.kinds])
    yield from (f"should say {topics}" for topics in frame.must_say if said.isdisjoint(topics.split("|")))
    yield from (f"should not say {topic}" for topic in frame.must_not_say if topic in said)

    if not (frame.fwhm_px and frame.check_fwhm):
        return
    if answer.fwhm_px and abs(answer.fwhm_px / frame.fwhm_px - 1.0) > FWHM_TOLERANCE:
        yield "wrong FWHM"
    elif frame.is_keeper and not answer.fwhm_px:
        yield "no FWHM"


def score_set(frame_set: FrameSet, answers: Sequence[Answer], n_alerts: int) -> Score:
    """Return the score of the answers on a set's frames."""
    score = Score()
    for frame, answer in zip(frame_set.frames, answers, strict=True):
        if not frame.is_labelled:
            continue
        mistakes = list(list_mistakes(frame, answer))
        score.results[frame.file] = ", ".join([answer.grade, *mistakes])
        score.texts[frame.file] = answer.text

        score.counts["labelled frames"] += 1
        score.counts["right"] += not mistakes
        score.counts["keepers graded Bad"] += frame.is_keeper and answer.grade == "bad"
        score.counts["rejects graded Good"] += frame.is_reject and answer.grade == "good"

    score.counts += count_good_frames(answers)
    for kind, n_frames in count_advice(answers).items():
        print(f"{frame_set.name}: Good frames that advise an action for {kind}: {n_frames}", flush=True)
    for problem in list_inconsistencies(answers):
        print(f"{frame_set.name}: {problem}", flush=True)
        score.counts["inconsistencies"] += 1

    if frame_set.max_alerts is not None:
        n_excess = max(n_alerts - frame_set.max_alerts, 0)
        score.results["alerts"] = f"{n_excess} too many"
        score.counts["alerts too many"] = n_excess
    return score
