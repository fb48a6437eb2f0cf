"""Response models for the image viewer, and the messages between the display and its image process."""

from collections.abc import Mapping
from enum import StrEnum
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray
from pydantic import Field

from payloads.focal_plane.stretch import Curve, Stretch
from rapid.definitions.camera.models import AimPoint, Box, Detector
from rapid.display.images.fits_file import FitsCcd, add_zero_point
from rapid.display.images.wcs import TangentPlaneWcs
from rapid.documents import FrozenModel, NoExtraFieldsModel
from rapid.errors import NotFoundError, RapidError
from rapid.stores.results.models import DetectorResult, Scalar

PIXELS_FILE, MASK_FILE, VARIANCE_FILE = "pixels.npy", "mask.npy", "variance.npy"
VIEWER_MASK_PLANES = ("BAD", "SAT", "INTRP", "CR", "EDGE", "SUSPECT", "NO_DATA", "CROSSTALK")
"""The eight mask planes that the viewer shows, from the lowest bit up, so that a pixel needs one byte."""


class ProcessingStage(StrEnum):
    """The processing stage of an image. Each stage includes the ones before it.

    The two template stages are the reference image for image subtraction, matched to the post-ISR or the calibrated image.
    ISR is instrument signature removal.
    """

    UNTRIMMED = "untrimmed"
    RAW = "raw"
    OVERSCAN = "overscan"
    BIAS = "bias"
    DARK = "dark"
    POST_ISR = "post_isr"
    CALIBRATED = "calibrated"
    TEMPLATE = "template"
    CALIBRATED_TEMPLATE = "calibrated_template"

    @property
    def is_calibrated(self) -> bool:
        """Whether the image is sky-subtracted and on the flux scale of the calibrated mosaic."""
        return self in {ProcessingStage.CALIBRATED, ProcessingStage.CALIBRATED_TEMPLATE}

    @property
    def has_own_sky(self) -> bool:
        """Whether the image is the exposure's own, and its sky has not been subtracted."""
        return not self.is_calibrated and self is not ProcessingStage.TEMPLATE

    @property
    def is_raw(self) -> bool:
        """Whether the image has the raw counts in ADU."""
        return self in {ProcessingStage.UNTRIMMED, ProcessingStage.RAW}

    @property
    def has_stored_binned_image(self) -> bool:
        """Whether the worker has stored a binned image of this stage."""
        return self in {ProcessingStage.POST_ISR, ProcessingStage.CALIBRATED}


class MissingRawError(NotFoundError):
    """The raw of an image is no longer available."""

    def __init__(self) -> None:
        RapidError.__init__(self, "cannot make the image: its raw is missing, or has been replaced by another file")


class ImageTask(FrozenModel):
    """A request for an image of one detector. It is also the image's cache key."""

    results_url: str
    calibs_path: Path
    templates: Path | None = Field(default=None, description="Folder of the template images for image subtraction.")
    raw_uri: str | None = Field(description="None if the raw is missing or has been replaced by another file.")
    raw_sha256: str | None = Field(default=None, description="Checksum of the raw that was processed, if it was.")
    version: str = Field(default="", description="Changes when the detector is processed again or its raw is replaced.")
    camera: str
    pipeline: str
    correction: ProcessingStage = Field(description="The processing stage up to which the raw is processed.")
    flux_factor: float = 1.0
    flux_unit: str = ""
    n_pixels: int = 0
    has_pixels: bool = Field(default=True, description="False to read only the layout of the raw's segments.")
    target: Path = Field(default=Path(), description="New folder for its files; the cache chooses it.")
    has_variance: bool = False
    is_for_file: bool = Field(
        default=False, description="A file has a colour sensor's sky in colour, and the viewer in grey."
    )

    def for_file(self) -> "ImageTask":
        """Return the task whose image is written to a FITS file."""
        return self.model_copy(update={"is_for_file": True})

    def with_variance(self) -> "ImageTask":
        """Return the task that also keeps the variance, which needs nearly twice the space."""
        return self.model_copy(update={"has_variance": True, "n_pixels": 2 * self.n_pixels})


class SegmentArea(FrozenModel):
    """The location of one amplifier's segment in an untrimmed image."""

    name: str
    whole: Box = Field(description="The whole segment, including prescan and overscans.")
    data: Box = Field(description="Its imaging pixels.")
    trimmed: Box = Field(description="The same pixels in the trimmed image.")
    flip_x: bool = Field(description="Whether it is read from the right.")
    flip_y: bool = Field(description="Whether it is read from the top.")


class ImageResponse(NoExtraFieldsModel):
    """The response of the image process: the metadata of the new image, or an error."""

    unit: str = ""
    applied: list[str] = Field(default_factory=list, description="Corrections that were applied, in order.")
    calibs: dict[str, str] = Field(default_factory=dict, description="Calib ids used, by kind.")
    notes: list[str] = Field(default_factory=list)
    cards: dict[str, Any] = Field(default_factory=dict, description="Cards for a FITS header.")
    amps: dict[str, dict[str, Scalar]] = Field(default_factory=dict, description="Gains and overscan levels.")
    segments: list[SegmentArea] = Field(default_factory=list)
    stretch: Stretch = Stretch(curve=Curve.LINEAR, low=0.0, high=1.0)
    median: float = 0.0
    noise: float = 0.0
    has_variance: bool = False
    took_s: float = 0.0
    error: dict[str, Any] | None = None

    def to_fits(
        self, sky_grid: NDArray[np.float64] | None, result: DetectorResult | None, *, is_alone: bool
    ) -> FitsCcd:
        """Return the description of the image in a FITS file, with the zero point of the CCD's stored result."""
        is_as_measured = result is not None and result.provenance.calibs == self.calibs
        cards = add_zero_point(self.cards, result.metrics) if result and is_as_measured else self.cards
        bits = {name: bit for bit, name in enumerate(VIEWER_MASK_PLANES)}
        return FitsCcd(cards, sky_grid, bits, is_alone)


