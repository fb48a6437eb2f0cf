"""Step 2 of the verdict: learn the usual value and the scatter of each feature from earlier exposures.

Baselines come from measurements only, never from verdicts, so that one wrong verdict cannot change the next. There is one
set for each camera, filter and readout mode.

A fault must not become the usual value. Faults only ever widen stars and dim them, so the usual FWHM and the clear sky are
the best levels that several exposures agree on, however many worse ones follow. The other baselines have a maximum.
"""

import math
import statistics
from bisect import bisect
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from enum import Enum
from functools import cached_property
from itertools import chain, groupby, islice, pairwise
from operator import sub
from typing import NamedTuple

from pydantic import Field

from payloads.gaussian import MAD_TO_SIGMA
from payloads.verdict.features.models import CATALOGUE_SYSTEM, Estimate, Features, RegionKind, StoredRecord, Units
from payloads.verdict.features.units import convert_features, find_factors
from payloads.verdict.identity_cache import cache_by_identity
from payloads.verdict.star_shapes import is_out_of_focus
from rapid.definitions.camera.readout import Optics

PRIOR_DECAY = 2.0
"""Number of exposures over which the weight of the prior scatter falls by a factor of e."""
SMALL_SAMPLE_INFLATION, SEEING_INFLATION = 4.0, 9.0
"""The scatter of n values is multiplied by 1 + inflation / (n + 2). The seeing needs more, because it varies slowly."""
MAX_NIGHT_WEIGHT, N_RECENT_NIGHTS = 20, 10
"""Maximum weight of an earlier night, in exposures, and the number of earlier nights that are used."""
MIN_BASELINE_EXPOSURES = 3
"""With fewer exposures than this in a filter and readout mode, the baseline uses all filters and readout modes."""
MIN_ESTABLISHED_NIGHTS = 5
"""Number of earlier nights after which packaged limits and sky levels yield to the usual values."""
CLEAR_WIDTH_MAG = 0.06
"""Width of the range of zero points within which exposures count as equally clear [mag]."""
MIN_EXPOSURES_TO_OVERRULE = 10
"""Number of exposures with similar zero points that outweigh one brighter exposure, whose exposure time may be wrong."""
MAX_BRIGHT_OUTLIERS = 5
"""Number of brighter exposures that are outweighed if more exposures before and after them agree on one zero point."""
MAX_GOOD_FWHM_RATIO, BAD_FWHM_RATIO = 1.35, 1.9
"""FWHM relative to the usual one above which an exposure is not good, and bad. The first does not contribute to the usual
FWHM, and the second not to its scatter either."""


class Baseline(StoredRecord):
    """The usual value of a quantity and its scatter, from ``n`` exposures. If ``n`` is 0, both are prior assumptions."""

    value: float
    scatter: float
    n: int = 0


