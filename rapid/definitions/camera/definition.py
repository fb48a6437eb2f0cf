"""Camera definitions in YAML, and their conversion to a `Camera`.

A definition is a YAML file. Each CCD type is described once (``ccd_types``). Detectors refer to their type and
are listed in the file or in a CSV table beside it. A camera may also be derived from another one: ``base``
with ``only`` (rafts, detector names or numbers to keep), ``scale_down`` (divide pixel numbers), and new
values for the simple fields.
"""

from collections import Counter
from difflib import get_close_matches
from functools import lru_cache
from itertools import combinations
from typing import Any, Literal

from pydantic import Field, field_validator, model_validator

from rapid.base.text.plurals import pluralize
from rapid.definitions.camera.headers import HeaderKeys
from rapid.definitions.camera.models import (
    AimPoint,
    Amp,
    Box,
    Camera,
    Detector,
    DetectorPurpose,
    KnownFault,
    describe_segment,
)
from rapid.definitions.camera.purposes import PurposeRule
from rapid.definitions.camera.readout import Optics, Readout
from rapid.definitions.camera.rig import Rig
from rapid.definitions.camera.sections import AmpSections, derive_shape_from_sections
from rapid.documents import FiniteFrozenModel

MAX_ADC_BITS = 32
FALLBACK_SATURATION_E = 130_000.0
"""Full well if a definition gives none [electron]: typical of CCDs with 10 um pixels."""

DEFAULT_RAFT = "CCD"
"""The raft of the detectors whose names have none."""
MAX_OVERLAP = 0.15
"""Fraction of their size by which detectors may overlap, because their positions may be rough."""


class NominalElectronics(FiniteFrozenModel):
    """Nominal electronics of an amp."""

    gain: float = Field(gt=0, description="Gain [electron/ADU].")
    read_noise: float = Field(ge=0, description="Read noise [electron].")
    saturation_e: float = Field(gt=0, description="Saturation level [electron].")
    is_guess: bool = Field(
        default=False, description="Whether gain and read noise are guesses, which calibs may contradict."
    )


class AmpShape(FiniteFrozenModel):
    """The dimensions of a raw segment, which is the untrimmed image of one amplifier [px]."""

    data_width: int = Field(gt=0)
    data_height: int = Field(gt=0)
    serial_prescan: int = Field(ge=0)
    serial_overscan: int = Field(ge=0)
    parallel_overscan: int = Field(ge=0)


class AmpRow(FiniteFrozenModel):
    """A row of amps, in the order of their HDUs."""

    amps: tuple[str, ...] = Field(min_length=1)
    row: int = Field(ge=0)
    columns: Literal["ascending", "descending"]
    flip_x: bool | tuple[bool, ...] = Field(
        description="One value, or one for each amp if a row has outputs at both ends."
    )
    flip_y: bool | tuple[bool, ...]

    @model_validator(mode="after")
    def _check_flips(self) -> "AmpRow":
        for axis, flips in (("x", self.flip_x), ("y", self.flip_y)):
            if isinstance(flips, tuple) and len(flips) != len(self.amps):
                raise ValueError(f"flip_{axis} has {pluralize(flips, 'value')} for {pluralize(self.amps, 'amp')}")
        return self


@lru_cache(maxsize=1024)
def _make_trimmed_box(column: int, row: int, shape: AmpShape) -> Box:
    """Return the region of an amplifier in the trimmed image. It is cached, because a camera has thousands of them."""
    return Box(
        x0=column * shape.data_width, y0=row * shape.data_height, width=shape.data_width, height=shape.data_height
    )


