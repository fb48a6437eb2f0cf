"""Tasks that combine several raws run once, in the job of the last one, whichever job comes first."""

import pytest

from payloads.lsst_pipeline.partners import PipelineTarget
from payloads.lsst_pipeline.quanta import RepositoryPipeline
from payloads.lsst_pipeline.repository import _insert_records
from rapid.definitions.exposure.models import ImageType
from rapid.errors import PayloadError
from tests.support.lsst_pipeline.butler_partners import donuts, make_corner_frame
from tests.support.lsst_pipeline.butler_partners import site as site


def counts_and_note(metrics: dict, label: str) -> tuple:
    return metrics["single_counts"], metrics.get(f"{label}_counts"), metrics["lsst_n_quanta"], metrics["lsst_note"]


def test_the_second_exposure_of_a_pair_takes_over_the_work_of_the_first_or_does_it(site):
    for seq_num, counts in enumerate((1, 10, 100, 1000), start=1):
        site.ingest(donuts(seq_num, "intra" if seq_num % 2 else "extra"), counts)
    assert counts_and_note(site.run("pair", donuts(1, "intra"), output_run="out"), "pair") == (1, None, 1, None)
    assert counts_and_note(site.run("pair", donuts(2, "extra"), output_run="out"), "pair") == (10, 11, 2, None)
    # Workers take the newest exposure first.
    assert counts_and_note(site.run("pair", donuts(4, "extra"), output_run="out"), "pair") == (1000, 1100, 3, None)
    assert counts_and_note(site.run("pair", donuts(3, "intra"), output_run="out"), "pair") == (100, None, 1, None)
    assert counts_and_note(site.run("pair", donuts(2, "extra")), "pair") == (10, 11, 3, None)

    gather = RepositoryPipeline(str(site.folder), site.pipeline("field"), collections=["out"], overrides={})
    first, second = (
        gather.run(PipelineTarget("LSSTCam", frame.info.exposure_id, frame.info.model_dump(mode="json")))
        for frame in (donuts(3, "intra"), donuts(4, "extra"))
    )
    assert (first.datasets, first.note) == ({}, None)
    assert list(second.datasets["field"].values()) == [{"counts": 1100}]


@pytest.mark.parametrize(
    ("label", "frame", "combined"),
    [("master", make_corner_frame(2), "exposures"), ("master", donuts(2, "extra"), "exposures"), ("field", make_corner_frame(2), "detectors")],
)  # fmt: skip
def test_a_task_that_would_get_only_a_part_of_its_inputs_is_refused(site, label, frame, combined):
    site.ingest(make_corner_frame(1), 1)
    site.ingest(frame, 10)
    with pytest.raises(PayloadError, match=f"the task add_{label} combines {combined}"):
        site.run(label, frame, output_run="out")
    site.butler.registry.refresh()
    assert not site.butler.query_datasets(label, collections="out", explain=False)


def test_half_a_pair_gets_its_own_tasks_and_names_what_is_missing(site):
    site.ingest(donuts(2, "extra"), 10)
    lacks = "the repository lacks {}, so these tasks did not run: add_pair"
    note = lacks.format("an earlier exposure of the group pair 1")
    assert counts_and_note(site.run("pair", donuts(2, "extra")), "pair") == (10, None, 1, note)
    _insert_records(site.butler.registry, donuts(1, "intra"))
    note = lacks.format("the raw of exposure 2026112000001, detector 94")
    assert counts_and_note(site.run("pair", donuts(2, "extra")), "pair") == (10, None, 1, note)


def test_a_numbered_group_is_combined_with_its_last_exposure(site):
    frames = [make_corner_frame(place, group_id="three", group_index=place, group_size=3) for place in (1, 2, 3)]
    for frame in frames:
        site.ingest(frame, 10**frame.info.seq_num)
    assert [site.run("pair", frame).get("pair_counts") for frame in frames] == [None, None, 1110]


def test_the_extra_focal_half_of_a_corner_runs_the_tasks_of_both(site):
    site.ingest(make_corner_frame(1, 191), 1)
    note = (
        "the repository lacks the raw of exposure 2026112000001, detector 192, so these tasks did not run: add_corner"
    )
    assert counts_and_note(site.run("corner", make_corner_frame(1, 191)), "corner") == (1, None, 1, note)
    site.ingest(make_corner_frame(1, 192), 10)
    assert counts_and_note(site.run("corner", make_corner_frame(1, 192), output_run="out"), "corner") == (
        10,
        None,
        1,
        None,
    )
    assert counts_and_note(site.run("corner", make_corner_frame(1, 191), output_run="out"), "corner") == (
        1,
        11,
        2,
        None,
    )


def test_the_last_snap_runs_the_visit_of_all_and_the_others_their_own(site):
    for seq_num in range(1, 6):
        site.ingest(make_corner_frame(seq_num), 10**seq_num)
    site.define_snaps(1, 2)
    site.define_snaps(3, 4, 5)
    assert counts_and_note(site.run("snaps", make_corner_frame(1)), "snaps") == (10, 10, 2, None)
    assert counts_and_note(site.run("snaps", make_corner_frame(2)), "snaps") == (100, 110, 3, None)
    assert site.run("snaps", make_corner_frame(2), max_snaps=1)["snaps_counts"] == 100
    assert site.run("snaps", make_corner_frame(5))["snaps_counts"] == 100_000
    assert site.run("snaps", make_corner_frame(5), max_snaps=3)["snaps_counts"] == 111_000


@pytest.mark.parametrize("label", ["joined", "pair"])
def test_a_task_gets_the_two_raws_of_each_pair_although_the_group_has_more_exposures(site, label):
    site.ingest(make_corner_frame(2, group_id="alignment", image_type=ImageType.ACQ), 5)
    frames = [
        make_corner_frame(seq_num, image_type=ImageType.CWFS, reason=reason, group_id="alignment")
        for seq_num, reason in enumerate(2 * ["INTRA_AOS", "EXTRA_AOS"], start=3)
    ]
    for power, frame in enumerate(frames):
        site.ingest(frame, 10**power)
    results = [site.run(label, frame) for frame in frames]
    assert [metrics.get(f"{label}_counts") for metrics in results] == [None, 11, None, 1100]
    assert [metrics["lsst_note"] for metrics in results] == 4 * [None]


def test_a_task_that_joins_visits_names_its_missing_partner(site):
    site.ingest(donuts(2, "extra"), 10)
    assert "lacks an earlier exposure of the group" in site.run("joined", donuts(2, "extra"))["lsst_note"]
