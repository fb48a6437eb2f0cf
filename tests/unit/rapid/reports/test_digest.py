"""A night in three sentences, its good time and its rejects: the same in the page and in the terminal."""

import html
import re

import pytest

from payloads.night.contact_sheet import sample_rejects
from payloads.night.digest import digest_night
from payloads.verdict.models import Cause, Evidence
from payloads.verdict.verdict import Judgement, Verdict
from rapid.definitions.camera.store import load_camera
from rapid.reports.keepers import graded_exposures
from rapid.reports.page import IllustratedReport, render_reports
from rapid.reports.report import night_report
from rapid.reports.text import describe_report
from rapid.stores.exclusions.bad_exposures import BadExposureStore
from rapid.stores.nightlog.night import Night
from rapid.stores.nightlog.store import NightLog
from tests.support.reports.digest import CLOUDS, FOCUS, expose
from tests.support.reports.report import CAMERA, DAY, NOW, results

__all__ = ["results"]

ONE_CCD = load_camera("LATISS")


def test_three_sentences_give_the_yield_the_losses_and_the_conditions():
    night = [*map(expose, range(4)), *(expose(n, CLOUDS) for n in (4, 5, 6)), expose(7, FOCUS)]
    night += [expose(8, FOCUS, judgement=Judgement.USABLE), expose(9, object_name="M33", physical_filter="g_6")]
    digest = digest_night(Night.of(night), ONE_CCD)
    assert digest.sentences == [
        "A mixed night: 5 of 10 exposures were Good, 1 Usable and 4 Bad, which gives 5 min of good time on M31 and M33.",
        "The main problem was cloud, which cost 3 min from 02:34 to 02:39 UTC; next came defocus (60 s).",
        "The median FWHM was 1.05″ (mostly 1.00″ to 1.10″), and the median transparency was 40 %.",
    ]
    times = [
        (one.target, one.physical_filter, one.good_minutes, one.usable_minutes, one.bad_minutes)
        for one in digest.targets
    ]
    assert times == [("M31", "r_57", 4, 1, 4), ("M33", "g_6", 1, 0, 0)]


@pytest.mark.parametrize(
    ("judgement", "words"), [(Judgement.BAD, "was Bad"), (Judgement.CANNOT_TELL, "could not be judged")]
)
def test_a_night_of_one_exposure_names_its_grade(judgement, words):
    digest = digest_night(Night.of([expose(0, CLOUDS, judgement=judgement)]), ONE_CCD)
    assert digest.sentences[0].endswith(f": its one exposure {words}.")


def test_a_survey_is_added_up_by_program_and_band_and_focus_exposures_apart():
    night = [expose(n, program="deep" if n else "wide", object_name=f"field {n}") for n in range(3)]
    night.append(expose(3, program="wide").model_copy(update={"image_type": "focus"}))
    digest = digest_night(Night.of(night), CAMERA)
    rows = [(row.target, row.physical_filter, row.good_minutes) for row in digest.targets]
    assert rows == [("deep", "r", 2), ("wide", "r", 1), ("Focus exposures", "r", 1)]
    assert digest.sentences[0].endswith("3 min of good time for deep and wide; 1 more measured the focus.")
    assert not digest_night(Night.of(night), ONE_CCD).is_survey


def test_a_night_of_focus_exposures_is_not_rated():
    night = [expose(n, FOCUS).model_copy(update={"image_type": "focus"}) for n in range(3)]
    assert digest_night(Night.of(night), ONE_CCD).sentences == [
        "A focus run: 3 exposures measured the focus.",
        "The smallest FWHM was 1.00″.",
    ]


