"""Simulate the normal variations of seeing, sky background and pointing during a night without faults.

`OrdinarySky` is the ``sky`` of a plan. `SkySimulator` gives each science exposure its field, filter, seeing and sky
background; `replay.simulated.render` draws them.
"""

import math
from dataclasses import dataclass
from datetime import datetime, timedelta
from functools import partial
from typing import Any

import numpy as np
from pydantic import Field

from payloads.focal_plane.sky_angles import moon_metrics
from payloads.night.sun import find_night_limits
from rapid.definitions.camera.geometry import corners_mm
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.header_words import filter_to_band
from rapid.definitions.exposure.sky_position import airmass_at
from rapid.documents import FiniteFrozenModel
from rapid.errors import ConfigurationError
from replay.simulated import sky_model
from replay.simulated.scene import Scene, Target, TargetKind
from replay.simulated.survey_fields import SurveyFields
from replay.simulated.truth import make_rng

ASTRONOMICAL_TWILIGHT_DEG = -18.0
MIN_MOON_SEPARATION_DEG = 30.0
MAX_FIELD_ATTEMPTS = 2000
AIRGLOW_CORRELATION_S = 1800.0
TRANSPARENCY_CORRELATION_S = 300.0
STAR_DENSITY_SCATTER = 0.35
"""Standard deviation of the logarithm of the number of stars, from field to field."""
TRACKING_FRACTION = 0.05
"""Scatter of the pointing between exposures of one field, as a fraction of the error after a slew."""
MAX_TARGET_RADIUS_ARCSEC = 900.0


class OrdinarySky(FiniteFrozenModel):
    """The variations of an ordinary night. The moon is the real one of the plan's ``day_obs``."""

    seeing_scatter: float = Field(default=0.17, ge=0, le=1, description="Standard deviation of ln(seeing).")
    seeing_correlation_s: float = Field(default=180.0, gt=0, description="Correlation time of the seeing.")
    airglow_scatter: float = Field(default=0.1, ge=0, le=1, description="Standard deviation of ln(moonless sky).")
    transparency_scatter: float = Field(
        default=0.01, ge=0, le=0.2, description="Standard deviation of ln(flux of stars) under a clear sky."
    )
    throughput: float = Field(default=0.9, gt=0, le=2, description="Throughput as a fraction of the nominal one.")
    pointing_error_arcsec: float = Field(
        default=5.0, ge=0, description="Standard deviation of the pointing after a slew, on each axis."
    )
    exposures_per_field: int = Field(default=5, gt=0, description="Number of exposures between slews.")
    is_survey: bool = Field(default=False, description="Whether each slew goes to a new neighbouring field.")
    min_altitude_deg: float = Field(default=35.0, ge=15, le=80, description="Minimum altitude of a field.")
    filters: tuple[str, ...] = Field(default=(), description="Filters to use in turn; the block's own if empty.")
    exposures_per_filter: int = Field(default=20, gt=0, description="Number of exposures between filter changes.")
    filter_change_s: float = Field(default=0.0, ge=0, description="Time that a filter change adds.")
    galaxies_per_star: float = Field(default=0.5, ge=0, le=20, description="Number of faint galaxies per star.")
    target_fraction: float = Field(default=0.1, ge=0, le=1, description="Fraction of fields with an extended target.")
    targets: tuple[TargetKind, ...] = Field(default=tuple(TargetKind), min_length=1, description="Kinds of target.")
    hours_after_dusk: float = Field(default=0.0, ge=0, le=24, description="Start, after astronomical twilight ends.")


class LogNormalWander:
    """A factor around 1 whose logarithm is a stationary AR(1) process, sampled at any increasing times."""

    def __init__(self, rng: np.random.Generator, *, scatter: float, correlation_s: float) -> None:
        self._rng, self._scatter, self._correlation_s = rng, scatter, correlation_s
        self._time: datetime | None = None
        self._logarithm = 0.0

    def sample(self, time: datetime) -> float:
        """Advance to a time and return the factor."""
        elapsed_s = math.inf if self._time is None else (time - self._time).total_seconds()
        correlation = math.exp(-elapsed_s / self._correlation_s)
        innovation = self._scatter * math.sqrt(1.0 - correlation**2) * self._rng.standard_normal()
        self._time, self._logarithm = time, correlation * self._logarithm + innovation
        return math.exp(self._logarithm)


@dataclass(frozen=True)
class SkyField:
    """A field that the telescope has slewed to."""

    name: str
    seed: int
    ra_deg: float
    dec_deg: float
    star_density: float
    pointing_error_arcsec: tuple[float, float]
    target: Target | None


