"""The head raises and resolves alerts, with a real Redis, a real InfluxDB and librdkafka's own broker."""

import asyncio
import itertools
import os
import time
from datetime import UTC, datetime, timedelta
from weakref import WeakSet

import pytest

from payloads.trend.models import Alarm
from rapid.base.runtime import progress
from rapid.base.runtime.tasks import background_tasks
from rapid.coordination.control.backup import ControlBackup
from rapid.coordination.control.store import AsyncControlStore
from rapid.coordination.health import findings
from rapid.coordination.next_visit.models import NextVisit
from rapid.coordination.requests.reading import read_json, read_spec
from rapid.coordination.requests.store import AsyncRequestQueue
from rapid.definitions.exposure.arrival_stamp import ArrivalStamp
from rapid.definitions.exposure.models import ExposureInfo
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.head.alerts import watch
from rapid.head.alerts.arrivals import MissingExposureFinder
from rapid.head.alerts.settings import AlertSettings
from rapid.head.alerts.watch import AlertService
from rapid.head.exposures import RecentExposures
from rapid.head.services.protocol import LeaderContext, ServiceSettings
from rapid.head.services.waiting_nights import WaitingNightsService
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.data_loss import read_data_loss
from rapid.job_queue.memory import read_memory
from rapid.job_queue.models import BatchKey, EventKind
from rapid.job_queue.redis_operation import Command
from rapid.outside.arrival.bucket import BucketSource
from rapid.outside.arrival.lost_notifications import MAX_DELAY_S, RECOVERY_S
from rapid.outside.arrival.models import RawHeader
from rapid.stores.alerts.night_state import NightStateChange, NightStateStore
from rapid.stores.alerts.store import AlertStore
from rapid.stores.products.s3 import parse_store_url
from rapid.stores.results.control_log import ControlLog
from rapid.stores.results.due import DueStore
from rapid.stores.results.models import DetectorStatus
from rapid.stores.retention.space import DiskForecast
from rapid.stores.trends.alarms import AlarmStore
from tests.support.alerts.receivers import CAMERA, EXAMPLE_RULES, make_judged_summary
from tests.support.outside.kafka import Broker
from tests.support.raws import raw_name
from tests.support.telemetry import WIND, write_series
from tests.support.valkey import serve_valkey
from tests.support.waiting import TIMEOUT_S


def make_alarm(now: datetime) -> Alarm:
    return Alarm(
        camera="LSSTCam", metric="stdev_e", image_type="bias", condition="", pipeline="bias", run="prompt", scope="amp",
        detector_name="R22_S11", amp="C00", kind="step", onset_day=20251118, onset_error_days=0, size=3, significance=9,
        raised_day=20251120, raised_at=now, updated_at=now,
    )  # fmt: skip


def set_policy(policy: str):
    yield Command(("CONFIG", "SET", "maxmemory-policy", policy))


def expire(key):
    assert (yield Command(("TTL", key))) > 0
    yield Command(("DEL", key))


def flush():
    yield Command(("FLUSHDB",))


class AlertHarness:
    """A job queue, and the events that a script receives from its stream."""

    def __init__(self, job_queue, results, read) -> None:
        self.job_queue, self.results, self._read = job_queue, results, read
        self.store = AlertStore(results.engine)
        self._last, self._heard = "0-0", []

    def head(self, text: str = "", arriving=None, buckets=(), **sources):
        settings = AlertSettings(self._read(text).alerts, measure_interval_s=0.1, startup_grace_s=0.0, **sources)
        context = LeaderContext(
            CAMERA,
            self.job_queue,
            self.results,
            settings=ServiceSettings(alerts=settings, buckets=buckets),
            exposures=arriving or RecentExposures(),
        )
        return background_tasks(AlertService(context).run(), WaitingNightsService(context).run())

    async def expose(self, seq_num: int, letter: str, **changes) -> None:
        summary = make_judged_summary(seq_num, letter, **{"at": datetime.now(UTC)} | changes)
        self.results.put_summary(summary)
        key = BatchKey(exposure_id=summary.exposure, pipeline=summary.pipeline)
        await self.job_queue.publish(EventKind.SUMMARY_READY, batch=key)

    async def wait_for_alert(self, rule: str, status: str = "trigger"):
        async with asyncio.timeout(TIMEOUT_S):
            while not (
                news := [data for data in self._heard if (data.get("rule"), data.get("status")) == (rule, status)]
            ):
                for event in await self.job_queue.events(self._last, timeout_s=1.0):
                    self._last = event.event_id
                    self._heard.append(event.data)
        self._heard.remove(news[0])
        return self.store.get(CAMERA.name, news[0]["alert"])


