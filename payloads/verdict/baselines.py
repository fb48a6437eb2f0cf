"""The baselines: the usual value and the scatter of a quantity, for each camera, filter and readout mode.

Baselines come from measurements only, never from verdicts, so that one wrong verdict cannot change the next.

A fault must not become the usual value. Faults only ever widen stars and dim them, so the usual FWHM and the clear sky are
the best levels that several exposures agree on, however many worse ones follow. The other baselines have a maximum.
"""

import math
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from enum import Enum
from typing import NamedTuple

import numpy as np
from pydantic import Field

from payloads.verdict.estimators import (
    BAD_FWHM_RATIO,
    MIN_BASELINE_EXPOSURES,
    Array,
    Baseline,
    find_best_lasting,
    find_clear_level,
    find_median,
    find_sharp_level,
    list_measured,
    measure_scatter,
    select_measured,
)
from payloads.verdict.features.groups.photometry import CATALOGUE_SYSTEM
from payloads.verdict.features.groups.record import StoredRecord
from payloads.verdict.features.groups.setup import Units
from payloads.verdict.features.models import Features
from payloads.verdict.features.units import find_factors
from payloads.verdict.table import ExposureTable, Mask

N_RECENT_NIGHTS = 10
"""Number of other nights from which a usual value is learned."""
MIN_SEEING_RANGE = 0.1
"""Minimum range of the log FWHM above its best lasting value within which exposures count towards the usual one."""


class QuantitySpec(NamedTuple):
    """How to read a quantity from the table, and what to assume before it has been measured.

    Attributes
    ----------
    prior, prior_scatter
        The value for a telescope without any history, and its uncertainty. None if nothing can be assumed.
    min_scatter
        The scatter under perfectly steady conditions.
    maximum
        The highest value that can be normal. A fault that lasts all night does not raise the baseline above it.
    is_log_fwhm
        Whether it is the logarithm of an angle that any blur raises.
    filter_scatter
        The uncertainty of a baseline that was learned in other filters; None for ``prior_scatter``.
    """

    read: Callable[[ExposureTable], Array]
    prior: float | None
    prior_scatter: float
    min_scatter: float
    maximum: float = math.inf
    is_log_fwhm: bool = False
    filter_scatter: float | None = None


def _make_fwhm_spec(read: Callable[[ExposureTable], Array]) -> QuantitySpec:
    return QuantitySpec(lambda table: np.log(read(table)), None, 0.11, 0.015, is_log_fwhm=True)


def _read_log_sky_excess(table: ExposureTable) -> Array:
    excess = table.level_without_stars_e / table.dark_level_e / np.fmax(table.moon_ratio, 1.0)
    return np.log(np.where(excess > 0, excess, math.nan))


class BaselineQuantity(Enum):
    """The features that have a baseline. The members' names are stored in the baselines, and must not change.

    ``REMAINDER`` is the FWHM without its diagnosed contributions. ``MOTION``, ``TILT`` and ``ABERRATIONS`` are fractions
    of the PSF's area. ``SKY_EXCESS`` is the sky background relative to the prediction for a dark sky and the moon. The
    members from ``SATURATED`` on are fractions of the effective exposure time that are lost to regions of that
    `RegionKind`, or to faded stars.
    """

    LOG_FWHM = _make_fwhm_spec(lambda table: table.fwhm)
    LOG_ZENITH_FWHM = _make_fwhm_spec(lambda table: table.fwhm * table.zenith_factor)
    LOG_REMAINDER = _make_fwhm_spec(lambda table: table.remainder)
    LOG_ZENITH_REMAINDER = _make_fwhm_spec(lambda table: table.remainder * table.zenith_factor)
    ELLIPTICITY = QuantitySpec(lambda table: table.ellipticity, 0.1, 0.07, 0.01, 0.3)
    KURTOSIS = QuantitySpec(lambda table: table.kurtosis, None, 0.05, 0.008, filter_scatter=0.02)
    HALO = QuantitySpec(lambda table: table.halo, 0.03, 0.03, 0.01)
    MOTION = QuantitySpec(lambda table: table.motion_fraction, 0.05, 0.065, 0.02, 0.25)
    TILT = QuantitySpec(lambda table: table.tilt_fraction, 0.0, 0.05, 0.02, 0.1)
    ABERRATIONS = QuantitySpec(lambda table: table.aberrations_fraction, 0.0, 0.05, 0.02, 0.2)
    LOG_SKY_EXCESS = QuantitySpec(_read_log_sky_excess, 0.2, 0.25, 0.1, 1.0)
    SATURATED = QuantitySpec(lambda table: table.saturated_loss, 0.0, 0.04, 0.01, 0.1)
    EMPTY = QuantitySpec(lambda table: table.empty_loss, 0.0, 0.04, 0.01, 0.15)
    SHADOW = QuantitySpec(lambda table: table.shadow_loss, 0.0, 0.04, 0.015, 0.1)
    GLOW = QuantitySpec(lambda table: table.glow_loss, 0.0, 0.02, 0.01, 0.0)
    BLURRED = QuantitySpec(lambda table: table.blurred_loss, 0.02, 0.055, 0.015, 0.35)
    DIMMED = QuantitySpec(lambda table: table.dimmed_loss, 0.0, 0.055, 0.015, 0.1)
    FADED = QuantitySpec(lambda table: table.faded_loss, 0.0, 0.055, 0.015, 0.15)
    STARLESS = QuantitySpec(lambda table: table.starless_loss, 0.0, 0.055, 0.015, 0.15)


