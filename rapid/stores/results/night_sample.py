"""Choose the exposures of a night with which one of them is compared. Their number does not grow with the night.

A verdict reads two samples: one of the whole night, and one of its own filter and readout mode. Neither is regular,
because it would alias with a cycle of filters, targets or exposure times.
"""

import math
import random
from bisect import bisect_left
from collections.abc import Callable, Collection, Sequence
from functools import lru_cache

from payloads.verdict.estimators import N_LASTING_EXPOSURES
from payloads.verdict.features.models import IDS_PER_EPOCH, Features

N_NEWEST, N_SAMPLED = 40, 80
"""A sample has the `N_NEWEST` nearest exposures, and at most `N_SAMPLED` others."""
N_ADDED_AT_ONCE = 16
"""Minimum number of exposures by which the shared sample of a long night advances. Each time, all are judged again."""
CLEARLY_SHARPER_RATIO = 0.9
"""FWHM of a night's newest exposures, relative to the best lasting one before, below which they concern all others."""


def _choose_step(n_others: int) -> int:
    """Return the step of the even sample: a power of two, so that the same exposures stay in it as the night grows."""
    return 1 << math.ceil(math.log2(max((n_others - N_NEWEST) / N_SAMPLED, 1.0)))


@lru_cache(maxsize=16 * N_SAMPLED)
def _draw_from_step(step: int, number: int) -> int:
    """Return the index of one exposure of a step. It is one of the two that a sample of half the step has."""
    if step == 1:
        return number
    is_second = random.Random(f"{step} {number}").random() < 0.5  # noqa: S311 - a fixed pattern, and no secret
    return _draw_from_step(step // 2, 2 * number + is_second)


def _sample_evenly(n_exposures: int, step: int) -> list[int]:
    """Return one index from each complete step."""
    return [_draw_from_step(step, number) for number in range(n_exposures // step)]


def sample_earlier(n_earlier: int) -> list[int]:
    """Return the indices of the first and the last of some earlier exposures, and of an even sample.

    Examples
    --------
    >>> sample_earlier(3), len(sample_earlier(10_000)) <= N_NEWEST + N_SAMPLED + N_LASTING_EXPOSURES
    ([0, 1, 2], True)
    """
    indices, evenly = range(n_earlier), _sample_evenly(n_earlier, _choose_step(n_earlier))
    return sorted({*indices[:N_LASTING_EXPOSURES], *evenly, *indices[-N_NEWEST:]})


class WholeNightSample:
    """What hindsight compares: the neighbours of an exposure, and a sample of the night that all exposures share.

    The shared sample has both ends of the night, and one exposure of each complete step. Most new or graded exposures
    of a long night leave it as it is, so that only their neighbours have to be judged again.

    Parameters
    ----------
    positions
        The sorted `Features.position` of all exposures, or of those with one configuration.
    ignored
        The ids of the exposures with which nothing is compared.
    read
        Returns the features of some exposure ids.

    Attributes
    ----------
    newest
        The ids of the exposures that the shared sample has not reached yet.
    """

    def __init__(
        self, positions: Sequence[int], ignored: Collection[int], read: Callable[[list[int]], list[Features]]
    ) -> None:
        self._positions = [position for position in positions if position % IDS_PER_EPOCH not in ignored]
        self._ids = [position % IDS_PER_EPOCH for position in self._positions]

        step = _choose_step(len(positions) - 1)
        n_at_once = 1 if step == 1 else max(step, N_ADDED_AT_ONCE)
        end = len(positions) // n_at_once * n_at_once
        n_kept = bisect_left(self._positions, positions[end]) if end < len(positions) else len(self._ids)
        indices = range(n_kept)
        evenly = {bisect_left(self._positions, positions[index]) for index in _sample_evenly(end, step)} - {n_kept}
        self._shared = sorted({*indices[:N_LASTING_EXPOSURES], *evenly, *indices[-N_LASTING_EXPOSURES:]})
        self.newest = frozenset(self._ids[n_kept:])

        if self.newest:
            candidates = range(len(self._ids))[-max(len(self.newest), N_LASTING_EXPOSURES) :]
            sharpest = sorted(read(self._list_ids(candidates)), key=_read_fwhm_px)[:N_LASTING_EXPOSURES]
            if _are_sharper(sharpest, read(self._list_ids(self._shared))):
                self._shared = sorted({*self._shared, *(self._ids.index(one.exposure_id) for one in sharpest)})
        self._shared_ids = self._list_ids(self._shared)

    def _list_ids(self, indices: Sequence[int]) -> list[int]:
        return [self._ids[index] for index in indices]

    def list_others(self, position: int) -> list[int]:
        """Return the ids of the exposures with which the one at a position is compared, oldest first."""
        index, n_kept = bisect_left(self._positions, position), len(self._ids)
        is_kept = index < n_kept and self._positions[index] == position
        width = N_NEWEST + is_kept
        start = max(min(index - N_NEWEST // 2, n_kept - width), 0)

        before = self._shared_ids[: bisect_left(self._shared, start)]
        after = self._shared_ids[bisect_left(self._shared, start + width) :]
        return before + self._ids[start:index] + self._ids[index + is_kept : start + width] + after


def _read_fwhm_px(record: Features) -> float:
    return record.psf.fwhm_px if record.psf else math.inf


def _are_sharper(last: Sequence[Features], others: Sequence[Features]) -> bool:
    """Return whether some exposures all have stars that are clearly sharper than any lasting state of the others."""
    widest = max(map(_read_fwhm_px, last), default=math.inf)
    n_as_sharp = sum(CLEARLY_SHARPER_RATIO * record.psf.fwhm_px <= widest for record in others if record.psf)
    return math.isfinite(widest) and n_as_sharp < N_LASTING_EXPOSURES
