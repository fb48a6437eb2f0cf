"""The rows of RubinTV's table, which must contain nothing that RubinTV cannot draw."""

import json
import math

import erfa
import pytest
from astropy.coordinates import SkyCoord
from astropy.time import Time
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from rapid.definitions.camera.store import load_camera
from rapid.errors import ConfigurationError
from rapid.rubin.rubintv.channels import load_catalogue
from rapid.rubin.rubintv.decide import (
    FAILED,
    PARTIAL,
    WAITING,
    QueuedExposure,
    find_product,
    fold_out,
    make_row,
    merge_rows,
)
from rapid.rubin.rubintv.models import CELL_INDICATORS, ColumnSpec
from rapid.rubin.rubintv.night import PublishedNight
from rapid.stores.results.models import DetectorState, DetectorStatus
from tests.support.publish.rows import LSSTCAM, MAIN
from tests.support.records import make_summary

INFO = {
    "begin": "2026-11-21T03:00:00",
    "exposure_time_s": 30.0,
    "physical_filter": "r_57",
    "band": "r",
    "airmass": 1.234567,
    "controller": "O",
}


def assert_drawable(table: dict) -> None:
    """Check that a row has only scalars, flat fold-outs and known colours, as ``TableView.tsx`` requires."""
    for number, row in table.items():
        assert number == str(int(number))
        for name, value in row.items():
            if name.startswith("_"):
                assert value in CELL_INDICATORS, (name, value)
                continue
            if isinstance(value, dict):
                assert isinstance(value["DISPLAY_VALUE"], str)
                inside = value.values()
            else:
                inside = [value]
            for scalar in inside:
                assert scalar is None or isinstance(scalar, str | int | float | bool), (name, scalar)
                assert not isinstance(scalar, float) or math.isfinite(scalar), (name, scalar)
    json.loads(json.dumps(table, allow_nan=False))


def test_a_row_has_what_rubintvs_clock_and_links_need():
    row = make_row(LSSTCAM, MAIN, make_summary(12, info=INFO))

    assert row["Date begin"] == "2026-11-21T03:00:00"
    assert row["Exposure time"] == 30.0
    assert row["controller"] == "O"
    assert row["Filter"] == "r_57"
    assert row["_Filter"] == "r_color"
    assert row["Airmass"] == 1.235
    assert row["Image type"] == "science"
    assert row["PSF FWHM"] == 0.8
    assert row["Detectors"] == "1/1"
    assert row["_Detectors"] == "ok"


def test_missing_detectors_are_named_with_the_reason():
    summary = make_summary(
        n_finished=1,
        n_expected=3,
        is_complete=False,
        detectors={
            0: DetectorStatus(state=DetectorState.FINISHED),
            1: DetectorStatus(state=DetectorState.FAILED, reason="no bias"),
            2: DetectorStatus(state=DetectorState.WAITING),
        },
    )
    row = make_row(LSSTCAM, MAIN, summary)

    assert row["Detectors"] == "1/3"
    assert row["_Detectors"] == "warning"
    assert row["State"] == "partial"
    assert row["Missing"] == {"DISPLAY_VALUE": "2✗", "001": "failed: no bias", "002": "waiting"}


@pytest.mark.parametrize(
    "state", [DetectorState.WAITING, DetectorState.QUEUED, DetectorState.RUNNING, DetectorState.SUPERSEDED]
)
def test_an_exposure_whose_jobs_are_waiting_has_not_failed(state):
    detectors = {94: DetectorStatus(state=state), 95: DetectorStatus(state=DetectorState.FAILED)}
    row = make_row(LSSTCAM, MAIN, make_summary(n_finished=0, n_expected=2, is_complete=False, detectors=detectors))

    assert row["State"] == "waiting"
    assert row["Detectors"] == "0/2"
    assert "bad" not in row.values()
    assert FAILED not in row.values()


