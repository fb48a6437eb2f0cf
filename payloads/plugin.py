"""The interface between payloads, which are science code, and the framework.

A payload is a class with a ``name``, a pydantic ``Config`` and a ``run`` that reads from, and adds to,
the `Frame` of one detector. It knows nothing of Redis, queues or stores; a notebook can make a `Frame`
and call it. Third parties register theirs in the entry-point group ``rapid.payloads``.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, ClassVar, Generic, Literal, Protocol, TypeVar, cast, runtime_checkable

import numpy as np
from numpy.typing import NDArray

from payloads.calib_pixels import CalibPixels, as_pixels, decode_plane
from payloads.measured import Metric as Metric
from payloads.row_strips import RowStrips
from payloads.small_blocks import SmallBlocks
from rapid.definitions.camera.models import Camera, Detector
from rapid.definitions.exposure.calib_conditions import CalibConditions
from rapid.definitions.exposure.calib_trials import CalibTrials
from rapid.definitions.exposure.models import ExposureInfo
from rapid.documents import FrozenModel
from rapid.errors import PayloadError

__all__ = ["CalibPlane", "Calibs", "Frame", "NoCalibs", "Payload", "PayloadConfig", "ProductFile"]

SkySearch = Literal["wait", "background", "never"]


class PayloadConfig(FrozenModel):
    """Base of every payload's configuration: unknown keys are an error."""


class Calibs(Protocol):
    """The provider of calibs for a payload. The framework supplies it."""

    def get(self, kind: str) -> "CalibPlane | None":
        """Return the certified (approved for use) calib of a kind ("bias", "dark", ...) for this frame, or None."""
        ...


@runtime_checkable
class CalibsWithAlternatives(Calibs, Protocol):
    """A provider that can choose again if a calib turns out to make the image worse."""

    def without(self, calib_id: str, reason: str) -> "CalibsWithAlternatives":
        """Return a provider that gives the next best calib in place of this one, or none."""
        ...

    def list_candidates(self, kind: str) -> "list[CalibPlane]":
        """Return the calib that applies unless the image prefers another, and those others; usually there are none."""
        ...

    def find_by_id(self, kind: str, calib_id: str) -> "CalibPlane | None":
        """Return a certain calib, if it is certified and fits the frame."""
        ...

    def with_choice(self, kind: str, calib: "CalibPlane") -> "CalibsWithAlternatives":
        """Return a provider that gives this calib for its kind."""
        ...


EXCLUDED = "excluded"
"""Column of a calib's table: 1 for an amplifier that was excluded in all input exposures, and so has no data."""

APPLIED_GAIN = "applied_gain"
"""Column of a calib's table: the gain that it was made with [electron/ADU]. Without it, that of the camera's definition."""


_Array = TypeVar("_Array")


class _DecodedField(Generic[_Array]):
    """A dataclass field that accepts a plane in its stored form, and converts it to an array when it is read."""

    def __init__(self, *, is_optional: bool) -> None:
        self._is_optional = is_optional

    def __set_name__(self, owner: type, name: str) -> None:
        self._name = name

    def __set__(self, instance: object, plane: _Array | CalibPixels) -> None:
        vars(instance)[self._name] = plane

    def __get__(self, instance: object, owner: type) -> _Array:
        if instance is None and not self._is_optional:
            raise AttributeError(self._name)  # tells `dataclass` that the field has no default
        plane = None if instance is None else vars(instance)[self._name]
        return cast("_Array", decode_plane(plane) if isinstance(plane, CalibPixels) else plane)


