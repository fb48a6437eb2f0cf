"""Settings of the telemetry database: its address, and the time series that describe each camera's telescope."""

from enum import StrEnum
from typing import Any

from pydantic import Field, SecretStr

from rapid.base.runtime.mappings import drop_none
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.common_keys import has_rubin_headers
from rapid.definitions.telemetry import SampleFilter
from rapid.documents import FrozenModel
from rapid.errors import NotFoundError


class TimeScale(StrEnum):
    """Time scale of the samples."""

    UTC = "utc"
    TAI = "tai"


class AxisSeries(FrozenModel):
    """The time series of one mount axis. If the database lacks a time stamp field, the time of the row is used."""

    measurement: str = Field(min_length=1, max_length=200, description="InfluxDB measurement that has the series.")
    actual: str = Field(
        default="actualPosition", min_length=1, max_length=200, description="Field with the position [deg]."
    )
    demand: str = Field(
        default="demandPosition", max_length=200, description="Field with the demanded position [deg]; none if empty."
    )
    actual_time: str = Field(
        default="actualPositionTimestamp", max_length=200, description="Field with the time stamp of the position [s]."
    )
    demand_time: str = Field(
        default="demandPositionTimestamp", max_length=200, description="Field with the time stamp of the demand [s]."
    )
    samples_per_row: int = Field(
        default=1, ge=1, le=1000, description="Number of positions in a row. If there are several, their fields end in 0, 1, ..."
    )  # fmt: skip
    rate_hz: float = Field(default=100.0, gt=0, description="Sampling rate within a row of several positions [Hz].")


class HexapodSeries(FrozenModel):
    """The positions and position errors of a hexapod, and their effect on the image."""

    measurement: str = Field(
        default="lsst.sal.MTHexapod.application",
        min_length=1,
        max_length=200,
        description="InfluxDB measurement that has the series.",
    )
    where: SampleFilter = Field(default_factory=dict, description="Tags or fields that select this hexapod.")
    errors: tuple[str, str, str, str] = Field(
        default=("error0", "error1", "error3", "error4"), description="Fields with the errors in x, y [um], u, v [deg]."
    )
    positions: tuple[str, str, str, str, str] = Field(
        default=("position0", "position1", "position2", "position3", "position4"),
        description="Fields with the positions in x, y, z [um], u, v [deg].",
    )
    arcsec_per_um: float = Field(ge=0, description="Image motion per decentre.")
    arcsec_per_deg: float = Field(ge=0, description="Image motion per tilt.")

    @property
    def sensitivities(self) -> tuple[float, float, float, float]:
        """The image motion [arcsec] per unit of x, y, u and v."""
        return self.arcsec_per_um, self.arcsec_per_um, self.arcsec_per_deg, self.arcsec_per_deg


class LoopSeries(FrozenModel):
    """The events that give the state of the active optics. The defaults are those of ``ClosedLoopState`` in ts_xml."""

    measurement: str = Field(
        default="lsst.sal.MTAOS.logevent_closedLoopState",
        min_length=1,
        max_length=200,
        description="InfluxDB measurement that has the series.",
    )
    field: str = Field(default="state", min_length=1, max_length=200, description="Field with the state.")
    closed: tuple[int, ...] = Field(default=(2, 3, 4, 5), description="States in which the loop is running.")
    error: tuple[int, ...] = Field(default=(6,), description="States in which it has stopped because of an error.")

    def describe(self, state: object) -> str | None:
        """Return ``closed``, ``open`` or ``error``; None without a state."""
        if state is None:
            return None
        return "closed" if state in self.closed else "error" if state in self.error else "open"


def _auxtel_axis(topic: str, field: str) -> AxisSeries:
    names = {"measurement": f"lsst.sal.ATMCS.{topic}", "actual": field, "actual_time": "cRIO_timestamp"}
    return AxisSeries(**names, demand="", demand_time="", samples_per_row=100, rate_hz=100.0)


_AUXTEL_DEFAULTS: dict[str, Any] = {
    "azimuth": _auxtel_axis("mount_AzEl_Encoders", "azimuthCalculatedAngle"),
    "elevation": _auxtel_axis("mount_AzEl_Encoders", "elevationCalculatedAngle"),
    "rotator": _auxtel_axis("mount_Nasmyth_Encoders", "nasmyth2CalculatedAngle"),
    "camera_hexapod": None,
    "m2_hexapod": None,
    "active_optics": None,
    "field_radius_deg": 280.0 / 3600.0,
    "bad_motion_arcsec": 0.4,
}
"""The defaults for Rubin's Auxiliary Telescope, from the packages ts_xml and rubintv_production (mount analysis)."""


