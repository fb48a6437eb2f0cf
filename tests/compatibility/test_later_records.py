"""Records that a later release has written, with fields and causes that this one does not know, are read and kept."""

import json
import shutil
import sqlite3
from contextlib import closing
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest
from pydantic import ValidationError

from payloads.verdict.verdict import CauseKind, Verdict
from rapid.base.text.stored_records import dump_record, read_record
from rapid.board.control.models import ControlState
from rapid.board.requests.models import RequestRecord, RequestSpec
from rapid.stores.alerts.store import AlertStore
from rapid.stores.results.features import FeatureStore
from rapid.stores.results.models import CalibState
from rapid.stores.results.store import open_results
from tests.compatibility.archives import unpack
from tests.compatibility.installation import CAMERA
from tests.compatibility.offers import PREVIOUS_COMMIT
from tests.compatibility.read_folder import DAY_OBS, find_lost, open_copy, read_commands, read_display, wait_until_ready
from tests.support.features import judge_last, make_features
from tests.support.fork_server import ForkedProcess

LATER = {"later_field": {"of": ["a later release"]}}
LATER_CAUSE = {
    "kind": "aurora",
    "text": "Aurora",
    "is_significant": False,
    "evidence": [{"what": "Brightness", "value": 3.0, **LATER}],
    **LATER,
}
NESTED_RECORDS = {"provenance", "verdict", "causes", "checks", "evidence", "trouble", "setup", "psf", "spec", "answer"}
SKY_EXPOSURE = DAY_OBS * 100_000 + 10


def add_later_fields(document: Any) -> Any:
    if isinstance(document, list):
        return [add_later_fields(item) for item in document]
    if not isinstance(document, dict):
        return document
    return document | LATER | {name: add_later_fields(document[name]) for name in NESTED_RECORDS & document.keys()}


def change_documents(database: Path, change, *, only: str = "") -> None:
    with closing(sqlite3.connect(database)) as connection, connection:
        tables = [name for (name,) in connection.execute("SELECT name FROM sqlite_master WHERE type = 'table'")]
        for table in [only] if only else tables:
            types = {column[1]: column[2] for column in connection.execute(f"PRAGMA table_info({table})")}
            if types.get("document") != "JSON":
                continue
            for row_id, text in connection.execute(f"SELECT rowid, document FROM {table}").fetchall():  # noqa: S608 - our own tables
                changed = json.dumps(change(json.loads(text)))
                connection.execute(f"UPDATE {table} SET document = ? WHERE rowid = ?", (changed, row_id))  # noqa: S608 - as above


def add_later_cause(summary: dict) -> dict:
    if summary["verdict"]:
        summary["verdict"]["causes"].append(LATER_CAUSE)
    return summary


def read_documents(database: Path, table: str) -> list[dict]:
    with closing(sqlite3.connect(database)) as connection:
        return [json.loads(text) for (text,) in connection.execute(f"SELECT document FROM {table}")]  # noqa: S608 - our own tables


@pytest.fixture
def database(tmp_path) -> Path:
    path = Path(shutil.copy(unpack(PREVIOUS_COMMIT) / "data/results.sqlite", tmp_path))
    change_documents(path, add_later_fields)
    change_documents(path, add_later_cause, only="exposure_summary")
    return path


@pytest.mark.slow("starts all roles")
def test_the_display_and_the_commands_give_the_recorded_responses(tmp_path):
    system = open_copy(unpack(PREVIOUS_COMMIT), tmp_path / "night")
    change_documents(system.folder / "data/results.sqlite", add_later_fields)
    recorded = json.loads((unpack(PREVIOUS_COMMIT) / "answers.json").read_text())
    with system.running(popen=ForkedProcess) as display:
        wait_until_ready(display)
        assert list(find_lost(recorded, read_display(display) | read_commands(system), "")) == []


def test_an_unknown_cause_is_read_as_a_general_one_with_its_text(database):
    with closing(open_results(str(database))) as results:
        summary = results.latest_summary(CAMERA, SKY_EXPOSURE, pipeline="quicklook")
        assert len(results.results_of(summary)) == summary.n_finished == 2
        assert len(FeatureStore(results.engine).night(CAMERA, DAY_OBS)) == 2
    assert (summary.verdict.causes[-1].kind, summary.verdict.causes[-1].text) == (CauseKind.OTHER, "Aurora")


def test_rewritten_summaries_results_and_calibs_keep_what_is_unknown(database):
    with closing(open_results(str(database))) as results:
        summary = results.latest_summary(CAMERA, SKY_EXPOSURE, pipeline="quicklook")
        results.add_to_summary(summary, products={"plot": "plot.png"})
        for result in results.results_of(summary):
            results.put_result(result.model_copy(update={"timings": {"total_s": 1.0}}))
        results.set_calib_state(CAMERA, results.calibs(CAMERA)[0].calib_id, CalibState.WITHDRAWN, author="ann")

    (changed,) = (row for row in read_documents(database, "exposure_summary") if "plot" in row["products"])
    assert changed.items() >= LATER.items()
    assert changed["verdict"]["causes"][-1].items() >= {"kind": "aurora", **LATER}.items()
    assert changed["verdict"]["causes"][-1]["evidence"][0].items() >= LATER.items()
    assert all(row["provenance"].items() >= LATER.items() for row in read_documents(database, "detector_result"))
    assert "withdrawn" in {row["state"] for row in read_documents(database, "calib") if row.items() >= LATER.items()}


def test_an_acknowledged_alert_keeps_what_is_unknown(database):
    with closing(open_results(str(database))) as results:
        store = AlertStore(results.engine)
        alert = store.latest(CAMERA, since=datetime(2000, 1, 1, tzinfo=UTC))[0]
        store.acknowledge(CAMERA, alert.id, by="bob", now=datetime.now(UTC))
    assert all(row["trouble"].items() >= LATER.items() for row in read_documents(database, "alert"))


def test_a_request_keeps_what_is_unknown():
    stored = add_later_fields(
        {"request_id": "1-0", "camera": CAMERA, "state": "running", "spec": {"select": {"exposures": [1]}}}
    )
    record = read_record(RequestRecord, json.dumps(stored)).model_copy(update={"version": 2})
    assert record.to_stored()["spec"].items() >= LATER.items()
    assert dump_record(record).items() >= {"version": 2, **LATER}.items()


@pytest.mark.parametrize(
    ("model", "document"),
    [
        (RequestSpec, {"select": {"exposures": [1]}, **LATER}),
        (ControlState, LATER),
        (
            Verdict,
            {"judgement": "good", "causes": [{"kind": "aurora", "text": "", "evidence": [{"what": "", "value": 1}]}]},
        ),
    ],
)
def test_what_users_give_is_still_refused(model, document):
    with pytest.raises(ValidationError):
        model.model_validate(document)


def test_a_damaged_field_is_still_refused():
    stored = judge_last([make_features(0)]).to_stored() | {"judgement": 3}
    with pytest.raises(ValidationError, match="judgement"):
        read_record(Verdict, stored)
