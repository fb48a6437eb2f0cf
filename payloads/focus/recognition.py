"""Recognise focus sweeps among ordinary exposures, and find their best focus.

A sweep is a quick series of exposures of one field in one filter, between which the focuser moves, and in which the size
of the stars follows these moves. Other reasons for moving a focuser fail one of these conditions:

* A refocus, or a wrong move and its correction, has fewer than three different positions.
* A filter offset comes with a change of the filter.
* Temperature compensation leaves the size of the stars as it is, and its moves follow the temperature.

A label in the header spares a series the tests of its stars. Labelled or not, another filter, field or pass begins another
sweep. The advice, the metrics and the requests all use this definition.
"""

import math
import statistics
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import timedelta
from functools import cached_property, lru_cache
from itertools import compress, groupby, pairwise, takewhile

from payloads.focus.points import FocusPoint
from payloads.focus.sweep import ASSUMED_SCATTER, MIN_SWEEP_POINTS, FocusFit, fit_focus_sweep
from rapid.base.runtime.numbers import clamp
from rapid.errors import PayloadError

MAX_INTERVAL, MAX_LABELLED_INTERVAL = timedelta(minutes=5), timedelta(minutes=30)
"""Maximum time between the starts of two exposures of a sweep, and of a labelled one that is slow or unfinished."""
MAX_EXPOSURE_TIME_RATIO = 2.0
"""Focusing takes exposures of one length, which usually differs from that of the science exposures around it."""
MAX_USUAL_EXPOSURE_TIME_S = 60.0
"""Longer exposures are seldom spent on focusing."""
MAX_EXPOSURES_PER_POSITION, MAX_POSITIONS = 3, 60
"""Autofocus programs average up to three exposures at a position. With more, the observer has stayed there."""
MAX_STEP_RANGE, MAX_NEXT_STEP_RATIO = 10.0, 3.5
"""Maximum ratio of the largest step of a sweep to its smallest, and, to separate it from other moves, of adjacent steps."""
MIN_JUMP_RATIO = 1.9
"""Minimum size of the move to the start of a sweep, or back from its end, in units of the adjacent step."""
MIN_STEP_EFFECT = 1.15
"""Ratio of two star sizes that the seeing seldom causes between successive exposures."""
MIN_SIZE_RANGE, UNAMBIGUOUS_SIZE_RANGE = 1.4, 2.0
"""Ratio of the outermost to the smallest stars that a sweep needs, usually and if its moves might have another purpose."""
MIN_SHORT_SIZE_RANGE = 1.7
"""The same for a sweep of three or four positions, which the seeing imitates more easily."""
MIN_GENTLE_POSITIONS = 5
"""Number of positions from which a well-fitting curve proves a sweep even if its single steps have little effect."""
MAX_GENTLE_SCATTER = 0.07
"""Maximum fractional scatter about such a curve."""
MIN_COMPENSATION_CORRELATION = 0.95
"""Correlation of the position with the temperature from which the moves are attributed to temperature compensation."""

MIN_STEP_TO_JITTER = 5.0
"""A change of the position is the jitter of its readback if moves this many times as large come before and after it."""

Stop = Sequence[FocusPoint]
"""Successive exposures at one position."""
Move = tuple[Stop, Stop]
"""The stops before and after a move of the focuser."""