class QuantitySpec(NamedTuple):
    """How to read a quantity from the features, and what to assume before it has been measured.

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

    read: Callable[[Features], float | None]
    prior: float | None
    prior_scatter: float
    min_scatter: float
    maximum: float = math.inf
    is_log_fwhm: bool = False
    filter_scatter: float | None = None


def _log_if_positive(value: float | None) -> float | None:
    return math.log(value) if value is not None and value > 0 else None


def _make_psf_reader(name: str) -> Callable[[Features], float | None]:
    def read(features: Features) -> float | None:
        estimate: Estimate | None = getattr(features.psf, name, None)
        return None if estimate is None else estimate.value

    return read


def _make_fwhm_spec(*, is_remainder: bool, at_zenith: bool) -> QuantitySpec:
    def read(features: Features) -> float | None:
        psf = features.psf
        if psf is None or (is_remainder and psf.budget is None):
            return None
        fwhm = psf.budget.undiagnosed_fwhm if psf.budget and is_remainder else psf.fwhm_arcsec.value
        return _log_if_positive(fwhm * features.setup.zenith_factor**at_zenith)

    return QuantitySpec(cache_by_identity(read), None, 0.11, 0.015, is_log_fwhm=True)


def _make_blur_fraction_reader(name: str) -> Callable[[Features], float | None]:
    def read(features: Features) -> float | None:
        budget = features.psf.budget if features.psf else None
        return None if budget is None else budget.fraction(getattr(budget, name))

    return read


def _make_region_loss_reader(kind: RegionKind) -> Callable[[Features], float | None]:
    def read(features: Features) -> float | None:
        region = features.regions.get(kind)
        return region.loss.value if region else 0.0 if features.psf else None

    return read


def _faded_loss(features: Features) -> float | None:
    faded = features.photometry.faded if features.photometry else None
    glow = features.regions.get(RegionKind.GLOW)
    return None if faded is None else max(faded.loss.value, glow.star_loss if glow else 0.0)


def _log_sky_excess(features: Features) -> float | None:
    sky = features.background
    return (
        _log_if_positive(sky.level_e / sky.dark_level_e / (sky.moon_ratio or 1.0)) if sky and sky.dark_level_e else None
    )


class BaselineQuantity(Enum):
    """The features that have a baseline. The members' names are stored in the baselines, and must not change.

    ``REMAINDER`` is the FWHM without its diagnosed contributions. ``MOTION``, ``TILT`` and ``ABERRATIONS`` are fractions
    of the PSF's area. ``SKY_EXCESS`` is the sky background relative to the prediction for a dark sky and the moon. The
    members from ``SATURATED`` on are fractions of the effective exposure time that are lost to regions of that
    `RegionKind`, or to faded stars.
    """

    LOG_FWHM = _make_fwhm_spec(is_remainder=False, at_zenith=False)
    LOG_ZENITH_FWHM = _make_fwhm_spec(is_remainder=False, at_zenith=True)
    LOG_REMAINDER = _make_fwhm_spec(is_remainder=True, at_zenith=False)
    LOG_ZENITH_REMAINDER = _make_fwhm_spec(is_remainder=True, at_zenith=True)
    ELLIPTICITY = QuantitySpec(_make_psf_reader("ellipticity"), 0.1, 0.07, 0.01, 0.3)
    KURTOSIS = QuantitySpec(_make_psf_reader("kurtosis"), None, 0.05, 0.008, filter_scatter=0.02)
    HALO = QuantitySpec(_make_psf_reader("halo"), 0.03, 0.03, 0.01)
    MOTION = QuantitySpec(_make_blur_fraction_reader("motion"), 0.05, 0.065, 0.02, 0.25)
    TILT = QuantitySpec(_make_blur_fraction_reader("tilt"), 0.0, 0.05, 0.02, 0.1)
    ABERRATIONS = QuantitySpec(_make_blur_fraction_reader("aberrations"), 0.0, 0.05, 0.02, 0.2)
    LOG_SKY_EXCESS = QuantitySpec(_log_sky_excess, 0.2, 0.25, 0.1, 1.0)
    SATURATED = QuantitySpec(_make_region_loss_reader(RegionKind.SATURATED), 0.0, 0.04, 0.01, 0.1)
    EMPTY = QuantitySpec(_make_region_loss_reader(RegionKind.EMPTY), 0.0, 0.04, 0.01, 0.15)
    SHADOW = QuantitySpec(_make_region_loss_reader(RegionKind.SHADOW), 0.0, 0.04, 0.015, 0.1)
    GLOW = QuantitySpec(_make_region_loss_reader(RegionKind.GLOW), 0.0, 0.02, 0.01, 0.0)
    BLURRED = QuantitySpec(_make_region_loss_reader(RegionKind.BLURRED), 0.02, 0.055, 0.015, 0.35)
    DIMMED = QuantitySpec(_make_region_loss_reader(RegionKind.DIMMED), 0.0, 0.055, 0.015, 0.1)
    FADED = QuantitySpec(_faded_loss, 0.0, 0.055, 0.015, 0.15)
    STARLESS = QuantitySpec(_make_region_loss_reader(RegionKind.STARLESS), 0.0, 0.055, 0.015, 0.15)


class _Digest(NamedTuple):
    """What the baselines need of an exposure. ``values`` has the quantities by name; None where they must not be used."""

    configuration: tuple[str, str]
    units: Units
    is_comparable: bool
    has_doubtful_psf: bool
    values: dict[str, float | None]


_SPECS = {quantity.name: quantity.value for quantity in BaselineQuantity}


@cache_by_identity
def _digest(record: Features) -> _Digest:
    is_defocused = is_out_of_focus(record)
    return _Digest(
        configuration=record.setup.configuration,
        units=record.setup.units,
        is_comparable=not (record.setup.is_defocused or record.has_wrong_filter),
        has_doubtful_psf=record.has_doubtful_psf,
        values={
            name: None if spec.is_log_fwhm and is_defocused else spec.read(record) for name, spec in _SPECS.items()
        },
    )


def _convert_records(records: Sequence[Features], units: Units) -> Sequence[Features]:
    """Return the records in other units. Usually these are their own."""
    return [record if _digest(record).units == units else convert_features(record, units) for record in records]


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
    """The other measurements of one camera: earlier ones, and with hindsight also the later ones of the night.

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
        Exposures of this night that an observer has graded Good against their verdict.
    """

    tonight: Sequence[Features] = ()
    nights: Sequence[NightBaselines] = ()
    same_field: Sequence[Features] = ()
    accepted: Sequence[Features] = ()

    @classmethod
    def from_records(cls, others: Sequence[Features], features: Features) -> "ExposureHistory":
        """Return the history of an exposure from the records of other exposures, oldest first."""
        nights = []
        for day_obs, group in groupby(others, key=lambda record: record.day_obs):
            if day_obs != features.day_obs:
                records = list(group)
                configurations = sorted({record.setup.configuration for record in records})
                nights += [summarise_night(records, configuration) for configuration in configurations]
        system = features.photometry.system if features.photometry else None
        return cls(
            tonight=[record for record in others if record.day_obs == features.day_obs],
            nights=nights,
            same_field=[record for record in others if record.photometry and record.photometry.system == system],
        )

    @cached_property
    def comparable(self) -> list[_Digest]:
        """The exposures of this night that baselines are learned from."""
        return [digest for digest in map(_digest, self.tonight) if digest.is_comparable]

    @cached_property
    def configurations(self) -> set[tuple[str, str]]:
        """All pairs of a filter and a readout mode."""
        return {digest.configuration for digest in self.comparable} | {night.configuration for night in self.nights}

    def in_units(self, units: Units) -> "ExposureHistory":
        """Return the history as it would have been measured with another pixel scale and gain."""
        tonight, same_field, accepted = (
            _convert_records(records, units) for records in (self.tonight, self.same_field, self.accepted)
        )
        nights = [night if night.units == units else night.in_units(units) for night in self.nights]
        return ExposureHistory(tonight, nights, same_field, accepted)

    def summarise_tonight(self, name: str, configurations: frozenset[tuple[str, str]]) -> Baseline | None:
        """Return the median and the scatter of a quantity in this night's exposures of some configurations."""
        if (key := (name, configurations)) not in self._summaries:
            digests = [digest for digest in self.comparable if digest.configuration in configurations]
            self._summaries[key] = _summarise(name, digests)
        return self._summaries[key]

    @cached_property
    def _summaries(self) -> dict[tuple[str, frozenset[tuple[str, str]]], Baseline | None]:
        return {}


