"""A simulated camera whose raws arrive late, twice, out of order or truncated."""

import io
import random
import threading
import time
from collections.abc import Callable
from pathlib import Path

from astropy.io import fits

from rapid.definitions.exposure.naming import parse_raw_name
from replay.recording.delivered import DeliveryLog, RawDelivery
from replay.simulated.night import NightSimulator, directory_sink
from replay.simulated.plan import NightPlan, PlannedExposure
from tests.chaos.schedule import DeliveryFault, ExposureScenario

COPIES = "copies"
"""The subfolder of the raws for duplicate copies."""

ARCHIVE = "archive"
"""The subfolder of the raws into which some are moved."""


UNREADABLE_S = 6.0
"""Minimum time for which a raw stays unreadable [s]. The head waits five seconds for a file to become complete."""


class ChaosCamera:
    """Delivers the raws of a night, one exposure after another, with the delivery faults of the schedule.

    Parameters
    ----------
    raws
        Folder that the head watches.
    stopped
        Set when the camera should stop in the middle.
    """

    def __init__(self, plan: NightPlan, raws: Path, stopped: threading.Event) -> None:
        self.delivered = DeliveryLog()
        self._simulator = NightSimulator(plan, directory_sink(raws), n_threads=1)
        self._exposures = {exposure.seq_num: exposure for exposure in self._simulator.exposures}
        self._detectors_by_name = self._simulator.camera.by_name
        self._root = raws
        self._write = directory_sink(raws)
        self.disk = threading.Lock()
        """Held while the folder of raws is unavailable."""
        self.first_raw_at_s: dict[int, float] = {}
        """The time at which each exposure's first readable raw appeared, on the monotonic clock [s]."""
        self.replaced: set[tuple[int, int]] = set()
        """Exposures and detectors that were taken again."""
        self._stopped = stopped
        self._delayed_actions: list[Callable[[], None]] = []

    @property
    def exposures(self) -> list[PlannedExposure]:
        """Return the exposures of the night."""
        return self._simulator.exposures

    def _put(self, key: str, content: bytes, *, is_readable: bool = True) -> None:
        with self.disk:
            if is_readable:
                self._write(key, content)
                return
            path = self.path_of(key)
            path.parent.mkdir(parents=True, exist_ok=True)
            hidden_path = path.with_name(f".{path.name}")
            hidden_path.write_bytes(content)
            hidden_path.chmod(0)
            hidden_path.rename(path)  # The raw is never readable under its own name.

    def path_of(self, key: str) -> Path:
        """Return where a raw is written."""
        return self._root / key.split("/", 1)[1]

    def _link_folder(self, key: str) -> None:
        """Make the folder of an exposure a symbolic link to another disk."""
        folder = self.path_of(key).parent
        disk = self._root.with_name("disk2") / folder.name
        with self.disk:
            if not folder.exists():
                disk.mkdir(parents=True)
                folder.parent.mkdir(parents=True, exist_ok=True)
                folder.symlink_to(disk)

    def take(self, scene: ExposureScenario) -> None:
        """Deliver a scene's exposure, and then the delayed raws of the previous one."""
        held_back, self._delayed_actions = self._delayed_actions, []
        exposure = self._exposures[scene.seq_num]
        (sidecar_key, sidecar), *raws = self._simulator.raws(exposure)
        random.Random(scene.shuffle).shuffle(raws)
        if scene.is_linked:
            self._link_folder(sidecar_key)
        if not scene.sidecar_last:
            self._put(sidecar_key, sidecar)
        for key, data in raws:
            if self._stopped.is_set():
                return
            name = parse_raw_name(key)
            assert name is not None
            assert name.detector_name is not None
            detector = self._detectors_by_name[name.detector_name].id
            self._deliver(exposure.exposure_id, detector, key, data, scene.disorder.get(detector))
        if scene.sidecar_last:
            self._put(sidecar_key, sidecar)
        for deliver in held_back:
            deliver()

    def finish(self) -> None:
        """Deliver all delayed raws."""
        for deliver in self._delayed_actions:
            deliver()
        self._delayed_actions = []

    def close(self) -> None:
        """Stop rendering."""
        self._simulator.close()

    def _deliver(self, exposure_id: int, detector: int, key: str, data: bytes, disorder: DeliveryFault | None) -> None:
        def put(content: bytes, *, is_whole: bool = True) -> None:
            # Record the delivery first, because every file on disk must be accounted for.
            delivery = RawDelivery.of(key, content, is_whole=is_whole)
            self.delivered.raws.setdefault(exposure_id, {})[detector] = delivery
            self._put(key, content, is_readable=disorder is not DeliveryFault.UNREADABLE)
            if is_whole and disorder is not DeliveryFault.UNREADABLE:
                self.first_raw_at_s.setdefault(exposure_id, time.monotonic())

        match disorder:
            case DeliveryFault.LATE:
                self.delivered.n_late += 1
                self._delayed_actions.append(lambda: put(data))
            case DeliveryFault.TWICE:
                self.delivered.n_duplicates += 1
                put(data)
                self._delayed_actions.append(lambda: put(data))
                put(data)
            case DeliveryFault.COPIED:
                self.delivered.n_duplicates += 1
                put(data)
                folder, _, rest = key.partition("/")
                self._put(f"{folder}/{COPIES}/{rest}", data)
            case DeliveryFault.TRUNCATED:
                self.delivered.n_truncated += 1
                put(data[: len(data) * 2 // 3], is_whole=False)
            case DeliveryFault.MENDED:
                self.delivered.n_completed_later += 1
                put(data[: len(data) * 2 // 3], is_whole=False)
                self._delayed_actions.append(lambda: put(data))
            case DeliveryFault.MOVED:
                self.delivered.n_moved += 1
                put(data)
                self._delayed_actions.append(lambda: self._move(key))
            case DeliveryFault.REPLACED:
                self.delivered.n_replaced += 1
                self.replaced.add((exposure_id, detector))
                put(data)
                self._delayed_actions.append(lambda: put(take_again(data)))
            case DeliveryFault.UNREADABLE:
                self.delivered.n_unreadable += 1
                put(data)
                until_s = time.monotonic() + UNREADABLE_S
                self._delayed_actions.append(lambda: self._make_readable(exposure_id, key, until_s))
            case None:
                put(data)

    def _move(self, key: str) -> None:
        with self.disk:
            path = self.path_of(key)
            folder = self._root / ARCHIVE / path.parent.name
            folder.mkdir(parents=True, exist_ok=True)
            path.rename(folder / path.name)

    def _make_readable(self, exposure_id: int, key: str, readable_at_s: float) -> None:
        self._stopped.wait(max(readable_at_s - time.monotonic(), 0.0))
        with self.disk:
            self.path_of(key).chmod(0o644)
        self.first_raw_at_s.setdefault(exposure_id, time.monotonic())


def take_again(data: bytes) -> bytes:
    """Return another raw of the same exposure and detector, in which every pixel is higher by 1 ADU."""
    changed = io.BytesIO()
    with fits.open(io.BytesIO(data)) as hdus:
        for hdu in hdus:
            if hdu.is_image and hdu.data is not None:
                hdu.data = hdu.data + 1
        hdus.writeto(changed)
    return changed.getvalue()
