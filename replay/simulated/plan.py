"""Plan a simulated night: its exposures, their times and their sky.

A plan is a list of blocks, given in YAML or as parameters. `NightPlan.exposures` expands it into a list of exposures
with all their header values and true conditions.
"""

import math
import os
from collections.abc import Iterable
from datetime import datetime, timedelta
from operator import not_
from pathlib import Path
from typing import Annotated, Any, Literal

from pydantic import Field, ValidationError

from payloads.focus.optics import OPTICS_BY_CAMERA
from rapid.base.runtime.field_errors import attribute_to_field
from rapid.base.text.site_files import read_yaml
from rapid.base.text.validation_errors import describe_file_error, locate_first_error
from rapid.definitions.camera.geometry import extent_mm
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.header_words import filter_to_band
from rapid.definitions.exposure.identifier_parsing import find_detectors
from rapid.definitions.exposure.ids import make_exposure_id
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.exposure.naming import make_obs_id
from rapid.definitions.exposure.site_fields import DayNumber
from rapid.definitions.exposure.sky_position import airmass_at
from rapid.documents import FiniteFrozenModel
from rapid.errors import ConfigurationError, NotFoundError
from replay.simulated.as_built import AsBuilt, AsBuiltTelescope
from replay.simulated.bleeds import Bleeds
from replay.simulated.blocks import Block, DonutBlock, ScienceBlock, SweepBlock, count_exposures, expand_block
from replay.simulated.causes import NO_CAUSES, InjectedCauses
from replay.simulated.ordinary_sky import OrdinarySky, SkySimulator
from replay.simulated.rubin_scripts import RUBIN_CAMERAS, ObservingScripts, predict_hexapod_mm
from replay.simulated.scene import Scene, TargetKind, make_clear_scene, make_steady_scene
from replay.simulated.sky_model import to_equatorial, to_horizontal
from replay.simulated.standard_star import StandardStar
from replay.simulated.star_image import Turbulence

MAX_SEQ_NUM = 99_999
"""The largest sequence number. An exposure id has five digits for it."""

MAX_SEED = 2**63 - 1

DEFAULT_BEST_FOCUS_MM = 0.03


class PlannedExposure(FiniteFrozenModel):
    """A planned exposure, with its true conditions."""

    exposure_id: int
    obs_id: str = Field(pattern=r"^[^/\\.][^/\\]*$", description="Part of the names of files.")
    day_obs: int
    seq_num: int
    image_type: ImageType
    header_type: str
    begin: datetime
    exposure_time_s: float
    dark_time_s: float
    physical_filter: str | None
    group_id: str
    group_index: int
    group_size: int
    object_name: str | None = None
    ra_deg: float | None = None
    dec_deg: float | None = None
    elevation_deg: float | None = None
    azimuth_deg: float | None = None
    sees_sky: bool = False
    level_e: float = 0.0
    seeing_arcsec: float = 0.8
    e1: float = 0.0
    e2: float = 0.0
    transparency: float = 1.0
    focus_z_mm: float = 0.0
    best_focus_mm: float = 0.0
    defocus_mm: float = 0.0
    zernikes_um: tuple[float, ...] = ()
    field_seed: int = 0
    stars_per_detector: int = 0
    causes: InjectedCauses = NO_CAUSES
    air: Turbulence | None = None
    """The turbulence model of ray-traced stars; None for Moffat stars."""
    # Left out when absent, so that recordings without an ordinary sky keep their format.
    scene: Scene | None = Field(default=None, exclude_if=lambda scene: scene is None)
    has_real_sensors: bool = Field(default=False, exclude_if=lambda is_real: not is_real)
    has_colour_filters: bool = Field(default=False, exclude_if=not_)
    as_built: AsBuilt | None = Field(default=None, exclude_if=lambda state: state is None)
    reason: str | None = Field(default=None, exclude_if=not_)
    program: str | None = Field(default=None, exclude_if=not_)
    sky_angle_deg: float = Field(default=0.0, exclude_if=not_)
    hexapod_mm: float = Field(default=0.0, exclude_if=not_)
    """The position of the hexapod to which ``focus_z_mm`` and ``best_focus_mm`` are relative."""
    bright_stars_per_deg2: float = Field(default=0.0, exclude_if=not_)
    bleeds: Bleeds | None = Field(default=None, exclude_if=not_)
    standard_star: StandardStar | None = Field(default=None, exclude_if=not_)
    detectors: tuple[int, ...]


