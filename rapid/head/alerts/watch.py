"""Feed the rule engine with summaries, system values and external values, then store and publish its alerts."""

import asyncio
import contextlib
import itertools
import math
import time
from collections.abc import Iterable, Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Any

import structlog

from rapid.alerts.exposures import AlertExposure, has_no_results, read_history
from rapid.alerts.monitor import AlertMonitor
from rapid.alerts.rules import AlertRule, SystemValue
from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.progress import Stage, StageProgress
from rapid.base.runtime.tasks import run_until_first_ends
from rapid.base.text.plain_text import one_line
from rapid.coordination.health.findings import LASTING_S, FindingKind
from rapid.coordination.health.reader import HealthReader, HealthReading
from rapid.coordination.health.system_values import measure_findings
from rapid.coordination.next_visit.schedule import N_ANNOUNCED_VISITS, make_schedule
from rapid.coordination.next_visit.store import get_announced
from rapid.coordination.requests.errors import QueueFullError
from rapid.coordination.requests.models import PROMPT, SERIES_CONFIG_KEY, RequestSpec
from rapid.coordination.requests.store import AsyncRequestQueue
from rapid.coordination.verdicts.actions import FocusPrediction, has_focuser, make_alert_exposure
from rapid.definitions.exposure.detector_files import extract_file_name
from rapid.definitions.exposure.times import as_utc
from rapid.definitions.telemetry import SeriesName
from rapid.errors import ChangedAmplifiersError, RapidError, RefusedError, StoreError
from rapid.head.alerts.arrivals import (
    ArrivalTracker,
    MissingExposureFinder,
    is_damaged_file_error,
    is_foreign_file_error,
    read_modification_time,
)
from rapid.head.alerts.current_exposures import RevisionReader
from rapid.head.alerts.external_values import ExternalValueReader
from rapid.head.alerts.settings import AlertSettings
from rapid.head.alerts.skipped_files import N_REMEMBERED_REASONS, SkippedFiles
from rapid.head.alerts.system_values import (
    MAX_ALARM_AGE,
    measure_absent_kinds,
    measure_data_loss,
    measure_lost_notifications,
    measure_space,
    read_eviction_policy,
    read_free_disk_space,
    read_trend_alarms,
)
from rapid.head.services.protocol import LeaderContext, LeaderService
from rapid.job_queue.data_loss import read_data_loss
from rapid.job_queue.event_feed import EventSubscription
from rapid.job_queue.memory import read_memory
from rapid.job_queue.models import BatchKey, Event, EventKind
from rapid.stores.alerts.models import Alert, AlertCondition, Reading
from rapid.stores.alerts.night_state import NIGHT_STATE, NightStateStore
from rapid.stores.alerts.store import RESEND_WINDOW, AlertStore
from rapid.stores.results.models import MAX_REASON_LENGTH, ExposureSummary
from rapid.stores.retention.space import DiskForecast

log = structlog.get_logger()

RETRY_DELAY_S = 10.0
"""Delay before the alerting restarts after an unexpected error."""

MAX_FAILURE_GAP_S = 30.0
"""Time without another such error after which the alerting counts as working again."""

N_MEASUREMENTS_PER_FORECAST = 120
"""Number of measurements of the system after which the stores are measured again, which is ten minutes by default."""

ARRIVAL_VALUES = (
    SystemValue.CADENCES_SINCE_LAST_IMAGE,
    SystemValue.N_MISSING_EXPOSURES,
    SystemValue.N_ABSENT_DETECTOR_KINDS,
    SystemValue.N_UNANNOUNCED_EXPOSURES,
)
"""The values that blame the camera or its transfer for raws that the head has not seen."""

N_RECENT_SUMMARIES = 20
"""Number of most recently stored summaries that a new leader reads."""