@dataclass(frozen=True)
class CalibPlane:
    """One certified calib for one detector.

    Attributes
    ----------
    calib_id
        Its identity in the calib store, for the provenance.
    image : ndarray of shape (height, width), float32
        bias: electron; dark: electron/s; flat: dimensionless, about 1. Read-only. Reading this attribute converts the
        whole stored plane; `pixels` converts only the regions that are indexed.
    variance : ndarray of shape (height, width), float32
        In the image's unit squared, or None. A stored calib has one value for each block of 16 by 16 pixels.
    table
        Per-amp values of the calib (e.g. ``{"C00": {"gain": 1.6}}``), if it has any.
    inputs
        Ids of the exposures from which it was built.
    bias_inputs
        For a dark: the ids of the exposures in the master bias that was subtracted from its inputs.
    missing_bits : ndarray of shape (height, ceil(width / 8)), uint8
        The pixels for which no exposure had a value, packed along the rows as by `numpy.packbits`; None if unknown.
        For defects, these are all marked pixels.
    calib_ids
        The calibs that were applied to its exposures, by kind.
    conditions
        How its exposures were taken, if that is recorded. A dark may include the bias, and rows may be in another order.
    is_from_observatory
        Whether it was imported from a Butler repository. Such a flat is normalised over the whole focal plane.
    is_trusted
        Whether the observatory or a person has certified it. It is then applied even if it harms the image.
    taken_at
        The start of its newest exposure, or else of its validity [TAI].
    """

    calib_id: str
    image: _DecodedField[NDArray[np.float32]] = _DecodedField(is_optional=False)
    variance: _DecodedField[NDArray[np.float32] | None] = _DecodedField(is_optional=True)
    table: Mapping[str, Mapping[str, float]] = field(default_factory=dict)
    inputs: tuple[int, ...] = ()
    bias_inputs: tuple[int, ...] = ()
    missing_bits: NDArray[np.uint8] | None = field(default=None, kw_only=True)
    calib_ids: Mapping[str, str] = field(default_factory=dict, kw_only=True)
    conditions: CalibConditions | None = field(default=None, kw_only=True)
    is_from_observatory: bool = field(default=False, kw_only=True)
    is_trusted: bool = field(default=False, kw_only=True)
    taken_at: datetime | None = field(default=None, kw_only=True)

    @property
    def pixels(self) -> CalibPixels:
        """The image in its stored form."""
        return as_pixels(vars(self)["image"])

    @property
    def variance_pixels(self) -> CalibPixels | None:
        """The variance in its stored form."""
        variance = vars(self)["variance"]
        return None if variance is None else as_pixels(variance)


@dataclass(frozen=True)
class ProductFile:
    """A file to store with a payload's result, such as a plot.

    Attributes
    ----------
    extension
        File extension without the dot: ``jpg``, ``fits``.
    content_type
        Media type for browsers: ``image/jpeg``.
    """

    data: bytes
    extension: str
    content_type: str


class NoCalibs:
    """A provider without any calibs, for `rapid process` without a calib store."""

    def get(self, kind: str) -> CalibPlane | None:  # noqa: ARG002 - the interface's argument
        """Return None for every kind."""
        return None


class CalibsWithReplacement:
    """A view of the certified calibs in which one is replaced."""

    def __init__(self, calibs: Calibs, kind: str, plane: CalibPlane | None) -> None:
        self._calibs = calibs
        self._kind = kind
        self._plane = plane

    def get(self, kind: str) -> CalibPlane | None:
        """Return the replacement for its kind, and the certified calib for other kinds."""
        return self._plane if kind == self._kind else self._calibs.get(kind)