PositiveFloat = Annotated[float, Field(gt=0, allow_inf_nan=False)]
Fraction = Annotated[float, Field(gt=0, le=1)]


HeaderKey = Annotated[str, Field(pattern=r"^[A-Z0-9_-]{1,8}$")]
HeaderValue = Annotated[str, Field(pattern=r"^[ -&(-~]{0,68}$")] | bool | int | float | None
"""A value that fits on one FITS card. Text is printable ASCII without apostrophes."""

PACKAGED_PLANS = Path(__file__).parents[1] / "nights"


class NightPlan(FiniteFrozenModel):
    """The plan of a simulated night."""

    camera: str = Field(description="Name of the camera, or its file, which may lie beside the plan.")
    day_obs: DayNumber = Field(ge=19900101, le=99991231, description="Observing day, as YYYYMMDD.")
    seed: int = Field(default=1, ge=0, le=MAX_SEED, description="Seed of the random numbers.")
    controller: str = Field(default="O", pattern=r"^[A-Z]$", description="Letter of the controller in file names.")
    cadence_s: float = Field(default=34.0, gt=0, description="Minimum time between the starts of exposures [s].")
    detectors: tuple[int | str, ...] = Field(
        default=(), description="Detectors read out; all science detectors if empty."
    )
    stars_per_detector: int = Field(default=400, ge=0, description="Number of stars on each detector.")
    best_focus_mm: float = Field(
        default=DEFAULT_BEST_FOCUS_MM,
        description="Position of best focus at the start [mm]. Unless the plan sets it or has a sweep, the hexapod of "
        "Rubin's telescope adds some millimetres, which change with the elevation.",
    )
    focus_drift_um: float = Field(default=0.0, description="Drift of best focus over the night [um].")
    seeing_history_arcsec: tuple[PositiveFloat, ...] = Field(
        default=(), description="Seeing over the sky exposures of the night, evenly spaced; the blocks' own if empty."
    )
    transparency_history: tuple[Fraction, ...] = Field(
        default=(), description="Transparency over the sky exposures of the night, evenly spaced, for changing cloud."
    )
    air: Turbulence | None = Field(
        default=None,
        description="Turbulence model for ray-traced stars. By default von_karman for known telescopes and for faults that "
        "blur the image; otherwise stars have a Moffat profile.",
    )
    sky: OrdinarySky | None = Field(
        default=None, description="Variations of an ordinary night, for the science blocks; a steady sky if absent."
    )
    telescope: Literal["ideal", "as_built"] | None = Field(
        default=None,
        description="Rubin's telescope as designed, or with its real aberrations, throughput and dead parts. By default "
        "as_built for LSSTCam under an ordinary sky.",
    )
    with_real_sensors: bool = Field(
        default=False,
        exclude_if=lambda is_real: not is_real,
        description="Add what healthy CCDs have: round particle hits, hot columns, dim edges and a drifting bias.",
    )
    with_colour_filters: bool = Field(
        default=False,
        exclude_if=not_,
        description="Give the sensor the filters RGGB, and give colours to the stars, the sky and the flats. "
        "Only `header_cards` writes BAYERPAT.",
    )
    with_catalogue: bool = Field(default=False, description="Write the stars as a reference catalogue.")
    with_telemetry: bool = Field(default=False, description="Write the telemetry of the Simonyi Survey Telescope.")
    with_guiders: bool = Field(
        default=False, description="Write the guiders' files of science blocks, before the CCDs'."
    )
    first_seq_num: int = Field(default=1, ge=1, le=MAX_SEQ_NUM, description="Sequence number of the first exposure.")
    header_cards: dict[HeaderKey, HeaderValue] = Field(
        default_factory=dict, description="FITS cards that are added to every raw, or that replace the simulated ones."
    )
    one_folder: bool = Field(
        default=False, description="Write all raws into one folder, without lists of the expected sensors."
    )
    blocks: tuple[Block, ...] = Field(min_length=1)

    def exposures(self) -> list[PlannedExposure]:
        """Return the night's exposures in order.

        Raises
        ------
        ConfigurationError
            Raised, naming the field, for an unknown camera, detector or filter, or for too many exposures.
        """
        try:
            camera = load_camera(self.camera)
        except NotFoundError as error:
            raise ConfigurationError("camera", error.message) from error
        telescope = self._build_telescope(camera)
        working_ids = camera.science_ids - (camera.known_dead_ids if telescope else frozenset())
        detectors = _resolve_detectors("detectors", self.detectors, camera) or tuple(sorted(working_ids))
        n_exposures = sum(count_exposures(block) for block in self.blocks)
        self._validate_for_camera(camera, detectors, n_exposures)
        n_sky = sum(
            count_exposures(block) for block in self.blocks if isinstance(block, ScienceBlock | SweepBlock | DonutBlock)
        )
        n_science = sum(block.n for block in self.blocks if isinstance(block, ScienceBlock))
        sky = self.sky and SkySimulator(self.sky, camera, detectors=detectors, day_obs=self.day_obs, seed=self.seed)
        sky_index = 0
        day = datetime.strptime(str(self.day_obs), "%Y%m%d")  # noqa: DTZ007 - TAI has no zone
        begin = sky.start - timedelta(hours=4) if sky else day + timedelta(hours=20)
        planned: list[PlannedExposure] = []
        seed_by_field: dict[tuple[object, ...], int] = {}
        tracked_since: dict[tuple[object, ...], datetime] = {}
        scripts = ObservingScripts()
        for block_index, block in enumerate(self.blocks):
            if isinstance(block, ScienceBlock | SweepBlock | DonutBlock):
                begin = max(begin, sky.start if sky else day + timedelta(hours=24))  # the night begins
            is_traced = camera.name in OPTICS_BY_CAMERA or (
                isinstance(block, ScienceBlock) and block.causes.changes_psf
            )
            block_begin = begin
            for block_values in expand_block(block, block_index, self.seed):
                seq_num = self.first_seq_num + len(planned)
                progress = len(planned) / max(n_exposures - 1, 1)
                missing_detectors: Any = _resolve_detectors("missing", block_values.pop("absent", ()), camera)  # type: ignore[arg-type]  # the value comes from a validated field
                best_focus_mm = self.best_focus_mm + self.focus_drift_um / 1000 * progress
                values: dict[str, Any] = {
                    "exposure_id": make_exposure_id(self.day_obs, seq_num),
                    "obs_id": make_obs_id(camera.code, self.controller, self.day_obs, seq_num),
                    "day_obs": self.day_obs,
                    "seq_num": seq_num,
                    "begin": begin,
                    "group_id": f"{self.day_obs}-{block_index:03d}",
                    "best_focus_mm": best_focus_mm,
                    "focus_z_mm": best_focus_mm,
                    "stars_per_detector": self.stars_per_detector,
                    "air": self.air or (Turbulence.VON_KARMAN if is_traced else None),
                    # A small variation, the same in every run.
                    "e1": 0.01 * math.sin(0.9 * seq_num),
                    "e2": 0.01 * math.cos(0.7 * seq_num),
                    "detectors": tuple(detector for detector in detectors if detector not in missing_detectors),
                    **block_values,
                }
                if "causes" in values:
                    values["causes"] = _resolve_amps(
                        f"blocks.{block_index}.{block.kind}.causes", values["causes"], camera
                    )
                interval_s = max(self.cadence_s, values["exposure_time_s"] + 4) + block.pause_s
                if isinstance(block, ScienceBlock) and block.az_el_deg:
                    since = tracked_since.setdefault((block.field, block.az_el_deg), begin)
                    values |= _track_field(block.az_el_deg, camera, since=since, at=begin)
                    values["scene"] = make_clear_scene(
                        filter_to_band(block.physical_filter), values["elevation_deg"], block.seeing_arcsec
                    )
                if values.get("sees_sky"):
                    # Reuse the stars of a field. Stars have no spectra here, so each filter gets a different set of stars.
                    field_key = values["ra_deg"], values["dec_deg"], values["physical_filter"], values["object_name"]
                    values["field_seed"] = seed_by_field.setdefault(field_key, values["field_seed"])
                    night_fraction, sky_index = sky_index / max(n_sky - 1, 1), sky_index + 1
                    if self.seeing_history_arcsec:
                        values["seeing_arcsec"] = _interpolate(self.seeing_history_arcsec, night_fraction)
                    if self.transparency_history:
                        values["transparency"] = _interpolate(self.transparency_history, night_fraction)
                    if sky and isinstance(block, ScienceBlock):
                        values |= sky.observe(values, interval_s=interval_s, n_remaining=n_science)
                        n_science -= 1
                        interval_s += sky.pause_s
                    else:
                        values["seeing_arcsec"] *= 1 + 0.06 * math.sin(1.7 * seq_num)
                        if isinstance(block, ScienceBlock) and block.target:
                            values["scene"] = _make_scene(block.target, values, camera)
                values["has_real_sensors"] = self.with_real_sensors
                values["has_colour_filters"] = self.with_colour_filters
                if telescope is not None:
                    band = filter_to_band(values["physical_filter"])
                    values["as_built"] = (
                        telescope.observe(
                            band, begin, seeing_arcsec=values["seeing_arcsec"], is_loop_open=block.causes.open_loop
                        )
                        if isinstance(block, ScienceBlock)
                        else telescope.at_rest(band)
                    )
                if camera.name in RUBIN_CAMERAS:
                    values |= scripts.label(block, begin, is_first=begin == block_begin)
                    values["hexapod_mm"] = self._place_hexapod(camera, values.get("elevation_deg"))
                planned.append(PlannedExposure.model_validate(values))
                begin += timedelta(seconds=interval_s)
        return planned

    def _place_hexapod(self, camera: Camera, elevation_deg: float | None) -> float:
        """Return the hexapod's position in focus [mm]; 0 if the plan has absolute positions of its own."""
        has_sweep = any(isinstance(block, SweepBlock) for block in self.blocks)
        if has_sweep or self.best_focus_mm != DEFAULT_BEST_FOCUS_MM:
            return 0.0
        return predict_hexapod_mm(camera.name, elevation_deg)

    def _build_telescope(self, camera: Camera) -> AsBuiltTelescope | None:
        """Return the telescope as built; None for the ideal one."""
        default = "as_built" if camera.name == "LSSTCam" and self.sky else "ideal"
        if (self.telescope or default) == "ideal":
            return None
        if camera.name not in OPTICS_BY_CAMERA:
            raise ConfigurationError("telescope", f"as_built is known only for {' and '.join(OPTICS_BY_CAMERA)}")
        return AsBuiltTelescope(camera.name, day_obs=self.day_obs, seed=self.seed)

    def _validate_for_camera(self, camera: Camera, detectors: tuple[int, ...], n_exposures: int) -> None:
        """Reject a plan that this camera cannot carry out."""
        if camera.raw_format != "fits":
            raise ConfigurationError(
                "camera", f"the simulator writes FITS files, but {camera.name} has {camera.raw_format}"
            )
        if self.first_seq_num + n_exposures - 1 > MAX_SEQ_NUM:
            raise ConfigurationError(
                "blocks",
                f"{n_exposures} exposures from {self.first_seq_num} on: a day's sequence numbers end at {MAX_SEQ_NUM}",
            )
        for name in self.sky.filters if self.sky else ():
            _check_filter("sky.filters", name, camera)
        for block_index, block in enumerate(self.blocks):
            field = f"blocks.{block_index}.{block.kind}"
            _check_filter(f"{field}.physical_filter", getattr(block, "physical_filter", None), camera)
            if not isinstance(block, ScienceBlock):
                continue
            for index, missing_detectors in block.missing.items():
                if not 0 <= index < block.n:
                    raise ConfigurationError(
                        f"{field}.missing", f"{index} is not an index in a block of {block.n} exposures, counted from 0"
                    )
                if set(detectors) <= set(_resolve_detectors(f"{field}.missing.{index}", missing_detectors, camera)):
                    raise ConfigurationError(f"{field}.missing.{index}", "leaves no detector to read out")


