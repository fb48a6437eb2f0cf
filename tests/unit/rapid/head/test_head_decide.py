"""Which batches of jobs the head enqueues, as tables of cases."""

from functools import partial
from typing import Any

import pytest

from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.expected_detectors import awaited_detectors
from rapid.definitions.exposure.models import ExposureInfo, ImageType
from rapid.definitions.pipeline.store import PACKAGED, default_pipeline_registry, load_pipeline_registry
from rapid.head.batch_plans import WAVEFRONT_PIPELINE_KEY, plan_batches
from rapid.head.calibs.decide import CalibSequence, choose_builds, find_grouped_sequences
from rapid.outside.arrival.models import RawHeader
from rapid.stores.results.models import DetectorState, DetectorStatus, ExposureSummary, GatherReason
from tests.support.records import WHEN

LSSTCAM = load_camera("LSSTCam")

find_sequences = partial(find_grouped_sequences, now=WHEN)


def make_header(detector: int, *, image_type: ImageType = ImageType.SCIENCE, is_guider: bool = False) -> RawHeader:
    info = ExposureInfo(
        camera="LSSTCam",
        exposure_id=2026112000012,
        obs_id="MC_O_20261120_000012",
        controller="O",
        day_obs=20261120,
        seq_num=12,
        detector=detector,
        detector_name=LSSTCAM.by_id[detector].name,
        is_guider=is_guider,
        image_type=image_type,
    )
    return RawHeader(uri=f"/raws/{detector}.fits", info=info)


def plan(*headers: RawHeader, expected: frozenset[int] = LSSTCAM.science_ids):
    return plan_batches(headers, camera=LSSTCAM, registry=default_pipeline_registry(), expected=expected)


def test_one_science_raw_makes_a_batch_that_expects_all_science_detectors():
    (batch,) = plan(make_header(94))
    assert (batch.pipeline, batch.pool) == ("quicklook", "science")
    assert batch.expected == LSSTCAM.science_ids
    assert batch.raws == {94: "/raws/94.fits"}
    assert batch.superseded == {}


def test_a_dead_ccd_is_expected_only_if_it_is_announced_or_arrives():
    expected = awaited_detectors(LSSTCAM)
    assert LSSTCAM.science_ids - expected == {122}
    assert awaited_detectors(LSSTCAM, read_out_names=frozenset({"R30_S12"})) == {122}
    (batch,) = plan(make_header(94), make_header(122), expected=expected)
    assert (batch.expected, batch.superseded) == (LSSTCAM.science_ids, {})


def test_an_excluded_ccd_that_is_not_read_out_is_recorded_as_excluded():
    off = {93: "no power", 191: "a wavefront sensor"}
    (batch,) = plan_batches(
        [make_header(94)], camera=LSSTCAM, registry=default_pipeline_registry(), expected=frozenset({94}), excluded=off
    )
    assert (batch.expected, batch.excluded) == ({93, 94}, {93: "no power"})


@pytest.mark.parametrize(
    ("image_type", "pipeline"),
    [
        pytest.param(ImageType.BIAS, "bias", id="a bias is checked as a bias"),
        pytest.param(ImageType.DARK, "dark", id="a dark as a dark"),
        pytest.param(ImageType.FLAT, "flat", id="a flat as a flat"),
        pytest.param(
            ImageType.CWFS, "donut wavefront_fam", id="a defocused image is measured as donuts, and its wavefront"
        ),
        pytest.param(ImageType.FOCUS, "quicklook", id="a sweep image is a sky image"),
        pytest.param(ImageType.UNKNOWN, "quicklook", id="an unknown type gets a look all the same"),
    ],
)
def test_the_image_type_chooses_the_pipeline(image_type: ImageType, pipeline: str):
    assert [batch.pipeline for batch in plan(make_header(94, image_type=image_type))] == pipeline.split()


