"""Rows for ConsDB, against a server with pqserver's rules."""

import asyncio
import math
from collections.abc import Iterator

import batoid
import numpy as np
import pytest
from structlog.testing import capture_logs

from payloads.verdict.verdict import Judgement, Verdict
from rapid.errors import ConfigurationError
from rapid.publish.delivery import Delivery
from rapid.rubin.consdb.client import ConsDBClient
from rapid.rubin.consdb.conventions import EFFECTIVE_TIME
from rapid.stores.results.models import DetectorState, DetectorStatus
from rapid.stores.results.store import ResultsStore
from tests.support.deliver import delivering, until_delivered
from tests.support.publish.active_optics import make_report
from tests.support.publish.consdb_server import ConsDBServer, serve_consdb
from tests.support.records import make_result, make_summary
from tests.support.traced_donuts import nominal_telescope, wavefront_um, with_mirror_figure
from tests.support.waiting import TIMEOUT_S

METRICS = {"psf_sigma_px": 1.7, "psf_fwhm_zenith_arcsec": 0.81, "n_psf_stars": 120, "image_median_electron": 880.0}


@pytest.fixture
def consdb() -> Iterator[ConsDBServer]:
    with serve_consdb() as server:
        yield server


@pytest.fixture
def sink(consdb: ConsDBServer, results: ResultsStore) -> Delivery:
    client = ConsDBClient(consdb.url, token="a-token", instrument="lsstcam")
    return Delivery(client, results, camera="LSSTCam", pause_s=0.01, pause_max_s=0.05, max_failures=4)


def send(sink: Delivery, results: ResultsStore, *summaries, meanwhile=None, then=()) -> None:
    async def scenario():
        for summary in summaries:
            results.put_summary(summary)
        async with delivering(sink):
            if meanwhile is not None:
                await asyncio.wait_for(asyncio.to_thread(meanwhile), TIMEOUT_S)
            await until_delivered(sink, results)
            for summary in then:
                results.put_summary(summary)
                sink.put(summary)
            await until_delivered(sink, results)

    asyncio.run(scenario())


def store_three_results(results: ResultsStore, **changes) -> None:
    for detector in range(3):
        metrics = METRICS | {"psf_sigma_px": 1.7 + detector / 10} | changes
        results.put_result(make_result(12, detector, detector_name=f"R00_S0{detector}", metrics=metrics))


def test_effective_time_is_relative_to_the_fiducial_conditions(consdb, sink, results):
    measured = {
        "psf_sigma_px": 3.12,
        "sky_level_e": 32.95 * 15 * 4,
        "zero_point_mag": 28.5 - 1.25,
        "magnitude_limit_5sigma": 23.27,
    }
    store_three_results(results, **measured)
    send(sink, results, make_summary(12, n_finished=3, n_expected=3, info={"band": "r", "exposure_time_s": 15.0}))
    row = consdb.rows["ccdvisit1_quicklook", 20261120, 12, 1]
    assert [row[name] for name in EFFECTIVE_TIME] == pytest.approx([3.0, 0.25, 0.25, 0.1])
    assert consdb.rows["visit1_quicklook", 20261120, 12]["eff_time_median"] == pytest.approx(3.0)


def test_zernikes_are_the_total_wavefront_in_the_axes_of_the_optics(consdb, results, products):
    # At the meridian, south of the zenith, the parallactic angle is 0.
    info = {"azimuth_deg": 180.0, "elevation_deg": 60.0, "rotator_angle_deg": -130.0}
    turn, thx, thy = np.deg2rad([40.0, 1.19, -1.19])
    telescope = with_mirror_figure(nominal_telescope(), {5: 0.4, 7: -0.3, 10: 0.2})
    in_optics = (np.cos(turn) * thx - np.sin(turn) * thy, np.sin(turn) * thx + np.cos(turn) * thy)
    # Seen from the camera, the mirror is turned the other way.
    in_camera = telescope.withLocallyRotatedOptic("M1", batoid.RotZ(-turn))
    report = make_report(sites={"R40": (1.19, -1.19)})
    report.sites[0].zernikes_um = (wavefront_um(in_camera, thx, thy) - wavefront_um(nominal_telescope(), thx, thy))[
        4:
    ].tolist()
    products.put("wavefront.json", report.model_dump_json().encode())
    client = ConsDBClient(consdb.url, token="a-token", instrument="lsstcam", products=products)
    corner = {
        "detectors": {199: DetectorStatus(state=DetectorState.FINISHED)},
        "products": {"wavefront": "wavefront.json"},
    }
    summary = make_summary(12, pipeline="wavefront", info=info, metrics={"wavefront_aos_fwhm_arcsec": 0.3}, **corner)
    send(Delivery(client, results, camera="LSSTCam"), results, summary)
    row, visit = consdb.rows["ccdvisit1_quicklook", 20261120, 12, 199], consdb.rows["visit1_quicklook", 20261120, 12]
    assert [row[f"z{j}"] for j in range(4, 27)] == pytest.approx(wavefront_um(telescope, *in_optics)[4:], abs=0.03)
    assert (visit["z5"], visit["aos_fwhm"]) == (row["z5"], 0.3)
    assert visit["physical_rotator_angle"] == pytest.approx(40.0)