def _track_field(az_el_deg: tuple[float, float], camera: Camera, *, since: datetime, at: datetime) -> dict[str, float]:
    """Return the pointing of a telescope that has followed the sky since it was at an azimuth and elevation."""
    ra_deg, dec_deg = to_equatorial(*az_el_deg, since, camera)
    azimuth_deg, elevation_deg = to_horizontal(ra_deg, dec_deg, at, camera)
    return {"ra_deg": ra_deg, "dec_deg": dec_deg, "azimuth_deg": azimuth_deg, "elevation_deg": elevation_deg}


def _make_scene(target: TargetKind, values: dict[str, Any], camera: Camera) -> Scene:
    x_min, x_max, *_ = extent_mm(camera)
    airmass = airmass_at(values["elevation_deg"])
    return make_steady_scene(
        target, airmass=airmass, seeing_arcsec=values["seeing_arcsec"], field_size_mm=x_max - x_min
    )


def _check_filter(field: str, name: str | None, camera: Camera) -> None:
    """Reject a filter that the camera does not have."""
    # Skip names of the form FILTER~GRATING (two wheels), because a camera lists only the first wheel's usual filters.
    if name is not None and camera.filters and "~" not in name and name not in camera.filters:
        raise ConfigurationError(field, f"{camera.name} has no {name}: it has {', '.join(camera.filters)}")


