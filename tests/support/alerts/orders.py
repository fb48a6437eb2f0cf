"""A verdict that orders a move of the focus."""

from payloads.verdict.verdict import Cause, Evidence, Verdict


def make_defocus(move_um, *further_causes):
    advice = f"Move the camera hexapod by {move_um:+} µm."
    offset = Evidence(what="Focus offset", value=-move_um, error=3, unit="µm")
    cause = Cause(kind="focus", variant="move", text="Defocus", advice=advice, evidence=(offset,))
    return Verdict(judgement="bad", reason="Defocus.", advice=advice, causes=(cause, *further_causes))