def test_the_jobs_of_an_urgent_pipeline_are_not_postponed():
    packaged = default_pipeline_registry()
    pipelines = tuple(item.model_copy(update={"urgent": item.name == "wavefront_fam"}) for item in packaged.pipelines)
    batches = plan_batches(
        [make_header(94, image_type=ImageType.CWFS)],
        camera=LSSTCAM,
        registry=packaged.model_copy(update={"pipelines": pipelines}),
        expected=frozenset({94}),
        backlog_reasons={94: "load shedding"},
    )
    assert {batch.pipeline: list(batch.superseded) for batch in batches} == {"donut": [94], "wavefront_fam": []}


def test_wavefront_sensors_of_a_science_image_are_batches_that_expect_what_came():
    batches = {batch.pipeline: batch for batch in plan(make_header(94), make_header(191), make_header(192))}
    assert sorted(batches) == ["donut", "quicklook", "wavefront"]
    for name, pool in (("donut", "science"), ("wavefront", "wavefront")):
        assert (batches[name].expected, batches[name].pool) == (frozenset({191, 192}), pool)
    assert batches["quicklook"].raws.keys() == {94}


def test_guider_files_get_their_own_batch():
    batches = {batch.pipeline: batch for batch in plan(make_header(94), make_header(189, is_guider=True))}
    assert batches["guider"].expected == frozenset({189})


def test_an_unannounced_detector_is_settled_and_put_on_the_backlog():
    (batch,) = plan(make_header(94), make_header(3), expected=frozenset({94}))
    assert batch.expected == frozenset({3, 94})
    assert set(batch.superseded) == {3}


@pytest.mark.parametrize(
    ("read_out", "expected"),
    [
        pytest.param(None, LSSTCAM.science_ids - {122}, id="nothing said means all working detectors"),
        pytest.param(frozenset({"R22_S11", "R00_SW0"}), frozenset({94}), id="only what was read out, science only"),
        pytest.param(frozenset(), frozenset(), id="nothing read out"),
        pytest.param(frozenset({"R99_S99"}), frozenset(), id="an unheard-of name is nobody"),
    ],
)
def test_expected_detectors(read_out, expected):
    assert awaited_detectors(LSSTCAM, read_out_names=read_out) == expected


def make_summary(seq_num: int, image_type: str, group: str | None, size: int, **changes: Any) -> ExposureSummary:
    fields: dict[str, Any] = {
        "camera": "LSSTCam",
        "exposure": 2026112000000 + seq_num,
        "day_obs": 20261120,
        "seq_num": seq_num,
        "pipeline": image_type,
        "image_type": image_type,
        "version": 1,
        "reason": GatherReason.COMPLETE,
        "n_finished": 1,
        "n_expected": 1,
        "is_complete": True,
        "detectors": {},
        "info": {"group_id": group, "group_size": size, "physical_filter": "r_57"},
    }
    return ExposureSummary(**fields | changes)


def test_a_sequence_is_complete_when_all_announced_exposures_are_complete():
    three = [make_summary(n, "bias", "g", 3) for n in (1, 2, 3)]
    (whole,) = find_sequences(three)
    assert whole.is_complete
    assert whole.exposure_ids == (2026112000001, 2026112000002, 2026112000003)
    (short,) = find_sequences(three[:2])
    assert not short.is_complete
    (partial,) = find_sequences([*three[:2], make_summary(3, "bias", "g", 3, is_complete=False)])
    assert not partial.is_complete


@pytest.mark.parametrize(
    ("end", "is_complete"),
    [("quarantined", True), ("failed", True), ("excluded", True), ("waiting", False), ("queued", False), ("superseded", False)],
)  # fmt: skip
def test_one_detector_that_ended_without_a_result_does_not_hold_up_the_others(end, is_complete):
    detectors = {93: DetectorStatus(state=DetectorState.FINISHED), 94: DetectorStatus(state=DetectorState(end))}
    two = [make_summary(n, "bias", "g", 3) for n in (1, 2)]
    three = [*two, make_summary(3, "bias", "g", 3, is_complete=False, detectors=detectors)]
    (group,) = find_sequences(three)
    assert group.is_complete is is_complete
    (group,) = find_sequences(three, timed_out_exposures={three[-1].exposure})
    assert group.is_complete, "nothing more is awaited"


