"""Advise a position of the focuser, from the sweeps and the ordinary exposures of a night.

The night is followed exposure by exposure. A sweep establishes the best position. So does a move after which the stars
are no wider than before it: comparing with the exposures just before the move keeps a slow change of the seeing out of
the decision. After a move that widens the stars, the earlier position stays the best one for as long as they stay wide.
One wide exposure may be a burst of seeing, so a return needs a second one, or the shape of defocus.

Each exposure is also compared with the curve of the sweeps. If its stars are far sharper than they would be at its
position, the positions no longer mean what they did: the focuser's counter was reset, or it has slipped.
"""

import math
import statistics
from dataclasses import dataclass, field, replace
from datetime import timedelta
from enum import StrEnum
from itertools import pairwise

from payloads.focus.learning import NEGLIGIBLE_TEMPERATURE_RANGE_C, SHARP_RATIO, FocusModel
from payloads.focus.night import NightFocus
from payloads.focus.points import FocuserUnit, FocusPoint
from payloads.focus.recognition import Sweep

MIN_WRONG_MOVE_GROWTH, MIN_DISTANT_GROWTH = 1.25, 1.5
"""Growth of the FWHM that is attributed to a move; the second applies after a pause, or in another field."""
MAX_COMPARABLE_INTERVAL = timedelta(minutes=30)
N_COMPARED = 3
"""Number of exposures whose median FWHM is used. One faulty exposure does not change it."""
MIN_HARMFUL_DEPTHS, MIN_WORTHWHILE_DEPTHS = 0.5, 0.3
"""Distances from best focus, in depths of focus, that widen stars by 12 % and by 4 %."""
MIN_SHARPNESS_MISMATCH, MIN_WIDTH_MISMATCH = 1.5, 2.0
"""Factors by which stars that are sharper or wider than the curve contradict it. The seeing worsens more than it improves."""
N_RECENT, MIN_JUMP_TO_STEP = 10, 3.0
"""If a focuser moves before most of its recent exposures, only a move this many times as large can be a wrong one.

This applies until a sweep has measured the depth of focus.
"""
MAX_COUNTER_FRACTION = 0.5
"""A move by more than this fraction of a focuser's count of steps is taken to blur stars beyond `MIN_WIDTH_MISMATCH`.

This applies until a sweep has measured the depth of focus.
"""
MIN_DRIFT_SIGMA = 2.0
"""Significance from which the difference of two sweeps is a drift."""
_RESET = "Was the focuser's counter reset?"
_SWEEP = "Run a focus sweep."


class FocusAction(StrEnum):
    """What to do with the focuser."""

    STAY = "stay"
    MOVE = "move"
    SWEEP = "sweep"
    """Best focus is not known, or the stars have widened for an unknown reason. A sweep would tell."""


@dataclass(frozen=True, kw_only=True)
class FocuserAdvice:
    """The advice after the newest exposure. Positions are in the focuser's unit.

    Attributes
    ----------
    headline, basis
        The first sentence, and the others.
    doubt
        The part of the basis that says why a sweep is needed, if the headline does not.
    position, error
        The best position that is known, and its uncertainty. Only a sweep gives an uncertainty.
    growth
        The newest FWHM relative to that in focus.
    is_after_wrong_move
        Whether the focuser has left the advised position, and the stars have been wide since.
    is_unconfirmed
        Whether only one exposure shows that, so that no return is advised yet.
    """

    action: FocusAction
    headline: str
    basis: str = ""
    doubt: str = ""
    position: float | None = None
    error: float | None = None
    current_position: float | None = None
    growth: float | None = None
    is_after_wrong_move: bool = False
    is_unconfirmed: bool = False

    @property
    def message(self) -> str:
        """All sentences."""
        return f"{self.headline} {self.basis}".strip()


@dataclass(frozen=True)
class _Reference:
    """A position that was in focus, with the conditions and the FWHM of that time. ``error`` comes from a sweep.

    ``drift`` is the distance by which later sweeps in other filters have found the focus to have moved.
    """

    point: FocusPoint
    error: float | None = None
    drift: float = 0.0


@dataclass(frozen=True)
class _Prediction:
    position: float
    error: float | None
    reference: _Reference
    is_extrapolated: bool


@dataclass
class _FilterHistory:
    """The exposures of one filter that no wrong move has spoiled, and the number of wide ones since such a move."""

    accepted: list[FocusPoint] = field(default_factory=list)
    n_wrong: int = 0

    @property
    def size(self) -> float:
        return statistics.median(point.size or 0.0 for point in self.accepted[-N_COMPARED:])


