"""Learn how best focus depends on the temperature and on the filter.

The model is position = zero point of the night + slope × temperature + offset of the filter. Each night has its own zero
point, because the camera may have been remounted or the focuser's counter reset. The model is fitted to the best focus of
sweeps. What these do not determine is fitted to the positions at which ordinary exposures were sharp, which serves
observers whose autofocus program does not save its exposures. A term that the data do not support is left out.
"""

import math
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Literal, NamedTuple

import numpy as np

from payloads.focus.night import NightFocus
from payloads.quantiles import median_or_none

SHARP_RATIO = 1.15
"""Maximum FWHM of an exposure that counts as in focus, relative to the best ones. The seeing scatters by that much."""
MIN_TEMPERATURE_RANGE_C = 1.0
"""Range of temperatures within one night that a slope needs. Over a smaller one, other drifts would dominate."""
NEGLIGIBLE_TEMPERATURE_RANGE_C = 0.5
"""Range of temperatures within which filter offsets are measured as if the temperature were constant."""
MIN_SLOPE_SIGMA = 3.0
"""Minimum significance of a slope."""
MIN_DOF_WITHOUT_ERRORS = 3
"""Number of degrees of freedom from which the scatter of positions without errors is estimated."""

Source = Literal["sweeps", "exposures"]


class Anchor(NamedTuple):
    """A position that was in focus. ``night`` numbers the nights, and ``error`` is None unless a sweep measured it."""

    night: int
    exposure_id: int
    physical_filter: str
    temperature_c: float | None
    position: float
    error: float | None = None


class Term(NamedTuple):
    """A learned term of the model, in the focuser's unit, with the number and the kind of the anchors behind it."""

    value: float
    error: float
    n_anchors: int
    source: Source


@dataclass(frozen=True)
class FocusModel:
    """The terms that the data support.

    Attributes
    ----------
    slope
        Change of best focus per °C.
    offsets
        Best focus of other filters, relative to that of ``reference_filter``.
    depth
        The depth of focus, from the sweeps.
    """

    slope: Term | None = None
    reference_filter: str = ""
    offsets: Mapping[str, Term] = field(default_factory=dict)
    depth: float | None = None
    anchors: Sequence[Anchor] = ()

    def find_offset(self, start_filter: str, end_filter: str) -> tuple[float, float] | None:
        """Return the move from one filter's focus to another's, and its error; None if it is not known."""
        if start_filter == end_filter:
            return 0.0, 0.0
        known = {self.reference_filter: (0.0, 0.0)} | {name: term[:2] for name, term in self.offsets.items()}
        if start_filter not in known or end_filter not in known:
            return None
        return known[end_filter][0] - known[start_filter][0], math.hypot(known[end_filter][1], known[start_filter][1])


def learn_focus_model(nights: Sequence[NightFocus]) -> FocusModel:
    """Return the model of some nights."""
    from_sweeps = [
        Anchor(
            index,
            sweep.points[-1].exposure_id,
            sweep.points[-1].physical_filter,
            sweep.temperature_c,
            best.best_focus_mm,
            best.total_error_mm,
        )
        for index, night in enumerate(nights)
        for sweep in night.sweeps
        if (best := sweep.best) is not None
    ]
    depths = [sweep.best.depth_mm for night in nights for sweep in night.sweeps if sweep.best]
    depth = median_or_none(depths)
    from_exposures = [anchor for index, night in enumerate(nights) for anchor in _find_sharp_positions(index, night)]
    anchors = [*from_sweeps, *from_exposures]
    if not anchors:
        return FocusModel()
    reference_filter = Counter(anchor.physical_filter for anchor in from_sweeps or anchors).most_common(1)[0][0]
    slope, offsets = _fit_terms(from_sweeps, reference_filter, "sweeps")
    if from_exposures and not _is_fixed(anchors):
        rough_slope, rough_offsets = _fit_terms(anchors, reference_filter, "exposures")
        # A position chosen by the observer is in focus only to within the FWHM that counts as sharp.
        min_error = (depth or 0.0) * math.sqrt(SHARP_RATIO**2 - 1.0) / 2
        rough_offsets = {name: term._replace(error=max(term.error, min_error)) for name, term in rough_offsets.items()}
        slope, offsets = slope or rough_slope, rough_offsets | offsets
    return FocusModel(slope, reference_filter, offsets, depth, anchors)


def _is_fixed(anchors: Sequence[Anchor]) -> bool:
    """Return whether the focuser has not moved within any night. That shows nothing about where best focus went."""
    return len({(anchor.night, anchor.position) for anchor in anchors}) == len({anchor.night for anchor in anchors})


