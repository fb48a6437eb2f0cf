"""A head's alert logic on a simulated clock, with a real results store."""

from datetime import timedelta

from rapid.alerts.exposures import AlertExposure, read_history
from rapid.alerts.monitor import AlertMonitor
from rapid.stores.alerts.night_state import NightStateChange, NightStateStore
from rapid.stores.alerts.store import RESEND_WINDOW, AlertStore
from tests.support.alerts.receivers import CAMERA, START, make_judged_summary, make_verdict

FRAMES = {
    ".": ("g", ""),
    "C": ("b", "clouds"),
    "N": ("b", "no_stars"),
    "c": ("u", "clouds"),
    "T": ("b", "tracking"),
    "t": ("u", "motion"),
    "F": ("b", "focus"),
    "s": ("u", "atmosphere"),
}
"""The grade and the cause of the exposure that each letter stands for."""


class Site:
    """Takes exposures and lets time pass, and does what `AlertService` does with them."""

    def __init__(self, results, rules, *, cadence_s: float = 60) -> None:
        self.results, self.rules, self.cadence = results, rules, timedelta(seconds=cadence_s)
        self.store, self.nights = AlertStore(results.engine), NightStateStore(results.engine)
        self.now, self.seq_num, self.lag = START, 0, timedelta(0)
        self.after_change = lambda: None
        self.restart()

    def restart(self) -> None:
        alerts = self.store.latest(CAMERA.name, since=self.now - RESEND_WINDOW)
        history = read_history(self.results, CAMERA.name)
        self.monitor = AlertMonitor(CAMERA, self.rules, now=self.now, alerts=alerts, history=history)
        self.monitor.set_night(self.nights.current(CAMERA.name))
        self._stored = None

    def decide(self) -> None:
        troubles = self.monitor.decide(self.now)
        if troubles != self._stored:
            self.store.reconcile(CAMERA.name, troubles, now=self.now, resolutions=self.monitor.engine.resolutions)
            self._stored = troubles
            self.after_change()

    def wait(self, minutes: float) -> None:
        for _ in range(round(minutes)):
            self.now += timedelta(minutes=1)
            self.monitor.update_cadences_since_last_image(self.now)
            self.decide()

    def set_night(self, state: str) -> None:
        self.monitor.set_night(self.nights.put(CAMERA.name, NightStateChange(state=state, by="ann", at=self.now)))
        self.decide()

    def expose(self, verdict, *, is_again: bool = False, **changes) -> None:
        """Take an exposure, or store a later summary of the last one. ``lag`` is the clock minus the header's time."""
        if not is_again:
            self.now, self.seq_num = self.now + self.cadence, self.seq_num + 1
        taken_at = self.now - self.lag
        day_obs = CAMERA.day_obs_at(taken_at)
        identity = {"day_obs": day_obs, "exposure": day_obs * 100_000 + self.seq_num, "version": 1 + is_again}
        summary = make_judged_summary(
            self.seq_num, "g", at=taken_at, gathered_at=self.now, verdict=verdict, **identity | changes
        )
        self.results.put_summary(summary)
        self.monitor.add_exposure(AlertExposure.from_summary(summary), now=self.now)
        self.decide()
        if change := self.monitor.find_resumption():
            self.monitor.set_night(self.nights.put(CAMERA.name, change))
        self.monitor.update_readings()
        self.decide()
        self.monitor.update_cadences_since_last_image(self.now)
        self.decide()

    def observe(self, frames: str, **changes) -> None:
        """Take an exposure for each letter of `FRAMES`; ``|`` restarts the head."""
        for letter in frames:
            if letter == "|":
                self.restart()
            else:
                self.expose(make_verdict(*FRAMES[letter]), **changes)

    def list_alerts(self) -> list:
        """Return all alerts, oldest first."""
        first, last = (CAMERA.day_obs_at(at) for at in (START, self.now))
        alerts = {alert.id: alert for day in range(first, last + 1) for alert in self.store.of_night(CAMERA, day)}
        return [alerts[alert_id] for alert_id in sorted(alerts)]