class AlertService(LeaderService):
    """Leader service that evaluates the alert rules of a camera."""

    name = "alerts"

    def __init__(self, context: LeaderContext) -> None:
        settings = context.settings.alerts or AlertSettings()
        super().__init__(context)
        self._alert_store = AlertStore(context.results.engine)
        self._night_states = NightStateStore(context.results.engine)
        self._settings = settings
        self._recent_exposures = context.exposures
        self._monitor = AlertMonitor(context.camera, settings.rules, now=utc_now())
        self._missing_exposure_finder = MissingExposureFinder(
            context.camera, context.results, self._recent_exposures, missing_after_s=settings.missing_after_s
        )
        self._errors_by_exposure: dict[int, str] = {}
        """Error message of each exposure that had a failed job since the last exposure with results, by exposure id."""
        self._external_reader = ExternalValueReader(
            context.camera.name, settings.rules, self._add_value, telemetry=settings.telemetry, kafka=settings.kafka
        )
        self._arrivals = ArrivalTracker()
        self._revision_reader = RevisionReader(context.results, context.camera.name)
        self._revision_lock = asyncio.Lock()
        self._refused_raws = StageProgress(Stage.ADMISSION, silence_s=math.inf)
        """New raws that get no job, because their camera's definition no longer holds."""
        self._failures = StageProgress(Stage.ALERTS, silence_s=MAX_FAILURE_GAP_S)
        self._evaluations = StageProgress(Stage.LEADING)
        """A head that hangs here cannot raise an alert, so the publisher does."""
        self._n_unreadable = 0
        self._skipped_files = SkippedFiles()
        self._arrivals_known_s = 0.0
        self._worker_start_deadline_s = time.monotonic() + settings.worker_start_timeout_s
        self._stored_conditions: list[AlertCondition] | None = None
        self._severities: dict[str, tuple[str, bool]] = {}
        self._store_lock = asyncio.Lock()

    async def run(self) -> None:
        """Evaluate the rules until cancelled. After a `StoreError`, a new call continues from the stored alerts."""
        while True:
            try:
                async with self._job_queue.feed.follow(
                    lambda event: event.kind is not EventKind.JOB_STARTED
                ) as follower:
                    self._evaluations.advance()
                    await self._restore()
                    await run_until_first_ends(
                        self._follow_events(follower),
                        self._measure_system(),
                        self._measure_disks(),
                        self._forecast_space(),
                        *self._external_reader.readers(),
                    )
            except (StoreError, RefusedError):
                raise
            except Exception as error:
                log.exception("alerts failed")  # the head's other work must go on
                self._failures.fail(error)
                await asyncio.sleep(RETRY_DELAY_S)
            finally:
                self._refused_raws.clear()
                self._evaluations.clear()

    async def _restore(self) -> None:
        now, rules = utc_now(), self._settings.rules
        since = now - max(RESEND_WINDOW, timedelta(seconds=max((rule.cooldown_s for rule in rules), default=0.0)))
        alerts = await asyncio.to_thread(self._alert_store.latest, self._camera.name, since=since)
        prediction = (await self._context.situation.publish()).focus if has_focuser(self._camera) else None
        history = await asyncio.to_thread(self._read_history, prediction)
        self._monitor = AlertMonitor(self._camera, rules, now=now, alerts=alerts, history=history)
        self._skipped_files = await asyncio.to_thread(self._recall_skipped_files, history)
        self._stored_conditions = None
        self._severities = _get_severities(alert.problem for alert in alerts if alert.is_open)
        await self._read_night_state()
        await self._read_revisions()
        for rule in rules:
            if rule.system is SystemValue.N_UNREADABLE_RAWS and (last_reading := self._monitor.engine.newest(rule)):
                self._n_unreadable = int(last_reading.value or 0)
                self._arrivals.add_damaged_file(last_reading.at)
        for alert in alerts:
            await self._start_analysis(alert)

    # Exposures

    def _read_history(self, prediction: FocusPrediction | None) -> list[AlertExposure]:
        # The newest exposures need not have the highest ids, because sequence numbers can restart.
        last_gathered = (
            make_alert_exposure(summary, prediction)
            for summary in self._results.last_gathered(self._camera.name, limit=N_RECENT_SUMMARIES)
        )
        return [
            self._mark_if_archival(exposure)
            for exposure in (*read_history(self._results, self._camera.name), *last_gathered)
        ]

    def _recall_skipped_files(self, history: Iterable[AlertExposure]) -> SkippedFiles:
        measured_at = max((exposure.summarised_at for exposure in history if exposure.is_current), default=None)
        if measured_at is None:
            return SkippedFiles()
        records = self._results.quarantined(self._camera.name, limit=N_REMEMBERED_REASONS)
        reasons = (record.reason for record in records if as_utc(record.quarantined_at) < measured_at)
        return SkippedFiles(measured_at, reasons)

    def _mark_if_archival(self, exposure: AlertExposure) -> AlertExposure:
        """Return the exposure, marked as not current if it is archival data. Without a stamp, its header decides."""
        if exposure.stamp is not None:
            return replace(exposure, is_current=not exposure.stamp.is_archival)
        return replace(exposure, is_current=not self._is_archival(exposure.taken_at, now=exposure.summarised_at))

    def _is_archival(self, moment: datetime | None, *, now: datetime) -> bool:
        limit_s = self._settings.max_exposure_age_s
        return limit_s is not None and moment is not None and (now - moment).total_seconds() > limit_s

    async def _follow_events(self, follower: EventSubscription) -> None:
        while True:
            events = await follower.read()
            if any(event.data.get("what") == NIGHT_STATE for event in events):
                await self._read_night_state()
                await self._evaluate()
            if any(event.kind in {EventKind.LOG_CHANGED, EventKind.EXCLUSION_CHANGED} for event in events):
                await self._follow_revisions()
            for key in await self._read_events(events):
                summary = await asyncio.to_thread(
                    self._results.latest_summary, self._camera.name, key.exposure_id, pipeline=key.pipeline
                )
                if summary is not None:
                    await self._add_summary(summary)

    async def _follow_revisions(self) -> None:
        await self._evaluate(is_revision=await self._read_revisions())

    async def _read_revisions(self) -> bool:
        """Give the rules the current verdicts, and return whether any has changed."""
        async with self._revision_lock:
            revisions = await asyncio.to_thread(self._revision_reader.read, self._monitor.recent.tonight)
            if has_changed := revisions != self._monitor.revisions:
                self._monitor.revisions = revisions
                self._monitor.update_readings()
            return has_changed

    async def _add_summary(self, summary: ExposureSummary) -> None:
        if self._arrivals.is_foreign(summary.exposure) and has_no_results(summary):
            return
        prediction = (await self._context.situation.publish()).focus if has_focuser(self._camera) else None
        exposure = self._mark_if_archival(make_alert_exposure(summary, prediction))
        self._monitor.add_exposure(exposure, now=utc_now())
        await self._evaluate()
        await self._resume_night_if_observing()
        self._monitor.update_readings()
        if summary.n_finished:
            self._errors_by_exposure.clear()
            self._set_system_value(SystemValue.N_FAILED_EXPOSURES, 0)
            # After a definition is corrected, the skipped files are measured, but may be too old to be current.
            uri = self._find_uri(summary.exposure)
            if exposure.is_current or (uri is not None and await self._is_new_file(uri)):
                self._set_skipped(self._skipped_files.add_exposure(utc_now()))
        elif (
            has_no_results(summary)
            and exposure.is_current
            and (error := self._errors_by_exposure.get(summary.exposure))
        ):
            self._set_system_value(
                SystemValue.N_FAILED_EXPOSURES, len(self._errors_by_exposure), error, exposure_id=summary.exposure
            )
        await self._evaluate()

    async def _read_events(self, events: Iterable[Event]) -> list[BatchKey]:
        """Count arrivals and failures; return the batches whose summaries have changed."""
        changed: dict[BatchKey, None] = {}
        for event in events:
            if event.kind is EventKind.RAW_QUARANTINED:
                code, reason, uri = (event.data.get(name) for name in ("code", "reason", "uri"))
                if await self._count_unreadable(code, reason, uri):
                    self._arrivals.add_damaged_file(utc_now())
                elif is_foreign_file_error(code):
                    await self._count_skipped(code, reason, uri)
            if not event.batch_id or not event.batch_id.startswith(f"{PROMPT}."):
                continue
            key, code = BatchKey.parse(event.batch_id), event.data.get("code")
            if event.kind is EventKind.JOB_FAILED and is_foreign_file_error(code):
                if not self._arrivals.is_foreign(key.exposure_id):
                    await self._count_skipped(code, event.data.get("message"), self._find_uri(key.exposure_id))
                self._arrivals.add_foreign_exposure(key.exposure_id, utc_now())
            elif event.kind is EventKind.JOB_FAILED:
                self._errors_by_exposure[key.exposure_id] = str(event.data.get("message") or code)[:160]
                await self._count_unreadable(
                    code or "failed", event.data.get("message"), self._find_uri(key.exposure_id)
                )
            elif event.kind is EventKind.JOB_FINISHED and self._n_unreadable:
                self._set_unreadable(0, "")
            elif event.kind is EventKind.EXPOSURE_POSTED and self._monitor.recent.is_new(key.exposure_id):
                arriving_exposure = self._recent_exposures.find(key.exposure_id)
                if arriving_exposure and arriving_exposure.stamp and not arriving_exposure.stamp.is_archival:
                    self._arrivals.add_exposure(utc_now())
                    self._refused_raws.clear()
            elif event.kind in {EventKind.SUMMARY_READY, EventKind.PRODUCTS_ADDED}:
                changed[key] = None
        return list(changed)

    def _find_uri(self, exposure_id: int) -> str | None:
        """Return the URI of a raw of a recent exposure."""
        exposure = self._recent_exposures.find(exposure_id)
        return exposure.main_raw.uri if exposure and exposure.main_raw else None

    async def _is_new_file(self, uri: object) -> bool:
        written_at = await asyncio.to_thread(read_modification_time, str(uri)) if uri else None
        return not self._is_archival(written_at, now=utc_now())

    async def _count_skipped(self, code: object, reason: object, uri: object) -> None:
        """Count an intact file that does not fit the camera, if it is new."""
        if await self._is_new_file(uri):
            reason = one_line(str(reason or code))[:MAX_REASON_LENGTH]
            self._set_skipped(self._skipped_files.add_file(str(code), reason, utc_now()))

    def _set_skipped(self, reading: Reading | None) -> None:
        if reading is not None:
            self._monitor.engine.set_system_value(SystemValue.N_SKIPPED_FILES, {"": reading})

    async def _count_unreadable(self, code: object, reason: object, uri: object) -> bool:
        """Count a file if it is damaged and new, and return whether it is."""
        if not (is_damaged_file_error(code) and await self._is_new_file(uri)):
            return False
        if uri and len(self._camera.detectors) == 1:
            reason = f"{one_line(extract_file_name(str(uri)))}: {reason}"
        if code == ChangedAmplifiersError.code:
            self._refused_raws.fail(str(reason), uri, waited_s=LASTING_S[FindingKind.STUCK_JOBS])
        else:
            self._set_unreadable(self._n_unreadable + 1, reason)
        return True

    def _set_unreadable(self, n_unreadable: int, reason: object) -> None:
        self._n_unreadable = n_unreadable
        self._set_system_value(SystemValue.N_UNREADABLE_RAWS, n_unreadable, str(reason)[:160])

    # The night's state, as set by the observers

    async def _read_night_state(self) -> None:
        self._monitor.set_night(await asyncio.to_thread(self._night_states.current, self._camera.name))
        await self._resume_night_if_observing()

    async def _resume_night_if_observing(self) -> None:
        if resumed_state := self._monitor.find_resumption():
            self._monitor.set_night(resumed_state)
            await asyncio.to_thread(self._night_states.put, self._camera.name, resumed_state)
            await self._job_queue.publish(EventKind.ALERT_CHANGED, data=resumed_state.to_event())

    # System values and external values

    def _set_system_value(
        self, name: SystemValue, value: int | str, detail: str = "", *, exposure_id: int | None = None
    ) -> None:
        reading = Reading(at=utc_now(), value=value, detail=detail, exposure_id=exposure_id)
        self._monitor.engine.set_system_value(name, {"": reading})

    async def _measure_system(self) -> None:
        reader = HealthReader(self._job_queue.connection.url, self._job_queue.instrument)
        try:
            await self._keep_measuring(reader)
        finally:
            await reader.close()

    async def _keep_measuring(self, reader: HealthReader) -> None:
        grace_end_s = time.monotonic() + self._settings.startup_grace_s
        started_ms, can_query_config = await self._job_queue.now_ms(), True
        while True:
            self._evaluations.advance()
            now, health = utc_now(), await reader.read()
            if (work := health.state) is None:
                # The publisher reports that Redis fails. Whatever has waited for it needs a moment to go on.
                self._arrivals_known_s = time.monotonic() + self._settings.startup_grace_s
                await asyncio.sleep(self._settings.measure_interval_s)
                continue

            is_stopped = self._measure_work(health, len(work.status.workers), now)
            if can_query_config:
                can_query_config = False  # stays False if CONFIG is refused, as by managed Redis services
                with contextlib.suppress(StoreError):
                    self._set_system_value(
                        SystemValue.EVICTION_POLICY, await self._job_queue.connection.run(read_eviction_policy())
                    )
                    can_query_config = True
            data_loss = measure_data_loss(await self._job_queue.execute(read_data_loss), now)
            self._monitor.engine.set_system_value(SystemValue.N_RECENT_DATA_LOSSES, {"": data_loss})

            if is_stopped:  # Raws may have arrived unseen, so the camera must not be blamed, also for a moment after.
                self._arrivals_known_s = time.monotonic() + self._settings.startup_grace_s
            if time.monotonic() >= grace_end_s:
                await self._read_night_state()  # in case its event was lost
                await self._measure_arrivals(now, queue_now_ms=work.status.now_ms, started_ms=started_ms)
                await self._measure_sources(now)
            await self._follow_revisions()  # The grades under a new limit follow its event.
            await asyncio.sleep(self._settings.measure_interval_s)

    def _measure_work(self, health: HealthReading, n_workers: int, now: datetime) -> bool:
        """Pass the findings to the rules, and return whether new raws may be held up on our side."""
        for name, readings in measure_findings(health, now).items():
            if name is not SystemValue.N_SYSTEM_FAULTS:  # The publisher sends that alert, which needs no store.
                self._monitor.engine.set_system_value(name, readings)

        if n_workers or time.monotonic() >= self._worker_start_deadline_s:
            self._worker_start_deadline_s = 0.0
            self._set_system_value(SystemValue.N_WORKERS, n_workers)
        return any(finding.kind in {FindingKind.SHARED_STORE, FindingKind.STOPPED} for finding in health.findings)

    async def _measure_arrivals(self, now: datetime, *, queue_now_ms: int, started_ms: int) -> None:
        engine = self._monitor.engine
        if time.monotonic() < self._arrivals_known_s:
            for name in ARRIVAL_VALUES:
                engine.set_system_value(name, {})
            return

        visits = await self._job_queue.execute(get_announced, N_ANNOUNCED_VISITS)
        self._monitor.update_cadences_since_last_image(
            now, arrived_at=self._arrivals.last_at, visits=make_schedule(visits, queue_now_ms=queue_now_ms, now=now)
        )
        # Skip the visits that were announced before this head started: an earlier head may have received
        # their raws, so they would be reported as missing by mistake.
        missing = await self._missing_exposure_finder.measure(
            now, [announcement for announcement in visits if announcement[1] >= started_ms]
        )
        engine.set_system_value(SystemValue.N_MISSING_EXPOSURES, {"": missing})
        absent = measure_absent_kinds(
            self._camera, self._recent_exposures.all(), now, missing_after_s=self._settings.missing_after_s
        )
        engine.set_system_value(SystemValue.N_ABSENT_DETECTOR_KINDS, {"": absent})
        unannounced = measure_lost_notifications(self._context.settings.buckets, now)
        engine.set_system_value(SystemValue.N_UNANNOUNCED_EXPOSURES, {"": unannounced})

    async def _measure_sources(self, now: datetime) -> None:
        """Measure the sources of the rules' data, and the trends."""
        engine = self._monitor.engine
        rule_errors = [f"{rule}: {reason}" for rule, reason in sorted(self._external_reader.errors_by_rule.items())]
        self._set_system_value(SystemValue.N_RULES_WITHOUT_DATA, len(rule_errors), "; ".join(rule_errors)[:400])
        engine.set_system_value(SystemValue.N_SENSORS_IN_ONE_SERIES, self._external_reader.read_mixed_sensors(now))

        alarms = await asyncio.to_thread(read_trend_alarms, self._results, self._camera.name, now)
        # Processing archival calibrations raises alarms now for nights long past. Ignore those nights.
        if self._settings.max_exposure_age_s is not None:
            first_day = self._camera.day_obs_at(now - MAX_ALARM_AGE)
            alarms = {day: reading for day, reading in alarms.items() if int(day) >= first_day}
        engine.set_system_value(SystemValue.N_TREND_ALARMS, alarms)

    async def _measure_disks(self) -> None:
        """Measure the disks in a separate task, because a hanging network disk must not block the other alerts."""
        while True:
            disks = await asyncio.to_thread(read_free_disk_space, self._settings.folders, utc_now())
            self._monitor.engine.set_system_value(SystemValue.DISK_FREE_PERCENT, disks)
            await asyncio.sleep(self._settings.measure_interval_s)

    async def _forecast_space(self) -> None:
        """Follow the room in the stores. Measuring files and tables is slow, so it is done less often."""
        await asyncio.sleep(self._settings.startup_grace_s)
        forecasts: Sequence[DiskForecast] = ()
        for n_measurements in itertools.count():
            now, memory = utc_now(), None
            if not n_measurements % N_MEASUREMENTS_PER_FORECAST:
                with contextlib.suppress(RapidError, OSError):  # An unavailable store is reported separately.
                    forecasts = await asyncio.to_thread(self._settings.forecast_space, now)
            with contextlib.suppress(StoreError):  # Managed Redis services may refuse it.
                memory = await self._job_queue.connection.run(read_memory())
            self._monitor.engine.set_system_value(SystemValue.NIGHTS_UNTIL_FULL, measure_space(forecasts, memory, now))
            await asyncio.sleep(self._settings.measure_interval_s)

    async def _add_value(self, rule: AlertRule, value: Any) -> None:
        self._monitor.engine.add_value(rule, value, at=utc_now())
        await self._evaluate(only_urgent=True)

    # Alerts

    async def _evaluate(self, *, only_urgent: bool = False, is_revision: bool = False) -> None:
        """Evaluate the rules, then store and publish the alerts that changed.

        With ``only_urgent``, nothing is stored unless an alert opened, closed, or changed its severity or provisional
        state. This is for Kafka values, which may arrive at a high rate. With ``is_revision``, the receivers hear of
        new texts of the alerts on exposures.
        """
        async with self._store_lock:
            now = utc_now()
            conditions = self._monitor.decide(now)
            old_severities, new_severities = self._severities, _get_severities(conditions)
            if conditions == self._stored_conditions or (only_urgent and old_severities == new_severities):
                return
            changed = await asyncio.to_thread(
                self._alert_store.reconcile,
                self._camera.name,
                conditions,
                now=now,
                day_obs=self._monitor.recent.day_obs(now),
                resolutions=dict(self._monitor.engine.resolutions),
                is_revision=is_revision,
            )
            self._stored_conditions, self._severities = conditions, new_severities
            for alert in changed:
                is_transition = now in {alert.begun_at, alert.raised_at, alert.resolved_at}
                has_changed_state = old_severities.get(alert.problem.key) != new_severities.get(alert.problem.key)
                data = alert.to_event(alert.status if is_transition else "final" if has_changed_state else "update")
                if is_transition:
                    log.warning("alert", **data)
                await self._start_analysis(alert)
                await self._job_queue.publish(EventKind.ALERT_CHANGED, data=data)

    async def _start_analysis(self, alert: Alert) -> None:
        """Submit the analysis request that an alert's rule asks for, unless it was already submitted."""
        rule = next((rule for rule in self._settings.rules if rule.name == alert.problem.rule), None)
        if rule is None or rule.analysis is None or alert.request_id is not None or not alert.is_open:
            return
        series = {}
        if rule.telemetry:
            series = {SERIES_CONFIG_KEY: rule.telemetry.model_dump(include=set(SeriesName.model_fields))}
        spec = RequestSpec.model_validate(
            {
                "select": {"time": (alert.begun_at - timedelta(minutes=rule.last_minutes), alert.begun_at)},
                "analysis": rule.analysis,
                "config": {rule.analysis: rule.settings, **series},
                "label": f"alert {alert.id}",
                "client_key": f"alert-{alert.id}-{alert.begun_at:%Y%m%dT%H%M%S}",
            }
        )
        with contextlib.suppress(QueueFullError):  # tried again at the alert's next change
            request_id = await AsyncRequestQueue(self._job_queue.connection, self._camera.name).post(
                spec, by=rule.name, door="rule"
            )
            await asyncio.to_thread(self._alert_store.link_analysis, self._camera.name, alert.id, request_id)


def _get_severities(conditions: Iterable[AlertCondition]) -> dict[str, tuple[str, bool]]:
    """Return, by alert key, the properties whose change receivers must learn of immediately."""
    return {condition.key: (condition.severity, condition.is_provisional) for condition in conditions}
