"""Step 2 of the verdict: learn the usual value and the scatter of each feature from earlier exposures.

Baselines come from measurements only, never from verdicts, so that one wrong verdict cannot change the next. They use
medians, so that faulty exposures do not move them. There is one set for each camera, filter and readout mode.
"""

import math
import statistics
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from enum import Enum
from itertools import groupby, pairwise
from typing import NamedTuple

from pydantic import Field

from payloads.verdict.features.models import CATALOGUE_SYSTEM, Estimate, Features, RegionKind, StoredRecord

MAD_TO_SIGMA = 1.4826
PRIOR_DECAY = 2.0
"""Number of exposures over which the weight of the prior scatter falls by a factor of e."""
SMALL_SAMPLE_INFLATION, SEEING_INFLATION = 4.0, 9.0
"""The scatter of n values is multiplied by 1 + inflation / (n + 2). The seeing needs more, because it varies slowly."""
MAX_NIGHT_WEIGHT, N_RECENT_NIGHTS = 20, 10
"""Maximum weight of an earlier night, in exposures, and the number of earlier nights that are used."""
MIN_BASELINE_EXPOSURES = 3
"""With fewer exposures than this in a filter and readout mode, the baseline uses all filters and readout modes."""
CLEAR_WIDTH_MAG = 0.06
"""Width of the range of zero points within which exposures count as equally clear [mag]."""
MIN_EXPOSURES_TO_OVERRULE = 10
"""Number of exposures with similar zero points that outweigh one brighter exposure, whose exposure time may be wrong."""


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
    inflation
        How much the scatter of a few exposures is inflated; see `SMALL_SAMPLE_INFLATION`.
    filter_scatter
        The uncertainty of a baseline that was learned in other filters; None for ``prior_scatter``.
    """

    read: Callable[[Features], float | None]
    prior: float | None
    prior_scatter: float
    min_scatter: float
    maximum: float = math.inf
    inflation: float = SMALL_SAMPLE_INFLATION
    filter_scatter: float | None = None


def _log_if_positive(value: float | None) -> float | None:
    return math.log(value) if value is not None and value > 0 else None


def _make_psf_reader(name: str) -> Callable[[Features], float | None]:
    def read(features: Features) -> float | None:
        estimate: Estimate | None = getattr(features.psf, name, None)
        return None if estimate is None else estimate.value

    return read


def _log_undiagnosed_fwhm(features: Features, *, at_zenith: bool) -> float | None:
    budget = features.psf.budget if features.psf else None
    factor = features.setup.zenith_factor if at_zenith else 1.0
    return None if budget is None else _log_if_positive(budget.undiagnosed_fwhm * factor)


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

    LOG_FWHM = QuantitySpec(
        lambda features: _log_if_positive(_make_psf_reader("fwhm_arcsec")(features)),
        None,
        0.11,
        0.015,
        inflation=SEEING_INFLATION,
    )
    LOG_REMAINDER = QuantitySpec(
        lambda features: _log_undiagnosed_fwhm(features, at_zenith=False), None, 0.11, 0.015, inflation=SEEING_INFLATION
    )
    LOG_ZENITH_REMAINDER = QuantitySpec(
        lambda features: _log_undiagnosed_fwhm(features, at_zenith=True), None, 0.11, 0.015, inflation=SEEING_INFLATION
    )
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


class NightBaselines(StoredRecord):
    """The baselines of one night for one filter and readout mode, as stored for later nights.

    ``configuration`` is the pair of filter and readout mode. ``clear_dimming`` is the offset of the night's clearest
    exposures from the predicted zero point [mag].
    """

    day_obs: int
    configuration: tuple[str, str]
    quantities: dict[str, Baseline] = Field(default_factory=dict)
    clear_dimming: Baseline | None = None
    faulty_amplifiers: tuple[str, ...] = ()


@dataclass(frozen=True)
class ExposureHistory:
    """The earlier measurements of one camera.

    Attributes
    ----------
    tonight
        The earlier exposures of this night, oldest first, in all filters. For a long night, this may be a subsample.
    nights
        The earlier nights, oldest first, in all filters.
    same_field
        Earlier exposures of any night whose fluxes are relative to the same first exposure of the field (see
        `Photometry.system`). They are not needed if fluxes are measured against a catalogue.
    """

    tonight: Sequence[Features] = ()
    nights: Sequence[NightBaselines] = ()
    same_field: Sequence[Features] = ()

    @classmethod
    def from_records(cls, earlier: Sequence[Features], features: Features) -> "ExposureHistory":
        """Return the history of an exposure from the records of all exposures before it, oldest first."""
        nights = []
        for day_obs, group in groupby(earlier, key=lambda record: record.day_obs):
            if day_obs != features.day_obs:
                records = list(group)
                configurations = sorted({record.setup.configuration for record in records})
                nights += [summarise_night(records, configuration) for configuration in configurations]
        system = features.photometry.system if features.photometry else None
        return cls(
            tonight=[record for record in earlier if record.day_obs == features.day_obs],
            nights=nights,
            same_field=[record for record in earlier if record.photometry and record.photometry.system == system],
        )


def select_comparable(records: Iterable[Features], configuration: tuple[str, str] | None) -> list[Features]:
    """Return the records that are not defocused on purpose and have this filter and readout mode; with None, any."""
    return [
        record
        for record in records
        if configuration in {None, record.setup.configuration} and not record.setup.is_defocused
    ]


def summarise_night(records: Sequence[Features], configuration: tuple[str, str]) -> NightBaselines:
    """Return the baselines of one configuration from the records of a night."""
    comparable = select_comparable(records, configuration)
    quantities = {}
    for quantity in BaselineQuantity:
        if values := _read_values(quantity, comparable):
            quantities[quantity.name] = Baseline(
                value=statistics.median(values), scatter=_measure_scatter(values), n=len(values)
            )
    photometry = (record.photometry for record in comparable)
    return NightBaselines(
        day_obs=records[0].day_obs,
        configuration=configuration,
        quantities=quantities,
        clear_dimming=find_clear_level(
            [item.dimming_mag for item in photometry if item and item.system == CATALOGUE_SYSTEM]
        ),
        faulty_amplifiers=find_usually_faulty(records),
    )


def find_usually_faulty(records: Sequence[Features]) -> tuple[str, ...]:
    """Return the amplifiers that were faulty in more than half of these exposures."""
    counts = Counter(
        name
        for record in records
        for name in (*record.electronics.dead, *record.electronics.noisy, *record.electronics.unstable)
    )
    return tuple(sorted(name for name, count in counts.items() if 2 * count > len(records)))


def find_clear_level(dimming_mag: Sequence[Estimate]) -> Baseline | None:
    """Return the clear-sky dimming: the lowest dimming that the exposures agree on [mag]; None without any value.

    Examples
    --------
    >>> find_clear_level([Estimate(value=value) for value in (0.5, 0.11, 0.1, 0.9, 0.12)]).value
    0.11
    """
    if not dimming_mag:
        return None
    # Imprecise measurements are left out, because one may be far too bright. The accepted range grows with the noise.
    typical_error = statistics.median_high(estimate.error for estimate in dimming_mag)
    max_error, width = max(2.0 * typical_error, CLEAR_WIDTH_MAG / 2), max(CLEAR_WIDTH_MAG, 3.0 * typical_error)
    ordered = sorted(estimate.value for estimate in dimming_mag if estimate.error <= max_error)
    clear = [value for value in ordered if value <= ordered[0] + width]
    spans = zip(ordered[1:], ordered[MIN_EXPOSURES_TO_OVERRULE:], strict=False)
    if len(clear) == 1 and any(last <= first + width for first, last in spans):
        clear = [value for value in ordered[1:] if value <= ordered[1] + width]
    return Baseline(value=statistics.median(clear), scatter=statistics.pstdev(clear), n=len(clear))


def learn_long_term_baseline(
    quantity: BaselineQuantity, features: Features, history: ExposureHistory
) -> Baseline | None:
    """Return the baseline from this night and the recent nights together; None without measurements or a prior."""
    spec = quantity.value
    for configuration in (features.setup.configuration, None):
        values = _read_values(quantity, select_comparable(history.tonight, configuration))
        nights = [night for night in history.nights if configuration in {None, night.configuration}]
        night_baselines = [night.quantities[quantity.name] for night in nights if quantity.name in night.quantities]
        samples = [(value, 0.0, 1) for value in values]
        samples += [
            (night_baseline.value, night_baseline.scatter, min(night_baseline.n, MAX_NIGHT_WEIGHT))
            for night_baseline in night_baselines[-N_RECENT_NIGHTS:]
        ]
        weighted_values = [value for value, _, weight in samples for _ in range(weight)]
        if configuration is not None and len(weighted_values) < MIN_BASELINE_EXPOSURES:
            continue
        if weighted_values:
            scatter_within_nights = math.sqrt(
                sum(scatter**2 * weight for _, scatter, weight in samples) / len(weighted_values)
            )
            scatter = math.hypot(_measure_scatter(weighted_values), scatter_within_nights)
            # Other filters have a different PSF and background, so a baseline from them keeps the full prior scatter.
            n_effective = len(weighted_values) if configuration is not None else 1
            is_from_other_filters = configuration is None and len(weighted_values) >= MIN_BASELINE_EXPOSURES
            prior_scatter = spec.filter_scatter if is_from_other_filters and spec.filter_scatter else spec.prior_scatter
            # A fault only ever widens stars, so the sharper of two exposures is the better estimate of the usual FWHM.
            median = statistics.median_low if quantity is BaselineQuantity.LOG_FWHM else statistics.median
            return _blend_with_prior(
                spec, median(weighted_values), scatter, len(weighted_values), n_effective, prior_scatter
            )
    return None if spec.prior is None else Baseline(value=spec.prior, scatter=spec.prior_scatter)


def learn_tonight_baseline(quantity: BaselineQuantity, features: Features, history: ExposureHistory) -> Baseline | None:
    """Return the baseline from this night alone. For the night's first exposures, recent nights are used too."""
    values = _read_values(quantity, select_comparable(history.tonight, features.setup.configuration))
    if len(values) < MIN_BASELINE_EXPOSURES:
        return learn_long_term_baseline(quantity, features, history)
    spec = quantity.value
    return _blend_with_prior(
        spec, statistics.median(values), _measure_scatter(values), len(values), len(values), spec.prior_scatter
    )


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