class CcdType(FiniteFrozenModel):
    """A CCD type: its pixel size, amplifier layout and nominal electronics."""

    pixel_mm: float = Field(gt=0, lt=2, description="Side of a pixel [mm]: 0.009 for 9 um.")
    amp: AmpShape
    rows: tuple[AmpRow, ...] = Field(min_length=1)
    sections: dict[str, AmpSections] = Field(
        default_factory=dict,
        description="Image sections of each amp, for amps that share an image or have overscans on different sides. "
        "`amp` and `rows` are derived from them.",
    )
    electronics: NominalElectronics = NominalElectronics(gain=1.5, read_noise=6.0, saturation_e=FALLBACK_SATURATION_E)

    @model_validator(mode="before")
    @classmethod
    def _derive_shape(cls, document: Any) -> Any:
        if not isinstance(document, dict) or not isinstance(document.get("sections"), dict) or not document["sections"]:
            return document
        sections = {
            str(name): AmpSections.model_validate(amp_sections) for name, amp_sections in document["sections"].items()
        }
        return {**derive_shape_from_sections(sections), **document, "sections": sections}

    @model_validator(mode="after")
    def _check_rows(self) -> "CcdType":
        if len({len(row.amps) for row in self.rows}) != 1:
            raise ValueError("rows must have the same number of amps")
        names = self.amp_names
        if len(set(names)) != len(names):
            raise ValueError("an amp name is used twice")
        if sorted(row.row for row in self.rows) != list(range(len(self.rows))):
            raise ValueError("rows must be numbered 0, 1, ... from the lower edge")
        return self

    @property
    def amp_names(self) -> tuple[str, ...]:
        """Names in the order of the rows."""
        return tuple(name for row in self.rows for name in row.amps)

    @property
    def width(self) -> int:
        """Trimmed columns [px]."""
        return self.amp.data_width * len(self.rows[0].amps)

    @property
    def height(self) -> int:
        """Trimmed rows [px]."""
        return self.amp.data_height * len(self.rows)

    def scaled_down(self, factor: int) -> "CcdType":
        """Return this CCD type with fewer, larger pixels, whose sides are ``factor`` times as long."""

        def scale_down(pixels: int, minimum: int) -> int:
            return max(pixels // factor, min(pixels, minimum))

        amp = AmpShape(
            data_width=scale_down(self.amp.data_width, 8),
            data_height=scale_down(self.amp.data_height, 8),
            serial_prescan=scale_down(self.amp.serial_prescan, 1),
            # Keep enough overscan pixels for a robust median of the bias level.
            serial_overscan=scale_down(self.amp.serial_overscan, 12),
            parallel_overscan=scale_down(self.amp.parallel_overscan, 12),
        )
        # Raws of a scaled-down camera are always simulated, with one HDU for each amp, so they need no sections.
        return self.model_copy(
            update={"amp": amp, "pixel_mm": self.pixel_mm * factor, "sections": {}} if factor > 1 else {}
        )

    def make_amps(self, electronics: dict[str, NominalElectronics]) -> tuple[Amp, ...]:
        """Return the amps of a CCD of this type, with individual electronics where they are given."""
        shape = self.amp
        data = Box(x0=shape.serial_prescan, y0=0, width=shape.data_width, height=shape.data_height)
        segment = describe_segment(data, data.x1 + shape.serial_overscan, data.y1 + shape.parallel_overscan)
        amps: list[Amp] = []
        for row in self.rows:
            for index, name in enumerate(row.amps):
                column = index if row.columns == "ascending" else len(row.amps) - 1 - index
                amp_electronics = electronics.get(name, self.electronics)
                amps.append(
                    Amp(
                        name=name,
                        hdu=self.sections[name].image if self.sections else len(amps) + 1,
                        sections=self.sections.get(name),
                        **segment,
                        flip_x=row.flip_x[index] if isinstance(row.flip_x, tuple) else row.flip_x,
                        flip_y=row.flip_y[index] if isinstance(row.flip_y, tuple) else row.flip_y,
                        trimmed=_make_trimmed_box(column, row.row, shape),
                        gain=amp_electronics.gain,
                        read_noise=amp_electronics.read_noise,
                        saturation=amp_electronics.saturation_e / amp_electronics.gain,
                        is_guess=amp_electronics.is_guess,
                    )
                )
        return tuple(amps)


class DetectorRow(FiniteFrozenModel):
    """One detector, as listed in YAML or in a CSV table."""

    id: int = Field(ge=0)
    name: str = Field(pattern=r"^([A-Za-z0-9]+_[A-Za-z0-9]|[A-Za-z])[A-Za-z0-9]*$")  # as ccd1, or with a raft: R22_S11
    purpose: DetectorPurpose = DetectorPurpose.SCIENCE
    physical_type: str
    vendor: str = ""
    serial: str = ""
    x_mm: float
    y_mm: float
    z_mm: float = 0.0
    n_quarter: int = Field(default=0, ge=0, le=3)  # counter-clockwise quarter turns in the focal plane


class AmpElectronicsRow(NominalElectronics):
    """Electronics of one amp, as listed in a CSV table."""

    detector: int
    amp: str


class CameraDefinition(FiniteFrozenModel):
    """A camera definition with its CSV tables loaded. `Camera` describes the fields that both models have."""

    name: str
    aliases: tuple[str, ...] = ()
    code: str
    translator: Literal["lsst", "latiss", "ts8"] = "lsst"
    headers: HeaderKeys = HeaderKeys()
    readout: Readout = Readout()
    rig: Rig = Rig()
    raw_format: str = "fits"
    plate_scale_arcsec_per_mm: float
    has_pixel_scale: bool = True
    radial_coefficients: tuple[float, ...] = (0.0, 1.0)
    parity: Literal[-1, 1] = 1
    f_ratio: float
    unvignetted_radius_deg: float | None = None
    has_hexapod: bool = False
    latitude_deg: float = Field(default=0.0, ge=-90, le=90)
    longitude_deg: float = Field(default=0.0, ge=-180, le=360, description="East is positive.")
    elevation_m: float = 0.0
    filters: tuple[str, ...] = ()
    adc_max: int | None = Field(default=None, gt=0)
    night_turns_utc_h: float | None = Field(default=None, ge=0, lt=24)  # hour at which the observing day changes
    witness_detector: int  # the detector that represents the whole camera
    aim_point: AimPoint | None = None
    known_faults: tuple[KnownFault, ...] = Field(default=(), exclude_if=lambda faults: not faults)
    replace_imported_calibs: bool = Field(default=False, exclude_if=lambda replaces: not replaces)
    has_calibration_groups: bool = Field(default=False, exclude_if=lambda has_groups: not has_groups)
    has_one_file: bool = Field(default=False, exclude_if=lambda has_one_file: not has_one_file)
    has_close_ups: bool = Field(default=False, exclude_if=lambda has_close_ups: not has_close_ups)
    apply_late_calibs: bool = Field(default=True, exclude_if=bool)
    purposes: tuple[PurposeRule, ...] = Field(default=(), exclude_if=lambda rules: not rules)
    ccd_types: dict[str, CcdType] = Field(min_length=1)
    other_types: tuple[str, ...] = Field(
        default=(), description="Other possible CCD types; the raw's header selects one."
    )
    detectors: tuple[DetectorRow, ...] = Field(min_length=1)
    amps: tuple[AmpElectronicsRow, ...] = ()

    @field_validator("adc_max")
    @classmethod
    def _refuse_bit_depth(cls, adc_max: int | None) -> int | None:
        if adc_max is not None and adc_max <= MAX_ADC_BITS:
            raise ValueError(f"is the highest count, not the number of bits; for {adc_max} bits write {2**adc_max - 1}")
        return adc_max

    @model_validator(mode="before")
    @classmethod
    def _from_pixel_scale(cls, document: Any) -> Any:
        """Accept ``pixel_arcsec`` in place of the plate scale: it stays right if the size of a pixel is corrected.

        If it is null, the scale is unknown. The nominal scale is then one arcsecond per pixel, so that sizes are in pixels.
        """
        if not isinstance(document, dict) or "pixel_arcsec" not in document:
            return document
        other_fields = {key: value for key, value in document.items() if key != "pixel_arcsec"}
        has_pixel_scale = document["pixel_arcsec"] is not None
        if not has_pixel_scale and "plate_scale_arcsec_per_mm" in other_fields:
            return other_fields
        try:
            pixel_mm = dict(next(iter(document["ccd_types"].values())))["pixel_mm"]
            plate_scale = (float(document["pixel_arcsec"]) if has_pixel_scale else 1.0) / float(pixel_mm)
            return other_fields | {"plate_scale_arcsec_per_mm": plate_scale, "has_pixel_scale": has_pixel_scale}
        except (LookupError, AttributeError, TypeError, ValueError, ZeroDivisionError, StopIteration):
            raise ValueError("pixel_arcsec must be a number, and needs pixel_mm of the first of ccd_types") from None

    @model_validator(mode="after")
    def _check_references(self) -> "CameraDefinition":
        for ccd_type in [*(row.physical_type for row in self.detectors), *self.other_types]:
            if ccd_type not in self.ccd_types:
                raise ValueError(f"physical_type {ccd_type} is not among ccd_types")
        for attribute in ("id", "name"):
            values = [getattr(row, attribute) for row in self.detectors]
            if len(set(values)) != len(values):
                raise ValueError(f"two detectors have the same {attribute}")
        if self.has_one_file and self.headers.preset == "rubin":
            raise ValueError("has_one_file needs another preset of `headers` than rubin, which has a file for each CCD")
        ids = {row.id for row in self.detectors}
        if self.witness_detector not in ids:
            raise ValueError(f"witness_detector {self.witness_detector} is not among the detectors")
        if self.aim_point is not None and self.aim_point.detector not in ids:
            raise ValueError(f"aim_point: detector {self.aim_point.detector} is not among the detectors")
        ids_with_amp_rows = {entry.detector for entry in self.amps}
        # Rows for unknown detectors are allowed, because the table may be that of a larger camera. But if a known
        # detector also has no rows, its number was probably mistyped.
        if ids_with_amp_rows and ids_with_amp_rows - ids and ids - ids_with_amp_rows:
            raise ValueError(
                f"amps: detector {min(ids_with_amp_rows - ids)} is not among the detectors; {min(ids - ids_with_amp_rows)} has no amps"
            )
        rows = Counter((entry.detector, entry.amp) for entry in self.amps)
        if duplicate := next((row_key for row_key, n_rows in rows.items() if n_rows > 1), None):
            raise ValueError(f"amps: amp {duplicate[1]} of detector {duplicate[0]} is listed twice")
        n_amps = Counter(entry.detector for entry in self.amps)
        max_amps = max(n_amps.values(), default=0)
        ids_with_missing_amps = [row_key for row_key in sorted(ids_with_amp_rows) if n_amps[row_key] < max_amps]
        if {*ids_with_missing_amps} - ids and {*ids_with_missing_amps} & ids:
            unknown_id, incomplete_id = min({*ids_with_missing_amps} - ids), min({*ids_with_missing_amps} & ids)
            raise ValueError(f"amps: detector {unknown_id} is not among the detectors; {incomplete_id} lacks an amp")
        amps = {name for ccd_type in self.ccd_types.values() for name in ccd_type.amp_names}
        for entry in self.amps:
            if entry.amp not in amps:
                matches = get_close_matches(entry.amp, sorted(amps), n=1)
                suggestion = f"; did you mean {matches[0]}?" if matches else ""
                raise ValueError(f"amps: detector {entry.detector} has no amp {entry.amp}{suggestion}")
        return self

    @model_validator(mode="after")
    def _check_overlaps(self) -> "CameraDefinition":
        def measure_mm(row: DetectorRow) -> tuple[float, float]:
            ccd = self.ccd_types[row.physical_type]
            width, height = ccd.width * ccd.pixel_mm, ccd.height * ccd.pixel_mm
            return (height, width) if row.n_quarter % 2 else (width, height)

        sized = [(row, *measure_mm(row)) for row in self.detectors]
        for (row, width, height), (other, other_width, other_height) in combinations(sized, 2):
            if (
                abs(row.x_mm - other.x_mm) < (1.0 - MAX_OVERLAP) * (width + other_width) / 2
                and abs(row.y_mm - other.y_mm) < (1.0 - MAX_OVERLAP) * (height + other_height) / 2
            ):
                raise ValueError(
                    f"detectors: {row.name} and {other.name} overlap. {row.name} measures {width:.4g} x {height:.4g} mm; "
                    "check x_mm and y_mm of their centres, and pixel_mm"
                )
        return self

    def derived(self, changes: dict[str, Any]) -> "CameraDefinition":
        """Return a definition based on this one.

        Parameters
        ----------
        changes
            New values of simple fields, and ``only`` and ``scale_down`` as in the module docstring.

        Raises
        ------
        ValueError
            Raised if ``only`` keeps nothing, or ``scale_down`` is not a positive whole number.
        """
        changes = ({"has_pixel_scale": True} if "plate_scale_arcsec_per_mm" in changes else {}) | changes
        only, factor = changes.pop("only", None), changes.pop("scale_down", 1)
        if type(factor) is not int or factor < 1:
            raise ValueError("scale_down must be a positive whole number")
        rows = self.detectors
        if only is not None:
            only_entries = only if isinstance(only, list) else [only]
            if any(isinstance(item, list | dict) for item in only_entries):
                raise ValueError("`only` must be a single list of rafts, detector names and numbers")
            # File names write detector 23 as 023, so leading zeros are dropped.
            selectors = {str(int(text)) if text.isdecimal() else text.upper() for text in map(str, only_entries)}
            names_by_id = {row.id: {row.name.upper(), row.name.split("_")[0].upper(), str(row.id)} for row in rows}
            unknown = sorted(selectors - set().union(*names_by_id.values()))
            if unknown or not selectors:
                raise ValueError(f"only {unknown or []} keeps no detector")
            rows = tuple(row for row in rows if names_by_id[row.id] & selectors)
        witness_detector = changes.get("witness_detector", self.witness_detector)
        if witness_detector not in {row.id for row in rows} and "witness_detector" not in changes:
            changes["witness_detector"] = rows[len(rows) // 2].id
        types = {name: ccd_type.scaled_down(factor) for name, ccd_type in self.ccd_types.items()}
        kept_ids = {row.id for row in rows}
        amps = [entry for entry in self.amps if entry.detector in kept_ids]
        tables = {"ccd_types": types, "detectors": rows, "amps": amps}
        return CameraDefinition.model_validate(self.model_dump(exclude=set(tables)) | tables | changes)

    def to_camera(self) -> Camera:
        """Return the camera described by this definition."""
        electronics: dict[int, dict[str, NominalElectronics]] = {}
        for entry in self.amps:
            electronics.setdefault(entry.detector, {})[entry.amp] = entry
        detectors = [self._make_detector(row, row.physical_type, electronics.get(row.id, {})) for row in self.detectors]
        variants = {
            ccd_type: tuple(self._make_detector(row, ccd_type, {}) for row in self.detectors)
            for ccd_type in self.other_types
        }
        simple_fields = self.model_dump(exclude={"ccd_types", "detectors", "amps", "other_types"})
        if self.readout.size is not None and self.readout.optics is None:
            optics = Optics.from_plate_scale(self.plate_scale_arcsec_per_mm)
            simple_fields["readout"] = self.readout.model_copy(update={"optics": optics})
        return Camera(**simple_fields, detectors=tuple(detectors), variants=variants)

    def _make_detector(self, row: DetectorRow, ccd_type: str, electronics: dict[str, NominalElectronics]) -> Detector:
        ccd = self.ccd_types[ccd_type]
        raft, _, slot = row.name.rpartition("_")
        fields = row.model_dump()
        fields["physical_type"] = ccd_type
        if ccd_type != row.physical_type:
            fields["vendor"] = ccd_type.split("_")[0]
        return Detector(
            **fields,
            raft=raft or DEFAULT_RAFT,
            slot=slot,
            width=ccd.width,
            height=ccd.height,
            pixel_mm=ccd.pixel_mm,
            amps=ccd.make_amps(electronics),
        )