class SkySimulator:
    """Draws the conditions of a night's successive science exposures.

    Parameters
    ----------
    detectors
        The detectors that are read out. Extended targets are centred on them.

    Raises
    ------
    ConfigurationError
        Raised if the camera's site has no astronomical night on that day.
    """

    def __init__(
        self, sky: OrdinarySky, camera: Camera, *, detectors: tuple[int, ...], day_obs: int, seed: int
    ) -> None:
        self._sky, self._camera, self._detectors, self._seed = sky, camera, detectors, (seed, day_obs)
        site = {"latitude_deg": camera.latitude_deg, "longitude_deg": camera.longitude_deg}
        night = find_night_limits(day_obs, altitude_deg=ASTRONOMICAL_TWILIGHT_DEG, **site)
        if night is None:
            raise ConfigurationError("sky", f"the site of {camera.name} has no astronomical night on {day_obs}")
        dusk, self._dawn = (time.replace(tzinfo=None) for time in night)
        self.start = dusk + timedelta(hours=sky.hours_after_dusk, minutes=1)
        """Earliest start of a science exposure. The minute covers the difference between TAI and UTC."""

        # Each quantity has a separate random stream, so that changing one setting does not change the other quantities.
        self._seeing = self._make_random_process(1, sky.seeing_scatter, sky.seeing_correlation_s)
        self._airglow = self._make_random_process(2, sky.airglow_scatter, AIRGLOW_CORRELATION_S)
        self._transparency = self._make_random_process(3, sky.transparency_scatter, TRANSPARENCY_CORRELATION_S)
        self._tracking_rng = make_rng(*self._seed, 4)
        self._n_exposures = 0
        self._field: SkyField | None = None
        self._survey = SurveyFields(camera) if sky.is_survey else None

    @property
    def pause_s(self) -> float:
        """The time that a filter change adds after the latest exposure."""
        is_change = len(self._sky.filters) > 1 and self._n_exposures % self._sky.exposures_per_filter == 0
        return self._sky.filter_change_s if is_change else 0.0

    def _make_random_process(self, stream: int, scatter: float, correlation_s: float) -> LogNormalWander:
        return LogNormalWander(make_rng(*self._seed, stream), scatter=scatter, correlation_s=correlation_s)

    def observe(self, nominal: dict[str, Any], *, interval_s: float, n_remaining: int) -> dict[str, Any]:
        """Return the values of the next `~replay.simulated.plan.PlannedExposure` that depend on the sky, by attribute name.

        Parameters
        ----------
        nominal
            The planned values. Their seeing is the median at the zenith and 500 nm, and their sky is the dark sky in r.
        interval_s
            Time from the start of this exposure to that of the next.
        n_remaining
            Number of science exposures still to take, including this one.

        Raises
        ------
        ConfigurationError
            Raised if the exposure would be taken after dawn, or if no field stays high enough.
        """
        sky, time, index = self._sky, nominal["begin"], self._n_exposures
        self._n_exposures += 1
        if time > self._dawn:
            raise ConfigurationError(
                "sky", f"dawn begins after {index} science exposures; take fewer, or reduce hours_after_dusk"
            )
        dark_sky_e_s = nominal["level_e"] / nominal["exposure_time_s"]
        if self._field is None or index % sky.exposures_per_field == 0:
            time_on_field = timedelta(seconds=interval_s * min(sky.exposures_per_field, n_remaining))
            self._field = self._slew(index // sky.exposures_per_field, time, time + time_on_field, dark_sky_e_s)
        field = self._field
        filters = sky.filters or (nominal["physical_filter"],)
        physical_filter = filters[index // sky.exposures_per_filter % len(filters)]
        band = sky_model.BANDS.get(filter_to_band(physical_filter) or "r", sky_model.BANDS["r"])
        azimuth_deg, altitude_deg = sky_model.to_horizontal(field.ra_deg, field.dec_deg, time, self._camera)
        airglow = sky_model.airglow_factor(band, altitude_deg) * self._airglow.sample(time)
        moonlight = self._moonlight(field, band, time, altitude_deg)
        n_stars = round(nominal["stars_per_detector"] * field.star_density)
        tracking_error = self._tracking_rng.normal(0.0, TRACKING_FRACTION * sky.pointing_error_arcsec, 2)
        scene = Scene(
            airmass=airmass_at(altitude_deg),
            zenith_seeing_arcsec=nominal["seeing_arcsec"] * self._seeing.sample(time),
            moon_sky_ratio=1.0 + moonlight / airglow,
            band_offset_mag=band.offset_mag,
            extinction_mag_per_airmass=band.extinction_mag_per_airmass,
            throughput=sky.throughput * self._transparency.sample(time),
            pointing_error_arcsec=tuple(field.pointing_error_arcsec + tracking_error),
            galaxies_per_detector=round(nominal["stars_per_detector"] * sky.galaxies_per_star),
            target=field.target,
        )
        return {
            "scene": scene,
            "object_name": field.name,
            "field_seed": field.seed,
            "ra_deg": field.ra_deg,
            "dec_deg": field.dec_deg,
            "azimuth_deg": azimuth_deg,
            "elevation_deg": altitude_deg,
            "physical_filter": physical_filter,
            "stars_per_detector": n_stars,
            "seeing_arcsec": scene.zenith_seeing_arcsec * sky_model.seeing_factor(band, scene.airmass),
            "level_e": nominal["level_e"] * band.dark_sky * (airglow + moonlight) * sky.throughput,
        }

    def _compute_moon_metrics(self, ra_deg: float, dec_deg: float, time: datetime) -> dict[str, Any]:
        return moon_metrics({"begin": time, "ra_deg": ra_deg, "dec_deg": dec_deg}, self._camera)

    def _moonlight(self, field: SkyField, band: sky_model.Band, time: datetime, altitude_deg: float) -> float:
        moon = self._compute_moon_metrics(field.ra_deg, field.dec_deg, time)
        return sky_model.moonlight(
            band,
            altitude_deg=altitude_deg,
            moon_altitude_deg=moon.get("moon_altitude_deg", 0.0),  # a camera without a site has no moon
            separation_deg=moon["moon_separation_deg"],
            illuminated_fraction=moon["moon_illuminated_fraction"],
        )

    def _slew(self, field_number: int, start: datetime, end: datetime, dark_sky_e_s: float) -> SkyField:
        """Return a new field that is observable from one time to another."""
        field_number, ra_deg, dec_deg = self._choose_field(field_number, start, end)
        rng = make_rng(*self._seed, 6, field_number)
        error_x, error_y = rng.normal(0.0, self._sky.pointing_error_arcsec, 2)
        return SkyField(
            name=f"FIELD_{field_number:03d}",
            seed=int(rng.integers(1 << 40)),
            ra_deg=ra_deg,
            dec_deg=dec_deg,
            star_density=float(rng.lognormal(0.0, STAR_DENSITY_SCATTER)),
            pointing_error_arcsec=(error_x, error_y),
            target=self._make_target(rng, dark_sky_e_s) if rng.random() < self._sky.target_fraction else None,
        )

    def _is_observable(self, ra_deg: float, dec_deg: float, *, start: datetime, end: datetime) -> bool:
        """Return whether a position stays above the minimum altitude and away from the moon."""
        times = (start + (end - start) * fraction for fraction in (0.0, 0.25, 0.5, 0.75, 1.0))
        altitudes_deg = (sky_model.to_horizontal(ra_deg, dec_deg, time, self._camera)[1] for time in times)
        return (
            all(altitude_deg >= self._sky.min_altitude_deg for altitude_deg in altitudes_deg)
            and self._compute_moon_metrics(ra_deg, dec_deg, start)["moon_separation_deg"] >= MIN_MOON_SEPARATION_DEG
        )

    def _choose_field(self, n_slews: int, start: datetime, end: datetime) -> tuple[int, float, float]:
        """Return the number and the position of an observable field: the next one of the survey, or a random one."""
        min_altitude_deg, camera = self._sky.min_altitude_deg, self._camera
        is_observable = partial(self._is_observable, start=start, end=end)
        if self._survey is not None:
            if field := self._survey.choose(sky_model.to_equatorial(0.0, 90.0, start, camera), is_observable):
                return field
        else:
            rng = make_rng(*self._seed, 5, n_slews)
            for _ in range(MAX_FIELD_ATTEMPTS):
                altitude_deg = math.degrees(math.asin(rng.uniform(math.sin(math.radians(min_altitude_deg)), 1.0)))
                ra_deg, dec_deg = sky_model.to_equatorial(rng.uniform(0.0, 360.0), altitude_deg, start, camera)
                if is_observable(ra_deg, dec_deg):
                    return n_slews, ra_deg, dec_deg
        raise ConfigurationError(
            "sky.exposures_per_field",
            f"no field stays above {min_altitude_deg:g} degrees for {(end - start) / timedelta(hours=1):.1f} hours; "
            "take fewer exposures per field, or lower min_altitude_deg",
        )

    def _make_target(self, rng: np.random.Generator, dark_sky_e_s: float) -> Target:
        """Return an extended target, centred on the central detector, that covers a large part of the field."""
        detectors = [self._camera.by_id[number] for number in self._detectors]
        corners = np.concatenate([corners_mm(detector) for detector in detectors])
        centre_mm = corners.mean(axis=0)
        central = min(detectors, key=lambda detector: math.dist((detector.x_mm, detector.y_mm), centre_mm))
        radius_mm = rng.uniform(0.15, 0.35) * np.ptp(corners, axis=0).min()
        return Target(
            kind=self._sky.targets[rng.integers(len(self._sky.targets))],
            x_mm=central.x_mm,
            y_mm=central.y_mm,
            radius_mm=min(radius_mm, MAX_TARGET_RADIUS_ARCSEC / self._camera.plate_scale_arcsec_per_mm),
            peak_e_s=max(dark_sky_e_s, 1.0) * math.exp(rng.uniform(math.log(3.0), math.log(30.0))),
        )
