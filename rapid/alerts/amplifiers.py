"""Find the amplifiers that have newly died, as opposed to those that are known to be dead."""

from dataclasses import dataclass
from datetime import datetime, timedelta

from payloads.verdict.formatting import format_names
from rapid.alerts.exposures import AlertExposure
from rapid.definitions.camera.models import Camera
from rapid.stores.alerts.models import Reading

N_HEALTHY_TO_RECOVER = 3
"""Number of successive exposures in which an amplifier must work to count as recovered."""

INTERMITTENT_WINDOW = timedelta(hours=12)
"""A recovered amplifier that fails again within this time is intermittent, and raises no second alert."""

MAX_NAMES_SHOWN = 8


@dataclass
class _DeadAmp:
    """An amplifier that is or was dead.

    ``died_in_exposure`` is the id of the exposure in which it died, or None if it needs no alert. ``n_healthy`` is the
    number of successive exposures in which it has worked since it was last dead.
    """

    died_in_exposure: int | None
    last_dead_at: datetime
    n_healthy: int = 0


class DeadAmplifiers:
    """The dead amplifiers of a camera. Those that die in the same exposure share one alert.

    An amplifier is newly dead only if an earlier exposure showed it working, so a first start raises no alert.
    """

    def __init__(self, camera: Camera) -> None:
        self._camera = camera
        self._amps: dict[str, _DeadAmp] = {}
        self._first_examined_in: dict[int, int] = {}
        """By detector number, the id of the first exposure in which a dead amplifier would have been detected."""
        self._last_counted_exposure: int | None = None
        self._started_at: dict[int, datetime] = {}
        """The time at which each alert started, by the id of the exposure in which its amplifiers died."""

    def add(self, exposure: AlertExposure, *, should_alert: bool) -> None:
        """Add the newest exposure, or a later summary of it.

        ``should_alert`` is false for an old or already reported exposure, whose dead amplifiers then raise no alert.
        """
        for name in exposure.dead_amps:
            first_examined = self._first_examined_in.get(self._find_detector(name), exposure.exposure_id)
            is_new = should_alert and first_examined != exposure.exposure_id
            amp = self._amps.setdefault(name, _DeadAmp(exposure.exposure_id if is_new else None, exposure.taken_at))
            amp.last_dead_at, amp.n_healthy = exposure.taken_at, 0
            if amp.died_in_exposure is not None:
                self._started_at.setdefault(amp.died_in_exposure, exposure.summarised_at)
        for detector in exposure.examined_detectors:
            self._first_examined_in.setdefault(detector, exposure.exposure_id)
        if exposure.examined_detectors and self._last_counted_exposure != exposure.exposure_id:
            self._last_counted_exposure = exposure.exposure_id
            self._count_healthy(exposure)

    def _count_healthy(self, exposure: AlertExposure) -> None:
        for name, amp in list(self._amps.items()):
            if name in exposure.dead_amps or self._find_detector(name) not in exposure.examined_detectors:
                continue
            amp.n_healthy += 1
            if amp.n_healthy >= N_HEALTHY_TO_RECOVER:
                amp.died_in_exposure = None
                if exposure.taken_at - amp.last_dead_at > INTERMITTENT_WINDOW:
                    del self._amps[name]

    def restore(self, reading: Reading, amp_names: tuple[str, ...]) -> None:
        """Continue a firing alert after a restart, given its newest reading and its amplifiers."""
        if reading.exposure_id is not None:
            self._started_at[reading.exposure_id] = reading.at
            for name in amp_names:
                amp = self._amps.setdefault(name, _DeadAmp(None, reading.at))
                amp.died_in_exposure = reading.exposure_id if amp.n_healthy < N_HEALTHY_TO_RECOVER else None

    def list_names(self, exposure_id: int | None) -> tuple[str, ...]:
        """Return the amplifiers that died in an exposure and have not recovered."""
        return tuple(sorted(name for name, amp in self._amps.items() if amp.died_in_exposure == exposure_id))

    def readings(self) -> dict[str, Reading]:
        """Return the number of newly dead amplifiers, by the exposure in which they died."""
        readings = {}
        for exposure_id, started_at in self._started_at.items():
            amp_names = self.list_names(exposure_id)
            detail = format_names(amp_names, limit=MAX_NAMES_SHOWN)
            readings[str(exposure_id)] = Reading(
                at=started_at, value=len(amp_names), exposure_id=exposure_id, detail=detail
            )
        self._started_at = {
            died_in: started_at for died_in, started_at in self._started_at.items() if readings[str(died_in)].value
        }
        return readings

    def _find_detector(self, amp_name: str) -> int:
        """Return the detector of a name such as ``R22_S11 C00``. A camera with one detector need not name it."""
        detector = self._camera.by_name.get(amp_name.rpartition(" ")[0])
        return detector.id if detector else min(self._camera.by_id)
