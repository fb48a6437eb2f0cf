"""The conditions under which the exposures of a master bias, dark or flat were taken.

`rapid.stores.calibs.decide` compares them with those of an exposure. Calibs from a Butler repository have none: they are
chosen only by their key and their validity.
"""

from pydantic import ConfigDict, Field

from rapid.base.runtime.numbers import wrap_to_180_deg
from rapid.definitions.camera.readout import Optics
from rapid.definitions.exposure.calib_keys import join_key, select_mode
from rapid.definitions.exposure.models import ExposureInfo
from rapid.definitions.exposure.readout_keys import TEMPERATURE_STEP_C
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.documents import Model

TIME_TOLERANCE = 0.1
"""Relative difference up to which two exposure times count as equal."""

DARK_DOUBLING_C = 6.0
"""Rise of the temperature in which dark current about doubles. A dark that is so warm adds as much as it removes."""

MAX_TEMPERATURE_DIFFERENCE_C = 4.0
"""Difference of the sensor temperatures up to which a dark matches an exposure. Beyond it, it is only a last resort."""

ROTATOR_TOLERANCE_DEG = 5.0
"""Difference up to which two rotator angles count as equal."""


class CalibConditions(Model):
    """The conditions of a calib's exposures. A value that the headers do not give is None, and matches any."""

    model_config = ConfigDict(frozen=True)

    physical_filter: str | None = None
    readout_mode: str = ""
    row_order: str | None = None
    dark_time_s: float | None = None
    temperature_c: float | None = None
    rotator_deg: float | None = None
    telescope: str | None = None
    optics: Optics | None = None
    includes_bias: bool = Field(default=False, description="Whether it is a dark from which no offset was subtracted.")
    is_imported: bool = Field(default=False, description="Whether another program has combined its exposures.")
    mixes_times: bool = Field(
        default=False, description="Whether it is a dark for all exposure times. Its `dark_time_s` is then the longest."
    )

    @classmethod
    def of(cls, exposure: ExposureInfo | StoredMetadata) -> "CalibConditions":
        """Return the conditions of one exposure."""
        return cls(
            physical_filter=exposure.physical_filter,
            readout_mode=exposure.readout_mode,
            row_order=exposure.row_order,
            dark_time_s=exposure.dark_time_s or exposure.exposure_time_s,
            temperature_c=exposure.sensor_temperature_c,
            rotator_deg=exposure.rotator_position_deg,
            telescope=exposure.telescope,
            optics=exposure.optics,
            is_imported=exposure.is_master,
        )

    def to_exposure_values(self) -> dict[str, object]:
        """Return the fields of an `ExposureInfo` that has these conditions."""
        names = "physical_filter", "readout_mode", "row_order", "dark_time_s", "telescope", "optics"
        renamed = {"sensor_temperature_c": self.temperature_c, "rotator_position_deg": self.rotator_deg}
        return {name: getattr(self, name) for name in names} | renamed | {"is_master": self.is_imported}

    def key(self, kind: str) -> str:
        """Return the key of the series to which a calib belongs. Each dark of a library has its own series.

        Examples
        --------
        >>> conditions = CalibConditions(physical_filter="R", readout_mode="gain200", dark_time_s=120.02, temperature_c=-9.8)
        >>> [conditions.key(kind) for kind in ("bias", "dark", "flat")]
        ['[gain200]', '120s -10C [gain200]', 'R']
        """
        label = (self.physical_filter or "") if kind == "flat" else ""
        if kind == "dark" and not self.mixes_times:
            time_s = self.dark_time_s or 0.0
            label = f"{round(time_s, 0 if time_s >= 10 else 2):g}s"
            if self.temperature_c is not None:
                label += f" {TEMPERATURE_STEP_C * round(self.temperature_c / TEMPERATURE_STEP_C):g}C"
        return join_key(label, select_mode(kind, self.readout_mode))

    def has_other_optics(self, other: "CalibConditions") -> bool:
        """Return whether the headers prove that another telescope was used.

        They do not if only one of them is plate-solved, because the other may have a focal length that was entered wrongly.
        """
        if self.optics is None or other.optics is None:
            return False
        return self.optics.is_solved == other.optics.is_solved and self.optics.differs_from(other.optics)

    def count_telescope_differences(self, other: "CalibConditions") -> int:
        """Return how many signs of another telescope the headers have. The name is only a sign: it is often the mount's."""
        is_renamed = self.telescope and other.telescope and self.telescope.casefold() != other.telescope.casefold()
        return bool(is_renamed) + bool(self.optics and other.optics and self.optics.differs_from(other.optics))

    def measure_warming_c(self, other: "CalibConditions | None") -> float:
        """Return by how much the sensor was warmer than under other conditions; 0 if that is unknown."""
        if other is None or self.temperature_c is None or other.temperature_c is None:
            return 0.0
        return self.temperature_c - other.temperature_c

    def is_upside_down_for(self, row_order: str | None) -> bool:
        """Return whether the calib's rows are in the opposite order to those of an exposure."""
        return None not in {self.row_order, row_order} and self.row_order != row_order


def angle_between_deg(first_deg: float | None, second_deg: float | None) -> float:
    """Return the angle between two rotator positions; 0 if one is unknown.

    Examples
    --------
    >>> angle_between_deg(359.0, 2.0), angle_between_deg(None, 90.0)
    (3.0, 0.0)
    """
    return 0.0 if first_deg is None or second_deg is None else abs(wrap_to_180_deg(first_deg - second_deg))
