"""What the signals take from the baselines of earlier nights, which are given oldest first."""

from collections import Counter
from collections.abc import Iterator, Sequence
from datetime import datetime
from itertools import product

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view

from payloads.verdict.baselines import N_RECENT_NIGHTS, BaselineQuantity, NightBaselines
from payloads.verdict.estimators import find_quantile
from payloads.verdict.features.groups.setup import Units
from payloads.verdict.signals.usual import MIN_ESTABLISHED_NIGHTS
from rapid.definitions.exposure.ids import day_obs_to_datetime

N_THROUGHPUT_NIGHTS = 4
"""Number of recent nights among which the clearest sets the throughput. With more, a slow decline would look like cloud."""
N_DRIFT_NIGHTS = 5
"""Number of successive nights that are compared for a decline of the throughput."""


def find_usual_sky_excess(nights: Sequence[NightBaselines]) -> float:
    """Return the log of the darker nights' sky level over the configured one; 0 if there are too few nights."""
    quantity = BaselineQuantity.LOG_SKY_EXCESS
    excesses = np.array([usual.value for night in nights if (usual := night.quantities.get(quantity.name))])
    if len(excesses) < MIN_ESTABLISHED_NIGHTS:
        return 0.0
    return min(find_quantile(excesses, 0.25), quantity.value.maximum)


def find_throughput_decline(nights: Sequence[NightBaselines]) -> tuple[float, datetime] | None:
    """Return how far the recent zero points are below those of the best run of nights [mag], and the date of that."""
    levels = {night.day_obs: night.clear_dimming.value for night in nights if night.clear_dimming}
    if len(levels) < 2 * N_DRIFT_NIGHTS:
        return None

    runs = sliding_window_view(list(levels.values()), N_DRIFT_NIGHTS)
    medians = np.median(runs, axis=1)
    decline_mag = float(runs[-1].min() - medians.min())

    best_day_obs = list(levels)[medians.argmin() + N_DRIFT_NIGHTS // 2]
    return decline_mag, day_obs_to_datetime(best_day_obs)


def list_later_values(nights: Sequence[NightBaselines]) -> Iterator[object]:
    """Yield all that hindsight can learn from later nights."""
    for night, quantity in product(nights, BaselineQuantity):
        if quantity.value.is_log_fwhm and (usual := night.quantities.get(quantity.name)):
            yield night.configuration, night.units, usual.value, usual.scatter, usual.n


def list_used_values(nights: Sequence[NightBaselines], configuration: tuple[str, str]) -> Iterator[object]:
    """Yield all that a verdict in one configuration can learn from earlier nights.

    A stored night is judged again only if these values change. A signal that reads anything else must add it here.
    """
    yield sorted({night.configuration for night in nights})
    yield len({night.day_obs for night in nights}) >= MIN_ESTABLISHED_NIGHTS
    yield [night.faulty_amplifiers for night in nights if night.day_obs == nights[-1].day_obs]

    n_newer = Counter[object]()
    for night in reversed(nights):
        for name, usual in night.quantities.items():
            if n_newer[night.configuration, name] <= N_RECENT_NIGHTS:
                n_newer[night.configuration, name] += 1
                yield night.configuration, night.units, name, usual.value, usual.scatter, usual.n

    in_setup = [night for night in nights if night.configuration == configuration]
    in_setup = [night.in_units(in_setup[-1].units or Units()) for night in in_setup]
    yield [night.clear_dimming for night in in_setup if night.clear_dimming][-N_THROUGHPUT_NIGHTS:]
    yield find_usual_sky_excess(in_setup)
    yield find_throughput_decline(in_setup)