def choose_default_filter(camera: Camera) -> str:
    """Return the default filter: the camera's first filter of band r, or else its first filter."""
    return next((name for name in camera.filters if filter_to_band(name) == "r"), next(iter(camera.filters), "r_57"))


def _resolve_amps(field: str, causes: InjectedCauses, camera: Camera) -> InjectedCauses:
    """Return the faults with the id of each detector in place of its name."""
    changes = {
        fault: {
            detector: amps
            for name, amps in getattr(causes, fault).items()
            for detector in _resolve_detectors(f"{field}.{fault}", [name], camera)
        }
        for fault in ("dead_amps", "noisy_amps", "jumping_amps")
        if getattr(causes, fault)
    }
    return causes.model_copy(update=changes) if changes else causes


def _resolve_detectors(field: str, names: Iterable[int | str], camera: Camera) -> tuple[int, ...]:
    """Return the ids of the detectors that a plan names. Naming one twice is an error."""
    with attribute_to_field(field, ConfigurationError):
        detector_ids = [detector.id for name in names for detector in find_detectors(name, camera)]
    duplicates = [detector_id for index, detector_id in enumerate(detector_ids) if detector_id in detector_ids[:index]]
    if duplicates:
        raise ConfigurationError(field, f"detector {duplicates[0]} is listed twice")
    return tuple(detector_ids)


