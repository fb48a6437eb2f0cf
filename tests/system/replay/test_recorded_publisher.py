"""The real publish role sends a stored night to the recorders, and to nobody else."""

import contextlib
import json
import socket
from datetime import UTC, datetime
from pathlib import Path

import pytest

from payloads.focus.joint_documents import REPORT_PRODUCT
from payloads.verdict.verdict import Verdict
from rapid.stores.products.store import open_products
from rapid.stores.results.changes import DeliveryLedger
from rapid.stores.results.store import open_results
from rapid.system.settings import RoleSettings
from replay.checking.compare_outputs import compare_outputs
from replay.checking.tolerances import Tolerances
from replay.recording.models import Recording
from replay.recording.outputs.night import OutputsTask, publish_stored_night
from replay.stalls import StalledError
from tests.support.publish.active_optics import make_report
from tests.support.records import make_result, make_summary
from tests.support.replays.outputs import list_differences, make_night
from tests.support.replays.recorded_publisher import install_plugin

BAD = Verdict(judgement="bad", reason="Defocus.", advice="Move the camera hexapod by −118 µm.")
GOOD = Verdict(judgement="good")


def record(folder: Path, first: Verdict = BAD, **changes) -> Recording:
    """Return the outputs of a night with an alert and its end."""
    settings = RoleSettings(data=folder, camera="LSSTCam")
    summaries = []
    with contextlib.closing(open_results(settings.results)) as results:
        for seq_num, verdict in enumerate((first, GOOD, GOOD, GOOD), 1):
            results.put_result(make_result(seq_num))
            info = {"begin": f"2025-11-21T03:0{seq_num}:00", "airmass": 1.2}
            summaries.append(make_summary(seq_num, verdict=verdict, info=info, **changes))

        outputs = publish_stored_night(OutputsTask(summaries=summaries), settings=settings)
        assert DeliveryLedger(results.engine).list_destinations() == []
    return make_night(outputs)


@pytest.fixture(scope="module")
def night(tmp_path_factory) -> Recording:
    return record(tmp_path_factory.mktemp("night"))


def test_the_outputs_do_not_depend_on_when_and_how_often_summaries_were_made(night, tmp_path):
    assert record(tmp_path, version=3, gathered_at=datetime.now(UTC), timings={"total_s": 9.0}).outputs == night.outputs

    destinations = {table.destination for table in night.outputs if "error" not in table.columns}
    assert destinations == {"alerts", "rubintv", "consdb", "sasquatch", "influx"}
    assert [table.columns["status"] for table in night.outputs if "status" in table.columns] == ["trigger", "resolve"]


def test_reworded_advice_passes_everywhere_and_reversed_advice_does_not(night, tmp_path):
    reworded = Verdict(judgement="bad", reason="Out of focus.", advice="Apply -118 µm to the hexapod of the camera.")
    assert list_differences(night, record(tmp_path, reworded)) == []

    reversed_night = record(tmp_path, BAD.model_copy(update={"advice": BAD.advice.replace("−", "+")}))
    sources = {finding.source for finding in compare_outputs(night, reversed_night, Tolerances())}
    assert sources == {"alerts", "consdb", "rubintv", "sasquatch", "influx"}


def test_no_destination_of_the_site_is_reached(night, tmp_path, monkeypatch):
    install_plugin(tmp_path, monkeypatch)
    with socket.create_server(("127.0.0.1", 0)) as site:
        url = f"http://127.0.0.1:{site.getsockname()[1]}"
        for name in ("RAPID_PUBLISH_CONSDB", "RAPID_PUBLISH_WEBHOOK", "RAPID_EXPOSURE_LOG", "http_proxy"):
            monkeypatch.setenv(name, url)
        for name in ("RAPID_PUBLISH_RUBINTV", "RAPID_PUBLISH_POINTING", "RAPID_PUBLISH_BUTLER"):
            monkeypatch.setenv(name, str(tmp_path / "sent"))
        (tmp_path / "alerts.yaml").write_text(json.dumps({"receivers": [{"webhook": url}]}))
        monkeypatch.setenv("RAPID_ALERTS", str(tmp_path / "alerts.yaml"))
        recorded = record(tmp_path)

        site.settimeout(0)
        with pytest.raises(BlockingIOError):
            site.accept()

    assert not (tmp_path / "sent").exists()
    assert list_differences(night, recorded) == []
    assert [one.columns["grade"] for one in recorded.outputs if one.destination == "log"] == ["Bad", *["Good"] * 3]


def test_a_publisher_that_crashes_ends_the_recording(tmp_path, monkeypatch):
    install_plugin(tmp_path, monkeypatch, "os._exit(7)")
    with pytest.raises(StalledError, match="publish has ended with status 7"):
        record(tmp_path)


def test_the_tables_of_the_active_optics_are_recorded(tmp_path):
    report = make_report()
    open_products(str(tmp_path / "products")).put("fit.json", report.model_dump_json().encode())
    outputs = record(tmp_path, products={REPORT_PRODUCT: "fit.json"}).outputs
    rows = next(table for table in outputs if table.destination == "active_optics").read_rows()
    expected_nm = sorted(1000 * site.zernikes_um[0] for site in report.sites)
    assert sorted(row["Z4_deviation"] for row in rows.values()) == pytest.approx(expected_nm)