def _without_elongation(point: FocusPoint) -> FocusPoint:
    """Return an ordinary exposure with the size that a gust of wind leaves as it is."""
    return replace(point, fwhm=point.round_fwhm) if point.round_fwhm else point


class _Follower:
    """Follows a night, and keeps the newest good position of each filter."""

    def __init__(self, night: NightFocus, model: FocusModel) -> None:
        self._model = model
        self._references: dict[str, _Reference] = {}
        self.histories: dict[str, _FilterHistory] = {}
        self.mismatch = 1.0
        """The size of the newest measured stars, relative to that on the curve of the sweeps."""
        self._temperature_c: float | None = None
        """The last temperature that was measured. It stands in while the sensor fails."""
        for point in night.points:
            if point.temperature_c is not None:
                self._temperature_c = point.temperature_c
            if (sweep := night.sweep_by_exposure.get(point.exposure_id)) is None:
                self._add_exposure(_without_elongation(point))
            elif point is sweep.points[-1]:
                self._add_sweep(sweep)

    def predict(self, physical_filter: str, temperature_c: float | None) -> _Prediction | None:
        """Return best focus from the newest reference that can be converted to a filter; None without one."""
        if temperature_c is None:
            temperature_c = self._temperature_c
        for reference in sorted(self._references.values(), key=lambda item: item.point.exposure_id, reverse=True):
            known, slope = reference.point, self._model.slope
            if (offset := self._model.find_offset(known.physical_filter, physical_filter)) is None:
                continue
            position, errors = known.position + reference.drift + offset[0], [offset[1]]
            is_extrapolated = known.physical_filter != physical_filter or bool(reference.drift)
            if slope is not None and temperature_c is not None and known.temperature_c is not None:
                change_c = temperature_c - known.temperature_c
                position = position + slope.value * change_c
                errors = [*errors, slope.error * change_c]
                is_extrapolated = True
            error = None if reference.error is None else math.hypot(reference.error, *errors)
            return _Prediction(position, error, reference, is_extrapolated)
        return None

    def _add_sweep(self, sweep: Sweep) -> None:
        if (best := sweep.best) is None:
            return
        point = replace(
            sweep.points[-1],
            position=best.best_focus_mm,
            fwhm=sweep.best_size,
            ring_diameter=None,
            temperature_c=sweep.temperature_c,
        )
        if self._find_mismatch(point) < 1 / MIN_SHARPNESS_MISMATCH:
            self._forget_positions()
        self.mismatch = 1.0
        self._pass_on_drift(point, best.total_error_mm)
        self._references[point.physical_filter] = _Reference(point, best.total_error_mm)
        self.histories[point.physical_filter] = _FilterHistory([point])

    def _pass_on_drift(self, best: FocusPoint, error: float) -> None:
        """Move the references of all filters by as much as a sweep differs from the last one."""
        expected = self.predict(best.physical_filter, best.temperature_c)
        if expected is None or expected.error is None:
            return
        if abs(drift := best.position - expected.position) > MIN_DRIFT_SIGMA * math.hypot(error, expected.error):
            self._references = {name: replace(old, drift=old.drift + drift) for name, old in self._references.items()}

    def _add_exposure(self, point: FocusPoint) -> None:
        if point.size is None:
            return
        self.mismatch = self._find_mismatch(point)
        if self.mismatch < 1 / MIN_SHARPNESS_MISMATCH:
            expected = self.predict(point.physical_filter, point.temperature_c)
            if expected and point.size > SHARP_RATIO * (expected.reference.point.size or 0.0):
                return  # neither this position nor the earlier one is known to be in focus
            self._forget_positions()
        history = self.histories.setdefault(point.physical_filter, _FilterHistory())
        expected = self.predict(point.physical_filter, point.temperature_c)
        has_moved = not history.accepted or point.position != history.accepted[-1].position
        if has_moved and expected is not None and self._is_wrong(point, history, expected):
            history.n_wrong += 1
            return
        history.n_wrong = 0
        history.accepted.append(point)
        if expected is not None and self._confirms_sweep(point, expected):
            known = replace(expected.reference.point, fwhm=point.fwhm)
            self._references[point.physical_filter] = replace(expected.reference, point=known)
            history.accepted = [point]
        is_new = has_moved or expected is None
        if is_new and point.ring_diameter is None and (expected is None or self._replaces(point, expected)):
            self._references[point.physical_filter] = _Reference(point)

    def _find_mismatch(self, point: FocusPoint) -> float:
        """Return the size of an exposure's stars relative to that on the curve; 1 if there is no curve to compare with."""
        expected, depth = self.predict(point.physical_filter, point.temperature_c), self._model.depth
        if expected is None or not (depth and point.size and expected.reference.point.size):
            return 1.0
        if self.is_near(point, expected):
            return max(point.size / expected.reference.point.size, 1.0)  # sharper stars mean better seeing
        return (
            point.size / expected.reference.point.size / math.hypot(1.0, (point.position - expected.position) / depth)
        )

    def _forget_positions(self) -> None:
        self._references.clear()
        self.histories.clear()
        self.mismatch = 1.0

    def is_near(self, point: FocusPoint, expected: _Prediction) -> bool:
        """Return whether an exposure was taken too close to best focus to be widened much."""
        return abs(point.position - expected.position) <= MIN_HARMFUL_DEPTHS * (self._model.depth or 0.0)

    def _confirms_sweep(self, point: FocusPoint, expected: _Prediction) -> bool:
        """Return whether an exposure is the first in focus after a sweep, whose short exposures had sharper stars."""
        known = expected.reference.point
        is_next = self.histories[point.physical_filter].accepted[-2:-1] == [known] and expected.error is not None
        change_c = abs((point.temperature_c or 0.0) - (known.temperature_c or 0.0))
        is_unchanged = change_c <= NEGLIGIBLE_TEMPERATURE_RANGE_C and point.fwhm is not None and not point.ring_diameter
        return is_next and is_unchanged and self.is_near(point, expected)

    def _is_wrong(self, point: FocusPoint, history: _FilterHistory, expected: _Prediction) -> bool:
        """Return whether the move to an exposure's position has widened the stars."""
        if not history.accepted or self.is_near(point, expected):
            return False
        growth, last = (point.size or 0.0) / history.size, history.accepted[-1]
        recent = history.accepted[-N_RECENT:]
        steps = [abs(second.position - first.position) for first, second in pairwise(recent)]
        moves, depth = list(filter(None, steps)), self._model.depth
        usual_step = statistics.fmean(moves) if moves and 2 * len(moves) >= len(steps) else 0.0
        if abs(point.position - last.position) < (
            MIN_HARMFUL_DEPTHS * depth if depth else MIN_JUMP_TO_STEP * usual_step
        ):
            return False
        if history.n_wrong:
            return growth >= SHARP_RATIO
        is_comparable = point.follows(last, within=MAX_COMPARABLE_INTERVAL)
        return growth >= (MIN_WRONG_MOVE_GROWTH if is_comparable else MIN_DISTANT_GROWTH)

    def _replaces(self, point: FocusPoint, expected: _Prediction) -> bool:
        """Return whether a harmless move shows best focus better than the prediction does."""
        if expected.error is not None and self.is_near(point, expected):
            return False
        known = expected.reference.point
        is_measured = expected.error is not None or known.physical_filter != point.physical_filter
        is_sharp = (point.size or 0.0) <= SHARP_RATIO * (known.size or 0.0)
        return is_sharp or not (is_measured and expected.is_extrapolated)