class NightBaselines(StoredRecord):
    """The baselines of one night for one filter and readout mode, as stored for later nights.

    ``configuration`` is the pair of filter and readout mode. ``clear_dimming`` is the offset of the night's clearest
    exposures from the predicted zero point [mag]. ``ignored`` are the night's exposures that were left out.
    ``dark_sky_e_s`` is the level for its ``band`` to which the sky's excess refers, and ``clock_epoch`` is that of its last
    exposure. ``is_imported`` marks baselines that a user has copied from imported measurements.
    """

    day_obs: int
    configuration: tuple[str, str]
    quantities: dict[str, Baseline] = Field(default_factory=dict)
    clear_dimming: Baseline | None = None
    faulty_amplifiers: tuple[str, ...] = ()
    units: Units | None = None
    ignored: tuple[int, ...] = ()
    band: str | None = None
    dark_sky_e_s: float | None = None
    clock_epoch: int = 0
    is_imported: bool = False

    def in_units(self, units: Units) -> "NightBaselines":
        """Return the baselines as they would have been learned with another pixel scale and gain."""
        angle, charge = find_factors(self.units or Units(), units)
        if angle == charge == 1.0:
            return self

        def shift(baseline: Baseline, offset: float) -> Baseline:
            return baseline.model_copy(update={"value": baseline.value + offset})

        offsets = {quantity.name: math.log(angle) for quantity in BaselineQuantity if quantity.value.is_log_fwhm}
        offsets[BaselineQuantity.LOG_SKY_EXCESS.name] = math.log(charge)
        quantities = {name: shift(baseline, offsets.get(name, 0.0)) for name, baseline in self.quantities.items()}
        clear_dimming = self.clear_dimming and shift(self.clear_dimming, -2.5 * math.log10(charge))
        return self.model_copy(update={"quantities": quantities, "clear_dimming": clear_dimming, "units": units})


@dataclass(frozen=True)
class ExposureHistory:
    """The other measurements of one camera: earlier ones, and with hindsight also the later ones of the night and field.

    Attributes
    ----------
    tonight
        The other exposures of this night, oldest first, in all filters. For a long night, this may be a subsample.
    nights
        The earlier nights, oldest first, in all filters.
    same_field
        Other exposures of any night, oldest first, whose fluxes are relative to the same first exposure of the field (see
        `Photometry.system`). They are not needed if fluxes are measured against a catalogue.
    accepted
        Exposures of any night that an observer has graded Good against their verdict.
    later_nights
        With hindsight, the nights after one that has few earlier ones, oldest first. They count only for the FWHM.
    """

    tonight: Sequence[Features] = ()
    nights: Sequence[NightBaselines] = ()
    same_field: Sequence[Features] = ()
    accepted: Sequence[Features] = ()
    later_nights: Sequence[NightBaselines] = ()


def summarise_night(records: Sequence[Features], configuration: tuple[str, str]) -> NightBaselines:
    """Return the baselines of one configuration from the records of a night, oldest first."""
    selected = [record for record in records if record.setup.configuration == configuration]
    units = selected[-1].setup.units if selected else Units()
    table = ExposureTable(selected, units)
    rows, has_catalogue = table.is_valid, table.is_valid & (table.system == CATALOGUE_SYSTEM)
    quantities = {quantity.name: summarise_quantity(quantity, table, rows) for quantity in BaselineQuantity}
    faults = Counter(name for record in records for name in record.electronics.faulty)
    return NightBaselines(
        day_obs=records[0].day_obs,
        configuration=configuration,
        quantities={name: baseline for name, baseline in quantities.items() if baseline},
        clear_dimming=find_clear_level(table.dimming_mag[has_catalogue], table.dimming_error_mag[has_catalogue]),
        faulty_amplifiers=sorted(name for name, count in faults.items() if 2 * count > len(records)),
        units=units,
        band=selected[-1].setup.band if selected else None,
        dark_sky_e_s=next(reversed(list_measured(table.dark_level_e / table.exposure_time_s)), None),
        clock_epoch=records[-1].clock_epoch,
    )


def summarise_quantity(quantity: BaselineQuantity, table: ExposureTable, rows: Mask) -> Baseline | None:
    """Return the usual value and the scatter of a quantity in some rows of one night; None without any value."""
    spec = quantity.value
    column = spec.read(table)
    if spec.is_log_fwhm:
        rows = rows & (table.is_out_of_focus == 0)
    values = select_measured(column[rows])
    if len(values) < MIN_BASELINE_EXPOSURES:  # No median could outvote a wrong one.
        values = select_measured(column[rows & (table.has_doubtful_psf == 0)])
    if not values.size:
        return None

    if spec.is_log_fwhm:
        usual = min(find_sharp_level(values), find_best_lasting(values, min_width=MIN_SEEING_RANGE))
        values = values[values <= usual + math.log(BAD_FWHM_RATIO)]
    else:
        normal = values[values <= spec.maximum]
        values = normal if len(normal) >= MIN_BASELINE_EXPOSURES else values
        usual = find_median(values)
    return Baseline(value=usual, scatter=measure_scatter(values, usual), n=len(values))