@dataclass(frozen=True)
class Sweep:
    """The exposures of a focus sweep, oldest first."""

    points: tuple[FocusPoint, ...]

    @cached_property
    def fitted_points(self) -> tuple[FocusPoint, ...]:
        """The points of the curve. Diameters of rings are less comparable, and count only if FWHMs do not suffice."""
        with_fwhm = tuple(point for point in self.points if point.fwhm)
        fit = _fit(with_fwhm)
        return _skip_backlash(
            with_fwhm if fit and fit.is_bracketed else tuple(point for point in self.points if point.size)
        )

    @property
    def fit(self) -> FocusFit | None:
        """The curve through the points, in the focuser's unit; None if they show no minimum."""
        return _fit(self.fitted_points)

    @property
    def best(self) -> FocusFit | None:
        """The curve, if its minimum is bracketed. Only then is its best focus advised."""
        return self.fit if self.fit and self.fit.is_bracketed else None

    @property
    def best_size(self) -> float | None:
        """The size of stars at best focus. The curve's own minimum is poorly constrained by a coarse sweep."""
        smallest = min((point.size for point in self.points if point.size), default=None)
        fitted = self.best and self.best.best_fwhm_arcsec
        return smallest and clamp(fitted or 0.0, smallest / (1.0 + ASSUMED_SCATTER), smallest * MIN_STEP_EFFECT)

    @property
    def temperature_c(self) -> float | None:
        """The median temperature."""
        temperatures = [point.temperature_c for point in self.points if point.temperature_c is not None]
        return statistics.median(temperatures) if temperatures else None

    @property
    def open_side(self) -> str:
        """Where a sweep without a best focus must be extended: to ``higher``, ``lower`` or ``more distant`` positions."""
        measured = sorted((point.position, point.size) for point in self.points if point.size)
        if len(measured) < 2 or _ratio(measured[0][1], measured[-1][1]) < MIN_STEP_EFFECT:
            return "more distant"
        return "higher" if measured[-1][1] < measured[0][1] else "lower"


@lru_cache(maxsize=256)  # Every later verdict of the night finds the same sweeps again.
def _fit(points: tuple[FocusPoint, ...]) -> FocusFit | None:
    try:
        return fit_focus_sweep([point.position for point in points], [point.size or 0.0 for point in points])
    except PayloadError:
        return None


def _skip_backlash(points: tuple[FocusPoint, ...]) -> tuple[FocusPoint, ...]:
    """Return the points without the first ones, if these are equally wide and spoil the curve.

    After a change of direction, the first moves only take up the play of the gears, so that the optics are not where the
    position says.
    """
    if not points or ((fit := _fit(points)) and (fit.fractional_scatter or 0.0) <= ASSUMED_SCATTER):
        return points
    first_size = points[0].size or 0.0
    plateau = list(takewhile(lambda point: _ratio(point.size or 0.0, first_size) < MIN_STEP_EFFECT, points))
    if plateau[-1].position == points[0].position or first_size < MIN_SIZE_RANGE * min(
        point.size or 0.0 for point in points
    ):
        return points
    tails = (points[start:] for start in range(1, len(plateau) + 1) if len(points) - start >= MIN_GENTLE_POSITIONS)
    errors = {tail: fit.total_error_mm for tail in (points, *tails) if (fit := _fit(tail)) and fit.is_bracketed}
    return min(errors, key=errors.__getitem__, default=points)


def find_sweeps(points: Sequence[FocusPoint]) -> list[Sweep]:
    """Return the sweeps among the exposures of one night. Both are oldest first."""
    sweeps = []
    for series in _split_into_series(points):
        stops = _list_stops(series)
        if series[0].is_labelled:
            sweeps += _split_into_passes(stops)
        else:
            for chain in _find_chains(stops):
                sweeps += _find_in_chain(chain, _list_idle_moves(chain))
    return sweeps


def _list_stops(series: Sequence[FocusPoint]) -> list[Stop]:
    """Return the exposures of a series by position."""
    steps = [abs(second.position - first.position) for first, second in pairwise(series)]
    reach = MAX_EXPOSURES_PER_POSITION - 1

    stops = [[series[0]]]
    for index, step in enumerate(steps):
        sides = steps[max(index - reach, 0) : index], steps[index + 1 : index + 1 + reach]
        surrounding_step = min(map(max, filter(None, sides)), default=0.0)
        if MIN_STEP_TO_JITTER * step > surrounding_step:
            stops.append([])
        stops[-1].append(series[index + 1])
    return [*stops]


def _list_passes(stops: Sequence[Stop]) -> Iterator[tuple[int, int]]:
    """Yield the indices of the first and the last stop of each run of moves in one direction."""
    start = 0
    for _, same_direction in groupby(_list_moves(stops), key=lambda move: move > 0):
        end = start + len(list(same_direction))
        yield start, end
        start = end


