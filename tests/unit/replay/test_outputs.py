"""What leaves the system is recorded by its own senders, and compared without a list of its fields."""

import contextlib
import json
import math
import socket
from datetime import UTC, datetime

import pytest

from payloads.focus.joint_documents import REPORT_PRODUCT
from payloads.verdict.verdict import Verdict
from rapid.base.runtime.plugins import list_entry_points
from rapid.definitions.camera.store import load_camera
from rapid.head.alerts.watch import AlertService
from rapid.publish.delivery import ResultsDestination
from rapid.publish.metric_stores.sasquatch import make_record
from rapid.publish.rubintv.decide import merge_rows
from rapid.stores.products.store import open_products
from rapid.stores.results.store import open_results
from rapid.system.settings import RoleSettings
from replay.checking.compare import compare_recordings
from replay.checking.compare_outputs import compare_outputs
from replay.checking.report import render_text
from replay.checking.sentences import contradicts
from replay.checking.tolerances import Tolerances
from replay.recording.files import read_recording, write_recording
from replay.recording.models import Manifest, NightOutcome, RecordedSummary, Recording
from replay.recording.outputs.night import record_outputs, remove_timing
from replay.recording.outputs.tables import make_table
from tests.integration.rapid.publish.test_active_optics import make_report
from tests.support.records import make_result, make_summary

BAD = Verdict(judgement="bad", reason="Defocus.", advice="Move the camera hexapod by −118 µm.")
GOOD = Verdict(judgement="good")


def make_night(outputs, **summary_fields) -> Recording:
    manifest = Manifest(camera="LSSTCam", began_at=datetime(2026, 11, 21, tzinfo=UTC), duration_s=60)
    summary = RecordedSummary(
        exposure=1, pipeline="one", n_finished=1, n_expected=1, is_complete=True, **summary_fields
    )
    return Recording(manifest, [], summaries=[summary], outcome=NightOutcome(), outputs=outputs)


def list_differences(then: Recording, now: Recording) -> list[str]:
    return [f"{finding.where}: {finding.message}" for finding in compare_outputs(then, now, Tolerances())]


@pytest.fixture
def record(tmp_path, monkeypatch):
    """Return a function that records a night with an alert and its end. No connection can be opened."""
    monkeypatch.setattr(socket.socket, "connect", lambda *_: pytest.fail("something was sent"))

    def record_night(first: Verdict = BAD, **changes) -> Recording:
        summaries = []
        with contextlib.closing(open_results("sqlite://")) as results:
            for seq_num, verdict in enumerate((first, GOOD, GOOD, GOOD), 1):
                results.put_result(make_result(seq_num))
                info = {"begin": f"2025-11-21T03:0{seq_num}:00", "airmass": 1.2}
                summary = make_summary(seq_num, verdict=verdict, info=info, control={"pattern": "all"}, **changes)
                summaries.append(remove_timing(summary))
            return make_night(record_outputs(summaries, load_camera("LSSTCam"), results, RoleSettings(data=tmp_path)))

    return record_night


def test_the_outputs_do_not_depend_on_when_and_how_often_summaries_were_made(record, tmp_path):
    night = record()
    write_recording(record(version=3, gathered_at=datetime.now(UTC), timings={"total_s": 9.0}), tmp_path / "slow")
    assert read_recording(tmp_path / "slow").outputs == night.outputs

    destinations = {table.destination for table in night.outputs if "error" not in table.columns}
    assert destinations == {"alerts", "selection", "rubintv", "consdb", "sasquatch", "influx"}
    assert [table.columns["status"] for table in night.outputs if "status" in table.columns] == ["trigger", "resolve"]


def test_reworded_advice_passes_everywhere_and_reversed_advice_does_not(record):
    night = record()
    reworded = Verdict(judgement="bad", reason="Out of focus.", advice="Apply -118 µm to the hexapod of the camera.")
    assert list_differences(night, record(reworded)) == []

    reversed_night = record(BAD.model_copy(update={"advice": BAD.advice.replace("−", "+")}))
    sources = {finding.source for finding in compare_outputs(night, reversed_night, Tolerances())}
    assert sources == {"alerts", "consdb", "rubintv", "sasquatch", "influx"}


async def drop_summary(_service: AlertService, _summary) -> None:
    """Stand in for a head that ignores an exposure."""


@pytest.mark.parametrize(
    ("target", "replacement", "words"),
    [
        ("head.alerts.watch.AlertService._add_summary", drop_summary, "(trigger): is missing"),
        ("publish.alerts.sender.find_due", lambda *_, **__: [], "(resolve): is missing"),
        ("publish.rubintv.night.merge_rows", lambda rows: merge_rows(rows) | {"Verdict": "Good"}, "instead of 'Bad'"),
        ("publish.consdb_rows.ccd_id", lambda _, exposure, ccd: exposure * 1000 + ccd + 1, "ccdvisit_id"),
        ("publish.consdb.make_tables", lambda *_: 1 / 0, "ccdvisit1_quicklook"),
        ("publish.metric_stores.sasquatch.make_record", lambda *parts: make_record(*parts) | {"run": ""}, "run: ''"),
    ],
)
def test_a_fault_of_a_sender_is_reported(record, monkeypatch, target, replacement, words):
    night = record()
    monkeypatch.setattr(f"rapid.{target}", replacement)
    assert words in "\n".join(list_differences(night, record()))


class Logbook(ResultsDestination):
    def payload(self, summary, _results):
        return json.dumps({"entry": {"grade": summary.verdict.word}}).encode()

    def send(self, _parcel, _data):
        pytest.fail("something was sent")


def test_the_message_of_a_plugin_is_compared_but_not_sent(record, tmp_path, monkeypatch, request):
    (tmp_path / "logbook-1.dist-info").mkdir()
    (tmp_path / "logbook-1.dist-info/METADATA").write_text("Name: logbook\nVersion: 1\n")
    (tmp_path / "logbook-1.dist-info/entry_points.txt").write_text(f"[rapid.destinations]\nlog = {__name__}:Logbook\n")
    monkeypatch.syspath_prepend(tmp_path)
    list_entry_points.cache_clear()
    request.addfinalizer(list_entry_points.cache_clear)
    assert "entry/grade: 'Good' instead of 'Bad'" in "\n".join(list_differences(record(), record(GOOD)))


@pytest.mark.slow("traces rays")
def test_the_tables_of_the_active_optics_are_recorded(record, tmp_path):
    report = make_report()
    open_products(str(tmp_path / "products")).put("fit.json", report.model_dump_json().encode())
    outputs = record(products={REPORT_PRODUCT: "fit.json"}).outputs
    rows = next(table for table in outputs if table.destination == "active_optics").read_rows()
    expected_nm = sorted(1000 * site.zernikes_um[0] for site in report.sites)
    assert sorted(row["Z4_deviation"] for row in rows.values()) == pytest.approx(expected_nm)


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
        ({"control": {"shed_to": "minimal"}}, "note: the selected CCDs of 1 were not compared"),
        ({"is_outdated": True}, "note: the outputs of 1"),
    ],
)
def test_other_ccds_are_a_difference_unless_the_speed_of_the_night_explains_them(fields, words):
    then, now = ([make_table("selection", "one", 1, {"": {"CCDs": name}})] for name in ("R22_S00", "R22_S01"))
    report = compare_recordings(make_night(then), make_night(now, **fields))
    assert report.is_good is bool(fields)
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