def test_auxtel_has_filter_and_disperser_in_the_columns_that_rubintv_names():
    catalogue = load_catalogue("LATISS")
    info = {"physical_filter": "SDSSr_65mm~holo4_003", "band": "r", "begin": "2026-11-21T03:00:37"}
    motion = {"mount_motion_image_degradation_arcsec": 0.0812345}
    row = make_row(catalogue, catalogue.cameras[0], make_summary(camera="LATISS", info=info, metrics=motion))

    assert (row["Filter"], row["_Filter"], row["Disperser"]) == ("SDSSr_65mm", "r_color", "holo4_003")
    assert (row["TAI"], row["Mount motion image degradation"]) == ("2026-11-21T03:00:37", 0.0812)
    alone = make_summary(camera="LATISS", info=info | {"physical_filter": "empty"})
    assert make_row(catalogue, catalogue.cameras[0], alone)["Disperser"] == "empty"


def test_ccds_that_were_not_read_out_are_counted_and_named():
    finished = DetectorStatus(state=DetectorState.FINISHED)
    detectors = {number: finished for number in range(189) if number not in {4, 94}}
    fields = {"n_finished": 187, "n_expected": 187, "detectors": detectors}
    row = make_row(LSSTCAM, MAIN, make_summary(control={"pattern": "all"}, **fields))

    assert row["Detectors"] == "187/189"
    assert row["_Detectors"] == "warning"
    assert row["Missing"] == {"DISPLAY_VALUE": "2", "004": "was not read out", "094": "was not read out"}
    assert make_row(LSSTCAM, MAIN, make_summary(control={"pattern": "R22"}, **fields))["Detectors"] == "187/189"


@pytest.mark.parametrize(("outcome", "colour"), [("pass", "ok"), ("fail", "bad"), ("unheard of", None)])
def test_a_verdict_has_its_colour(outcome, colour):
    row = make_row(LSSTCAM, MAIN, make_summary(image_type="bias", metrics={"verify_outcome": outcome}))

    assert row["Verification"] == outcome
    assert row.get("_Verification") == colour


@pytest.mark.parametrize(("value", "colour"), [(0.9, None), (0.7, "warning"), (0.4, "bad")])
def test_a_number_out_of_its_band_has_a_colour(value, colour):
    row = make_row(LSSTCAM, MAIN, make_summary(metrics={"transparency_median": value}))

    assert row.get("_Transparency") == colour


def test_a_queued_exposure_has_a_row_that_says_processing():
    row = make_row(LSSTCAM, MAIN, QueuedExposure(2026112000012, 12, "quicklook", "science", INFO, n_expected=189))

    assert row["State"] == "processing"
    assert row["Detectors"] == "0/189"
    assert row["@focal_plane_mosaic"] == WAITING
    assert row["@psf_shape_azel"] == WAITING
    assert "@day_movie" not in row
    assert_drawable({"12": row})


@pytest.mark.parametrize(
    ("changes", "text"),
    [
        ({"products": {"mosaic": "a/mosaic.v1.jpg"}}, None),
        ({"products": {}}, PARTIAL),
        ({"products": {}, "is_complete": False, "n_expected": 2}, WAITING),
        ({"products": {}, "n_finished": 0, "is_complete": False}, FAILED),
        ({"products": {"mosaic": "a/mosaic.v1.fits"}}, PARTIAL),
        ({"products": {}, "pipeline": "build_flat"}, None),
    ],
    ids=["there", "not made", "detectors missing", "all failed", "nothing a browser shows", "a build"],
)
def test_an_empty_channel_shows_the_reason(changes, text):
    assert make_row(LSSTCAM, MAIN, make_summary(**changes)).get("@focal_plane_mosaic") == text


def test_a_bias_expects_no_psf_plots():
    row = make_row(LSSTCAM, MAIN, make_summary(image_type="bias", pipeline="bias"))

    assert not {"@psf_shape_azel", "@calexp_mosaic"} & row.keys()


def test_rows_of_two_pipelines_are_one_line():
    merged = merge_rows(
        {
            "flat": {"State": "complete", "All metrics": {"DISPLAY_VALUE": "1", "a": 1}, "Airmass": None},
            "quicklook": {"Airmass": 1.1, "_Airmass": "ok"},
            "build_flat": {"State": "failed", "_State": "bad", "All metrics": {"DISPLAY_VALUE": "1", "a": 2}},
        }
    )

    assert merged["State"] == "complete"
    assert "_State" not in merged
    assert merged["Airmass"] == 1.1
    assert merged["_Airmass"] == "ok"
    assert merged["All metrics"] == {"DISPLAY_VALUE": "1", "a": 1, "a (build_flat)": 2}


