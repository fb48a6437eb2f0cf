"""The true observing conditions of one simulated exposure that vary on a normal night and are not faults."""

from enum import StrEnum

from pydantic import Field

from rapid.definitions.exposure.sky_position import airmass_at
from rapid.documents import FiniteFrozenModel
from replay.simulated.sky_model import BANDS, seeing_factor


class TargetKind(StrEnum):
    """A kind of extended target."""

    NEBULA = "nebula"
    GLOBULAR_CLUSTER = "globular_cluster"
    GALAXY = "galaxy"


class Target(FiniteFrozenModel):
    """An extended target. Its structure follows from the exposure's ``field_seed``."""

    kind: TargetKind
    x_mm: float = Field(description="Centre in the focal plane, without the pointing error.")
    y_mm: float
    radius_mm: float = Field(gt=0, description="Radius that contains most of the light.")
    peak_e_s: float = Field(gt=0, description="Central surface brightness at a throughput of 1 [electron/px/s].")


class Scene(FiniteFrozenModel):
    """The observing conditions of an exposure, and what it shows besides stars."""

    airmass: float = Field(ge=1)
    zenith_seeing_arcsec: float = Field(gt=0, description="Seeing at the zenith and 500 nm, as a monitor reports it.")
    moon_sky_ratio: float = Field(ge=1, description="Sky background as a multiple of that without the moon.")
    band_offset_mag: float = Field(description="Nominal zero point of the band minus that of r.")
    extinction_mag_per_airmass: float = Field(ge=0)
    throughput: float = Field(gt=0, description="Throughput of the telescope as a fraction of the nominal one.")
    pointing_error_arcsec: tuple[float, float] = Field(description="Shift of the stars along the focal plane's axes.")
    galaxies_per_detector: int = Field(ge=0)
    target: Target | None = None
    bright_stars_per_detector: int = Field(default=0, ge=0, exclude_if=lambda n: not n)

    @property
    def flux_factor(self) -> float:
        """Flux of a source relative to its nominal flux in r at the zenith."""
        offset_mag = self.band_offset_mag - self.extinction_mag_per_airmass * (self.airmass - 1.0)
        return float(self.throughput * 10 ** (0.4 * offset_mag))


def make_steady_scene(kind: TargetKind, *, airmass: float, seeing_arcsec: float, field_size_mm: float) -> Scene:
    """Return a steady sky with a target near the optical axis, some galaxies and some bright stars."""
    return Scene(
        airmass=airmass,
        zenith_seeing_arcsec=seeing_arcsec,
        moon_sky_ratio=1.0,
        band_offset_mag=0.0,
        extinction_mag_per_airmass=0.0,
        throughput=1.0,
        pointing_error_arcsec=(0.0, 0.0),
        galaxies_per_detector=30,
        bright_stars_per_detector=14,
        target=Target(kind=kind, x_mm=0.0, y_mm=0.0, radius_mm=0.08 * field_size_mm, peak_e_s=60.0),
    )


def make_clear_scene(band_name: str | None, elevation_deg: float, seeing_arcsec: float) -> Scene:
    """Return a sky with only stars, which have the zero point and the extinction of their band."""
    band = BANDS.get(band_name or "", BANDS["r"])
    airmass = airmass_at(elevation_deg)
    return Scene(
        airmass=airmass,
        zenith_seeing_arcsec=seeing_arcsec / seeing_factor(band, airmass),
        moon_sky_ratio=1.0,
        band_offset_mag=band.offset_mag,
        extinction_mag_per_airmass=band.extinction_mag_per_airmass,
        throughput=1.0,
        pointing_error_arcsec=(0.0, 0.0),
        galaxies_per_detector=0,
    )
