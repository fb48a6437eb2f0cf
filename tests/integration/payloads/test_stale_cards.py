"""A header is a claim: no single empty or stale card of LSSTCam changes what the pixels show."""

import random
from functools import cache

import pytest

from payloads.focal_plane.statistics import focal_plane_metrics
from payloads.focus.donut import DonutSettings
from payloads.focus.payload import DonutQuickLook
from payloads.isr.payload import Isr, IsrConfig
from payloads.quality.payload import ImageQuality, QualityConfig
from payloads.verdict.judge import judge
from rapid.definitions.exposure.translate import translate
from rapid.definitions.pipeline.store import choose_pipeline
from rapid.head.header_vote import HeaderVote
from rapid.outside.arrival.models import RawHeader
from rapid.stores.results.models import DetectorState, DetectorStatus
from rapid.worker.run import RawInput, make_frame
from replay.simulated.fits_writer import raw_bytes
from replay.simulated.night import primary_header
from replay.simulated.plan import make_plan
from replay.simulated.reference_catalogue import write_reference_catalogue
from tests.support.records import make_summary
from tests.support.small_field import DetectorMeasurements, SmallField, small_lsstcam

CAMERA = small_lsstcam()
DETECTORS = [CAMERA.by_name[name] for name in ("R21_S11", "R22_S11", "R23_S11")]
VISIT = {"kind": "science", "n": 1, "physical_filter": "r_57", "az_el_deg": [225, 61], "sky_angle_deg": 290}
BLOCKS = [
    {"kind": "dark", "n": 1, "exposure_time_s": 5, "reason": "daily_dark", "program": "BLOCK-T399"},
    {"kind": "donut_pair", "physical_filter": "z_20", "pause_s": 3600},
    VISIT
    | {"physical_filter": "g_6", "exposure_time_s": 120, "az_el_deg": [60, 25], "sky_angle_deg": 131, "field": "other"},
    VISIT,
    VISIT | {"transparency": 0.3},
]
PLAN = {"camera": "LSSTCam", "day_obs": 20260713, "telescope": "as_built", "stars_per_detector": 40, "blocks": BLOCKS}
DARK, INTRA, _, OTHER_VISIT, CLEAR, CLOUDY = make_plan(
    PLAN | {"detectors": [detector.id for detector in DETECTORS]}
).exposures()

IDENTITY = {"INSTRUME", "CAMCODE", "CONTRLLR", "DAYOBS", "SEQNUM", "OBSID", "FILENAME", "RAFTBAY", "CCDSLOT"}
"""The cards that name the file. A file that they misname is quarantined."""
CARDS = sorted(primary_header(CLEAR, CAMERA, DETECTORS[0]).keys() - IDENTITY - {"SIMULATE"})


@pytest.fixture(scope="module")
def observe(tmp_path_factory):
    """Return a function that gives the summary of an exposure in which some CCDs have other cards."""
    field, isr = SmallField(tmp_path_factory.mktemp("catalogues")), Isr(IsrConfig())
    exposures = {exposure.seq_num: exposure for exposure in (INTRA, CLEAR, CLOUDY)}
    measured, summaries = {}, {}
    catalogue = field.folder / "stars"
    in_each_filter = [CLEAR.model_copy(update={"physical_filter": name}) for name in ("r_57", "g_6", "z_20")]
    write_reference_catalogue(catalogue, in_each_filter, CAMERA)
    payloads = {
        "quicklook": ImageQuality(QualityConfig(reference_catalogue=catalogue)),
        "donut": DonutQuickLook(DonutSettings()),
    }

    @cache
    def render(seq_num, detector_id):
        return field.renderer.render(exposures[seq_num], CAMERA.by_id[detector_id])[0]

    def measure(exposure, detector, cards):
        header = primary_header(exposure, CAMERA, detector) | {"SIMULATE": False} | cards
        info = translate(header, camera=CAMERA)
        if repr(info) not in measured:
            raw = raw_bytes(header, render(exposure.seq_num, detector.id), detector, compress=False)
            frame, _ = make_frame(RawInput(header["FILENAME"], raw), camera=CAMERA)
            isr.run(frame)
            payloads[choose_pipeline(info, header).name].run(frame)
            measured[repr(info)] = DetectorMeasurements(detector.id, frame.metrics, frame.amps, frame.areas)
        return RawHeader(header["FILENAME"], info), measured[repr(info)]

    def observe(exposure, cards, affected=DETECTORS):
        raws, rows = zip(*(measure(exposure, ccd, cards if ccd in affected else {}) for ccd in DETECTORS), strict=True)
        info = HeaderVote(raws).info
        assert HeaderVote(reversed(raws)).info == info
        key = tuple(map(id, rows))
        if key in summaries:
            return summaries[key]
        summary = summaries[key] = make_summary(
            image_type=info.image_type.value,
            info=info.to_stored(),
            metrics=focal_plane_metrics({row.detector: row.metrics for row in rows}),
            detectors={row.detector: DetectorStatus(state=DetectorState.FINISHED) for row in rows},
        )
        summary.verdict = judge(summary, CAMERA, rows, is_provisional=True)  # without the slow fit of the optics
        return summary

    return observe


@pytest.mark.parametrize("card", CARDS)
def test_no_empty_or_stale_card_stops_a_measurement_or_turns_a_grade(observe, card):
    one_ccd = [random.Random(card).choice(DETECTORS)]
    stale_values = [primary_header(earlier, CAMERA, DETECTORS[0])[card] for earlier in (DARK, INTRA, OTHER_VISIT)]
    for value in dict.fromkeys([None, *stale_values]):
        for affected in (one_ccd, DETECTORS):
            clear, cloudy = (observe(exposure, {card: value}, affected) for exposure in (CLEAR, CLOUDY))
            case = f"{card} = {value} in {len(affected)} CCDs: {clear.verdict.text} / {cloudy.verdict.text}"

            assert clear.metrics["psf_fwhm_arcsec_median"] == pytest.approx(1.0, abs=0.2), case
            assert clear.metrics["transparency_median"], case
            assert clear.is_sky, case
            # Nothing says which of two filters was in the beam.
            undecided = {"cannot_tell"} if card in {"FILTER", "FILTBAND"} else set()
            assert clear.verdict.judgement in {"good", *undecided}, case
            assert cloudy.verdict.judgement in {"bad", *undecided}, case


@pytest.mark.parametrize(
    ("cards", "words"),
    [
        ({"VIGN_MIN": "FULLY"}, "said to be closed"),
        ({"SHUTTIME": 15.0}, "30 s is nearer to DARKTIME"),
        ({"ROTPA": 131.0}, "the stars give 290°"),
        ({"RASTART": 10.0, "RAEND": 10.0}, "RASTART and DECSTART are wrong"),
        ({"IMGTYPE": "DARK"}, "IMGTYPE is DARK"),
        ({"IMGTYPE": "CWFS", "TESTTYPE": "CWFS"}, "stars instead of donuts"),
    ],
)
def test_a_contradiction_is_shown_on_a_good_exposure(observe, cards, words):
    verdict = observe(CLEAR, cards).verdict
    assert verdict.judgement == "good"
    assert words in verdict.text


def test_the_dome_is_not_blamed_for_cloud_because_it_touched_the_beam(observe):
    assert observe(CLOUDY, {"VIGNETTE": "PARTIALLY"}).verdict.main_cause == "clouds"