def select_comparable(records: Iterable[Features], configuration: tuple[str, str] | None) -> list[Features]:
    """Return the records that really have this filter and readout mode (with None, any), except focus exposures."""
    return [
        record
        for record in records
        if (digest := _digest(record)).is_comparable
        and (configuration is None or configuration == digest.configuration)
    ]


def summarise_night(records: Sequence[Features], configuration: tuple[str, str]) -> NightBaselines:
    """Return the baselines of one configuration from the records of a night."""
    selected = select_comparable(records, configuration)
    units = selected[-1].setup.units if selected else Units()
    comparable = _convert_records(selected, units)
    digests = list(map(_digest, comparable))
    photometry = (record.photometry for record in comparable)
    dark_skies = (
        record.background.dark_level_e / record.setup.exposure_time_s
        for record in reversed(comparable)
        if record.background and record.background.dark_level_e and record.setup.exposure_time_s
    )
    return NightBaselines(
        day_obs=records[0].day_obs,
        configuration=configuration,
        quantities={name: baseline for name in _SPECS if (baseline := _summarise(name, digests))},
        clear_dimming=find_clear_level(
            [item.dimming_mag for item in photometry if item and item.system == CATALOGUE_SYSTEM]
        ),
        faulty_amplifiers=find_usually_faulty(records),
        units=units,
        band=selected[-1].setup.band if selected else None,
        dark_sky_e_s=next(dark_skies, None),
        clock_epoch=records[-1].clock_epoch,
    )


def find_usually_faulty(records: Sequence[Features]) -> tuple[str, ...]:
    """Return the amplifiers that were faulty in more than half of these exposures."""
    counts = Counter(
        name
        for record in records
        for name in (*record.electronics.dead, *record.electronics.noisy, *record.electronics.unstable)
    )
    return tuple(sorted(name for name, count in counts.items() if 2 * count > len(records)))


