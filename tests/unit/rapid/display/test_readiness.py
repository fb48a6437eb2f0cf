"""The sentence that says whether the camera is ready."""

import pytest

from payloads.verdict.verdict import Judgement, Verdict
from rapid.definitions.camera.store import load_camera
from rapid.display.api.calibrations.readiness import describe_readiness
from rapid.stores.results.models import DetectorState, DetectorStatus
from tests.support.head.ungrouped_sequences import make_summaries

GOOD = Verdict(judgement=Judgement.GOOD, reason="")
CAMERA = load_camera("LSSTComCam")
ALL = range(9)


def make_flat(*, finished=ALL, excluded=(), **changes):
    states = dict.fromkeys(finished, DetectorState.FINISHED) | dict.fromkeys(excluded, DetectorState.EXCLUDED)
    detectors = {number: DetectorStatus(state=state) for number, state in states.items()}
    (flat,) = make_summaries("i")
    return flat.model_copy(update={"verdict": GOOD, "detectors": detectors, "control": {"pattern": "all"}, **changes})


def describe(summaries, *, with_master=ALL):
    masters = {("flat", "i", detector) for detector in with_master}
    return describe_readiness(summaries, CAMERA, masters=masters, unconfirmed_kinds=())


def test_a_master_from_before_a_corrected_filter_does_not_count():
    flat = make_flat()
    build = make_flat(pipeline="build_flat", info=flat.info | {"physical_filter": "L"})

    assert describe([build, flat]) == "The camera is ready: its last calibrations (flat in i) show no fault."


@pytest.mark.parametrize(
    ("finished", "excluded", "with_master", "words"),
    [
        (range(7), (), ALL, "because the last flat in i lacks R22_S21"),
        (range(7), (7, 8), range(7), "The camera is ready:"),
        (ALL, (), range(8), "no master flat in i is in use for R22_S22."),
        (ALL, (), (), "no master flat in i is in use."),
    ],
)
def test_every_expected_ccd_needs_a_result_and_a_master(finished, excluded, with_master, words):
    flat = make_flat(finished=finished, excluded=excluded)
    build = make_flat(finished=finished, pipeline="build_flat", control={})

    assert words in describe([flat, build], with_master=with_master)


def test_the_camera_is_not_ready_while_the_sky_gets_no_flat():
    flat = make_flat()
    info = flat.info | {"physical_filter": "r", "image_type": "science", "can_see_sky": True}
    sky = make_flat(exposure=flat.exposure + 1, image_type="science", info=info)

    assert describe([flat, sky]) == "The calibrations have passed, but no master flat is in use for r."


def test_a_failed_calibration_names_the_ccd_that_it_lacks():
    flat = make_flat(finished=range(8), verdict=Verdict(judgement=Judgement.BAD, reason="A CCD is missing."))

    assert describe([flat]).endswith("It lacks R22_S22.")