def _defaults_for(name: str) -> dict[str, Any] | None:
    """Return the defaults that differ from LSSTCam's; None for a camera that is not at the Rubin Observatory.

    The telescope is identified by the camera's header conventions, not its name, so a site's variant gets the same defaults.
    """
    try:
        camera = load_camera(name)
    except NotFoundError:
        return None
    if not has_rubin_headers(camera):
        return None
    main_telescope_defaults = {"field_radius_deg": 0.5} if camera.code == "CC" else {}  # ComCam
    return {"lsst": main_telescope_defaults, "latiss": _AUXTEL_DEFAULTS}.get(camera.translator)


class TelemetryConfig(FrozenModel):
    """An InfluxDB with the telemetry of a mount. The defaults describe LSSTCam on the Simonyi Survey Telescope."""

    url: str = Field(
        pattern=r"^(https?://|/)",
        description="http://host:8086, or the absolute path of a folder of files in the line protocol.",
    )
    database: str = Field(default="efd", min_length=1, description="Name of the database.")
    user: str = Field(default="", description="User name; no login if empty.")
    password: SecretStr | None = Field(default=None, description="Password of that user.")
    azimuth: AxisSeries = AxisSeries(measurement="lsst.sal.MTMount.azimuth")
    elevation: AxisSeries = AxisSeries(measurement="lsst.sal.MTMount.elevation")
    rotator: AxisSeries | None = AxisSeries(measurement="lsst.sal.MTRotator.rotation")
    # The sensitivities are those of Rubin's package summit_utils, at 0.02 arcsec per micrometre in the focal plane.
    camera_hexapod: HexapodSeries | None = HexapodSeries(
        where={"salIndex": 1}, arcsec_per_um=1.00 * 0.02, arcsec_per_deg=4.92 * 0.02 * 3600.0
    )
    m2_hexapod: HexapodSeries | None = HexapodSeries(
        where={"salIndex": 2}, arcsec_per_um=1.13 * 0.02, arcsec_per_deg=37.26 * 0.02 * 3600.0
    )
    active_optics: LoopSeries | None = LoopSeries()
    time_scale: TimeScale = Field(default=TimeScale.UTC, description="Time scale of the samples.")
    field_radius_deg: float = Field(default=1.75, gt=0, le=90, description="Radius of the field [deg].")
    bad_motion_arcsec: float = Field(default=0.10, gt=0, description="RMS image motion that analyses report as bad.")
    min_rate_hz: float = Field(default=2.0, gt=0, description="Minimum number of samples per second.")
    max_gap_s: float = Field(default=2.0, gt=0, description="Maximum gap between samples, also at start and end [s].")
    timeout_s: float = Field(default=5.0, gt=0, le=60, description="Timeout of one query [s].")
    retry_s: float = Field(default=5.0, gt=0, description="Time between two queries for one exposure [s].")
    give_up_s: float = Field(default=120.0, ge=0, description="Time for which missing telemetry is retried [s].")

    @property
    def axes(self) -> dict[str, AxisSeries]:
        """The axes that the mount has, by name."""
        rotator = {"rotator": self.rotator} if self.rotator else {}
        return {"azimuth": self.azimuth, "elevation": self.elevation, **rotator}

    @property
    def hexapods(self) -> dict[str, HexapodSeries]:
        """The hexapods that the telescope has, by name."""
        hexapods = {"camera_hexapod": self.camera_hexapod, "m2_hexapod": self.m2_hexapod}
        return drop_none(hexapods)

    @property
    def is_folder(self) -> bool:
        """Whether files stand in for the database."""
        return self.url.startswith("/")

    def for_camera(self, camera: str) -> "TelemetryConfig | None":
        """Return the settings with the defaults of a camera's own telescope; None if its mount is unknown.

        The mount of a camera that is not at the Rubin Observatory is known if ``azimuth`` and ``elevation`` are set.
        """
        defaults = _defaults_for(camera)
        if defaults is None:
            if not {"azimuth", "elevation"} <= self.model_fields_set:
                return None
            defaults = dict.fromkeys(("rotator", "camera_hexapod", "m2_hexapod", "active_optics"))
        return self.model_copy(update={name: defaults[name] for name in defaults.keys() - self.model_fields_set})


def find_bad_motion_arcsec(camera: str) -> float | None:
    """Return the image motion that the summit shows as bad for a camera's telescope; None for another observatory."""
    defaults = _defaults_for(camera)
    if defaults is None:
        return None
    return float(defaults.get("bad_motion_arcsec", TelemetryConfig.model_fields["bad_motion_arcsec"].default))
