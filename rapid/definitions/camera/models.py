"""Models of cameras: detectors, their positions, and the readout of their amps.

Cameras are data. These models describe any mosaic of CCDs; `rapid.definitions.camera.store` fills them from the
definitions that come with the package or that a site adds as YAML.

Frames
------
Raw amp pixels are indexed ``[y, x]`` as stored in the file: serial direction along x, prescan first.
Trimmed detector pixels have their origin at the lower left in the orientation of Rubin Data Management (C00 at the
lower left, C10 above it). Focal-plane millimetres are in the detector visualisation coordinate system (DVCS): x to the
right, y up, R22_S11 at the origin.
"""

from datetime import datetime, timedelta
from enum import StrEnum
from functools import cached_property
from typing import Any, Literal

from pydantic import Field

from rapid.base.runtime.numbers import wrap_to_180_deg
from rapid.definitions.camera.headers import HeaderKeys
from rapid.definitions.camera.purposes import PurposeRule
from rapid.definitions.camera.readout import Readout
from rapid.definitions.camera.rig import Rig
from rapid.definitions.camera.sections import AmpSections
from rapid.definitions.exposure.times import date_to_day_obs
from rapid.documents import FrozenModel

__all__ = ["Amp", "Box", "Camera", "Detector", "DetectorPurpose"]

CAMERA_NAME = r"^[A-Za-z][A-Za-z0-9_-]*$"
"""Regular expression for a valid camera name."""

Parity = Literal[-1, 1]
"""Handedness of the focal plane on the sky: if +y points north, +x points east (1) or west (-1)."""


class DetectorPurpose(StrEnum):
    """The purpose of a detector."""

    SCIENCE = "SCIENCE"
    GUIDER = "GUIDER"
    WAVEFRONT = "WAVEFRONT"


class Box(FrozenModel):
    """A rectangle of pixels; `x1` and `y1` are one past the last pixel."""

    x0: int = Field(ge=0)
    y0: int = Field(ge=0)
    width: int = Field(gt=0)
    height: int = Field(gt=0)

    @property
    def x1(self) -> int:
        """First column right of the box."""
        return self.x0 + self.width

    @property
    def y1(self) -> int:
        """First row above the box."""
        return self.y0 + self.height

    @property
    def slices(self) -> tuple[slice, slice]:
        """Index of this box in an array ``[y, x]``."""
        return slice(self.y0, self.y1), slice(self.x0, self.x1)


class Amp(FrozenModel):
    """One amplifier: its pixels in the raw file and in the detector, and its electronics."""

    name: str = Field(description="Name, e.g. C10; the file's extension is Segment10.")
    hdu: int = Field(ge=1, description="Position of the segment among the image HDUs of a raw, from 1.")
    raw_width: int = Field(gt=0, description="Columns in the raw segment [px].")
    raw_height: int = Field(gt=0, description="Rows in the raw segment [px].")
    data: Box = Field(description="Imaging pixels in the raw segment.")
    serial_overscan: Box | None = Field(description="Serial overscan columns, over the imaging rows.")
    parallel_overscan: Box | None = Field(description="Parallel overscan rows, over the imaging columns.")
    sections: AmpSections | None = Field(
        default=None,
        description="Sections of the amp in an image that several amps share. Its segment is then made from the "
        "imaging columns, and its overscan on their right, the nearest column first.",
    )
    flip_x: bool = Field(description="Whether raw columns run opposite to the detector's x axis.")
    flip_y: bool = Field(description="Whether raw rows run opposite to the detector's y axis.")
    trimmed: Box = Field(description="Where the imaging pixels go in the trimmed detector image.")
    gain: float = Field(gt=0, description="Nominal gain [electron/ADU].")
    read_noise: float = Field(ge=0, description="Nominal read noise [electron].")
    saturation: float = Field(gt=0, description="Nominal saturation level [ADU above bias].")
    is_guess: bool = Field(default=False, description="Whether gain and read noise are only guesses.")

    @property
    def has_overscan(self) -> bool:
        """Whether its bias level can be measured in every exposure. Cameras with CMOS sensors have no overscan."""
        return self.serial_overscan is not None or self.parallel_overscan is not None


def describe_segment(data: Box, width: int, height: int) -> dict[str, Any]:
    """Return the fields of an `Amp` for a segment whose columns and rows after the imaging pixels are overscans."""
    serial = Box(x0=data.x1, y0=data.y0, width=width - data.x1, height=data.height) if width > data.x1 else None
    parallel = Box(x0=data.x0, y0=data.y1, width=data.width, height=height - data.y1) if height > data.y1 else None
    overscans = {"serial_overscan": serial, "parallel_overscan": parallel}
    return {"raw_width": width, "raw_height": height, "data": data, **overscans}