@pytest.fixture
async def night(results, read, tmp_path):
    with serve_valkey(tmp_path / "valkey") as server:
        job_queue = AsyncJobQueue(server.url, CAMERA.name)
        await job_queue.load_lua_functions()
        yield AlertHarness(job_queue, results, read)
        await job_queue.close()


async def test_a_lasting_failure_of_the_alerts_is_a_finding(night, monkeypatch):
    has_failed_again, attempts = asyncio.Event(), itertools.count()

    async def fail(_service) -> None:
        if next(attempts):
            has_failed_again.set()
        raise KeyError("rule")

    monkeypatch.setattr(AlertService, "_restore", fail)
    monkeypatch.setattr(watch, "RETRY_DELAY_S", 0.01)
    monkeypatch.setattr(progress, "_registry", WeakSet())  # Later tests must not see this failure.
    monkeypatch.setattr(findings, "MIN_FAILING_S", 0.0)
    async with night.head(), asyncio.timeout(TIMEOUT_S):
        await has_failed_again.wait()
        kinds = {finding.cause: finding.kind for finding in findings.list_findings(None, progress.list_reports())}
    assert kinds["Alerts cannot be raised (KeyError: 'rule')."] is findings.FindingKind.SERVICE


async def test_an_alert_outlives_its_head_and_notifies_again_when_it_gets_worse(night):
    async with night.head():
        await night.expose(1, "b")
        first = await night.wait_for_alert("bad_exposure")
    for name in ("ann", "bob"):
        assert night.store.acknowledge(CAMERA.name, first.id, by=name, now=first.begun_at).acknowledged_by == "ann"
    await night.expose(2, "u")
    async with night.head():
        await night.wait_for_alert("bad_exposure", "update")
        await night.expose(3, "u")
        worse = await night.wait_for_alert("poor_exposures")
        assert (worse.id, worse.acknowledged_by, worse.problem.severity) == (first.id, "", "serious")
        for seq_num in (4, 5, 6):
            await night.expose(seq_num, "g")
        over = await night.wait_for_alert("poor_exposures", "resolve")
    assert first.id in [alert.id for alert in night.store.of_night(CAMERA, 20251120)]
    assert night.store.list_firing(CAMERA.name, now=over.resolved_at) == []


async def test_a_new_head_finds_the_newest_exposure_after_the_numbers_have_started_again(night):
    for seq_num in range(9890, 10_000):
        night.results.put_summary(make_judged_summary(seq_num, "g"))
    await night.expose(1, "b")
    async with night.head("alerts: [{name: no_worker, for_s: 0}]", worker_start_timeout_s=600):
        alert = await night.wait_for_alert("bad_exposure")
    assert [shown.id for shown in night.store.list_firing(CAMERA.name, now=alert.begun_at)] == [alert.id]


@pytest.mark.parametrize("is_found_by_worker", [False, True])
async def test_new_files_that_are_all_skipped_raise_an_alert_until_an_exposure_is_measured(night, is_found_by_worker):
    async with night.head():
        await night.job_queue.connection.run(set_policy("allkeys-lru"))
        await night.wait_for_alert("board_evicts_keys")  # The head now follows the events.
        for seq_num in range(1, 4):
            if is_found_by_worker:
                batch = BatchKey(exposure_id=2025112000010 + seq_num, pipeline="quicklook")
                data = {"code": "raw_unlike_camera", "message": "it is another"}
                await night.job_queue.publish(EventKind.JOB_FAILED, batch=batch, data=data)
            else:
                data = {"code": "raw_wrong_camera", "reason": "it is another"}
                await night.job_queue.publish(EventKind.RAW_QUARANTINED, data=data)
        assert "all are skipped: it is another." in (await night.wait_for_alert("skipped_files")).problem.text
        await night.expose(1, "g")
        await night.wait_for_alert("skipped_files", "resolve")


async def test_old_exposures_and_old_foreign_files_notify_nobody(night, tmp_path):
    now = datetime.now(UTC)
    AlarmStore(night.results.engine).reconcile(
        0, [make_alarm(now)], window_first_day=0, outliers_from=0, first_unsearched_day=None
    )
    async with night.head(
        "alerts: [{name: unreadable_raws, for_s: 0}]", max_exposure_age_s=3600, worker_start_timeout_s=600
    ):
        (old_file := tmp_path / "other.fits").touch()
        os.utime(old_file, (0, 0))
        for _ in range(5):
            data = {"code": "raw_wrong_camera", "reason": "other", "uri": str(old_file)}
            await night.job_queue.publish(EventKind.RAW_QUARANTINED, data=data)
        await night.expose(1, "b", at=now - timedelta(hours=2), gathered_at=now)
        assert (await night.wait_for_alert("bad_exposure")).problem.severity == "none"
        assert night.store.list_firing(CAMERA.name, now=now) == []
        await night.expose(2, "b")
        present = await night.wait_for_alert("bad_exposure")
    assert (present.problem.severity, present.problem.exposures) == ("warning", (2025112000002,))