def find_clear_level(dimming_mag: Sequence[Estimate], *, latest: Estimate | None = None) -> Baseline | None:
    """Return the clear-sky dimming: the lowest dimming that the exposures agree on [mag]; None without any value.

    Cloud is not steady, and does not return to the same extinction. A steady level therefore outweighs a few brighter
    exposures, which may have had another filter or exposure time than their headers say.

    Parameters
    ----------
    dimming_mag
        The exposures in time order.
    latest
        The exposure that is being judged. It can confirm a steady level, but is not a part of the result.

    Examples
    --------
    >>> find_clear_level([Estimate(value=value) for value in (0.5, 0.11, 0.1, 0.9, 0.12)]).value
    0.11
    >>> find_clear_level([Estimate(value=value) for value in (0.7, 0.71, 0.72, 0.0, 0.01, 0.7, 0.72)]).value
    0.71
    """
    if not dimming_mag:
        return None
    # Imprecise measurements are left out, because one may be far too bright. The accepted range grows with the noise.
    typical_error = statistics.median_high(estimate.error for estimate in dimming_mag)
    max_error, width = max(2.0 * typical_error, CLEAR_WIDTH_MAG / 2), max(CLEAR_WIDTH_MAG, 3.0 * typical_error)
    values = [estimate.value for estimate in dimming_mag if estimate.error <= max_error]
    ordered, series = sorted(values), [*values, latest.value] if latest else values
    brightest = next(
        (
            level
            for bright, level in reversed(list(pairwise(ordered[: MAX_BRIGHT_OUTLIERS + 1])))
            if level > bright + width and _is_outweighed(series, bright, width)
        ),
        ordered[0],
    )
    clear = [value for value in ordered if brightest <= value <= brightest + width]
    mean = statistics.fmean(clear)
    scatter = math.dist(clear, [mean] * len(clear)) / math.sqrt(len(clear))
    return Baseline(value=statistics.median(clear), scatter=scatter, n=len(clear))


def _is_outweighed(series: Sequence[float], bright: float, width: float) -> bool:
    """Return whether a steady level outweighs the values up to ``bright`` in a time series of dimmings."""
    outliers = [index for index, value in enumerate(series) if value <= bright]
    levels = (
        [index for index, value in enumerate(series) if low <= value <= low + width] for low in series if low > bright
    )
    return any(
        (len(outliers) == 1 and len(steady) > MIN_EXPOSURES_TO_OVERRULE)
        or (steady[0] < outliers[0] and steady[-1] > outliers[-1] and len(steady) > len(outliers) + 1)
        for steady in levels
    )


def learn_long_term_baseline(
    quantity: BaselineQuantity, features: Features, history: ExposureHistory
) -> Baseline | None:
    """Return the baseline from this night and the recent nights together; None without measurements or a prior."""
    spec, setup = quantity.value, features.setup
    own = _combine_nights(quantity, history, lambda configuration: configuration == setup.configuration)
    if own is not None and own.n >= MIN_BASELINE_EXPOSURES:
        baseline = _blend_with_prior(spec, own, own.n, spec.prior_scatter)
        # A filter in which the telescope has never been in focus must not have a usual FWHM of its own.
        has_others = len(history.configurations) > 1
        mode = (
            spec.is_log_fwhm
            and has_others
            and _combine_nights(quantity, history, lambda other: other[1] == setup.readout_mode)
        )
        maximum = mode.value + math.log(MAX_GOOD_FWHM_RATIO) if mode else math.inf
        return baseline.model_copy(update={"value": min(baseline.value, maximum)})
    optics = Optics.from_mode_name(setup.readout_mode)  # On another telescope, nothing is usual yet.
    if (pooled := _combine_nights(quantity, history, lambda other: Optics.from_mode_name(other[1]) == optics)) is None:
        return None if spec.prior is None else Baseline(value=spec.prior, scatter=spec.prior_scatter)
    # Other filters have a different PSF and background, so a baseline from them keeps the full prior scatter.
    prior_scatter = spec.filter_scatter if pooled.n >= MIN_BASELINE_EXPOSURES else None
    return _blend_with_prior(spec, pooled, 1, prior_scatter or spec.prior_scatter)


def _combine_nights(
    quantity: BaselineQuantity, history: ExposureHistory, is_selected: Callable[[tuple[str, str]], bool]
) -> Baseline | None:
    """Return the weighted median over this night and the recent ones. No night counts more than `MAX_NIGHT_WEIGHT`."""
    name, selected = quantity.name, frozenset(filter(is_selected, history.configurations))
    earlier = (night.quantities.get(name) for night in reversed(history.nights) if night.configuration in selected)
    newest_first = filter(None, chain([history.summarise_tonight(name, selected)], earlier))
    nights = list(islice(newest_first, N_RECENT_NIGHTS + 1))[::-1]
    values: list[float] = []
    total_variance = 0.0
    for night in nights:
        weight = min(night.n, MAX_NIGHT_WEIGHT)
        values += [night.value] * weight
        total_variance += night.scatter**2 * weight
    if not values:
        return None
    scatter = math.hypot(_measure_scatter(values), math.sqrt(total_variance / len(values)))
    return Baseline(value=statistics.median_low(values), scatter=scatter, n=sum(night.n for night in nights))


