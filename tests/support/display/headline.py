"""The verdict of a blurred exposure."""

from payloads.verdict.models import Cause, CauseKind, Evidence
from payloads.verdict.verdict import Check, Judgement, Verdict


def blurred() -> Verdict:
    evidence = (Evidence(what="focus offset", value=42.0, error=3.0, unit="µm"),)
    return Verdict(
        judgement=Judgement.BAD,
        reason="1.6″, of which focus 1.1″.",
        advice="Move the camera hexapod by −42 µm.",
        causes=(Cause(kind=CauseKind.FOCUS, text="focus 1.1″", evidence=evidence),),
        checks=(
            Check(
                requirement="image_quality",
                title="image quality at the zenith",
                value=1.6,
                limit=1.2,
                is_upper=True,
                unit="″",
                judgement=Judgement.BAD,
                source="The blend limit.",
            ),
            Check(requirement="sky", title="", value=1.0, limit=3.0, is_upper=True, judgement=Judgement.GOOD),
        ),
    )