class Detector(FrozenModel):
    """One CCD."""

    id: int = Field(ge=0, description="Detector number, unique in the camera.")
    name: str = Field(description="Name, e.g. R22_S11.")
    raft: str  # the group of CCDs that it is mounted in, e.g. R22
    slot: str  # its position within the raft, e.g. S11
    purpose: DetectorPurpose
    physical_type: str = Field(description="E2V, ITL, ITL_G, ITL_WF, ...")
    vendor: str
    serial: str = Field(default="", description="Manufacturer's serial, as in the LSST_NUM header.")
    x_mm: float = Field(description="Centre in the focal plane [mm].")
    y_mm: float = Field(description="Centre in the focal plane [mm].")
    z_mm: float = Field(default=0.0, description="Height above the focal plane [mm]; +-1.5 for wavefront halves.")
    n_quarter: int = Field(
        default=0,
        ge=0,
        le=3,
        description="Quarter turns, counter-clockwise, from the detector to the focal-plane frame.",
    )
    width: int = Field(gt=0, description="Trimmed columns [px].")
    height: int = Field(gt=0, description="Trimmed rows [px].")
    pixel_mm: float = Field(gt=0, description="Pixel pitch [mm].")
    amps: tuple[Amp, ...] = Field(min_length=1)

    @cached_property
    def amp_by_name(self) -> dict[str, Amp]:
        """Amps by name."""
        return {amp.name: amp for amp in self.amps}

    @property
    def focal_plane_size_mm(self) -> tuple[float, float]:
        """Width and height in the focal plane, after its quarter turns [mm]."""
        w, h = self.width * self.pixel_mm, self.height * self.pixel_mm
        return (h, w) if self.n_quarter % 2 else (w, h)


class AimPoint(FrozenModel):
    """The pixel on which observers centre a target, such as the position of a spectrograph's slit."""

    name: str = "aim point"
    detector: int
    x: float = Field(allow_inf_nan=False, description="Column [px].")
    y: float = Field(allow_inf_nan=False, description="Row [px].")


class KnownFault(FrozenModel):
    """A CCD or an amplifier that is known not to work. Its fault is not reported, and it is used whenever it works."""

    detector: str = Field(description="Name of the CCD, e.g. R30_S12.")
    amp: str | None = Field(default=None, description="Name of the amplifier; without it, the CCD is not read out.")
    is_intermittent: bool = Field(
        default=False,
        exclude_if=lambda is_intermittent: not is_intermittent,
        description="Whether the amplifier often works. The simulator then lets it work.",
    )
    source: str = Field(default="", description="What is wrong, who has found it, and when.")


