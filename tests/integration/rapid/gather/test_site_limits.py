"""A site's limit on a metric, judged through the results store: with hindsight, and in the reports."""

import pytest

from payloads.focal_plane.statistics import focal_plane_metrics
from payloads.night.story import make_chapters
from rapid.definitions.camera.store import load_camera
from rapid.gather.verdict import add_verdict
from rapid.judging.verdicts import judge_stored_night, judge_with_hindsight
from rapid.stores.nightlog.night import Night
from rapid.stores.results.models import DetectorState, DetectorStatus
from rapid.stores.results.store import open_results
from tests.support.records import make_result, make_summary
from tests.support.simple_verdicts import GOOD_METRICS
from tests.support.site_metrics import describe_metrics

CAMERA, DAY = "LSSTComCam", 20261120
INFO = {"band": "r", "physical_filter": "r", "airmass": 1.2, "exposure_time_s": 30.0}


@pytest.fixture
def results(tmp_path):
    store = open_results(str(tmp_path / "results.sqlite"))
    yield store
    store.close()


@pytest.fixture
def write_limits(tmp_path, monkeypatch):
    describe_metrics(tmp_path / "metrics", monkeypatch, "frost_e", "n_ghosts", "is_white", "n_rings", "has_ice")

    def write(*entries):
        path = tmp_path / "requirements.yaml"
        path.write_text(f"requirements: [{', '.join(entries)}]")
        return path

    return write


def expose(results, seq_num, requirements=None, *, frost=(0.0,) * 9, pipeline="quicklook", **of_summary):
    """Store an exposure of nine CCDs with its verdict, as the gather does."""
    metrics = {
        detector: GOOD_METRICS | {"frost_e": value, "is_white": value > 50} for detector, value in enumerate(frost)
    }
    names = {"camera": CAMERA, "pipeline": pipeline}
    rows = [make_result(seq_num, n, metrics=values, detector_name=f"S{n}", **names) for n, values in metrics.items()]
    summary = make_summary(
        seq_num,
        metrics=focal_plane_metrics(metrics) | of_summary,
        info=INFO,
        detectors=dict.fromkeys(metrics, DetectorStatus(state=DetectorState.FINISHED)),
        **names,
    )
    for row in rows:
        results.put_result(row)
    add_verdict(summary, results, rows, requirements=requirements)
    results.put_summary(summary)
    return summary


@pytest.mark.parametrize("name", ["frost_e", "frost_e_max"])
def test_ccds_without_a_value_are_shown_as_not_measured(results, write_limits, name):
    limits = write_limits(f"{{require: {name}, limit: 10, bad_limit: 20}}")
    whole, partial = (
        [entry.what for entry in expose(results, n, limits, frost=frost).verdict.not_measured if entry.code == "metric"]
        for n, frost in ((1, (0.0,) * 9), (2, (0.0, 0.0) + (float("nan"),) * 7))
    )
    assert whole == []
    assert [what.endswith("on S2, S3, S4 and 4 more") for what in partial] == [True]


def find_value(verdict, requirement):
    return next(check.value for check in verdict.checks if check.requirement == requirement)


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("frost_e", 1.0),
        ("frost_e_median", 1.0),
        ("frost_e_max", 92.0),
        ("frost_e_min", 0.0),
        ("frost_e_mean", 11.0),
        ("frost_e_total", 99.0),
        ("is_white", 0.0),
        ("is_white_total", 1.0),
        ("n_rings", 7.0),
        ("has_ice", 1.0),
        ("airmass", 1.2),
    ],
)
def test_a_limit_reads_the_same_value_live_and_with_hindsight(results, write_limits, name, value):
    path = write_limits(f"{{require: {name}, limit: 10, bad_limit: 20}}")
    summary = expose(results, 1, path, frost=[0.0, *[1.0] * 7, 92.0], n_rings=7, has_ice=True)
    ((_, revised),) = judge_stored_night(results, CAMERA, DAY, requirements=path)
    assert (find_value(summary.verdict, name), find_value(revised, name)) == (value, value)


def test_hindsight_applies_a_later_limit_to_the_metric_of_another_pipeline(results, write_limits):
    summary = expose(results, 1)
    expose(results, 1, pipeline="difference", n_ghosts=5)
    assert summary.verdict.judgement == "good"

    path = write_limits("{require: n_ghosts, limit: 0, bad_limit: 2}")
    ((_, revised),) = judge_with_hindsight([summary], results, requirements=path)
    assert (revised.judgement, revised.main_cause_title) == ("bad", "Ghosts is too high")


def test_hindsight_grades_a_size_with_the_present_pixel_scale(results, write_limits):
    summary = expose(results, 1)
    camera = load_camera(CAMERA)
    fields = {name: getattr(camera, name) for name in type(camera).model_fields}
    corrected = type(camera)(**fields | {"plate_scale_arcsec_per_mm": 2 * camera.plate_scale_arcsec_per_mm})

    path = write_limits("{require: psf_fwhm_arcsec, limit: 1, bad_limit: 1.5}")
    ((_, revised),) = judge_with_hindsight([summary], results, requirements=path, camera=corrected)
    assert find_value(revised, "psf_fwhm_arcsec") == pytest.approx(1.8)


def test_the_reports_count_each_limit_under_its_own_title(results, write_limits):
    path = write_limits(
        "{require: frost_e, limit: 10, bad_limit: 20, title: Frost}",
        "{require: n_ghosts, limit: 0, bad_limit: 2, title: Ghosts}",
    )
    summaries = [
        expose(results, 1, path, n_ghosts=0),
        expose(results, 2, path, n_ghosts=0, frost=[30.0] * 9),
        expose(results, 3, path, n_ghosts=0, frost=[30.0] * 9),
        expose(results, 4, path, n_ghosts=1),
    ]
    night = Night.of(summaries)
    assert [(loss.cause, loss.text, loss.n_bad, loss.n_usable) for loss in night.lost] == [
        ("site_limit", "Frost", 2, 0),
        ("site_limit", "Ghosts", 0, 1),
    ]
    assert [(chapter.text, chapter.first, chapter.last) for chapter in make_chapters(night)] == [
        ("Frost", 2, 3),
        ("Ghosts", 4, 4),
    ]