@pytest.mark.parametrize(
    ("pipeline", "detectors"),
    [("donut", (191, 192)), ("guider", (189, 190)), ("wavefront_fam", (94, 95)), ("build_flat", (94, 95))],
)
def test_a_row_describes_the_main_pipeline_of_the_science_detectors(pipeline, detectors):
    finished = dict.fromkeys(detectors, DetectorStatus(state=DetectorState.FINISHED))
    night = PublishedNight(LSSTCAM, 20261120)
    night.put(make_summary(12, pipeline=pipeline, detectors=finished, n_finished=2, n_expected=2))
    night.put(QueuedExposure(2026112000012, 12, "quicklook", "science", n_expected=1))

    row = night.get_rows("lsstcam")["12"]
    assert (row["State"], row["Detectors"], row["@focal_plane_mosaic"]) == ("processing", "0/1", WAITING)


def test_sidereal_time_hour_angle_and_ecliptic_position_agree_with_astropy():
    row = make_row(LSSTCAM, MAIN, make_summary(12, info=INFO | {"ra_deg": 350.0, "dec_deg": -30.0}))

    begin = Time(Time(INFO["begin"], scale="tai").utc.isot, scale="ut1")  # UT1 - UTC is less than a second
    longitude_deg = load_camera("LSSTCam").longitude_deg
    sidereal_h = (math.degrees(erfa.gmst82(begin.jd1, begin.jd2)) + longitude_deg) % 360 / 15
    ecliptic = SkyCoord(350.0, -30.0, unit="deg").barycentricmeanecliptic
    assert row["LST"] == pytest.approx(sidereal_h, abs=3e-4)
    assert row["Hour angle"] == pytest.approx(sidereal_h + 10 / 15, abs=3e-4)
    position_deg = (row["Ecliptic Longitude (deg)"], row["Ecliptic Latitude (deg)"])
    assert position_deg == pytest.approx((ecliptic.lon.deg, ecliptic.lat.deg), abs=0.01)


def test_the_time_since_the_previous_exposure_appears_once_both_are_known():
    night = PublishedNight(LSSTCAM, 20261120)
    for seq_num, minute in ((13, 1), (15, 3), (12, 0)):
        info = {"begin": f"2026-11-21T03:0{minute}:00", "end": f"2026-11-21T03:0{minute}:30.5"}
        night.put(make_summary(seq_num, info=info))

    gaps_s = {number: row.get("Time since previous exposure") for number, row in night.get_rows("lsstcam").items()}
    assert gaps_s == {"12": None, "13": 29.5, "15": None}


def test_an_older_version_changes_nothing():
    night = PublishedNight(LSSTCAM, 20261120)

    assert night.put(make_summary(12, version=2, metrics={"psf_fwhm_arcsec_median": 0.7}))
    assert not night.put(make_summary(12, version=1, metrics={"psf_fwhm_arcsec_median": 0.9}))
    assert not night.put(QueuedExposure(2026112000012, 12, "quicklook", "science"))
    assert night.get_rows("lsstcam")["12"]["PSF FWHM"] == 0.7
    assert night.put(make_summary(12, version=2, products={"fwhm_map": "a.png"})), "products came later"


def test_only_exposures_with_aos_products_are_in_the_aos_table():
    night = PublishedNight(LSSTCAM, 20261120)
    night.put(make_summary(1))
    night.put(make_summary(2, image_type="focus", products={"focus_sweep": "a.png"}))

    assert list(night.get_rows("lsstcam")) == ["1", "2"]
    assert list(night.get_rows("lsstcam_aos")) == ["2"]