@dataclass
class Frame:
    """One detector's image in a pipeline, with its results.

    Attributes
    ----------
    raw
        The bytes of the raw, as in the file or object. None once no payload needs them.
    image : ndarray of shape (height, width), float32
        Trimmed image; ``unit`` says ADU or electron. NaN never appears: bad pixels are in ``mask``.
        None until a payload has assembled it.
    mask : ndarray of shape (height, width), int32
        Bits as in `payloads.mask.MASK_PLANES`.
    variance : ndarray of shape (height, width), float32, unit squared
    counts : ndarray of shape (height, width), integer
        When a calib is built: the number of exposures in the mean of each pixel.
    binned : ndarray of shape (height // 8, width // 8), float32
        Mean of 8x8 blocks, for mosaics; in the detector frame.
    blocks
        Means of 4x4 blocks from the ISR. Only the next payload may use them, because it may change the image or mask.
    metrics
        Metrics of the detector; the key carries the unit (``psf_fwhm_arcsec``).
    amps
        Metrics per amp, by amp name.
    tables
        Row-wise results by name (e.g. ``"stars"``): lists of equal length by column.
    areas
        Metrics on a 4 x 4 grid of regions of the detector, and of its brightest stars; see `payloads.quality.areas`.
    files
        Files to keep, by name (e.g. ``"preview"``); the worker puts them into the products store.
    applied
        Names of the corrections that were applied, in order.
    calib_ids
        Calibs used, by kind.
    """

    raw: bytes | None
    info: ExposureInfo
    header: Mapping[str, Any]
    camera: Camera
    detector: Detector
    calibs: Calibs = field(default_factory=NoCalibs)
    image: NDArray[np.float32] | None = None
    mask: NDArray[np.int32] | None = None
    variance: NDArray[np.float32] | None = None
    counts: NDArray[np.integer[Any]] | None = None
    binned: NDArray[np.float32] | None = None
    blocks: SmallBlocks | None = field(default=None, kw_only=True)
    unit: str = "ADU"
    metrics: dict[str, Metric] = field(default_factory=dict)
    amps: dict[str, dict[str, Metric]] = field(default_factory=dict)
    tables: dict[str, dict[str, list[Any]]] = field(default_factory=dict)
    areas: dict[str, list[float | None]] = field(default_factory=dict, kw_only=True)
    files: dict[str, ProductFile] = field(default_factory=dict)
    applied: list[str] = field(default_factory=list)
    calib_ids: dict[str, str] = field(default_factory=dict)
    calib_trials: CalibTrials = field(default_factory=CalibTrials, kw_only=True)
    """The other calibs that ``isr`` has tried on the image."""
    calib_table: dict[str, dict[str, float]] | None = None
    """When a calib is built: its table by amp name. If None, the amps' metrics are used."""
    valid_from: datetime | None = field(default=None, kw_only=True)
    """When a calib is built: the start of its validity [TAI]; None for that of its newest exposure."""
    calib_conditions: CalibConditions | None = field(default=None, kw_only=True)
    """When a calib is built: how its exposures were taken."""
    inputs: "list[Callable[[], Frame]]" = field(default_factory=list)
    """Functions that each load another frame: those that the pipeline ``needs``, or those that a build combines."""
    input_ids: tuple[int, ...] = field(default=(), kw_only=True)
    """The exposure ids of `inputs`, if they are known without loading them."""
    skipped_inputs: dict[int, str] = field(default_factory=dict, kw_only=True)
    """When a calib is built: the exposures of `inputs` that were left out, with the reason."""
    excluded_amps: Mapping[str, str] = field(default_factory=dict)
    """Amplifiers that were excluded during the exposure, with the reason. They are masked and not measured."""
    has_colour_filters: bool = field(default=False, kw_only=True)
    """Whether the sensor has Bayer filters, by the header or the pixels. ``isr`` decides it, and makes the sky grey."""
    sky_colour: NDArray[np.float32] | None = field(default=None, kw_only=True, repr=False)
    """What ``isr`` has subtracted to make the sky grey. `payloads.isr.colours.with_sky_colour` restores it."""
    strips: RowStrips | None = field(default=None, kw_only=True)
    """The detector rows in image, mask and variance if ``isr`` has calibrated only strips of them; None for all."""
    needs_all_rows: bool = field(default=False, kw_only=True)
    """Makes ``isr`` ignore its ``row_fraction``."""
    needs_variance: bool = field(default=True, kw_only=True)
    """False if nothing reads `variance` after the present payload, which may then use its memory."""
    sky_search: SkySearch = field(default="wait", kw_only=True)
    """Whether the frame waits for a plate solver's search of the whole sky, only starts one, or does without it."""
    calibrate_again: "Callable[[Frame], None] | None" = field(default=None, kw_only=True, repr=False)
    """The function with which `use_all_rows` repeats the ISR. It is set together with `strips`."""

    def use_all_rows(self) -> None:
        """Calibrate the whole image, if the frame has only strips of it. Results so far are discarded."""
        self.needs_all_rows = True
        if self.strips is not None and self.calibrate_again is not None:
            self.metrics, self.amps, self.applied = {}, {}, []
            self.calibrate_again(self)

    @property
    def gain(self) -> float:
        """Electrons per unit of the image; the median of its amps if no payload has applied their gains."""
        return 1.0 if self.unit == "electron" else float(np.median([amp.gain for amp in self.detector.amps]))

    def assembled(self, payload: str) -> NDArray[np.float32]:
        """Return the image, or raise an error that names the calling ``payload`` if there is none yet.

        Raises
        ------
        PayloadError
            Raised if no payload has assembled the image yet.
        """
        if self.image is None:
            raise PayloadError(f"{payload} needs an assembled image: put isr or assemble before it in the pipeline")
        return self.image


class Payload(Protocol):
    """A unit of science code run on one detector's image.

    `run` changes ``frame`` in place. It raises `rapid.errors.PayloadError` for an expected failure. Any other exception
    also ends the job as failed, with the traceback.

    A pipeline works on `Frame.strips` only if all its payloads have ``accepts_strips = True``.
    """

    name: ClassVar[str]
    version: ClassVar[str]
    Config: ClassVar[type[PayloadConfig]]

    def __init__(self, config: Any) -> None: ...

    def run(self, frame: Frame) -> Mapping[str, Any] | None:
        """Process the frame in place. A returned dictionary is added to its metrics."""
        ...
