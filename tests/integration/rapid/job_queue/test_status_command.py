"""Tests of `rapid status` on a real job queue."""

import re
from contextlib import closing
from datetime import UTC, datetime

from typer.testing import CliRunner

from payloads.verdict.verdict import Judgement, Verdict
from rapid.cli import app
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.identity import choose_camera
from rapid.errors import NotFoundError
from rapid.gather.role import make_event_data
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import BatchKey, BatchSpec, EventKind, WorkerSpec
from rapid.job_queue.verdicts import make_revision_data
from rapid.stores.alerts.models import AlertCondition
from rapid.stores.alerts.store import AlertStore
from rapid.stores.results.models import QuarantineRecord
from rapid.stores.results.store import open_results
from rapid.system.camera_definitions import save_definition, store_definition
from tests.support.night import adopt_small_camera, make_plan, take_all
from tests.support.records import make_summary
from tests.support.valkey import flush
from tests.support.waiting import TIMEOUT_S

DEFINITION = """
base: LSSTComCam
name: HomeCam
aliases: [Home Camera]
code: HC
"""


def test_commands_find_a_camera_that_only_the_roles_have_as_a_file(valkey, tmp_path, monkeypatch):
    (tmp_path / "HomeCam.yaml").write_text(DEFINITION)
    monkeypatch.setenv("RAPID_CAMERA_PATH", str(tmp_path))
    with JobQueue(valkey.url, "HomeCam") as board:
        board.connection.run(store_definition("HomeCam"))
    save_definition(tmp_path / "data", "HomeCam")

    def run_status(camera, data):
        monkeypatch.setenv("RAPID_CAMERA_PATH", "")
        monkeypatch.setenv("RAPID_DATA", str(tmp_path / data))
        return CliRunner().invoke(app, ["control", "get", "--camera", camera, "--redis", valkey.url])

    assert "version 0" in run_status("HomeCam", "elsewhere").output
    assert "version 0" in run_status("home camera", "data").output
    assert "HomeCam" in str(run_status("HomeCan", "data").exception)


def status(url, camera, *options):
    return CliRunner().invoke(app, ["status", "--camera", camera, "--redis", url, *options])


def test_the_advice_on_a_renamed_camera_helps(valkey, tmp_path):
    path = tmp_path / "HomeCam.yaml"
    path.write_text(DEFINITION.replace("[Home Camera]", "[Home Camera, Home Camera (1)]"))
    with JobQueue(valkey.url, "RenamedCam") as board:
        board.acquire_leadership("head-1", ttl_ms=60_000)
        board.publish(EventKind.RAW_QUARANTINED, data={"uri": "a.fits", "code": "raw_wrong_camera", "reason": "other"})
        assert "add the new name to `aliases`" in " ".join(status(valkey.url, "RenamedCam").output.split())
    assert choose_camera({"INSTRUME": "Home Camera (1)"}, camera=load_camera(str(path))).name == "HomeCam"


def test_a_camera_that_only_the_roles_have_as_a_file_is_found_in_redis(valkey):
    with JobQueue(valkey.url, "HutCam") as board:
        board.acquire_leadership("head-1", ttl_ms=60_000)
        shown = status(valkey.url, "HutCam", "--verbose")
    assert shown.exit_code == 0
    assert "Active head: head-1" in shown.output
    assert isinstance(status(valkey.url, "HutCan").exception, NotFoundError)


def test_the_verdict_shown_is_that_on_the_newest_exposure_while_old_raws_are_processed(valkey):
    def publish_verdict(exposure_id, reason):
        key = BatchKey(run="prompt", exposure_id=exposure_id, pipeline="quicklook")
        verdict = Verdict(judgement=Judgement.BAD, reason=reason).to_stored()
        data = {"verdict": verdict, "image_type": "science", "version": 1}
        board.publish(EventKind.SUMMARY_READY, batch=key, data=data)

    with JobQueue(valkey.url, "TestCam205") as board:
        spec = BatchSpec(
            key=BatchKey(run="prompt", exposure_id=2026112000005, pipeline="quicklook"),
            raws={0: "/raws/a.fits"},
            expected={0},
            camera="TestCam205",
            image_type="science",
            info={"file_name": "m31\n\x1b[2J.fits"},
        )
        board.post(spec)
        publish_verdict(2026112000005, "before it was judged again")
        revised = make_summary(5, verdict=Verdict(judgement=Judgement.BAD, reason="1.6″ tonight"))
        board.publish(EventKind.PRODUCTS_ADDED, batch=spec.key, data=make_revision_data(revised))
        for number in range(1500):
            publish_verdict(2026101000001 + number, "1.9″ long ago")
        shown = status(valkey.url, "TestCam205").output
        next_key = spec.key.model_copy(update={"exposure_id": 2026112000006})
        board.post(spec.model_copy(update={"key": next_key, "info": {"file_name": "m33.fits"}}))
        verdict_line, newest_line, *_ = status(valkey.url, "TestCam205").output.splitlines()
    flush(valkey)  # other tests must not claim these jobs
    assert verdict_line == shown.splitlines()[0]
    assert newest_line.startswith("Newest exposure 2026112000006 (m33.fits, science, ")
    first, *_, attention = shown.split("\n\n")
    assert first.startswith("Verdict on 2026112000005 (m31 \ufffd[2J.fits): Bad")
    assert "1.6″ tonight" in first
    assert attention.startswith("Needs attention:\n  no head is running")
    assert "leader" not in shown