def test_the_guiders_and_the_wavefront_do_not_withdraw_each_others_columns(consdb, sink, results):
    def summary(pipeline: str, version: int, detector: int, **metrics):
        detectors = {detector: DetectorStatus(state=DetectorState.FINISHED)}
        return make_summary(12, version, pipeline=pipeline, detectors=detectors, metrics=metrics)

    wavefront = summary("wavefront", 1, 191, wavefront_aos_fwhm_arcsec=0.3)
    send(sink, results, wavefront, then=[summary("guider", 2, 189, guider_n_stars=5)])
    visit = consdb.rows["visit1_quicklook", 20261120, 12]
    assert (visit["aos_fwhm"], visit["guider_n_tracked_stars"]) == (0.3, 5)


def test_an_exposure_becomes_rows_of_its_detectors_and_a_visit(consdb, sink, results):
    store_three_results(results)
    send(sink, results, make_summary(12, n_finished=3, n_expected=3))

    detector = consdb.rows["ccdvisit1_quicklook", 20261120, 12, 1]
    assert detector["psf_sigma"] == 1.8
    assert detector["n_psf_star"] == 120
    assert detector["ccdvisit_id"] == 2026112000012001
    visit = consdb.rows["visit1_quicklook", 20261120, 12]
    assert visit["visit_id"] == 2026112000012
    assert visit["n_inputs"] == 3
    assert (visit["psf_sigma_min"], visit["psf_sigma_median"], visit["psf_sigma_max"]) == (1.7, 1.8, 1.9)
    assert visit["n_psf_star_total"] == 360
    exposure = consdb.rows["exposure_quicklook", 20261120, 12]
    assert exposure["postisr_pixel_median_mean"] == 880.0
    assert consdb.tokens == {"Bearer a-token"}


def test_the_verdict_is_written_beside_the_exposure(consdb, sink, results):
    store_three_results(results)
    bad = Verdict(judgement=Judgement.BAD, reason="2.2″, of which focus 2.0″.", advice="Take a focus sweep.")
    send(
        sink, results, make_summary(12, verdict=bad), then=[make_summary(13, verdict=Verdict(judgement=Judgement.GOOD))]
    )

    texts = {"rapid_verdict": "bad", "rapid_verdict_reason": "2.2″, of which focus 2.0″. Take a focus sweep."}
    assert consdb.flexible[2026112000012] == texts
    assert consdb.flexible[2026112000013] == {"rapid_verdict": "good", "rapid_verdict_reason": ""}


def test_an_outdated_number_becomes_nan_and_an_outdated_count_0(consdb, sink, results):
    store_three_results(results)

    def withdraw() -> None:
        consdb.wait_for_rows(8)
        store_three_results(results, psf_sigma_px=None, n_psf_stars=None)

    send(sink, results, make_summary(12), meanwhile=withdraw, then=[make_summary(12, version=2)])

    row = consdb.rows["ccdvisit1_quicklook", 20261120, 12, 0]
    assert math.isnan(row["psf_sigma"])
    assert row["n_psf_star"] == 0
    assert "sky_bg" not in row


def test_unmeasured_values_are_omitted(consdb, sink, results):
    store_three_results(results, psf_fwhm_zenith_arcsec=None, zero_point_mag=float("nan"), sky_level_e=float("inf"))
    send(sink, results, make_summary(12))

    row = consdb.rows["ccdvisit1_quicklook", 20261120, 12, 0]
    assert not {"seeing_zenith_500nm", "zero_point", "sky_bg"} & row.keys()


