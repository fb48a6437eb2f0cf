"""Turn a camera's exposures and the state of its night into readings for the rule engine.

The head and ``rapid alerts try`` both use this class, so they find the same episodes. It has no clock and no I/O.
"""

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime, timedelta

from rapid.alerts.amplifiers import DeadAmplifiers
from rapid.alerts.clock_error import ClockError
from rapid.alerts.decide import RuleEngine
from rapid.alerts.expected_faults import ReportedAmplifiers, drop_converging_alignments
from rapid.alerts.exposures import AlertExposure, NewestExposures
from rapid.alerts.orders import note_carried_out
from rapid.alerts.revisions import ExposureRevision
from rapid.alerts.rhythm import AnnouncedVisit
from rapid.alerts.rules import AlertRule, SystemValue
from rapid.definitions.camera.models import Camera
from rapid.stores.alerts.models import Alert, AlertCondition, Reading
from rapid.stores.alerts.night_state import NightState, NightStateChange

MAX_LATENCY_S = 60.0
"""Time allowed between the end of an exposure and its summary, in seconds."""


class AlertMonitor:
    """The state from which a camera's alerts are decided.

    Parameters
    ----------
    alerts
        The last stored alert for each problem, so that the alerts continue after a restart.
    history
        The exposures that were processed before this monitor started.

    Attributes
    ----------
    revisions
        What has changed the verdicts since their summaries, by exposure id. Call `update_readings` after setting it.
    """

    def __init__(
        self,
        camera: Camera,
        rules: Sequence[AlertRule],
        *,
        now: datetime,
        alerts: Sequence[Alert] = (),
        history: Iterable[AlertExposure] = (),
    ) -> None:
        self.engine = RuleEngine(rules, alerts)
        self.recent = NewestExposures(camera)
        self.night = NightStateChange()
        self._amps = DeadAmplifiers(camera)
        self._reported_amps = ReportedAmplifiers()
        self._pixel_arcsec = camera.pixel_scale_arcsec
        self._focuser_unit_mm = camera.headers.focus.unit_mm if camera.headers.focus else 1.0
        self._clock_error = ClockError()
        self._dead_amp_rule_names = {rule.name for rule in rules if rule.system is SystemValue.N_NEW_DEAD_AMPS}
        self._interrupted_at: datetime | None = None
        self.revisions: Mapping[int, ExposureRevision] = {}
        dead_amp_alerts = [alert for alert in alerts if alert.problem.rule in self._dead_amp_rule_names]
        reported_exposure_ids = {alert.problem.exposure_id for alert in dead_amp_alerts}
        for exposure in sorted(history, key=lambda exposure: (exposure.is_master, exposure.taken_at)):
            self.recent.add(exposure, now=now)
            self._clock_error.add(exposure)
            self._amps.add(
                exposure, should_alert=exposure.is_current and exposure.exposure_id not in reported_exposure_ids
            )
        for alert in dead_amp_alerts:
            if alert.is_open and alert.problem.readings:
                self._amps.restore(alert.problem.readings[-1], alert.problem.components)
        self.update_readings()

    def add_exposure(self, exposure: AlertExposure, *, now: datetime) -> None:
        """Add an exposure, and advance the time that the rules on summaries use to the end of this exposure.

        Call `decide`, `update_readings` and `decide` again. The first decision ends the alerts that have expired before
        this exposure, which matters when a night is processed faster than it was observed.
        """
        self.recent.add(exposure, now=now)
        self._clock_error.add(exposure)
        newest = self.recent.tonight[-1]
        if newest.exposure_id == exposure.exposure_id:
            self.engine.set_exposure_clock(newest)
            self._amps.add(newest, should_alert=newest.is_current)

    def update_readings(self) -> None:
        """Pass the exposures to the rules."""
        tonight = self.recent.tonight
        current = [
            revision.apply(exposure) if (revision := self.revisions.get(exposure.exposure_id)) else exposure
            for exposure in tonight
        ]
        unexpected = drop_converging_alignments(current, pixel_arcsec=self._pixel_arcsec)
        self.engine.set_exposures(list(self._reported_amps.drop_repeats(unexpected)))
        if tonight:
            self.engine.set_exposure_clock(tonight[-1])
            for name in (SystemValue.N_UNGRADED_EXPOSURES, SystemValue.N_EXPOSURES_WITHOUT_STEP):
                of_grade = name is SystemValue.N_UNGRADED_EXPOSURES
                reading = self.recent.count_blind_exposures(tonight[-1].summarised_at, of_grade=of_grade)
                self.engine.set_system_value(name, {"": reading})
        self.engine.set_system_value(SystemValue.N_NEW_DEAD_AMPS, self._amps.readings())

    def set_night(self, change: NightStateChange) -> None:
        """Set the state of the night."""
        if change.state is not self.night.state and change.at is not None:
            # The time without images is counted again from here.
            self.engine.set_system_value(SystemValue.CADENCES_SINCE_LAST_IMAGE, {"": Reading(at=change.at, value=0)})
        self.night, self.engine.night_state = change, change.state
        if change.state is not NightState.OBSERVING:
            self._interrupted_at = change.at
        elif change.by:  # a person, not an exposure, has resumed the night
            self._interrupted_at = None

    def find_resumption(self) -> NightStateChange | None:
        """Return the change to record if an exposure of the sky has arrived since the night was paused or ended.

        Calibrations do not resume a night, because they are taken with the dome closed.
        """
        newest = self._newest_sky_exposure()
        if self.night.state is NightState.OBSERVING or self.night.at is None or newest is None:
            return None
        if not newest.is_current or newest.summarised_at <= self.night.at:
            return None
        return NightStateChange(reason=f"Resumed by exposure {newest.exposure_id}.", at=newest.summarised_at)

    def update_cadences_since_last_image(
        self, now: datetime, *, arrived_at: datetime | None = None, visits: Iterable[AnnouncedVisit] = ()
    ) -> None:
        """Update the time since the last image, in units of the usual interval between exposures."""
        if self.night.by and self.night.at and self.recent.tonight:
            # Somebody who resumes the night needs time for the first exposure.
            arrived_at = max(arrived_at or self.recent.tonight[-1].summarised_at, self.night.at)
        reading = self.recent.cadences_since_last_image(now, arrived_at=arrived_at, visits=visits)
        if self._was_last_exposure():
            reading = reading.model_copy(update={"value": 0, "detail": ""})
        self.engine.set_system_value(SystemValue.CADENCES_SINCE_LAST_IMAGE, {"": reading})

    def _was_last_exposure(self) -> bool:
        """Whether the newest exposure had begun before the night was interrupted, so that no further one is expected."""
        newest = self._newest_sky_exposure()
        if newest is None or self._interrupted_at is None:
            return False
        return newest.summarised_at - timedelta(seconds=newest.duration_s + MAX_LATENCY_S) < self._interrupted_at

    def _newest_sky_exposure(self) -> AlertExposure | None:
        return next((exposure for exposure in reversed(self.recent.tonight) if exposure.is_sky), None)

    def decide(self, now: datetime) -> list[AlertCondition]:
        """Return the present problems."""
        self.engine.set_system_value(SystemValue.CLOCK_ERROR_MINUTES, {"": self._clock_error.read(now)})
        return list(map(self._complete, self.engine.decide(now)))

    def _complete(self, problem: AlertCondition) -> AlertCondition:
        """Return a problem with the facts that no rule has: its amplifiers, and what has become of earlier orders."""
        if problem.rule in self._dead_amp_rule_names:
            return problem.model_copy(update={"components": self._amps.list_names(problem.exposure_id)})
        orders = (note_carried_out(order, self.recent.tonight, self._focuser_unit_mm) for order in problem.orders)
        return problem.model_copy(update={"orders": tuple(orders)})