def advise(
    night: NightFocus,
    model: FocusModel,
    unit: FocuserUnit,
    *,
    physical_filter: str | None = None,
    temperature_c: float | None = None,
) -> FocuserAdvice:
    """Return the advice for the next exposure; by default for the filter and the temperature of the newest one."""
    if not night.points:
        return FocuserAdvice(
            action=FocusAction.SWEEP, headline="No exposure of this night has a position of the focuser."
        )
    newest, follower = _without_elongation(night.points[-1]), _Follower(night, model)
    physical_filter = newest.physical_filter if physical_filter is None else physical_filter
    temperature_c = newest.temperature_c if temperature_c is None else temperature_c
    unknown = FocuserAdvice(action=FocusAction.SWEEP, headline="", current_position=newest.position)
    is_same_filter = physical_filter == newest.physical_filter
    sweep = night.sweep_by_exposure.get(newest.exposure_id)
    if sweep is not None and sweep.best is None and is_same_filter:
        return replace(
            unknown, headline="The sweep has no best focus yet.", basis=f"Extend it to {sweep.open_side} positions."
        )
    if (expected := follower.predict(physical_filter, temperature_c)) is None:
        in_filter = f" in {physical_filter}" if physical_filter else ""
        return replace(unknown, headline=f"No exposure{in_filter} is known to be in focus.", basis=_SWEEP)
    if follower.mismatch < 1 / MIN_SHARPNESS_MISMATCH:
        return _order_sweep(unknown, _describe_mismatch(follower.mismatch), _RESET)
    history = follower.histories.get(physical_filter, _FilterHistory())
    is_measured = is_same_filter and sweep is None and newest.size is not None
    is_wrong, good_size = history.n_wrong > 0 and is_measured, expected.reference.point.size
    is_return = is_wrong and follower.is_near(history.accepted[-1], expected)
    growth = (newest.size or 0.0) / (history.size if is_wrong else good_size or 1.0) if is_measured else None
    advice = replace(
        unknown, position=expected.position, error=expected.error, growth=growth, is_after_wrong_move=is_return
    )
    basis = _describe_basis(expected, physical_filter, temperature_c, model, unit)
    tolerance = max(MIN_WORTHWHILE_DEPTHS * (model.depth or 0.0), expected.error or 0.0, unit.resolution / 2)
    if is_wrong or abs(newest.position - expected.position) > tolerance:
        if is_same_filter and follower.mismatch > MIN_WIDTH_MISMATCH and not newest.ring_diameter:
            return _order_sweep(advice, _describe_mismatch(follower.mismatch), "A move would not explain that.")
        if not (model.depth or newest.ring_diameter) and _is_counter_reset(advice, unit):
            return _order_sweep(unknown, "The stars are too sharp for so large a move.", _RESET)
        if is_return and history.n_wrong == 1 and not (newest.ring_diameter or newest.has_flat_tops):
            headline, basis = (
                "The stars are wider since the focuser moved, from seeing or focus.",
                "Take another exposure.",
            )
            return replace(advice, action=FocusAction.STAY, headline=headline, basis=basis, is_unconfirmed=True)
        return replace(
            advice,
            action=FocusAction.MOVE,
            headline=f"Set the focuser to {unit.format(expected.position)}.",
            basis=basis,
        )
    recent_sizes = [point.size or 0.0 for point in history.accepted[-2:]]
    if is_measured and (newest.ring_diameter or min(recent_sizes) >= MIN_WRONG_MOVE_GROWTH * (good_size or math.inf)):
        headline = f"The FWHM has grown by {100 * ((growth or 1.0) - 1.0):.0f} %, from seeing or focus."
        return replace(advice, headline=headline, basis=_SWEEP)
    return replace(
        advice, action=FocusAction.STAY, headline=f"Leave the focuser at {unit.format(newest.position)}.", basis=basis
    )