class Camera(FrozenModel):
    """A camera and its detectors."""

    name: str = Field(pattern=CAMERA_NAME)
    aliases: tuple[str, ...] = Field(default=(), description="Other spellings of INSTRUME, compared without case.")
    code: str = Field(pattern=r"^[A-Z]{2}$", description="Two letters that start the obs id, e.g. MC.")
    translator: str = Field(default="lsst", description="Header translator that reads its raws.")
    headers: HeaderKeys = Field(default=HeaderKeys(), description="Header keys of its raws.")
    readout: Readout = Field(default=Readout(), description="The readout mode that the definition describes.")
    rig: Rig = Field(
        default=Rig(),
        description="Its names in the headers, which set it apart from others of its model.",
        exclude_if=lambda rig: rig == Rig(),
    )
    raw_format: str = Field(default="fits", description="Format of its raws: an entry of rapid.formats.")
    plate_scale_arcsec_per_mm: float = Field(gt=0)
    has_pixel_scale: bool = Field(
        default=True, description="Whether the scale is known. If not, it is a nominal arcsecond per pixel."
    )
    radial_coefficients: tuple[float, ...] = Field(
        default=(0.0, 1.0),
        description="Distortion: field angle / plate scale as a polynomial of the radius, r in mm, from power 0 on.",
    )
    parity: Parity = Field(
        default=1,
        description="With the focal plane's +y to the north, +x is to the east (1) or to the west (-1).",
    )
    f_ratio: float = Field(gt=0)
    unvignetted_radius_deg: float | None = Field(
        default=None, gt=0, le=90, description="Field radius beyond which the telescope vignettes the beam [deg]."
    )
    has_hexapod: bool = Field(
        default=False, description="Whether active optics focus the camera by moving its hexapod."
    )
    latitude_deg: float = 0.0
    longitude_deg: float = 0.0
    elevation_m: float = 0.0
    filters: tuple[str, ...] = ()
    adc_max: int | None = Field(
        default=None, gt=0, description="Maximum count of the converter [ADU]; pixels that reach it are saturated."
    )
    night_turns_utc_h: float | None = Field(
        default=None,
        ge=0,
        lt=24,
        description="Hour at which the observing day changes [UTC]. The default is noon at the site, or noon UTC for "
        "the Rubin Observatory's cameras.",
    )
    witness_detector: int = Field(description="Detector that represents the whole camera.")
    aim_point: AimPoint | None = Field(
        default=None, description="Target position for offsets; by default the boresight."
    )
    known_faults: tuple[KnownFault, ...] = Field(default=(), exclude_if=lambda faults: not faults)
    replace_imported_calibs: bool = Field(
        default=False,
        exclude_if=lambda replaces: not replaces,
        description="Whether a newer master that is built here replaces a calib that was imported from a Butler.",
    )
    has_one_file: bool = Field(
        default=False,
        exclude_if=lambda has_one_file: not has_one_file,
        description="Whether one file has all detectors of an exposure. Only the simulator needs to know.",
    )
    has_close_ups: bool = Field(
        default=False,
        exclude_if=lambda has_close_ups: not has_close_ups,
        description="Whether the witness detector gets a monitor image, and a plot of its brightest star.",
    )
    has_calibration_groups: bool = Field(
        default=False,
        exclude_if=lambda has_groups: not has_groups,
        description="Whether scripts give each calibration series a GROUPID. Otherwise, a series is found by its times.",
    )
    apply_late_calibs: bool = Field(
        default=True,
        exclude_if=bool,
        description="Whether a calib also serves earlier exposures, which are then processed again without a request.",
    )
    purposes: tuple[PurposeRule, ...] = Field(
        default=(), exclude_if=lambda rules: not rules, description="Rules that precede the packaged table of purposes."
    )
    detectors: tuple[Detector, ...] = Field(min_length=1)
    variants: dict[str, tuple[Detector, ...]] = Field(
        default_factory=dict,
        description="The same detectors with other CCD types, for test stands that tested CCDs of both vendors.",
    )

    @cached_property
    def by_id(self) -> dict[int, Detector]:
        """Detectors by number."""
        return {detector.id: detector for detector in self.detectors}

    @cached_property
    def by_name(self) -> dict[str, Detector]:
        """Detectors by name."""
        return {detector.name: detector for detector in self.detectors}

    @cached_property
    def science_ids(self) -> frozenset[int]:
        """Numbers of the science detectors."""
        return frozenset(d.id for d in self.detectors if d.purpose is DetectorPurpose.SCIENCE)

    @cached_property
    def known_dead_ids(self) -> frozenset[int]:
        """Numbers of the detectors that are known not to be read out."""
        names = {fault.detector for fault in self.known_faults if fault.amp is None}
        return frozenset(detector.id for detector in self.detectors if detector.name in names)

    def list_faulty_amps(self, detector_name: str) -> dict[str, str]:
        """Return the amplifiers of a CCD that have a known fault, each with its description."""
        faults = (fault for fault in self.known_faults if fault.detector == detector_name)
        return {fault.amp: f"known fault: {fault.source}".removesuffix(": ") for fault in faults if fault.amp}

    @property
    def night_turn(self) -> timedelta:
        """Time from midnight UTC to the start of the observing day. Subtract it from a time to get the day's date."""
        if self.night_turns_utc_h is not None:
            return timedelta(hours=self.night_turns_utc_h)
        east_deg = 0.0 if self.headers.preset == "rubin" else wrap_to_180_deg(self.longitude_deg)
        return timedelta(hours=12.0 - east_deg / 15.0)

    def start_of_day(self, day_obs: int) -> datetime:
        """Return the start of an observing day in UTC, without a time zone."""
        return datetime.fromisoformat(str(day_obs)) + self.night_turn

    def day_obs_at(self, utc: datetime) -> int:
        """Return the observing day of a moment in UTC, as YYYYMMDD."""
        return date_to_day_obs((utc - self.night_turn).date())

    def detector(self, detector_id: int, *, physical_type: str | None = None) -> Detector | None:
        """Return a detector by number. If its CCD type can vary, ``physical_type`` selects the variant."""
        detector = self.by_id.get(detector_id)
        if detector is None or physical_type in {None, detector.physical_type}:
            return detector
        others = self.variants.get(str(physical_type), ())
        return next((other for other in others if other.id == detector_id), detector)

    @property
    def pixel_scale_arcsec(self) -> float:
        """Pixel size of the first detector on the sky [arcsec]."""
        return self.plate_scale_arcsec_per_mm * self.detectors[0].pixel_mm
