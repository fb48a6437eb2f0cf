"""The focuser's positions during one night, divided into sweeps and ordinary exposures."""

from collections.abc import Sequence
from functools import cached_property

from payloads.focus.points import FocusPoint
from payloads.focus.recognition import Sweep, find_sweeps
from rapid.definitions.camera.readout import Optics


class NightFocus:
    """The exposures of one night that have a position of the focuser, oldest first."""

    def __init__(self, points: Sequence[FocusPoint]) -> None:
        self.points = points

    @property
    def optics(self) -> Optics | None:
        """The telescope of its exposures; None if it is that of the camera's definition."""
        return Optics.from_mode_name(self.points[-1].readout_mode) if self.points else None

    @cached_property
    def sweeps(self) -> list[Sweep]:
        """The sweeps, oldest first."""
        return find_sweeps(self.points)

    @cached_property
    def sweep_by_exposure(self) -> dict[int, Sweep]:
        """The sweep of each exposure that belongs to one."""
        return {point.exposure_id: sweep for sweep in self.sweeps for point in sweep.points}

    def ends_with(self, exposure_id: int) -> bool:
        """Return whether an exposure is the newest one, and an ordinary one."""
        is_newest = bool(self.points) and self.points[-1].exposure_id == exposure_id
        return is_newest and exposure_id not in self.sweep_by_exposure
