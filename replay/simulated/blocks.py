"""The blocks of a night's plan, and the exposures into which each expands."""

from collections.abc import Iterator
from typing import Annotated, Literal

from pydantic import Field

from rapid.definitions.exposure.models import ImageType
from rapid.documents import FiniteFrozenModel
from replay.simulated.bleeds import Bleeds
from replay.simulated.causes import NO_CAUSES, InjectedCauses
from replay.simulated.scene import TargetKind
from replay.simulated.standard_star import StandardStar

CardText = Annotated[str, Field(pattern=r"^[ -&(-~]{0,60}$")]


class _Block(FiniteFrozenModel):
    reason: CardText | None = Field(default=None, description="REASON of the headers; by default the image type.")
    program: CardText | None = Field(default=None, description="PROGRAM of the headers.")
    pause_s: float = Field(default=0.0, ge=0, le=43_200, description="Further time after each exposure [s].")


class _CalibrationBlock(_Block):
    causes: InjectedCauses = Field(default=NO_CAUSES, description="Faults of the block's exposures.")


class BiasBlock(_CalibrationBlock):
    """Bias exposures."""

    kind: Literal["bias"]
    n: int = Field(gt=0, description="Number of exposures.")


class DarkBlock(_CalibrationBlock):
    """Dark exposures."""

    kind: Literal["dark"]
    n: int = Field(gt=0, description="Number of exposures.")
    exposure_time_s: float = Field(gt=0, description="Exposure time [s].")


class FlatBlock(_CalibrationBlock):
    """Flat exposures of one filter."""

    kind: Literal["flat"]
    n: int = Field(gt=0, description="Number of exposures.")
    physical_filter: str = Field(description="Filter, as the camera names it.")
    level_e: float = Field(default=20_000, gt=0, description="Light at the optical axis [electron/px].")
    exposure_time_s: float = Field(default=5.0, gt=0, description="Exposure time [s].")


class ScienceBlock(_Block):
    """Science exposures of one field and filter."""

    kind: Literal["science"]
    n: int = Field(gt=0, description="Number of exposures.")
    physical_filter: str = Field(description="Filter, as the camera names it.")
    exposure_time_s: float = Field(default=30.0, gt=0, description="Exposure time [s].")
    seeing_arcsec: float = Field(default=0.8, gt=0, description="FWHM of the seeing [arcsec].")
    sky_e_s: float = Field(default=30.0, ge=0, description="Sky [electron/px/s].")
    transparency: float = Field(
        default=1.0, gt=0, le=1, description="Fraction of the starlight that passes the clouds."
    )
    zernikes_um: tuple[float, ...] = Field(
        default=(),
        max_length=3,
        description="Coma x, coma y, astigmatism [um], as the corner wavefront sensors see them.",
    )
    field: str = Field(default="DEEP_F12", description="Name of the field.")
    ra_deg: float = Field(default=60.0, description="Right ascension of the field [deg].")
    dec_deg: float = Field(default=-30.0, description="Declination of the field [deg].")
    az_el_deg: tuple[float, Annotated[float, Field(ge=10, le=90)]] | None = Field(
        default=None,
        description="Azimuth and elevation at the field's first exposure [deg], in place of ra_deg and dec_deg. Time, "
        "site, pointing and extinction then agree.",
    )
    sky_angle_deg: float = Field(default=0.0, ge=-360, le=360, description="Position angle of the camera (ROTPA).")
    bright_stars_per_deg2: float = Field(
        default=0.0, ge=0, le=1e5, description="Density of stars brighter than 16 mag. The sky's mean is 2150."
    )
    bleeds: Bleeds | None = Field(default=None, description="Let saturated stars bleed; `{}` gives the defaults.")
    standard_star: StandardStar | None = Field(
        default=None,
        description="A bright target, as LATISS observes it. A filter named FILTER~GRATING disperses the field.",
    )
    image_type: Literal["science", "acq", "engtest"] = Field(default="science", description="Type in the headers.")
    target: TargetKind | None = Field(
        default=None, description="An extended target at the centre, among bright stars; not under an ordinary sky."
    )
    missing: dict[int, tuple[int | str, ...]] = Field(
        default_factory=dict,
        description="Detectors that are not read out, by the exposure's index in the block, from 0.",
    )
    causes: InjectedCauses = Field(default=NO_CAUSES, description="Faults of the block's exposures.")