def _blend_with_prior(
    spec: QuantitySpec, value: float, scatter: float, n: int, n_effective: int, prior_scatter: float
) -> Baseline:
    """Return a baseline whose scatter moves from the prior to the measured one as exposures accumulate."""
    prior_variance = prior_scatter**2 * math.exp(-(n_effective - 1) / PRIOR_DECAY)
    variance = (scatter * (1.0 + spec.inflation / (n + 2))) ** 2 + prior_variance
    return Baseline(value=min(value, spec.maximum), scatter=max(math.sqrt(variance), spec.min_scatter), n=n)


def _read_values(quantity: BaselineQuantity, records: Iterable[Features]) -> list[float]:
    """Return the values of a quantity. Exposures with a doubtful PSF count only if a median can outvote a wrong one."""
    pairs = [(value, record) for record in records if (value := quantity.value.read(record)) is not None]
    return [value for value, record in pairs if len(pairs) >= MIN_BASELINE_EXPOSURES or not record.has_doubtful_psf]


def _measure_scatter(values: Sequence[float]) -> float:
    """Return a robust standard deviation of values in time order; 0 for fewer than three."""
    if len(values) < MIN_BASELINE_EXPOSURES:
        return 0.0
    median_value = statistics.median(values)
    median_step = statistics.median(abs(second - first) for first, second in pairwise(values))
    return MAD_TO_SIGMA * max(statistics.median(abs(value - median_value) for value in values), median_step)