def _split_into_passes(stops: Sequence[Stop]) -> list[Sweep]:
    """Return the sweeps of a labelled series. Passes that do not bracket best focus extend each other."""
    for start, end in _list_passes(stops):
        if (best := _join(stops[start : end + 1]).best) is None:
            continue

        earlier = [_join(stops[:start])] if start >= MIN_SWEEP_POINTS else []
        own = stops[start if earlier else 0 : end + 1]
        later = _split_into_passes(stops[end + 1 :])

        # Programs end a sweep with an exposure at the best focus that they have found.
        step = abs(_list_moves(own)[-1])
        is_check = later and all(abs(point.position - best.best_focus_mm) <= step for point in later[0].points)
        if is_check and later[0].best is None:
            own = [*own, later.pop(0).points]
        return [*earlier, _join(own), *later]
    return [_join(stops)] if stops else []


def _join(stops: Sequence[Stop]) -> Sweep:
    return Sweep(tuple(point for stop in stops for point in stop))


def _list_idle_moves(chain: Sequence[Stop]) -> list[Move]:
    """Return the moves that may be temperature compensation. Those of another sweep, even unfinished, change the stars."""
    moves: list[Move] = []
    for start, end in _list_passes(chain):
        stops = chain[start : end + 1]
        sizes = [size for stop in stops if (size := _measure_size(stop))]
        if not sizes or max(sizes) < MIN_SIZE_RANGE * min(sizes):
            moves += pairwise(stops)
    return moves


def _find_in_chain(stops: Sequence[Stop], idle_moves: Sequence[Move]) -> list[Sweep]:
    """Return the sweeps in a part of a chain of short stops.

    A pass in one direction that brackets best focus is a sweep of its own, so that later corrections do not join its fit.
    """
    for start, end in _list_passes(stops):
        sweeps = _find_by_step_size(stops[start : end + 1], idle_moves)
        if any(sweep.best for sweep in sweeps):
            # A sweep in the opposite direction may begin where this one has ended.
            repeated = [point for point in stops[end] if point not in sweeps[-1].points]
            later = [repeated, *stops[end + 1 :]] if 0 < len(repeated) < len(stops[end]) else stops[end + 1 :]
            return [*_find_by_step_size(stops[:start], idle_moves), *sweeps, *_find_in_chain(later, idle_moves)]
    return _find_by_step_size(stops, idle_moves)


def _find_by_step_size(stops: Sequence[Stop], idle_moves: Sequence[Move]) -> list[Sweep]:
    whole = _trim_jumps(stops)
    steps = [abs(move) for move in _list_moves(whole)]
    if len(steps) < MIN_SWEEP_POINTS - 1:
        return []
    if max(steps) <= MAX_STEP_RANGE * min(steps) and _is_sweep(whole, idle_moves):
        return [_make_sweep(whole)]
    return [_make_sweep(part) for part in _split_by_step_size(stops) if _is_sweep(part, idle_moves)]


def _split_into_series(points: Sequence[FocusPoint]) -> list[list[FocusPoint]]:
    series: list[list[FocusPoint]] = []
    for point in points:
        if not series or not _continues(series[-1], point):
            series.append([])
        series[-1].append(point)
    return series


def _continues(series: Sequence[FocusPoint], point: FocusPoint) -> bool:
    earlier = series[-1]
    if (point.physical_filter, point.is_labelled) != (earlier.physical_filter, earlier.is_labelled):
        return False
    if point.is_labelled:
        return _continues_labelled(series, point)
    time_ratio = _ratio(point.exposure_time_s or 1.0, earlier.exposure_time_s or 1.0)
    return time_ratio <= MAX_EXPOSURE_TIME_RATIO and point.follows(earlier, within=MAX_INTERVAL)