def _find_sharp_positions(index: int, night: NightFocus) -> list[Anchor]:
    """Return the first sharp exposure after each move. One that only repeats the result of a sweep adds nothing."""
    sizes: dict[str, list[float]] = {}
    for point in night.points:
        if point.fwhm and not point.ring_diameter:
            sizes.setdefault(point.physical_filter, []).append(point.fwhm)
    if not sizes:
        return []
    sharpest = {name: sorted(values)[len(values) // 10] for name, values in sizes.items()}
    # A filter that has never been in focus must not be its own standard.
    limits = {name: SHARP_RATIO * min(value, SHARP_RATIO * min(sharpest.values())) for name, value in sharpest.items()}
    anchors: list[Anchor] = []
    last_positions: dict[str, float | None] = {}
    for point in night.points:
        name = point.physical_filter
        if point.exposure_id in night.sweep_by_exposure:
            last_positions[name] = None
        elif point.fwhm and not point.ring_diameter and point.fwhm <= limits[name]:
            if last_positions.get(name, math.nan) not in {None, point.position}:
                anchors.append(Anchor(index, point.exposure_id, name, point.temperature_c, point.position))
            last_positions[name] = point.position
    return anchors


def _measure_temperature_range(anchors: Sequence[Anchor]) -> float:
    by_night: dict[int, list[float]] = {}
    for anchor in anchors:
        if anchor.temperature_c is not None:
            by_night.setdefault(anchor.night, []).append(anchor.temperature_c)
    return max((max(values) - min(values) for values in by_night.values()), default=0.0)


def _split_at_repeated_sweeps(anchors: Sequence[Anchor]) -> list[Anchor]:
    """Return some anchors with a new zero point from each sweep on that repeats a filter, because the focus drifts."""
    split: list[Anchor] = []
    index, night, swept = -1, None, set[str]()
    for anchor in sorted(anchors, key=lambda anchor: (anchor.night, anchor.exposure_id)):
        if anchor.night != night or (anchor.error is not None and anchor.physical_filter in swept):
            index, night, swept = index + 1, anchor.night, set()
        if anchor.error is not None:
            swept.add(anchor.physical_filter)
        split.append(anchor._replace(night=index))
    return split


def _fit_terms(anchors: Sequence[Anchor], reference_filter: str, source: Source) -> tuple[Term | None, dict[str, Term]]:
    """Return the slope and the filter offsets that some anchors support, by linear least squares."""
    temperature_range = _measure_temperature_range(anchors)
    has_temperature = temperature_range > NEGLIGIBLE_TEMPERATURE_RANGE_C
    anchors = [anchor for anchor in anchors if not has_temperature or anchor.temperature_c is not None]
    anchors = anchors if has_temperature else _split_at_repeated_sweeps(anchors)
    filters = sorted({anchor.physical_filter for anchor in anchors} - {reference_filter})
    if not (filters or has_temperature) or len(anchors) < 2:
        return None, {}
    nights = sorted({anchor.night for anchor in anchors})
    design = np.array(
        [
            [
                (anchor.temperature_c or 0.0) * has_temperature,
                *(anchor.physical_filter == name for name in filters),
                *(anchor.night == night for night in nights),
            ]
            for anchor in anchors
        ],
        dtype=np.float64,
    )
    errors = np.array([(source == "sweeps" and anchor.error) or 1.0 for anchor in anchors])
    design, positions = design / errors[:, None], np.array([anchor.position for anchor in anchors]) / errors
    inverse = np.linalg.pinv(design, rcond=1e-9)
    values = inverse @ positions
    # A term is determined only if no combination of the others can replace it, as when each filter has its own temperature.
    is_determined = np.isclose(np.diag(inverse @ design), 1.0, rtol=0.0, atol=1e-6)
    n_dof = len(anchors) - round(float(np.trace(inverse @ design)))
    if source == "exposures" and n_dof < MIN_DOF_WITHOUT_ERRORS:
        return None, {}
    variance = float(((design @ values - positions) ** 2).sum()) / max(n_dof, 1)
    sigmas = np.sqrt((inverse**2).sum(axis=1) * (max(variance, 1.0) if source == "sweeps" else variance))
    terms = [
        Term(float(value), float(sigma), len(anchors), source) for value, sigma in zip(values, sigmas, strict=True)
    ]
    # Two sweeps always lie on a line, whatever has changed between them. A third one tests it.
    has_slope = is_determined[0] and n_dof > 0 and temperature_range >= MIN_TEMPERATURE_RANGE_C
    is_significant = abs(terms[0].value) > max(MIN_SLOPE_SIGMA * terms[0].error, 1e-6)
    offsets = {name: terms[index] for index, name in enumerate(filters, start=1) if is_determined[index]}
    return terms[0] if has_slope and is_significant else None, offsets