def test_columns_of_other_writers_are_unchanged(consdb, sink, results):
    consdb.rows["visit1_quicklook", 20261120, 12] = {"z4": 0.5}
    store_three_results(results)
    send(sink, results, make_summary(12))

    assert consdb.rows["visit1_quicklook", 20261120, 12]["z4"] == 0.5


@pytest.mark.parametrize("hides_schema", [False, True], ids=["schema is told", "schema is not told"])
def test_columns_the_server_lacks_are_dropped_and_reported(consdb, sink, results, hides_schema):
    consdb.hides_schema = hides_schema
    store_three_results(results, psf_coma1=0.01)
    send(sink, results, make_summary(12))

    assert consdb.rows["ccdvisit1_quicklook", 20261120, 12, 0]["psf_sigma"] == 1.7
    assert sink.status.notes
    assert any("ccdvisit1_quicklook has no column" in note and "coma_1" in note for note in sink.status.notes)
    assert sink.status.n_dead == 0


def test_a_bias_has_no_numbers_of_a_visit(consdb, sink, results):
    results.put_result(make_result(3, 0, image_type="bias", pipeline="bias", metrics={"image_median_electron": 0.1}))
    send(sink, results, make_summary(3, image_type="bias", pipeline="bias"), make_summary(4, pipeline="build_bias"))

    assert {key[0] for key in consdb.rows} == {"exposure_quicklook", "visit1_quicklook", "ccdexposure_quicklook"}
    assert consdb.rows["visit1_quicklook", 20261120, 3] == {"visit_id": 2026112000003, "n_inputs": 1}


def test_wavefront_sensors_and_guiders_leave_the_rows_of_the_science_detectors(consdb, sink, results):
    store_three_results(results)
    results.put_result(make_result(12, 191, detector_name="R00_SW0", pipeline="donut", metrics={"psf_sigma_px": 9.0}))
    guiding = {"guider_az_drift_arcsec": 0.12, "guider_n_stars": 7, "guider_alt_drift_arcsec": None}
    of = {number: DetectorStatus(state=DetectorState.FINISHED) for number in (0, 1, 2)}
    send(
        sink,
        results,
        make_summary(12, detectors=of, version=2),
        make_summary(12, pipeline="donut", detectors={191: of[0]}),
        make_summary(12, pipeline="guider", detectors={189: of[0]}, metrics=guiding),
    )

    visit = consdb.rows["visit1_quicklook", 20261120, 12]
    assert (visit["psf_sigma_max"], visit["n_inputs"]) == (1.9, 3)
    assert (visit["guider_azimuth_drift"], visit["guider_n_tracked_stars"]) == (0.12, 7)
    assert "guider_altitude_drift" not in visit
    assert consdb.rows["ccdvisit1_quicklook", 20261120, 12, 191]["psf_sigma"] == 9.0


def test_an_outage_is_waited_out(consdb, sink, results):
    store_three_results(results)
    consdb.status = 503

    def come_back() -> None:
        consdb.wait_for_requests(4)
        consdb.status = None

    send(sink, results, make_summary(12), meanwhile=come_back)

    assert len(consdb.rows) == 8
    assert sink.status.n_dead == 0
    assert sink.status.is_up


@pytest.mark.parametrize(
    ("instead", "told"),
    [
        pytest.param((200, b"<!doctype html><p>Log in", {}), "200 with a web page", id="a page for a login"),
        pytest.param((404, b"\n<html>404 Not Found", {}), "404 with a web page", id="a proxy without the service"),
        pytest.param((307, b"", {"Location": "/login?next=x"}), "redirects to another path", id="a redirect"),
        pytest.param((404, b'{"detail": "Not Found"}', {}), "there is no ConsDB at http", id="another service"),
    ],
)
def test_a_response_from_another_service_is_an_outage_that_is_logged_once(consdb, sink, results, instead, told):
    store_three_results(results)
    consdb.instead = instead
    errors = []

    def come_back() -> None:
        consdb.wait_for_requests(12)
        errors.append(sink.status.error)
        assert not sink.status.is_up
        consdb.instead = None

    with capture_logs() as lines:
        send(sink, results, make_summary(12), meanwhile=come_back)

    assert told in errors[0]
    assert len(consdb.rows) == 8
    assert (sink.status.n_dead, sink.status.is_up) == (0, True)
    texts = [line["event"] for line in lines if line.get("destination") == "consdb"]
    assert texts == ["destination is unavailable", "destination is available again"]