def _interpolate(history: tuple[float, ...], night_fraction: float) -> float:
    """Return the value of a history at a fraction of the night, by linear interpolation."""
    position = night_fraction * (len(history) - 1)
    before = min(int(position), len(history) - 1)
    after = min(before + 1, len(history) - 1)
    return history[before] + (history[after] - history[before]) * (position - before)


def load_plan(path: Path) -> NightPlan:
    """Read a plan from a YAML file, or the packaged plan of that name.

    The plan's camera file is looked for in the working directory, and then beside the plan.

    Raises
    ------
    ConfigurationError
        Raised, naming the field, for a plan that is not valid.
    """
    if not path.is_file() and len(path.parts) == 1 and (PACKAGED_PLANS / f"{path}.yaml").is_file():
        path = PACKAGED_PLANS / f"{path}.yaml"
    document = read_yaml(path, model=NightPlan, field="plan")
    camera = document.get("camera") if isinstance(document, dict) else None
    if isinstance(camera, str) and not os.path.isfile(camera) and os.path.isfile(path.parent / camera):  # noqa: PTH113 - never raises
        document = document | {"camera": str(path.parent / camera)}
    try:
        return NightPlan.model_validate(document) if isinstance(document, dict) else make_plan(document)
    except ValidationError as error:
        field, reason = describe_file_error(error, path, NightPlan)
        raise ConfigurationError(field or "plan", f"{path}: {reason}") from error


def make_plan(document: Any) -> NightPlan:
    """Return a plan from a mapping of its fields.

    Raises
    ------
    ConfigurationError
        Raised, naming the field, for an invalid value.
    """
    if not isinstance(document, dict):
        raise ConfigurationError("plan", "is not a mapping: camera, day_obs, blocks, ...")
    try:
        return NightPlan.model_validate(document)
    except ValidationError as error:
        field, reason = locate_first_error(error, NightPlan, with_value=True)
        raise ConfigurationError(field or "plan", reason) from error