def _continues_labelled(series: Sequence[FocusPoint], point: FocusPoint) -> bool:
    """Return whether a labelled exposure belongs to a series. After a pause, it does so only if that needs extending."""
    earlier = series[-1]
    has_common_group = len(series) > 1 and series[-2].group == earlier.group  # Some scripts give each exposure its own.
    if has_common_group and point.group != earlier.group:
        return False
    if point.follows(earlier, within=MAX_INTERVAL):
        return True
    is_complete = _split_into_passes(_list_stops(series))[-1].best is not None
    is_slow = len(series) > 1 and not earlier.follows(series[-2], within=MAX_INTERVAL)
    return point.follows(earlier, within=MAX_LABELLED_INTERVAL) and (is_slow or not is_complete)


def _find_chains(stops: Sequence[Stop]) -> Iterator[Sequence[Stop]]:
    """Yield the runs of short stops. A long stop after them may begin with the last exposures of a sweep."""
    chain: list[Stop] = []
    for stop in stops:
        if len(stop) <= MAX_EXPOSURES_PER_POSITION:
            chain.append(stop)
        elif chain:
            yield [*chain, stop]
            chain = []
    if chain:
        yield chain


def _list_moves(stops: Sequence[Stop]) -> list[float]:
    return [second[0].position - first[0].position for first, second in pairwise(stops)]


def _ratio(first: float, second: float) -> float:
    return max(first, second) / min(first, second)


def _trim_jumps(stops: Sequence[Stop]) -> Sequence[Stop]:
    """Return the stops without the position from which the focuser jumped to the start, and the one it returned to."""
    moves = _list_moves(stops)
    if len(moves) < 2:
        return stops
    starts_with_jump, ends_with_jump = (
        jump * step < 0 and abs(jump) >= MIN_JUMP_RATIO * abs(step) for jump, step in (moves[:2], moves[:-3:-1])
    )
    return stops[starts_with_jump : len(stops) - ends_with_jump]


def _split_by_step_size(stops: Sequence[Stop]) -> Iterator[Sequence[Stop]]:
    """Yield the runs of similar steps, which separates a sweep from the temperature compensation around it."""
    steps = [abs(move) for move in _list_moves(stops)]
    breaks = [index + 1 for index, pair in enumerate(pairwise(steps)) if _ratio(*pair) > MAX_NEXT_STEP_RATIO]
    for start, end in pairwise([0, *breaks, len(steps)]):
        yield _trim_jumps(stops[start : end + 1])


def _make_sweep(stops: Sequence[Stop]) -> Sweep:
    """Return the sweep of some stops. Additional exposures at its last position are ordinary ones."""
    n_per_position = statistics.median_low(len(stop) for stop in stops[:-1])
    return Sweep((*(point for stop in stops[:-1] for point in stop), *stops[-1][:n_per_position]))


def _measure_size(stop: Stop) -> float | None:
    sizes = [point.size for point in stop[:MAX_EXPOSURES_PER_POSITION] if point.size]
    return statistics.median(sizes) if sizes else None


def _is_sweep(stops: Sequence[Stop], idle_moves: Sequence[Move]) -> bool:
    measured = [(stop[0].position, size) for stop in stops if (size := _measure_size(stop))]
    if len(stops) > MAX_POSITIONS or len(measured) < 2 or not _has_enough_positions(stops):
        return False
    if _have_growing_rings(stops):
        return True
    sizes = [size for _, size in sorted(measured)]
    size_range = max(sizes[0], sizes[-1]) / min(sizes)
    min_range = MIN_SIZE_RANGE if len(sizes) >= MIN_GENTLE_POSITIONS else MIN_SHORT_SIZE_RANGE
    if _resembles_compensation(stops, idle_moves):
        min_range = UNAMBIGUOUS_SIZE_RANGE
    if size_range < min_range or not _has_one_minimum(sizes):
        return False
    # One blurred exposure must not provide the whole range. Of three, the second must be wider too.
    min_second_range = math.sqrt(min_range) if len(sizes) == MIN_SWEEP_POINTS else min_range / MIN_STEP_EFFECT
    if sorted(sizes)[-2] / min(sizes) < min_second_range:
        return False
    effects = [_ratio(first, second) >= MIN_STEP_EFFECT for (_, first), (_, second) in pairwise(measured)]
    if 2 * sum(effects) > len(effects) or (size_range >= UNAMBIGUOUS_SIZE_RANGE and _is_monotonic(sizes)):
        return True
    return len(measured) >= MIN_GENTLE_POSITIONS and _follows_curve(_make_sweep(stops))


