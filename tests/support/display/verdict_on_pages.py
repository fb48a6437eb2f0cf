"""Gather an exposure on a stage, with a verdict."""

from payloads.verdict.verdict import Verdict


def gather(stage, verdict: Verdict):
    """Make the summary that is due, with the given verdict."""
    reported = stage.make_summary
    stage.make_summary = lambda job: reported(job).model_copy(update={"verdict": verdict})
    summary = stage.gather()
    stage.make_summary = reported
    return summary