def test_flats_of_two_filters_are_two_sequences_and_builds_are_none():
    flats = [
        make_summary(1, "flat", "g", 2),
        make_summary(2, "flat", "g", 2, info={"group_id": "g", "group_size": 2, "physical_filter": "i_39"}),
        make_summary(2, "flat", "g", 2, pipeline="build_flat"),
    ]
    assert sorted(group.physical_filter or "" for group in find_sequences(flats)) == ["i_39", "r_57"]


@pytest.mark.parametrize("group", [None, ""])
def test_exposures_without_a_group_make_no_sequence(group):
    assert find_sequences([make_summary(1, "bias", group, 3)]) == []


BIAS = CalibSequence("bias", "b", None, (1, 2), is_complete=True)
DARK = CalibSequence("dark", "d", None, (3, 4), is_complete=True)
FLAT = CalibSequence("flat", "f", "r_57", (5, 6), is_complete=True)


@pytest.mark.parametrize(
    ("built", "due"),
    [
        pytest.param({}, ["bias"], id="first the bias"),
        pytest.param({("bias", 2): False}, [], id="a bias in progress holds the rest"),
        pytest.param({("bias", 2): True}, ["dark"], id="then the dark"),
        pytest.param({("bias", 2): True, ("dark", 4): True}, ["flat"], id="then the flat"),
        pytest.param({("bias", 2): True, ("dark", 4): True, ("flat", 6): True}, [], id="all done"),
    ],
)
def test_builds_wait_for_those_they_need(built, due):
    assert [group.image_type for group in choose_builds([FLAT, DARK, BIAS], built)] == due


def test_a_flat_waits_for_earlier_exposures_that_are_not_gathered_and_not_for_later_ones():
    assert choose_builds([FLAT], {}, exposures_without_summary={1}) == []
    assert choose_builds([FLAT], {}, exposures_without_summary={7}) == [FLAT]


def make_flat_ramp(*times: float) -> list[ExposureSummary]:
    return [
        make_summary(index, "flat", "ramp", len(times), info={
            "group_id": "ramp", "group_size": len(times), "physical_filter": "r_57", "exposure_time_s": time_s
        })
        for index, time_s in enumerate(times, start=1)
    ]  # fmt: skip


def test_a_ramp_of_pairs_gives_linearity_and_gains_and_no_flat():
    assert [group.kind for group in find_sequences(make_flat_ramp(1, 1, 2, 2, 4, 4, 8, 8))] == [
        "linearity",
        "ptc",
    ]
    assert [group.kind for group in find_sequences(make_flat_ramp(5, 5, 5, 5, 5, 5, 5, 5))] == ["flat"]
    assert [group.kind for group in find_sequences(make_flat_ramp(1, 2, 3, 4, 5, 6, 7, 8))] == ["flat"], "no pairs"


def test_gains_wait_for_the_linearity_of_the_same_ramp():
    linearity, ptc = find_sequences(make_flat_ramp(1, 1, 2, 2, 4, 4, 8, 8))
    assert choose_builds([ptc, linearity], {}) == [linearity]
    assert choose_builds([ptc, linearity], {linearity.key: False}) == []
    assert choose_builds([ptc, linearity], {linearity.key: True}) == [ptc]


def test_spots_give_crosstalk():
    spots = [make_summary(index, "spot", "s", 2, pipeline="quicklook") for index in (1, 2)]
    assert [group.kind for group in find_sequences(spots)] == ["crosstalk"]


def test_defects_come_from_the_darks_and_the_first_flats_after_them():
    darks = [make_summary(index, "dark", "d", 2) for index in (1, 2)]
    flats = [make_summary(index, "flat", "f", 2) for index in (3, 4)]
    later = [make_summary(index, "flat", "g", 2) for index in (5, 6)]
    groups = {group.kind: group for group in find_sequences([*darks, *flats, *later])}
    assert groups["defects"].exposure_ids == (1, 2, 3, 4) or groups["defects"].exposure_ids == tuple(
        summary.exposure for summary in [*darks, *flats]
    )
    assert groups["defects"] not in choose_builds(groups.values(), {})
    assert "defects" not in {group.kind for group in find_sequences(darks)}