@pytest.mark.parametrize(
    ("numbers", "sentence"),
    [
        ((0, 1, 2), "No time was lost."),
        ((0, 1, 122), "No exposure was found to be Bad; observing stopped for 4.0 h from 02:29 UTC."),
        (
            (0, 20, 60),
            "No exposure was found to be Bad; observing stopped 2 times, the longest for 79 min from 03:07 UTC.",
        ),
    ],
)
def test_long_stops_are_named(numbers, sentence):
    assert digest_night(Night.of(map(expose, numbers)), ONE_CCD).sentences[1] == sentence


@pytest.mark.parametrize(
    ("variant", "info", "ending"),
    [
        ("steady", {}, "grade one of its exposures Good, or set a limit on the FWHM that allows it."),
        ("rings", {}, "under `headers.focus` in the camera's definition."),
        ("rings", {"focus_z_mm": 1.0}, "the main problem of the Usable ones was defocus."),
    ],
)
def test_a_defocus_is_named_with_the_way_to_declare_it(variant, info, ending):
    cause = Cause(kind=FOCUS, variant=variant, text="Defocus", evidence=(Evidence(what="A number", value=1.0),))
    verdict = Verdict(judgement=Judgement.USABLE, causes=(cause,))
    night = Night.of(expose(n, **info).model_copy(update={"verdict": verdict}) for n in range(4))
    assert digest_night(night, ONE_CCD).sentences[1].endswith(ending)


def test_a_period_begins_with_its_first_degraded_exposure():
    thin = Cause(kind=CLOUDS, text="Thin", cost=0.2, evidence=(Evidence(what="A number", value=1.0),))
    first = expose(0).model_copy(update={"verdict": Verdict(judgement=Judgement.GOOD, causes=(thin,))})
    (period,) = digest_night(Night.of([first, expose(1, CLOUDS)]), ONE_CCD).story
    assert period.line == "02:28–02:29 cloud, 1 exposure"


def test_a_further_cause_of_a_reject_does_not_stretch_its_own_period():
    blurred = expose(9, FOCUS, judgement=Judgement.USABLE)
    story = digest_night(Night.of([expose(1, CLOUDS, FOCUS), blurred]), ONE_CCD).story
    assert [(period.cause, period.first, period.n_bad) for period in story] == [("clouds", 1, 1), ("focus", 9, 0)]


def test_a_sample_of_many_rejects_has_every_cause():
    digest = digest_night(Night.of([*(expose(n, CLOUDS) for n in range(40)), expose(40, FOCUS)]), ONE_CCD)
    assert [reject.cause for reject in sample_rejects(digest, 5)] == ["clouds"] * 4 + ["focus"]


@pytest.mark.parametrize("info", [{}, {"begin": None, "exposure_time_s": None, "object_name": None}])
def test_page_terminal_and_list_of_raws_agree_and_count_what_observers_rejected(results, info):
    for summary in (*(expose(n, **{"object_name": "<M31>"} | info) for n in (1, 2, 3)), expose(4, CLOUDS, **info)):
        results.put_summary(summary)
    first_id = DAY * 100_000 + 1
    NightLog(results.engine).write(
        "LSSTCam", DAY, author="ann", now=NOW, exposure_id=first_id, verdict=Judgement.BAD, text="Aircraft."
    )
    BadExposureStore(results.engine).exclude(
        "LSSTCam", [first_id + 1], targets=[], reason="Torch.", author="bo", now=NOW
    )
    report = night_report(CAMERA, results, DAY, now=NOW)
    rejects = [(one.name, one.reason) for one in report.rejects]
    assert rejects[:2] == [("000001", "Graded Bad by ann: Aircraft."), ("000002", "Excluded by bo: Torch.")]
    assert rejects == [
        (one.name, one.reason) for one in graded_exposures(results, "LSSTCam", DAY) if one.grade == "bad"
    ]
    page = render_reports([IllustratedReport(report)])
    assert "<M31>" not in page
    assert page.count('aria-label="Timeline of 4 exposures"') == 1
    for text in (html.unescape(page), describe_report(report)):
        assert all(sentence in re.sub(r"\s+", " ", text) for sentence in report.sentences)
