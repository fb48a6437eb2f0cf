"""What leaves the system is compared without a list of its fields."""

import math

import pytest

from replay.checking.compare import compare_recordings
from replay.checking.report import render_text
from replay.checking.sentences import contradicts
from replay.recording.events import ControlEvent, RawsEvent
from replay.recording.outputs.tables import make_table
from tests.support.replays.outputs import list_differences, make_night


@pytest.mark.parametrize(
    ("old", "new", "differs"),
    [
        ({"FWHM": 1.2}, {"FWHM": 1.21}, False),
        ({"FWHM": 1.2}, {"FWHM": 1.3}, True),
        ({"FWHM": 1.2}, {"FWHM": 1.2, "Sky": 5}, False),
        ({"FWHM": 1.2}, {"FWHM": 1.2, "_FWHM": "bad"}, True),
        ({"FWHM": 1.2, "_FWHM": "bad"}, {"FWHM": 1.2}, True),
        ({"Verdict": "Good (with notes)"}, {"Verdict": "Good (see notes)"}, False),
        ({"Verdict": "Good (with notes)"}, {"Verdict": "Bad (with notes)"}, True),
        ({"Action": "Wait."}, {"Action": ""}, True),
        ({"n": 1, "software_version": "1"}, {"n": 1, "software_version": "2"}, False),
    ],
)
def test_which_changes_of_a_row_are_differences(old, new, differs):
    nights = (make_night([make_table("rubintv", "table", 1, {"": row})]) for row in (old, new))
    assert bool(list_differences(*nights)) is differs


def test_a_long_table_keeps_few_values_but_misses_no_row():
    tables = [make_table("consdb", "ccds", 1, {f"{ccd:03}": {"n": 1} for ccd in range(n)}) for n in (189, 188)]
    assert len(tables[0].rows) == 12
    assert "188 rows" in list_differences(make_night(tables[:1]), make_night(tables[1:]))[0]


@pytest.mark.parametrize(
    ("fields", "words"),
    [
        ({}, "'R22_S01' instead of 'R22_S00'"),
        ({"control": {"shed_to": "minimal"}}, "'R22_S01' instead of 'R22_S00'"),
        ({"is_outdated": True}, "note: the outputs of 1"),
    ],
)
def test_other_ccds_are_a_difference_unless_the_speed_of_the_night_explains_them(fields, words):
    then, now = ([make_table("selection", "one", 1, {"": {"CCDs": name}})] for name in ("R22_S00", "R22_S01"))
    report = compare_recordings(make_night(then), make_night(now, **fields))
    assert report.is_good is ("is_outdated" in fields)
    assert words in render_text(report)


@pytest.mark.parametrize(
    ("old", "new", "differs"),
    [
        ("Move by −118 µm.", "Move by −119 µm.", False),
        ("Move by −118 µm.", "Move by −118 mm.", True),
        ("Cloud in 3 exposures.", "Cloud in 4 exposures.", True),
        ("FWHM 1.68″ (limit 1.30″).", "The limit is 1.3″, but stars have 1.7″ at 500 nm.", False),
        ("Report R22_S12 C00, R22_S12 C01 and 6 more.", "Report R22_S12 C00–C07.", False),
        ("Report R22_S12 C00–C07.", "Report R22_S12 C10–C17.", True),
        ("Move the focuser inward.", "Turn the focuser outward.", True),
    ],
)
def test_a_sentence_may_be_reworded_but_must_keep_its_facts(old, new, differs):
    assert contradicts(old, new, math.isclose) is differs


def test_a_destination_that_lacks_exposures_is_one_finding():
    tables = [make_table(name, "rows", number, {"": {"n": 1}}) for name in ("influx", "consdb") for number in (1, 2, 3)]
    differences = list_differences(make_night(tables), make_night(tables[:4]))
    assert differences == ["2 consdb: 2 exposures did not arrive during the night"]


def test_a_difference_that_three_destinations_share_is_shown_once():
    columns = {"influx": "fwhm", "sasquatch": "fwhm", "rubintv": "PSF FWHM"}
    nights = (
        make_night([make_table(name, "rows", 1, {"": {column: value}}) for name, column in columns.items()])
        for value in (1.0, 5.0)
    )
    (line,) = render_text(compare_recordings(*nights)).partition("\n\n")[0].splitlines()
    assert line.endswith("5.0 instead of 1.0 (and 2 more, at influx, rubintv, sasquatch)")


@pytest.mark.parametrize(("in_force", "is_good"), [("R22_S00", False), ("all", True)])
def test_another_pattern_is_excused_only_if_the_recorded_head_raced_its_change(in_force, is_good):
    then, now = (
        make_night([make_table("selection", "one", 1, {"": {"CCDs": name}})], control={"pattern": name})
        for name in ("R22_S00", "all")
    )
    raws = RawsEvent(at_s=1, exposure=1, detectors=("R22_S00",), after_ms=(0,))
    then.events = [ControlEvent(at_s=0, change={"pattern": in_force}), raws]
    assert compare_recordings(then, now).is_good is is_good


@pytest.mark.parametrize(("sky", "n_findings"), [(5, 0), (9, 1)])
def test_expired_details_are_left_out_with_a_note(sky, n_findings):
    kept, expired = {"ccd": {"sky": 5}}, {"ccd": {"sky": sky, "noise": 3}, "amp": {"sky": 4}}
    then = make_night([make_table("influxdb", "values", 1, kept)], has_expired_details=True)
    now = make_night([make_table("influxdb", "values", 1, expired)])
    assert len(list_differences(then, now)) == n_findings
    assert "had expired" in render_text(compare_recordings(then, now))


def test_a_vanished_product_is_a_finding_and_a_new_one_is_not():
    then, now = (make_night([], products=kinds).with_manifest(is_exact=True) for kinds in (("rings",), ("spots",)))
    assert [finding.message for finding in compare_recordings(then, now).findings] == ["rings was not made"]