def test_the_status_follows_a_clock_that_was_set_back(valkey):
    with JobQueue(valkey.url, "TestCam205") as board:
        for exposure_id, epoch in ((2026112100010, 0), (2026112086000, 0), (2026112079000, 1), (2026101000001, 1)):
            key, info = BatchKey(exposure_id=exposure_id, pipeline="quicklook"), {"clock_epoch": epoch}
            board.post(BatchSpec(key=key, expected={0}, camera="TestCam205", image_type="science", info=info))
            verdict = Verdict(judgement=Judgement.GOOD).to_stored()
            data = {"verdict": verdict, "image_type": "science", "version": 1}
            board.publish(EventKind.SUMMARY_READY, batch=key, data=data)
        shown = status(valkey.url, "TestCam205").output
    flush(valkey)
    assert shown.startswith("Verdict on 2026112079000: Good.\nNewest exposure 2026112079000")


def test_a_firing_alert_needs_attention_and_otherwise_nothing_does(valkey, tmp_path):
    with JobQueue(valkey.url, "LATISS") as board, closing(open_results(str(tmp_path / "results.sqlite"))) as results:
        board.acquire_leadership("head-1", ttl_ms=60_000)
        assert "Alerts were not checked" in status(valkey.url, "LATISS", "--data", str(tmp_path / "none")).output
        assert status(valkey.url, "LATISS", "--data", str(tmp_path)).output.endswith("Nothing needs attention.\n")
        condition = AlertCondition(key="wind", rule="wind", severity="serious", text="The wind is\n14 m/s.")
        AlertStore(results.engine).reconcile("LATISS", [condition], now=datetime.now(UTC))
        shown = status(valkey.url, "LATISS", "--data", str(tmp_path)).output
    assert shown.endswith("Needs attention:\n  alert 1 (serious): The wind is 14 m/s.\n")


def test_quarantined_raws_are_counted_and_replaced_ones_are_left_out(valkey):
    key = BatchKey(run="prompt", exposure_id=2026112000005, pipeline="quicklook")
    with JobQueue(valkey.url, "TestCam205") as board:
        for number in range(8):
            board.publish(EventKind.RAW_QUARANTINED, data={"uri": f"/raws/{number}.fits", "reason": "it is empty"})
        board.post(BatchSpec(key=key, raws={7: "/raws/7.fits"}, expected={7}, camera="TestCam205", image_type="bias"))
        board.complete(board.claim(WorkerSpec(worker_id="worker", host="here"), timeout_s=TIMEOUT_S), {})
        shown = status(valkey.url, "TestCam205").output
    assert re.findall(r"quarantined /raws/(\d)", shown) == list("65432")
    assert "and 2 more quarantined files" in shown
    assert "This is the job queue of TestCam205" in shown


def test_a_readable_file_in_quarantine_does_not_get_the_verdict_on_its_twin(valkey, tmp_path, monkeypatch):
    adopt_small_camera(tmp_path, monkeypatch, only="[R22_S11]")
    take_all(make_plan([{"kind": "bias", "n": 1}]), tmp_path / "raws")
    (path,) = (tmp_path / "raws").rglob("*.fits")
    data = {"code": "raw_shared_begin", "reason": "began in the same second", "quarantined_at": datetime.now(UTC)}
    with closing(open_results(str(tmp_path / "data/results.sqlite"))) as results:
        results.put_quarantine(QuarantineRecord(camera="SmallCam9", uri=str(path), **data))
    options = ["--camera", "SmallCam9", "--redis", valkey.url, "--data", str(tmp_path / "data")]
    shown = CliRunner().invoke(app, ["status", str(path), *options]).output
    assert shown == f"quarantined {path}: began in the same second\n"
    (path.parent / "notes.txt").touch()
    shown = CliRunner().invoke(app, ["status", str(path.parent), *options]).output
    assert shown.startswith(f"refused {path.name}: began in the same second\n")
    assert shown.endswith("/notes.txt).\n1 raw: 1 refused\n")


def test_the_measured_rows_are_shown_before_and_after_the_summary(valkey):
    flush(valkey)
    key = BatchKey(exposure_id=2026112000005, pipeline="quicklook")
    summary = make_summary(metrics={"measured_fraction": 0.25})
    with JobQueue(valkey.url, "TestCam205") as board:
        board.post(
            BatchSpec(key=key, raws={7: "/raws/7.fits"}, expected={7}, camera="TestCam205", image_type="science")
        )
        board.complete(board.claim(WorkerSpec(worker_id="worker")), {"measured_fraction": 0.25})
        before = status(valkey.url, "TestCam205").output
        board.complete_gather(board.next_gather("gather", timeout_s=0), make_event_data(summary))
        after = status(valkey.url, "TestCam205").output
    assert "25 % of the rows measured" in before
    assert "25 % of the rows measured" in after
