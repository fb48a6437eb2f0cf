"""The sentence that says whether the camera is ready."""

from payloads.verdict.verdict import Judgement, Verdict
from rapid.display.api.calibrations.readiness import describe_readiness
from tests.unit.rapid.head.test_ungrouped_sequences import make_summaries

GOOD = Verdict(judgement=Judgement.GOOD, reason="")


def test_a_master_from_before_a_corrected_filter_does_not_count():
    (flat,), (build,) = make_summaries("i"), make_summaries("i")
    build = build.model_copy(update={"pipeline": "build_flat", "info": build.info | {"physical_filter": "L"}})
    flat.verdict = build.verdict = GOOD

    sentence = describe_readiness([build, flat], unconfirmed_kinds=())

    assert sentence == "The camera is ready: its last calibrations (flat in i) show no fault."