def _order_sweep(advice: FocuserAdvice, headline: str, doubt: str) -> FocuserAdvice:
    return replace(advice, headline=headline, basis=f"{doubt} {_SWEEP}", doubt=doubt)


def _is_counter_reset(advice: FocuserAdvice, unit: FocuserUnit) -> bool:
    """Return whether a move spans much of the focuser's travel, although the stars show no large defocus."""
    current, best = advice.current_position or 0.0, advice.position or 0.0
    is_far = abs(current - best) > MAX_COUNTER_FRACTION * max(abs(current), abs(best))
    return unit.name == "steps" and is_far and (advice.growth or math.inf) < MIN_WIDTH_MISMATCH


def _describe_mismatch(mismatch: float) -> str:
    ratio = f"{max(mismatch, 1 / mismatch):.1f} times as {'wide' if mismatch > 1 else 'sharp'}"
    return f"The stars are {ratio} as earlier sweeps predict for this position."


def _describe_basis(
    expected: _Prediction, physical_filter: str, temperature_c: float | None, model: FocusModel, unit: FocuserUnit
) -> str:
    """Return the sentences that say what a position rests on."""
    known = expected.reference.point
    when = f" at {known.begin:%H:%M} UTC" if known.begin else ""
    position = unit.format(known.position, expected.reference.error)
    sentences = [
        f"The sweep{when} gave {position}."
        if expected.reference.error is not None
        else f"No position is known to be better than {position}, which was used{when}."
    ]
    if drift := expected.reference.drift:
        direction = "higher" if drift > 0 else "lower"
        sentences.append(f"Sweeps in another filter have since found the focus {unit.format(abs(drift))} {direction}.")
    if model.slope and temperature_c is not None and known.temperature_c is not None:
        change_c = round(temperature_c - known.temperature_c, 1)
        if change_c:
            sentences.append(f"It is now {abs(change_c)} °C {'warmer' if change_c > 0 else 'colder'}.")
    if known.physical_filter != physical_filter:
        sentences.append(f"The offset from {known.physical_filter or 'no filter'} is included.")
    return " ".join(sentences)