def learn_tonight_baseline(quantity: BaselineQuantity, features: Features, history: ExposureHistory) -> Baseline | None:
    """Return the baseline from this night alone. For the night's first exposures, recent nights are used too."""
    if (tonight := summarise_tonight_alone(quantity, features, history)) is None:
        return learn_long_term_baseline(quantity, features, history)
    return _blend_with_prior(quantity.value, tonight, tonight.n, quantity.value.prior_scatter)


def summarise_tonight_alone(
    quantity: BaselineQuantity, features: Features, history: ExposureHistory
) -> Baseline | None:
    """Return the median and the scatter of a quantity in this night; None if it has too few exposures for a baseline."""
    tonight = history.summarise_tonight(quantity.name, frozenset({features.setup.configuration}))
    return tonight if tonight is not None and tonight.n >= MIN_BASELINE_EXPOSURES else None


def learn_series_baseline(values: Sequence[float]) -> Baseline:
    """Return the median and the robust scatter of a quantity in repeated exposures of one field. There is no prior.

    Examples
    --------
    >>> baseline = learn_series_baseline([2.0, 2.1, 2.2, 2.1, 1.0])
    >>> baseline.value, round(baseline.scatter, 2)
    (2.1, 0.23)
    """
    median = statistics.median(values)
    scatter = MAD_TO_SIGMA * statistics.median(abs(value - median) for value in values)
    return Baseline(value=median, scatter=scatter * (1.0 + SMALL_SAMPLE_INFLATION / (len(values) + 2)), n=len(values))


def _blend_with_prior(spec: QuantitySpec, measured: Baseline, n_effective: int, prior_scatter: float) -> Baseline:
    """Return a baseline whose scatter moves from the prior to the measured one as exposures accumulate."""
    inflation = SEEING_INFLATION if spec.is_log_fwhm else SMALL_SAMPLE_INFLATION
    prior_variance = prior_scatter**2 * math.exp(-(n_effective - 1) / PRIOR_DECAY)
    scatter = math.sqrt((measured.scatter * (1.0 + inflation / (measured.n + 2))) ** 2 + prior_variance)
    return Baseline(value=min(measured.value, spec.maximum), scatter=max(scatter, spec.min_scatter), n=measured.n)


def _summarise(name: str, digests: Sequence[_Digest]) -> Baseline | None:
    """Return the median and the scatter of a quantity in one night; None without any value."""
    spec = _SPECS[name]
    values = [value for digest in digests if (value := digest.values[name]) is not None]
    if len(values) < MIN_BASELINE_EXPOSURES:  # A doubtful PSF counts only if a median can outvote a wrong one.
        certain = (digest.values[name] for digest in digests if not digest.has_doubtful_psf)
        values = [value for value in certain if value is not None]
    if not values:
        return None
    if not any(values) and not spec.is_log_fwhm:  # Most losses are zero all night.
        return Baseline(value=0.0, scatter=0.0, n=len(values))
    if spec.is_log_fwhm:
        usual = _find_usual_log_fwhm(values)
        maximum = usual + math.log(BAD_FWHM_RATIO)
        values = [value for value in values if value <= maximum]
        return Baseline(value=usual, scatter=_measure_scatter(values), n=len(values))
    if max(values) > spec.maximum:
        normal = [value for value in values if value <= spec.maximum]
        values = normal if len(normal) >= MIN_BASELINE_EXPOSURES else values
    return Baseline(value=statistics.median(values), scatter=_measure_scatter(values), n=len(values))


def _find_usual_log_fwhm(values: Sequence[float]) -> float:
    """Return the median of the exposures that are good by that very median.

    The search starts at the second sharpest exposure, and moves up. It stops below any gap in the distribution, so the
    result does not depend on how long a blur lasts.

    Examples
    --------
    >>> _find_usual_log_fwhm([0.0, 0.1, 0.2, *[0.8] * 100])
    0.1
    """
    ordered = sorted(values)
    usual = statistics.median_low(ordered[:3])
    while (median := statistics.median_low(ordered[: bisect(ordered, usual + math.log(MAX_GOOD_FWHM_RATIO))])) > usual:
        usual = median
    return usual


def _measure_scatter(values: Sequence[float]) -> float:
    """Return a robust standard deviation of values in time order; 0 for fewer than three."""
    if len(values) < MIN_BASELINE_EXPOSURES:
        return 0.0
    median_value = statistics.median(values)
    median_step: float = statistics.median(map(abs, map(sub, values[1:], values)))
    return MAD_TO_SIGMA * max(statistics.median([abs(value - median_value) for value in values]), median_step)
