"""Tests of `rapid status` on a real job queue."""

import re
from contextlib import closing
from datetime import UTC, datetime

from typer.testing import CliRunner

from payloads.verdict.verdict import Judgement, Verdict
from rapid.cli import app
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.arrival_stamp import ArrivalStamp
from rapid.definitions.exposure.identity import choose_camera
from rapid.errors import NotFoundError
from rapid.gather.role import make_event_data
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import BatchKey, BatchSpec, EventKind, WorkerSpec
from rapid.stores.alerts.models import AlertCondition, Severity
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
    with JobQueue(valkey.url, "HomeCam") as job_queue:
        job_queue.connection.run(store_definition("HomeCam"))
    save_definition(tmp_path / "data", "HomeCam")

    def run_status(camera, data):
        monkeypatch.setenv("RAPID_CAMERA_PATH", "")
        monkeypatch.setenv("RAPID_DATA", str(tmp_path / data))
        return CliRunner().invoke(app, ["control", "get", "--camera", camera, "--redis", valkey.url])

    assert "version 0" in run_status("HomeCam", "elsewhere").output
    assert "version 0" in run_status("home camera", "data").output
    assert "HomeCam" in str(run_status("HomeCan", "data").exception)


def status(url, camera, *options):
    return CliRunner().invoke(app, ["status", "--camera", camera, "--redis", url, *map(str, options)])


def test_the_advice_on_a_renamed_camera_helps(valkey, tmp_path):
    path = tmp_path / "HomeCam.yaml"
    path.write_text(DEFINITION.replace("[Home Camera]", "[Home Camera, Home Camera (1)]"))
    with JobQueue(valkey.url, "RenamedCam") as job_queue:
        job_queue.acquire_leadership("head-1", ttl_ms=60_000)
        job_queue.publish(
            EventKind.RAW_QUARANTINED, data={"uri": "a.fits", "code": "raw_wrong_camera", "reason": "other"}
        )
        assert "add the new name to `aliases`" in " ".join(status(valkey.url, "RenamedCam").output.split())
    assert choose_camera({"INSTRUME": "Home Camera (1)"}, camera=load_camera(str(path))).name == "HomeCam"


def test_a_camera_that_only_the_roles_have_as_a_file_is_found_in_redis(valkey):
    with JobQueue(valkey.url, "HutCam") as job_queue:
        job_queue.acquire_leadership("head-1", ttl_ms=60_000)
        shown = status(valkey.url, "HutCam", "--verbose")
    assert shown.exit_code == 0
    assert "Active head: head-1" in shown.output
    assert isinstance(status(valkey.url, "HutCan").exception, NotFoundError)


def store_verdict(folder, seq_num: int, verdict: Verdict | None, **fields) -> None:
    with open_results(str(folder / "results.sqlite")) as results:
        fields = {"camera": "TestCam205", "gathered_at": datetime.now(UTC), "metrics": {}} | fields
        results.put_summary(make_summary(seq_num, verdict=verdict, **fields))


def test_the_verdict_shown_is_that_on_the_newest_exposure_while_old_raws_are_processed(valkey, tmp_path):
    with JobQueue(valkey.url, "TestCam205") as job_queue:
        spec = BatchSpec(
            key=BatchKey(run="prompt", exposure_id=2026112000005, pipeline="quicklook"),
            raws={0: "/raws/a.fits"},
            expected={0},
            camera="TestCam205",
            image_type="science",
            info={"file_name": "m31\n\x1b[2J.fits"},
        )
        job_queue.post(spec)
        store_verdict(tmp_path, 5, Verdict(judgement=Judgement.BAD, reason="1.6″ tonight"), info=spec.info)
        store_verdict(tmp_path, 1, Verdict(judgement=Judgement.BAD, reason="1.9″ long ago"), day_obs=20261010)
        shown = status(valkey.url, "TestCam205", "--data", tmp_path).output
        next_key = spec.key.model_copy(update={"exposure_id": 2026112000006})
        job_queue.post(spec.model_copy(update={"key": next_key, "info": {"file_name": "m33.fits"}}))
        verdict_line, currency_line, newest_line, *_ = status(
            valkey.url, "TestCam205", "--data", tmp_path
        ).output.splitlines()
    flush(valkey)  # other tests must not claim these jobs
    assert verdict_line == shown.splitlines()[0]
    assert currency_line == "  This verdict may be out of date. A newer exposure is waiting."
    assert newest_line.startswith("Newest exposure 2026112000006 (m33.fits, science, ")
    first, attention, *_ = shown.split("\n\n")
    assert first.startswith("Verdict on 2026112000005 (m31 \ufffd[2J.fits): Bad")
    assert "1.6″ tonight" in first
    assert attention.startswith("Needs attention:\n  no head is running")
    assert "leader" not in shown