async def test_an_announced_exposure_without_raws_raises_one_alert_until_a_raw_arrives(night, monkeypatch, tmp_path):
    # An announcement without a file must not take its time from the working directory.
    (old_folder := tmp_path / "old").mkdir()
    os.utime(old_folder, (0, 0))
    monkeypatch.chdir(old_folder)
    arriving, exposure_id = RecentExposures(), CAMERA.day_obs_at(datetime.now(UTC)) * 100_000 + 7
    for announced in (exposure_id, 2025112000007):  # the second is of an old night
        arriving.get(announced).read_out_names = frozenset({"R22_S11"})
    async with night.head(arriving=arriving, missing_after_s=0.0):
        assert "arrived: 000007." in (await night.wait_for_alert("missing_exposure")).problem.text
        arriving.get(exposure_id).quarantine_reasons[94] = "truncated"
        await night.wait_for_alert("missing_exposure", "resolve")


@pytest.mark.parametrize("has_sensor_list", [True, False])
async def test_a_kind_of_ccd_that_never_arrives_raises_an_alert_until_it_does(night, has_sensor_list):
    arriving = RecentExposures()
    science = [detector.id for detector in CAMERA.detectors if detector.purpose == "SCIENCE"]
    for exposure in map(arriving.get, (2026112000001, 2026112000002)):
        exposure.stamp = ArrivalStamp(datetime.now(UTC), datetime.now(UTC))
        exposure.uris = {(detector, False): "raw" for detector in ([94] if has_sensor_list else science)}
        exposure.read_out_names = frozenset({"R22_S11", "R00_SW0"}) if has_sensor_list else None
    async with night.head(arriving=arriving, missing_after_s=0.0):
        text = (await night.wait_for_alert("absent_detectors")).problem.text
        assert text.startswith("No raws of the wavefront sensors arrive. The camera probably writes them to a bucket")
        exposure.uris[191, False] = "raw"
        await night.wait_for_alert("absent_detectors", "resolve")


async def test_lost_notifications_raise_an_alert_until_they_arrive_again(night):
    buckets = [BucketSource(parse_store_url(f"s3://{name}")) for name in ("science", "corners")]
    for seq_num in (1, 2):
        buckets[1].unannounced.add_listed(raw_name(seq_num), time.monotonic() - MAX_DELAY_S)
    async with night.head(buckets=buckets):
        text = (await night.wait_for_alert("lost_notifications")).problem.text
        assert text.startswith("Notifications of new raws in corners do not arrive.")
        buckets[1].unannounced.add_announced([raw_name(3)], time.monotonic() + RECOVERY_S)
        await night.wait_for_alert("lost_notifications", "resolve")


async def test_an_announced_visit_is_missing_once_a_later_one_has_arrived(results):
    arriving, now = RecentExposures(), datetime.now(UTC)
    missing = MissingExposureFinder(CAMERA, results, arriving, missing_after_s=0.0)
    groups = enumerate(("lost", "taken", "next"), 1)
    visits = [(NextVisit(groupId=group, instrument="LSSTCam", nimages=1), at_ms) for at_ms, group in groups]
    details = [(await missing.measure(now, visits)).detail]
    for seq_num, group in enumerate(("taken", "lost")):
        info = ExposureInfo.model_construct(
            exposure_id=seq_num, detector=94, group_id=group, image_type="science", physical_filter="r_57"
        )
        arriving.add(RawHeader("raw", info))
        details.append((await missing.measure(now, visits)).detail)
    assert details == ["", "visit lost", ""]


async def test_a_pause_resolves_the_alert_about_missing_images_and_the_next_exposure_resumes_the_night(night):
    for seq_num, minutes in ((1, 7), (2, 6)):
        night.results.put_summary(
            make_judged_summary(seq_num, "g", gathered_at=datetime.now(UTC) - timedelta(minutes=minutes))
        )
    nights = NightStateStore(night.results.engine)
    async with night.head():
        await night.wait_for_alert("no_image")
        nights.put(CAMERA.name, NightStateChange(state="paused", reason="Humidity", by="ann", at=datetime.now(UTC)))
        assert (await night.wait_for_alert("no_image", "resolve")).resolution == "not_observing"
        await night.expose(3, "b")
        await night.wait_for_alert("bad_exposure")
    assert nights.current(CAMERA.name).state == "observing"