def test_a_refusal_ends_an_outage(consdb, sink, results):
    store_three_results(results)
    consdb.status, consdb.bad_detectors = 503, {1}

    def come_back() -> None:
        consdb.wait_for_requests(4)
        consdb.status = None

    send(sink, results, make_summary(12), meanwhile=come_back)

    assert (sink.status.n_dead, sink.status.is_up) == (1, True)


def test_an_exposure_that_the_server_does_not_know_yet_waits_alone(consdb, sink, results):
    consdb.unknown = {13}
    for seq_num in (12, 13, 14):
        results.put_result(make_result(seq_num, metrics=METRICS))

    def come_to_know() -> None:
        consdb.wait_for_rows(8)
        consdb.wait_for_requests(30)
        consdb.unknown = set()

    verdict = Verdict(judgement=Judgement.GOOD)
    send(sink, results, *(make_summary(one, verdict=verdict) for one in (12, 13, 14)), meanwhile=come_to_know)

    assert {key[2] for key in consdb.rows} == {12, 13, 14}
    assert (sink.status.n_dead, sink.status.is_up) == (0, True)


def test_a_refused_row_is_reported_and_blocks_no_other(consdb, sink, results):
    consdb.bad_detectors = {1}
    store_three_results(results)
    send(sink, results, make_summary(12))

    assert {key[3] for key in consdb.rows if key[0] == "ccdvisit1_quicklook"} == {0, 2}
    [letter] = sink.status.dead
    assert letter.key == "2026112000012 quicklook prompt"
    assert letter.error.startswith("ccdexposure_quicklook 1: ")
    assert "Invalid detector" in letter.error


def test_a_newer_version_replaces_the_rows(consdb, sink, results):
    store_three_results(results)

    def change() -> None:
        consdb.wait_for_rows(8)
        store_three_results(results, n_psf_stars=99)

    send(
        sink,
        results,
        make_summary(12),
        meanwhile=change,
        then=[make_summary(12, version=2), make_summary(12, version=1)],
    )

    assert consdb.rows["ccdvisit1_quicklook", 20261120, 12, 0]["n_psf_star"] == 99


def test_an_invalid_url_is_refused_by_name():
    with pytest.raises(ConfigurationError, match="publish_consdb"):
        ConsDBClient("consdb:8080")


def test_the_values_of_a_visit_are_cleared_when_it_turns_out_to_be_a_dark(consdb, sink, results):
    store_three_results(results)
    detectors = dict.fromkeys(range(3), DetectorStatus(state=DetectorState.FINISHED))
    counts = {"n_finished": 3, "n_expected": 3, "detectors": detectors}
    send(sink, results, make_summary(12, **counts))
    visit, ccd = consdb.rows["visit1_quicklook", 20261120, 12], consdb.rows["ccdvisit1_quicklook", 20261120, 12, 1]
    assert (visit["psf_sigma_median"], ccd["psf_sigma"]) == pytest.approx((1.8, 1.8))

    for detector in detectors:
        results.put_result(make_result(12, detector, pipeline="dark", metrics={"image_median_electron": 2.0}))
    dark = make_summary(12, pipeline="dark", image_type="dark", control={"raw_revision": 1}, **counts)
    sink = Delivery(ConsDBClient(consdb.url, token="a-token", instrument="lsstcam"), results, camera="LSSTCam")
    send(sink, results, dark)
    visit, ccd = consdb.rows["visit1_quicklook", 20261120, 12], consdb.rows["ccdvisit1_quicklook", 20261120, 12, 1]
    assert np.isnan([visit["psf_sigma_median"], visit["psf_sigma_max"], ccd["psf_sigma"]]).all()
    assert (visit["n_psf_star_total"], ccd["n_psf_star"], visit["n_inputs"]) == (0, 0, 3)
    assert consdb.rows["ccdexposure_quicklook", 20261120, 12, 1]["postisr_pixel_median"] == 2.0
    assert not sink.status.notes