class AmpArea(FrozenModel):
    """The pixels of an amp in its detector's image."""

    name: str
    x0: int = Field(description="First column, in the detector's own frame [px].")
    y0: int
    width: int
    height: int
    gain: float = Field(description="Electron per ADU, as applied to the image.")
    bias_adu: float = Field(description="Level of its overscan; 0 without one.")
    saturation_e: float = Field(description="Level above which its pixels are saturated [electron].")


AMP_METRIC_NAMES = ("gain_electron_per_adu", "overscan_level_adu")


def make_amp_areas(detector: Detector, metrics_by_amp: Mapping[str, Mapping[str, Scalar]]) -> list[AmpArea]:
    """Return the area of each of a detector's amplifiers, with its measured gain and overscan level."""
    areas = []
    for amp in detector.amps:
        gain, bias_adu = (float(metrics_by_amp.get(amp.name, {}).get(name) or 0.0) for name in AMP_METRIC_NAMES)
        gain = gain or amp.gain
        box = amp.trimmed.model_dump()
        areas.append(AmpArea(name=amp.name, **box, gain=gain, bias_adu=bias_adu, saturation_e=amp.saturation * gain))
    return areas


class ViewerDetector(NoExtraFieldsModel):
    """A detector that the viewer can show, with its geometry from the camera definition."""

    id: int
    name: str
    raft: str
    purpose: str
    physical_type: str
    x_mm: float
    y_mm: float
    n_quarter: int = Field(description="Quarter turns from the detector's own frame to that of the focal plane.")
    width: int
    height: int
    pixel_mm: float
    pipeline: str
    version: str = Field(description="Changes when the detector is processed again.")
    state: str = Field(description="Processing state. Unless it is finished, all pixels come from the raw.")
    unit: str = Field(description="Unit of its post-ISR image.")
    sky: TangentPlaneWcs | None = Field(description="Approximate WCS, from the header's WCS or pointing.")
    is_angle_known: bool = Field(description="False if north is only assumed to be along the focal plane's +y.")
    sky_note: str | None = Field(
        default=None, description="Why plate solving has not confirmed `sky`, if it was tried."
    )


class ViewerExposure(NoExtraFieldsModel):
    """The detectors of an exposure that the viewer can show, and the site's viewer settings."""

    day_obs: int
    seq_num: int
    detectors: list[ViewerDetector]
    version: int = Field(description="Version of the summary; 0 before the first.")
    is_searching: bool = Field(
        description="True while the raws of unprocessed detectors are being located; poll again."
    )
    has_calibrated: bool
    has_template: bool
    arcsec_per_mm: float
    aim: AimPoint | None = Field(
        description="The camera's aim point, where targets are placed; null for the boresight."
    )
    aim_deg: tuple[float, float] | None = Field(
        description="RA and Dec of the aim point or boresight, from the header."
    )
    mask_planes: tuple[str, ...]
    links: dict[str, str] = Field(description="URL templates that open other tools at a position, by name.")
    copies: dict[str, str] = Field(
        description="Templates of the text that a user can copy to the clipboard for a position, by name."
    )
    embedding_sites: list[str] = Field(description="Origins of the web sites that may embed the viewer.")


class DetectorDetails(NoExtraFieldsModel):
    """The pipeline's results for one detector, which the viewer needs to describe a pixel."""

    amps: list[AmpArea]
    stars: dict[str, Any] = Field(description="Columns of the star table.")
    sky: TangentPlaneWcs | None = Field(description="Approximate WCS, from the catalogue match or else the header.")
    aim_deg: tuple[float, float] | None = Field(
        description="RA and Dec of the aim point or boresight, from the same WCS."
    )
    metrics: dict[str, Any]
    flux_factor: float = Field(description="Calibrated value of one electron.")
    flux_unit: str


class ImageView(NoExtraFieldsModel):
    """A detector's image at full resolution, for the viewer."""

    exposure_id: int
    detector: int
    name: str
    image_id: str = Field(description="Part of the tiles' URLs; it changes whenever the image does.")
    width: int = Field(description="Width of the image as oriented in the focal plane [px].")
    height: int
    n_quarter: int = Field(description="Quarter turns from the detector's own frame to that of the focal plane.")
    tile_px: int
    scales: list[int] = Field(description="Detector pixels per side of a tile's pixel; finest first.")
    stretch: Stretch = Field(description="Stretch for this image; tiles accept another one as parameters.")
    median: float
    noise: float = Field(description="Robust scatter of the pixels.")
    unit: str
    is_calibrated: bool = Field(
        description="True for a sky-subtracted image on the calibrated mosaic's flux scale; false for a post-ISR image."
    )
    applied: list[str] = Field(description="Corrections that were applied, in order.")
    calibs: dict[str, str] = Field(description="Calib ids used, by kind.")
    notes: list[str] = Field(description="Differences from the image on which the result was measured.")
    took_s: float = Field(description="Time to make it [s].")
    amps: list[AmpArea] = Field(default_factory=list)
    segments: list[SegmentArea] = Field(default_factory=list, description="Amplifier segments, if untrimmed.")


class PixelsView(NoExtraFieldsModel):
    """Values of the pixels around the pointer."""

    x0: int = Field(description="Column of the first value, in the detector's own frame [px].")
    y0: int
    width: int
    height: int
    values: list[list[float | None]] = Field(description="Rows from y0 upwards.")
    unit: str