def test_the_status_follows_a_clock_that_was_set_back(valkey, tmp_path):
    with JobQueue(valkey.url, "TestCam205") as job_queue:
        for exposure_id, epoch in ((2026112100010, 0), (2026112086000, 0), (2026112079000, 1), (2026101000001, 1)):
            key, info = BatchKey(exposure_id=exposure_id, pipeline="quicklook"), {"clock_epoch": epoch}
            job_queue.post(BatchSpec(key=key, expected={0}, camera="TestCam205", image_type="science", info=info))
            good = Verdict(judgement=Judgement.GOOD)
            store_verdict(tmp_path, exposure_id % 100_000, good, day_obs=exposure_id // 100_000, info=info)
        shown = status(valkey.url, "TestCam205", "--data", tmp_path).output
    flush(valkey)
    assert shown.startswith("Verdict on 2026112079000: Good.\n")
    assert "\nNewest exposure 2026112079000" in shown


def test_a_firing_alert_needs_attention_and_otherwise_nothing_does(valkey, tmp_path):
    with (
        JobQueue(valkey.url, "LATISS") as job_queue,
        closing(open_results(str(tmp_path / "results.sqlite"))) as results,
    ):
        job_queue.acquire_leadership("head-1", ttl_ms=60_000)
        assert "Alerts were not checked" in status(valkey.url, "LATISS", "--data", str(tmp_path / "none")).output
        assert status(valkey.url, "LATISS", "--data", str(tmp_path)).output.endswith("Nothing needs attention.\n")
        condition = AlertCondition(key="wind", rule="wind", severity="serious", text="The wind is\n14 m/s.")
        AlertStore(results.engine).reconcile("LATISS", [condition], now=datetime.now(UTC))
        shown = status(valkey.url, "LATISS", "--data", str(tmp_path)).output
    assert shown.endswith("Needs attention:\n  alert 1 (serious): The wind is 14 m/s.\n")


def test_quarantined_raws_are_counted_and_replaced_ones_are_left_out(valkey):
    key = BatchKey(run="prompt", exposure_id=2026112000005, pipeline="quicklook")
    with JobQueue(valkey.url, "TestCam205") as job_queue:
        for number in range(8):
            job_queue.publish(EventKind.RAW_QUARANTINED, data={"uri": f"/raws/{number}.fits", "reason": "it is empty"})
        job_queue.post(
            BatchSpec(key=key, raws={7: "/raws/7.fits"}, expected={7}, camera="TestCam205", image_type="bias")
        )
        job_queue.complete(job_queue.claim(WorkerSpec(worker_id="worker", host="here"), timeout_s=TIMEOUT_S), {})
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


def test_the_measured_rows_are_shown_before_and_after_the_summary(valkey, tmp_path):
    flush(valkey)
    key = BatchKey(exposure_id=2026112000005, pipeline="quicklook")
    summary = make_summary(metrics={"measured_fraction": 0.25})
    with JobQueue(valkey.url, "TestCam205") as job_queue:
        job_queue.post(
            BatchSpec(key=key, raws={7: "/raws/7.fits"}, expected={7}, camera="TestCam205", image_type="science")
        )
        job_queue.complete(job_queue.claim(WorkerSpec(worker_id="worker")), {"measured_fraction": 0.25})
        before = status(valkey.url, "TestCam205").output
        job_queue.complete_gather(job_queue.next_gather("gather", timeout_s=0), make_event_data(summary))
        store_verdict(tmp_path, 5, None, metrics=summary.metrics)
        after = status(valkey.url, "TestCam205", "--data", tmp_path).output
    assert "25 % of the rows measured" in before
    assert "25 % of the rows measured" in after


def test_old_data_does_not_deny_the_alerts_that_are_firing(valkey, tmp_path):
    flush(valkey)  # other tests have left a batch of this exposure
    now = datetime.now(UTC)
    spec = BatchSpec(
        key=BatchKey(run="prompt", exposure_id=2026112000005, pipeline="quicklook"),
        raws={0: "/raws/a.fits"},
        expected={0},
        camera="TestCam205",
        image_type="science",
        info=ArrivalStamp(arrived_at=now, observed_at=now, is_archival=True).to_info(),
    )
    with JobQueue(valkey.url, "TestCam205") as job_queue:
        job_queue.post(spec)
    with open_results(str(tmp_path / "results.sqlite")) as results:
        cloud = AlertCondition(key="cloud", severity=Severity.SERIOUS, text="Cloud.", exposure_id=2026112000004)
        AlertStore(results.engine).reconcile("TestCam205", [cloud], now=now)
    shown = status(valkey.url, "TestCam205", "--data", tmp_path).output
    flush(valkey)  # other tests must not claim these jobs
    assert "alert 1 (serious): Cloud." in shown
    assert "it raises no new alert. Those of live exposures and of the system still apply." in shown
