"""The clock of a replayed night: it runs, pauses, seeks or steps.

The player waits on it for the next event. Keys, a control socket or a test control it, from any thread. The job queue's
clock gets the same speed (`replay.playing.targets.SystemTarget`), so that timeouts fit the night.
"""

import math
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from enum import StrEnum

from rapid.errors import ConfigurationError

MAX_RATE = 1000.0
"""Above this speed the night is played as fast as possible."""


class ClockState(StrEnum):
    """States of the clock."""

    RUNNING = "running"
    PAUSED = "paused"
    STEPPING = "stepping"
    """Stops after every event until the next step."""

    STOPPED = "stopped"


@dataclass(frozen=True)
class WaitResult:
    """The reason for which the clock lets the player continue.

    Attributes
    ----------
    seek_target_s
        The target of a seek [s of the night], if one has happened. The player must then look up its next event again.
    """

    stopped: bool = False
    seek_target_s: float | None = None


class NightClock:
    """The time of a night.

    Parameters
    ----------
    rate
        Seconds of the night per second; ``math.inf`` for as fast as possible.
    stepping
        Stop at the start; each step plays one event.
    now_s
        Function that returns the monotonic time [s]; tests pass a fake one.

    Raises
    ------
    ConfigurationError
        Raised for a rate that is not positive.
    """

    def __init__(
        self, rate: float = 1.0, *, stepping: bool = False, now_s: Callable[[], float] = time.monotonic
    ) -> None:
        self._now_s = now_s
        self._changed = threading.Condition()
        self._anchor_night_s = 0.0
        self._anchor_real_s = now_s()
        self._rate = _validate_rate(rate)
        self._state = ClockState.STEPPING if stepping else ClockState.RUNNING
        self._n_pending_steps = 0
        self._seek_target_s: float | None = None
        self._is_held = False
        self.ends_at_s = math.inf
        """End of the night; jumps beyond it are refused."""
        self.on_rate: Callable[[float], None] = lambda _rate: None
        """Called with the speed after each change; the speed is 0 while the clock is paused."""

    @property
    def state(self) -> ClockState:
        """Whether the clock is running, paused, stepping or stopped."""
        return self._state

    @property
    def rate(self) -> float:
        """Seconds of the night per second while it runs."""
        return self._rate

    @property
    def queue_clock_rate(self) -> float:
        """Speed for the job queue's clock: that of the night, or 1 if the night is played as fast as possible."""
        if self._state in {ClockState.PAUSED, ClockState.STEPPING}:
            return 0.0
        return self._rate if math.isfinite(self._rate) else 1.0

    @property
    def position_s(self) -> float:
        """The night's time [s]."""
        with self._changed:
            return self._position()

    def late_s(self, at_s: float) -> float:
        """Return the real time that has passed since night time ``at_s`` [s]; 0 while paused or at unlimited speed."""
        with self._changed:
            if self._state is not ClockState.RUNNING or not math.isfinite(self._rate):
                return 0.0
            return max((self._position() - at_s) / self._rate, 0.0)

    def _position(self) -> float:
        if self._state is ClockState.RUNNING and math.isfinite(self._rate) and not self._is_held:
            return self._anchor_night_s + (self._now_s() - self._anchor_real_s) * self._rate
        return self._anchor_night_s

    def hold(self) -> None:
        """Keep the night's time from advancing until `begin` is called, so that preparation does not count."""
        with self._changed:
            self._set_position(self._anchor_night_s)
            self._is_held = True

    def begin(self) -> None:
        """Start the night; the time of the preparation does not count."""
        with self._changed:
            self._is_held = False
            self._anchor_real_s = self._now_s()

    def _set_position(self, at_s: float) -> None:
        self._anchor_night_s, self._anchor_real_s = at_s, self._now_s()

    def wait_until(self, at_s: float) -> WaitResult:
        """Block until a time of the night is reached, or until a step, a seek or a stop."""
        with self._changed:
            while True:
                if self._state is ClockState.STOPPED:
                    return WaitResult(stopped=True)
                if self._seek_target_s is not None:
                    seek_target_s, self._seek_target_s = self._seek_target_s, None
                    return WaitResult(seek_target_s=seek_target_s)
                if self._state is ClockState.STEPPING and self._n_pending_steps > 0:
                    self._n_pending_steps -= 1
                    self._set_position(max(at_s, self._anchor_night_s))
                    return WaitResult()
                wait_s = self._real_seconds_until(at_s)
                if wait_s is not None and wait_s <= 0:
                    if not math.isfinite(self._rate):
                        self._set_position(max(at_s, self._anchor_night_s))
                    return WaitResult()
                self._changed.wait(wait_s)

    def _real_seconds_until(self, at_s: float) -> float | None:
        """Return the real time until night time ``at_s`` [s]; None if the clock is not running."""
        if self._state is not ClockState.RUNNING:
            return None
        if not math.isfinite(self._rate):
            return 0.0
        return (at_s - self._position()) / self._rate

    def _apply_change(self, apply: Callable[[], None]) -> None:
        with self._changed:
            if self._state is ClockState.STOPPED:
                return
            self._set_position(self._position())
            apply()
            self._changed.notify_all()
        self.on_rate(self.queue_clock_rate)

    def pause(self) -> None:
        """Pause the clock."""
        self._apply_change(lambda: self._set_state(ClockState.PAUSED))

    def resume(self) -> None:
        """Continue at the same speed."""
        self._apply_change(lambda: self._set_state(ClockState.RUNNING))

    def step(self, n: int = 1) -> None:
        """Play the next events, and stop.

        Raises
        ------
        ConfigurationError
            Raised if ``n`` is less than one.
        """
        if n < 1:
            raise ConfigurationError("steps", f"{n} is less than one")

        def add_steps() -> None:
            self._set_state(ClockState.STEPPING)
            self._n_pending_steps += n

        self._apply_change(add_steps)

    def set_rate(self, rate: float) -> None:
        """Change the speed."""
        checked = _validate_rate(rate)

        def change() -> None:
            self._rate = checked

        self._apply_change(change)

    def seek(self, at_s: float) -> None:
        """Jump to a time of the night. Events in between are skipped; after a jump back they are played again.

        Raises
        ------
        ConfigurationError
            Raised for a time before or after the night.
        """
        if not 0 <= at_s <= self.ends_at_s or not math.isfinite(at_s):
            end = f", which ends at {self.ends_at_s:g} s" if math.isfinite(self.ends_at_s) else ""
            raise ConfigurationError("seek", f"{at_s:g} s is not in the night{end}")

        def jump() -> None:
            self._anchor_night_s = self._seek_target_s = at_s

        self._apply_change(jump)

    def skip_to(self, at_s: float) -> None:
        """Skip idle time up to a later time of the night."""
        with self._changed:
            if self._state is ClockState.RUNNING and self._seek_target_s is None and at_s > self._position():
                self._set_position(at_s)
                self._changed.notify_all()

    def stop(self) -> None:
        """End the night."""
        with self._changed:
            self._set_position(self._position())
            self._state = ClockState.STOPPED
            self._changed.notify_all()

    def _set_state(self, state: ClockState) -> None:
        self._state = state
        if state is not ClockState.STEPPING:
            self._n_pending_steps = 0


def _validate_rate(rate: float) -> float:
    if math.isnan(rate) or rate <= 0:
        raise ConfigurationError("speed", f"{rate:g} is not positive")
    return rate if rate <= MAX_RATE else math.inf