def test_a_guider_file_of_a_bias_is_no_member_of_its_sequence():
    both = [make_summary(1, "bias", "g", 1), make_summary(1, "bias", "g", 1, pipeline="guider")]
    assert [len(group.exposure_ids) for group in find_sequences(both)] == [1]


def test_a_later_bias_does_not_hold_an_earlier_flat():
    later = CalibSequence("bias", "b2", None, (7, 8), is_complete=True)
    assert FLAT in choose_builds([later, FLAT], {})


def test_the_operator_chooses_the_pipeline_of_wavefront_sensors():
    (corner,) = [d.id for d in LSSTCAM.detectors if d.name == "R00_SW0"]
    by_book = {batch.pipeline for batch in plan(make_header(corner))}
    header = make_header(corner)
    chosen = plan_batches(
        [header],
        camera=LSSTCAM,
        registry=default_pipeline_registry(),
        expected=frozenset(),
        pipelines={WAVEFRONT_PIPELINE_KEY: "assemble"},
    )
    names = {batch.pipeline for batch in chosen}
    assert "assemble" in names
    assert by_book - names <= {"wavefront"}, "the quick look goes on"
    science = plan_batches(
        [make_header(94)],
        camera=LSSTCAM,
        registry=default_pipeline_registry(),
        expected=frozenset({94}),
        pipelines={WAVEFRONT_PIPELINE_KEY: "assemble"},
    )
    assert [batch.pipeline for batch in science] == ["quicklook"]


SITE_PIPELINES = """
pipelines:
  - {name: aos_tie, version: "1", description: d, steps: [{payload: assemble}]}
  - {name: aos_fam_tie, version: "1", description: d, steps: [{payload: assemble}]}
rules:
  - {pipeline: wavefront, beside: true, purposes: [WAVEFRONT], image_types: [science]}
  - {pipeline: wavefront_fam, beside: true, purposes: [SCIENCE], image_types: [cwfs]}
  - {pipeline: assemble, beside: true, image_types: [science]}
"""
BOTH_MENUS = {WAVEFRONT_PIPELINE_KEY: "aos_tie", "cwfs": "aos_fam_tie"}


@pytest.mark.parametrize(
    ("overrides", "has_wavefront_rules", "detector", "image_type", "pipelines"),
    [
        (BOTH_MENUS, True, 191, "science", {"donut", "assemble", "aos_tie"}),
        (BOTH_MENUS, True, 191, "bias", {"bias"}),
        (BOTH_MENUS, True, 191, "cwfs", {"donut"}),
        (BOTH_MENUS, True, 94, "cwfs", {"donut", "aos_fam_tie"}),
        (BOTH_MENUS, True, 94, "science", {"quicklook", "assemble"}),
        ({"cwfs": "quicklook"}, True, 94, "cwfs", {"quicklook", "wavefront_fam"}),
        (BOTH_MENUS, False, 191, "acq", {"donut", "aos_tie"}),
        (BOTH_MENUS, False, 191, "flat", {"flat"}),
        (BOTH_MENUS, False, 94, "cwfs", {"donut", "aos_fam_tie"}),
    ],
)
def test_a_chosen_wavefront_pipeline_replaces_only_the_wavefront_pipeline(
    tmp_path, overrides, has_wavefront_rules, detector, image_type, pipelines
):
    (tmp_path / "site.yaml").write_text(SITE_PIPELINES)
    registry = load_pipeline_registry([tmp_path, PACKAGED])
    rules = [rule for rule in registry.rules if has_wavefront_rules or not rule.pipeline.startswith("wavefront")]
    registry = registry.model_copy(update={"rules": rules})
    header = make_header(detector, image_type=ImageType(image_type))
    batches = plan_batches([header], camera=LSSTCAM, registry=registry, expected=frozenset({94}), pipelines=overrides)
    assert {batch.pipeline for batch in batches} == pipelines
    assert {"aos_tie", "aos_fam_tie"} <= registry.beside, "neither stands for its exposure"