async def test_files_of_a_guide_camera_do_not_hide_that_the_camera_has_stopped(night):
    for seq_num, minutes in ((1, 7), (2, 6)):
        night.results.put_summary(
            make_judged_summary(seq_num, "g", gathered_at=datetime.now(UTC) - timedelta(minutes=minutes))
        )
    guide_frame = BatchKey(exposure_id=2025112000003, pipeline="quicklook")
    async with night.head():
        alert = await night.wait_for_alert("no_image")
        await night.job_queue.publish(EventKind.RAW_QUARANTINED, data={"code": "raw_wrong_camera", "reason": "other"})
        await night.job_queue.publish(EventKind.JOB_FAILED, batch=guide_frame, data={"code": "raw_unlike_camera"})
        await night.expose(3, "?", n_finished=0, detectors={94: DetectorStatus(state="failed", reason="too small")})
        # An alert that the periodic measurement raises shows that the time without images was measured again.
        await night.job_queue.connection.run(set_policy("allkeys-lru"))
        await night.wait_for_alert("board_evicts_keys")
        await night.job_queue.connection.run(set_policy("noeviction"))
        await night.wait_for_alert("board_evicts_keys", "resolve")
        assert night.store.get(CAMERA.name, alert.id).is_open
        await night.expose(4, "g")
        await night.wait_for_alert("no_image", "resolve")


async def test_wind_starts_one_analysis_and_an_outage_of_the_archive_does_not_end_its_alert(night, influx):
    rules = EXAMPLE_RULES.replace("last_s: 60", "last_s: 600, every_s: 1") + "  - {name: rules_without_data, for_s: 0}"
    write_series(influx, WIND, datetime.now(UTC), [-2, -1], speed=[13.0, 15.0])
    async with night.head(rules, telemetry={"url": influx.url}):
        alert = await night.wait_for_alert("wind")
    assert alert.problem.text == "Wind: mean speed is 14."
    async with night.head(rules, telemetry={"url": influx.url, "database": "gone"}):
        assert "database not found" in (await night.wait_for_alert("rules_without_data")).problem.text
    assert night.store.get(CAMERA.name, alert.id).is_open
    async with night.head(rules, telemetry={"url": influx.url}):
        write_series(influx, WIND, datetime.now(UTC), [0], speed=1.0)
        assert (await night.wait_for_alert("wind", "resolve")).id == alert.id
    inbox = AsyncRequestQueue(night.job_queue.connection, CAMERA.name)
    await inbox.open_inbox()
    (post,) = await inbox.next_posts()
    spec = read_spec(read_json(post.fields["request"]))
    assert (post.entry_id, spec.analysis) == (alert.request_id, "wind_forecast")
    assert spec.select.time == (alert.begun_at - timedelta(minutes=30), alert.begun_at)


async def test_messages_of_a_topic_start_and_end_alerts(night):
    rules = """alerts:
      - {name: fault, kafka: {topic: states, field: state.name, where: {salIndex: 2}}, when: {like: "fault*"}}
      - {name: quake, kafka: {topic: quakes}, expire_after_s: 0.5, analysis: mount_jitter, alert: none}
    """
    broker = Broker()
    states = [{"salIndex": n, "state": {"name": name}} for n, name in ((1, "fault 1"), (2, "FAULT 2"), (2, "fine"))]
    broker.put("states", b"not JSON", [], *states)
    broker.put("quakes", {"magnitude": 5})
    async with night.head(rules, kafka=broker.config()):
        assert (await night.wait_for_alert("fault", "resolve")).problem.text == "Fault: state.name is FAULT 2."
        quake = await night.wait_for_alert("quake", "resolve")
    assert quake.request_id is not None
    assert quake.id not in [alert.id for alert in night.store.list_firing(CAMERA.name, now=quake.resolved_at)]


async def test_a_summary_that_no_gather_takes_raises_an_alert(night):
    def ask(*words):
        yield Command(words)

    gathers = f"{night.job_queue.prefix}gathers"
    await night.job_queue.connection.run(ask("ZADD", gathers, 1, "prompt.2025112000001.quicklook"))
    async with night.head("alerts: [{name: no_gather, for_s: 0}]"):
        assert "Restart the gather" in (await night.wait_for_alert("no_gather")).problem.text
        await night.job_queue.connection.run(ask("DEL", gathers))
        await night.wait_for_alert("no_gather", "resolve")