class SweepBlock(_Block):
    """A focus sweep."""

    kind: Literal["focus_sweep"]
    positions_mm: tuple[float, ...] = Field(min_length=3, description="Focus positions, absolute [mm].")
    physical_filter: str = Field(description="Filter, as the camera names it.")
    exposure_time_s: float = Field(default=15.0, gt=0, description="Exposure time [s].")
    seeing_arcsec: float = Field(default=0.8, gt=0, description="FWHM of the seeing [arcsec].")
    sky_e_s: float = Field(default=30.0, ge=0, description="Sky [electron/px/s].")


class DonutBlock(_Block):
    """An intra- and an extra-focal image."""

    kind: Literal["donut_pair"]
    standard_star: StandardStar | None = Field(
        default=None,
        description="A bright target, as LATISS observes it. A filter named FILTER~GRATING disperses the field.",
    )
    defocus_mm: float = Field(default=1.5, gt=0, description="Defocus on either side [mm].")
    physical_filter: str = Field(description="Filter, as the camera names it.")
    exposure_time_s: float = Field(default=15.0, gt=0, description="Exposure time [s].")
    seeing_arcsec: float = Field(default=0.8, gt=0, description="FWHM of the seeing [arcsec].")
    sky_e_s: float = Field(default=30.0, ge=0, description="Sky [electron/px/s].")
    zernikes_um: tuple[float, ...] = Field(
        default=(0.1, -0.05, 0.15), max_length=3, description="Coma x, coma y, astigmatism [um]."
    )


Block = Annotated[
    BiasBlock | DarkBlock | FlatBlock | ScienceBlock | SweepBlock | DonutBlock, Field(discriminator="kind")
]


def count_exposures(block: Block) -> int:
    """Return the number of exposures in a block."""
    if isinstance(block, SweepBlock):
        return len(block.positions_mm)
    return 2 if isinstance(block, DonutBlock) else block.n


def expand_block(block: Block, block_index: int, seed: int) -> Iterator[dict[str, object]]:
    """Yield the field values of each exposure of a block."""
    n = count_exposures(block)
    for index in range(n):
        values: dict[str, object] = {"group_index": index + 1, "group_size": n, "physical_filter": None}
        time_s = 0.0 if isinstance(block, BiasBlock) else block.exposure_time_s
        values |= {"exposure_time_s": time_s, "dark_time_s": time_s, "reason": block.reason, "program": block.program}
        if isinstance(block, BiasBlock | DarkBlock | FlatBlock):
            values |= {"image_type": ImageType(block.kind), "header_type": block.kind.upper(), "causes": block.causes}
        if isinstance(block, FlatBlock):
            values |= {"physical_filter": block.physical_filter, "level_e": block.level_e}
        elif isinstance(block, ScienceBlock | SweepBlock | DonutBlock):
            values |= {
                "physical_filter": block.physical_filter,
                "sees_sky": True,
                "seeing_arcsec": block.seeing_arcsec,
                "level_e": block.sky_e_s * block.exposure_time_s,
                "elevation_deg": 62.0 + 2.0 * block_index + 0.4 * index,
                "azimuth_deg": 110.0 + 3.0 * block_index,
                "ra_deg": 60.0,
                "dec_deg": -30.0,
                "field_seed": seed * 1000 + block_index,
                "object_name": f"FIELD_{block_index:02d}",
            }
            values |= _make_sky_values(block, index)
        yield values


def _make_sky_values(block: ScienceBlock | SweepBlock | DonutBlock, index: int) -> dict[str, object]:
    if isinstance(block, ScienceBlock):
        return {
            "image_type": ImageType(block.image_type),
            "header_type": "OBJECT" if block.image_type == "science" else block.image_type.upper(),
            "sky_angle_deg": block.sky_angle_deg,
            "bright_stars_per_deg2": block.bright_stars_per_deg2,
            "standard_star": block.standard_star,
            "bleeds": block.bleeds,
            "transparency": block.transparency,
            "zernikes_um": block.zernikes_um,
            "causes": block.causes,
            "object_name": block.field,
            "ra_deg": block.ra_deg,
            "dec_deg": block.dec_deg,
            "absent": block.missing.get(index, ()),
            # Each science exposure is a group of its own.
            "group_id": f"{block.field}-{index:03d}",
            "group_index": 1,
            "group_size": 1,
        }
    if isinstance(block, SweepBlock):
        return {"image_type": ImageType.FOCUS, "header_type": "FOCUS", "focus_z_mm": block.positions_mm[index]}
    sign = -1.0 if index == 0 else 1.0
    return {
        "image_type": ImageType.CWFS,
        "header_type": "CWFS",
        "standard_star": block.standard_star,
        "defocus_mm": sign * block.defocus_mm,
        "focus_z_mm": sign * block.defocus_mm,
        "zernikes_um": block.zernikes_um,
    }