def _follows_curve(sweep: Sweep) -> bool:
    """Return whether the stars follow a curve of defocus closely, and over a range that no single outlier has made."""
    if (best := sweep.best) is None or (best.fractional_scatter or 0.0) > MAX_GENTLE_SCATTER:
        return False
    used = compress(sweep.fitted_points, best.used)
    sizes = [point.size or 0.0 for point in sorted(used, key=lambda point: point.position)]
    return max(sizes) >= MIN_SIZE_RANGE * min(sizes) and min(sizes[0], sizes[-1]) >= MIN_STEP_EFFECT * min(sizes)


def _have_growing_rings(stops: Sequence[Stop]) -> bool:
    """Return whether all stars are rings whose diameter changes steadily with the position, which no seeing can cause."""
    diameters = [diameter for stop in stops if (diameter := stop[0].ring_diameter)]
    is_steady = diameters in (sorted(diameters), sorted(diameters, reverse=True))
    has_only_rings = len(diameters) >= MIN_SWEEP_POINTS and len(diameters) == sum(bool(stop[0].size) for stop in stops)
    return has_only_rings and is_steady and _ratio(diameters[0], diameters[-1]) >= MIN_STEP_EFFECT


def _has_enough_positions(stops: Sequence[Stop]) -> bool:
    """Return whether the focuser has made two steps in one direction, or has visited four clearly different positions."""
    moves, positions = _list_moves(stops), sorted(stop[0].position for stop in stops)
    min_distance = (positions[-1] - positions[0]) / MAX_STEP_RANGE
    n_different = 1 + sum(second - first >= min_distance for first, second in pairwise(positions))
    return n_different > MIN_SWEEP_POINTS or any(first * second > 0 for first, second in pairwise(moves))


def _is_monotonic(sizes: list[float]) -> bool:
    return len(sizes) > MIN_SWEEP_POINTS and sizes in (sorted(sizes), sorted(sizes, reverse=True))


def _has_one_minimum(sizes: Sequence[float]) -> bool:
    """Return whether sizes, in order of position, fall and then rise. One in eight may be disturbed."""
    lowest = sizes.index(min(sizes))
    sides = (sizes[lowest::-1], sizes[lowest:])
    n_disturbed = sum(size >= MIN_STEP_EFFECT * min(side[index:]) for side in sides for index, size in enumerate(side))
    return n_disturbed <= len(sizes) // 8


def _resembles_compensation(stops: Sequence[Stop], idle_moves: Sequence[Move]) -> bool:
    """Return whether the exposures are long, the moves follow the temperature, or many similar moves surround them."""
    step = statistics.median(abs(move) for move in _list_moves(stops))
    others = [
        abs(second[0].position - first[0].position)
        for first, second in idle_moves
        if not stops[0][0].exposure_id <= first[0].exposure_id < stops[-1][0].exposure_id
    ]
    n_similar = sum(step / MAX_NEXT_STEP_RATIO <= other < MIN_JUMP_RATIO * step for other in others)
    is_long = (stops[0][0].exposure_time_s or 0.0) > MAX_USUAL_EXPOSURE_TIME_S
    return is_long or n_similar >= MIN_SWEEP_POINTS or _follows_temperature(stops)


def _follows_temperature(stops: Sequence[Stop]) -> bool:
    pairs = [(stop[0].position, value) for stop in stops if (value := stop[0].temperature_c) is not None]
    if len(pairs) < len(stops) or len({temperature for _, temperature in pairs}) < len(stops):
        return False
    correlation = statistics.correlation([position for position, _ in pairs], [value for _, value in pairs])
    return abs(correlation) >= MIN_COMPENSATION_CORRELATION