async def test_a_store_that_will_be_full_in_a_week_raises_an_alert(night, monkeypatch):
    def limit_memory(n_bytes):
        yield Command(("CONFIG", "SET", "maxmemory", n_bytes))

    monkeypatch.setattr(watch, "N_MEASUREMENTS_PER_FORECAST", 1)
    forecasts = [DiskForecast("the products", 7 * 10**9, 10**9, 7, "products_limit_gb"), DiskForecast("/data", 8, 1, 8)]
    async with night.head(forecast_space=lambda _now: forecasts):
        assert (await night.wait_for_alert("low_space")).problem.text == (
            "The space for the products will last about 7 nights (7.0 GB free, 1.0 GB per night). "
            "Shorten the retention periods, or raise products_limit_gb."
        )
        forecasts[0] = DiskForecast("the products", 7 * 10**9, 10**9, None, "products_limit_gb")
        await night.wait_for_alert("low_space", "resolve")

        memory = await night.job_queue.connection.run(read_memory())
        await night.job_queue.connection.run(limit_memory(round(memory.used_bytes / 0.85)))
        assert "Raise its maxmemory" in (await night.wait_for_alert("low_space")).problem.text
        await night.job_queue.connection.run(limit_memory(0))
        await night.wait_for_alert("low_space", "resolve")


async def test_faults_of_the_system_itself_raise_alerts(night, tmp_path):
    rules = """alerts:
      - {name: no_worker, for_s: 0}
      - {name: unreadable_raws, for_s: 0}
      - {name: full_disk, when: {max: 100}}
    """

    for seq_num, minutes in ((1, 7), (2, 6)):
        night.results.put_summary(
            make_judged_summary(seq_num, "g", gathered_at=datetime.now(UTC) - timedelta(minutes=minutes))
        )
    async with night.head(rules, folders=[tmp_path, tmp_path / "valkey"]):
        await night.wait_for_alert("no_worker")
        await night.wait_for_alert("no_image")
        assert (await night.wait_for_alert("full_disk")).problem.subject == str(tmp_path)
        for _ in range(5):
            await night.job_queue.publish(EventKind.RAW_QUARANTINED, data={"reason": "not FITS"})
        assert "5 files cannot be read (not FITS)" in (await night.wait_for_alert("unreadable_raws")).problem.text
        await night.wait_for_alert("no_image", "resolve")
        await night.job_queue.publish(
            EventKind.JOB_FINISHED, batch=BatchKey(exposure_id=2025112000003, pipeline="bias")
        )
        await night.wait_for_alert("unreadable_raws", "resolve")
        for policy, status in (("allkeys-lru", "trigger"), ("noeviction", "resolve")):
            await night.job_queue.connection.run(set_policy(policy))
            await night.wait_for_alert("board_evicts_keys", status)


async def test_a_loss_of_the_data_in_redis_is_reported_for_a_while(night):
    control = AsyncControlStore(night.job_queue.connection, CAMERA, default_pipeline_registry())
    backup = ControlBackup(control, ControlLog(night.results.engine))
    await control.change({"visit_mode": "alternating"}, by="ann", door="cli")
    await backup.restore()
    assert await night.job_queue.execute(read_data_loss) is None

    await night.job_queue.connection.run(flush())
    await backup.restore()
    async with night.head():
        assert "has lost its data" in (await night.wait_for_alert("board_lost_data")).problem.text
        await night.job_queue.connection.run(expire(f"{night.job_queue.prefix}data_lost"))
        await night.wait_for_alert("board_lost_data", "resolve")


async def test_a_night_whose_pass_fails_raises_an_alert(night):
    await night.expose(1, "g")
    store = DueStore(night.results.engine)
    store.set_error(store.list_due(CAMERA.name)[0].stage, "the disk image is malformed\n[SQL: SELECT]")
    async with night.head("alerts: [{name: stuck_nights, for_s: 0}]"):
        alert = await night.wait_for_alert("stuck_nights")
    assert "(20251120: the disk image is malformed). " in alert.problem.text


async def test_the_alarms_of_a_day_are_one_alert_until_they_are_acknowledged(night):
    now, store = datetime.now(UTC), AlarmStore(night.results.engine)
    alarm = make_alarm(now)
    alarms = [alarm, alarm.model_copy(update={"amp": "C01", "significance": 20})]
    raised = store.reconcile(0, alarms, window_first_day=0, outliers_from=0, first_unsearched_day=None)
    async with night.head():
        text = (await night.wait_for_alert("trend_alarms")).problem.text
        assert "(alarms: 2)" in text
        assert "R22_S11/C01" in text
        for alarm in raised:
            store.acknowledge("LSSTCam", alarm.id, by="ann", reason="repaired", now=now)
        await night.wait_for_alert("trend_alarms", "resolve")