def test_a_shared_row_belongs_to_the_observatorys_own_exposure():
    night = PublishedNight(LSSTCAM, 20261120)
    night.put(make_summary(3, exposure=7026112000003, info={"controller": "S"}))
    night.put(make_summary(3, info={"controller": "O"}))

    assert night.get_rows("lsstcam")["3"]["controller"] == "O"


def test_rows_are_in_order_of_their_numbers():
    night = PublishedNight(LSSTCAM, 20261120)
    for number in (100, 9, 12):
        night.put(make_summary(number))

    assert list(json.loads(night.document("lsstcam"))) == ["9", "12", "100"]


ARBITRARY_VALUES = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats() | st.text() | st.sampled_from(["\ud800", "x" * 5000]),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text(max_size=5), inner, max_size=3),
    max_leaves=6,
)


@settings(max_examples=60, deadline=None, suppress_health_check=[HealthCheck.too_slow])
@given(
    metrics=st.dictionaries(
        st.text(max_size=8) | st.just("psf_fwhm_arcsec_median"), st.floats() | st.text() | st.none()
    ),
    info=st.dictionaries(
        st.sampled_from(["band", "physical_filter", "airmass", "object_name", "begin"]), ARBITRARY_VALUES
    ),
)
def test_any_input_gives_a_drawable_row(metrics, info):
    night = PublishedNight(LSSTCAM, 20261120)
    summary = make_summary(1).model_copy(update={"metrics": metrics, "info": info})
    night.put(summary)
    night.put(QueuedExposure(2026112000002, 2, "quicklook", "science", info))

    for camera in ("lsstcam", "lsstcam_aos", "ra_performance"):
        table = json.loads(night.document(camera))
        assert_drawable(table)
    assert list(json.loads(night.document("lsstcam"))) == ["1", "2"]


def test_a_fold_out_is_flat_and_bounded():
    cell = fold_out("many", {str(number): [number] for number in range(1000)} | {"flag": True})

    assert len(cell) <= 402
    assert cell["…"] == "601 more"
    assert fold_out("x", {"flag": True, "bad": float("nan")}) == {"DISPLAY_VALUE": "x", "flag": "True", "bad": None}


@pytest.mark.parametrize("name", ["LSSTCam", "LSSTComCam", "LATISS", "TestCam205", "LSST-TS8"])
def test_every_camera_has_a_table(name):
    catalogue = load_catalogue(name)

    row = make_row(catalogue, catalogue.cameras[0], make_summary(camera=name, info=INFO))
    assert row["Exposure time"] == 30.0
    assert catalogue.cameras[0].night_report
    names = {"LSSTCam": "lsstcam", "LSSTComCam": "comcam", "LATISS": "auxtel", "LSST-TS8": "lsst_ts8"}
    assert catalogue.cameras[0].name == names.get(name, name.lower())


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        ("cameras: {LSSTCam: {cameras: [{name: lsst-cam}]}}", "cameras.0.name"),
        ("cameras: {LSSTCam: {cameras: [{name: a, columns: [b]}]}}", "no group of columns named 'b'"),
        ("cameras: {LSSTCam: {cameras: [{name: a}], colour: 1}}", "colour"),
        ("cameras: {Other: {cameras: [{name: a}]}}", "no camera 'LSSTCam'"),
        ("columns: {}", "no mapping 'cameras'"),
        ("cameras: [", "not YAML"),
    ],
)
def test_a_sites_own_table_is_checked(tmp_path, text, complaint):
    path = tmp_path / "channels.yaml"
    path.write_text(text)

    with pytest.raises(ConfigurationError, match=complaint):
        load_catalogue("LSSTCam", path)


@pytest.mark.parametrize("name", ["_x", "@x"])
def test_a_column_cannot_be_named_as_a_colour(name):
    with pytest.raises(ValueError, match="RubinTV reserves"):
        ColumnSpec(name=name, sources=("info.x",))


def test_a_channel_shows_the_first_available_product():
    spec = MAIN.channels["focal_plane_mosaic"]

    assert find_product(spec, make_summary(products={"mosaic": "a.v1.JPG"})) == ("mosaic", "a.v1.JPG")
    assert find_product(spec, make_summary(products={"tiles": "a.zip"})) is None
