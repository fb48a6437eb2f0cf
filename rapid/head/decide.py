"""Decide what the head enqueues for an exposure. This module has no I/O or clock; `chooser` and `fan_out` call it.

`LoadShedder` chooses the level of load shedding: how much of an exposure can be processed before the next one arrives.
`make_choice` selects the detectors from that level and from the control state (the operator's settings).
A *pattern* is a named CCD selection, such as a checkerboard, whose *phases* can alternate between exposures. The *backlog*
is the low-priority jobs, which run when workers are idle.
"""

import statistics
from collections import deque
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Self

from rapid.base.runtime.mappings import drop_keys
from rapid.coordination.control.models import ControlDocument, ControlState, SheddingPolicy, Timeouts
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.models import ExposureInfo
from rapid.definitions.patterns import PatternError, parse_pattern
from rapid.definitions.pipeline.models import Pipeline
from rapid.head.batch_plans import WAVEFRONT_PIPELINE_KEY
from rapid.job_queue.models import PoolLoad

N_CADENCE_INTERVALS = 9
"""Number of intervals between exposures whose median is the cadence."""

MAX_INTERVAL_S = 600.0
"""Maximum interval between exposures that counts towards the cadence [s]."""

SHED_ROW_FRACTION = 0.25
"""Fraction of each detector's rows that is measured at the first shedding level, before any detector is dropped."""

FIXED_COST_FRACTION = 0.4
"""Fraction of a job's time that does not depend on the rows: opening the file, headers, bright stars, storing."""

MEAN_REMAINING_FRACTION = 0.5
"""Fraction of its total time that a running job still needs, on average."""


# Load shedding


@dataclass(frozen=True)
class SheddingDecision:
    """A load-shedding decision and the figures behind it, which are recorded with the exposure.

    Attributes
    ----------
    level
        Number of shedding steps; 0 processes all rows of all detectors in the pattern.
    predicted_s
        Expected time to finish the exposure with the whole pattern [s]; None if not yet known.
    cadence_s
        Time until the next exposure [s]; None if not yet known.
    row_fraction
        Fraction of each detector's rows to measure.
    """

    level: int
    predicted_s: float | None = None
    cadence_s: float | None = None
    row_fraction: float = 1.0


def relative_job_time(row_fraction: float) -> float:
    """Return the time of a job on a fraction of the rows, relative to a job on all rows."""
    return FIXED_COST_FRACTION + (1.0 - FIXED_COST_FRACTION) * row_fraction


def predict_finish_s(load: PoolLoad, n_detectors: int, cost: float = 1.0) -> float | None:
    """Return the expected time to finish an exposure with a given number of detectors [s].

    Its jobs wait for the queued jobs of earlier exposures and for the running jobs, but not for the queued backlog.
    The result is None if there are no workers or no job has run yet. ``cost`` is the duration of one of the exposure's
    jobs relative to that of recent jobs.
    """
    if load.workers == 0 or load.job_s is None:
        return None
    n_jobs_ahead = (
        cost * n_detectors
        + load.queued_current
        + MEAN_REMAINING_FRACTION * (load.running_current + load.running_backlog)
    )
    # Fewer jobs than workers take as long as a single job.
    return max(n_jobs_ahead / load.workers, cost if n_detectors else 0.0) * load.job_s


class CadenceEstimator:
    """Measures the interval between exposures."""

    def __init__(self) -> None:
        self._last_arrival_s: float | None = None
        self._intervals: deque[float] = deque(maxlen=N_CADENCE_INTERVALS)

    def add_arrival(self, at_s: float) -> None:
        """Add the time of an exposure's first arrival, in seconds on the Redis clock."""
        if self._last_arrival_s is not None and 0 < at_s - self._last_arrival_s <= MAX_INTERVAL_S:
            self._intervals.append(at_s - self._last_arrival_s)
        self._last_arrival_s = at_s if self._last_arrival_s is None else max(at_s, self._last_arrival_s)

    @property
    def median_interval_s(self) -> float | None:
        """Median interval [s]; None until there are two."""
        return statistics.median(self._intervals) if len(self._intervals) >= 2 else None


class LoadShedder:
    """Chooses the level of load shedding, with hysteresis from one exposure to the next.

    Parameters
    ----------
    level
        Initial level: that of the previous exposure, if there was one.
    """

    def __init__(self, level: int = 0) -> None:
        self.level = level
        self._n_low_load_exposures = 0

    def decide(
        self,
        policy: SheddingPolicy,
        n_detectors_by_level: Sequence[int],
        load: PoolLoad,
        cadence_s: float | None,
        *,
        costs: Sequence[float] = (),
    ) -> SheddingDecision:
        """Return the level for the next exposure.

        Parameters
        ----------
        n_detectors_by_level
            Number of detectors at each level, starting with level 0 (the whole pattern).
        cadence_s
            Measured cadence; a cadence in the policy has precedence.
        costs
            Time of a job at each level, relative to the recent jobs; by default the same.
        """
        costs = costs or [1.0] * len(n_detectors_by_level)
        max_level = len(n_detectors_by_level) - 1
        level = min(self.level, max_level)
        cadence_s = policy.cadence_s or cadence_s
        full_pattern_s = predict_finish_s(load, n_detectors_by_level[0], costs[0])
        if not policy.enabled:
            self.level, self._n_low_load_exposures = 0, 0
            return SheddingDecision(0, full_pattern_s, cadence_s)
        if full_pattern_s is None or cadence_s is None:
            self.level = level
            return SheddingDecision(level, full_pattern_s, cadence_s)
        time_to_cadence_ratios = [
            (predict_finish_s(load, *step) or 0.0) / cadence_s for step in zip(n_detectors_by_level, costs, strict=True)
        ]
        if time_to_cadence_ratios[level] > policy.step_down_at:
            # Shed as many levels as needed in one step, because each overload also delays the following exposures.
            sufficient_levels = (
                higher_level
                for higher_level in range(level + 1, max_level + 1)
                if time_to_cadence_ratios[higher_level] <= policy.step_down_at
            )
            level, self._n_low_load_exposures = next(sufficient_levels, max_level), 0
        elif level and time_to_cadence_ratios[level - 1] <= policy.step_up_at:
            self._n_low_load_exposures += 1
            if self._n_low_load_exposures >= policy.calm_exposures:
                level, self._n_low_load_exposures = level - 1, 0
        else:
            self._n_low_load_exposures = 0
        self.level = level
        return SheddingDecision(level, full_pattern_s, cadence_s)


# Detectors and pipelines


@dataclass(frozen=True)
class GatherTimeouts:
    """The timeouts after which an exposure is summarised [ms]. `rapid.coordination.control.models.Timeouts` describes each."""

    gather_ms: int = 5_000
    regather_ms: int = 45_000
    deadline_ms: int = 120_000

    def with_overrides(self, timeouts: Timeouts) -> "GatherTimeouts":
        """Return these timeouts with the overrides of the control state applied."""
        return GatherTimeouts(
            self.gather_ms if timeouts.gather_s is None else round(timeouts.gather_s * 1000),
            self.regather_ms if timeouts.regather_s is None else round(timeouts.regather_s * 1000),
            self.deadline_ms if timeouts.deadline_s is None else round(timeouts.deadline_s * 1000),
        )


@dataclass(frozen=True)
class ProcessingChoice:
    """The detectors, pipelines and timeouts chosen for one exposure.

    Attributes
    ----------
    selected
        Science detectors to process now.
    backlog_reasons
        Science detectors left for the backlog, with the reason.
    excluded
        Detectors that are excluded, with the reason.
    pipelines
        The operator's overrides of the default pipelines, by image type.
    control
        Record of the choice, stored with the exposure.
    """

    selected: frozenset[int]
    backlog_reasons: Mapping[int, str] = field(default_factory=dict)
    excluded: Mapping[int, str] = field(default_factory=dict)
    pipelines: Mapping[str, str] = field(default_factory=dict)
    timeouts: GatherTimeouts = field(default_factory=GatherTimeouts)
    control: Mapping[str, Any] = field(default_factory=dict)

    def with_exclusions(self, excluded: Mapping[int, str]) -> Self:
        """Return this choice with other excluded detectors. One that is no longer excluded is processed at once."""
        return replace(
            self,
            selected=self.selected.union(self.excluded).difference(excluded),
            backlog_reasons=drop_keys(self.backlog_reasons, excluded),
            excluded=excluded,
        )

    def config_for(self, pipeline: Pipeline) -> dict[str, Any]:
        """Return the settings that load shedding changes in a pipeline, by payload."""
        fraction = self.control.get("row_fraction")
        return {"isr": {"row_fraction": fraction}} if fraction and can_shed_rows(pipeline) else {}


def can_shed_rows(pipeline: Pipeline) -> bool:
    """Return whether a pipeline can run on fewer rows: its only steps are ISR and quality, and it sets no row fraction."""
    steps = pipeline.steps
    return [step.payload for step in steps] == ["isr", "quality"] and "row_fraction" not in steps[0].config


def list_shedding_steps(state: ControlState, camera: Camera, phase: int) -> list[tuple[str, frozenset[int]]]:
    """Return the shedding steps for an exposure as (pattern, science detectors), starting with the current pattern.

    Each step is intersected with the previous one, so that more shedding never adds a detector. Patterns that this
    camera lacks, that remove no detector, or that remove all detectors are skipped. The default ladder is made for
    Rubin's cameras. On others, it goes on with every other detector, until only one is left.
    """
    science_ids = camera.science_ids
    named_patterns = state.patterns
    selected = parse_pattern(state.pattern).detectors(camera, phase, named_patterns) & science_ids
    steps = [(state.pattern, selected)]
    for pattern_text in state.shedding.ladder:
        try:
            remaining = steps[-1][1] & parse_pattern(pattern_text).detectors(camera, phase, named_patterns)
        except PatternError:
            continue
        if 0 < len(remaining) < len(steps[-1][1]):
            steps.append((pattern_text, remaining))

    is_continued = state.shedding.ladder == SheddingPolicy().ladder and not camera.name.startswith("LSST")
    while is_continued and len(steps[-1][1]) > 1:
        half = sorted(steps[-1][1])[1::2]
        steps.append((",".join(map(str, half)), frozenset(half)))
    return steps


def make_choice(
    document: ControlDocument,
    camera: Camera,
    info: ExposureInfo,
    *,
    phase: int,
    guaranteed: bool,
    shedding: SheddingDecision,
    steps: list[tuple[str, frozenset[int]]],
    excluded: Mapping[int, str],
    timeouts: GatherTimeouts,
) -> ProcessingChoice:
    """Return the choice for an exposure.

    Parameters
    ----------
    guaranteed
        Process every detector, regardless of pattern and load.
    steps
        The result of `list_shedding_steps`.
    excluded
        Excluded detectors, with the reason.
    timeouts
        The gather timeouts that apply unless the control state overrides them.
    """
    state = document.state
    pattern, pattern_detectors = steps[0]
    reduced_pattern, selected = steps[shedding.level]
    deferred_reasons: dict[int, str] = {}
    if guaranteed:
        selected = camera.science_ids
    else:
        deferred_reasons = dict.fromkeys(camera.science_ids - pattern_detectors, f"not in pattern {pattern}")
        deferred_reasons |= dict.fromkeys(
            pattern_detectors - selected, f"shed to {reduced_pattern}: newer images go first"
        )
    control: dict[str, Any] = {
        "version": document.version,
        "pattern": pattern,
        "phase": phase,
        "visit_mode": state.visit_mode.value,
        "worker_mode": state.worker_mode.value,
        "guaranteed": guaranteed,
        "shed_level": shedding.level,
    }
    if shedding.level:
        control["shed_to"] = reduced_pattern
    if shedding.row_fraction < 1:
        control["row_fraction"] = shedding.row_fraction
    if shedding.predicted_s is not None:
        control["predicted_s"] = round(shedding.predicted_s, 3)
    if shedding.cadence_s is not None:
        control["cadence_s"] = round(shedding.cadence_s, 3)
    pipelines = {}
    if (chosen_pipeline := state.pipelines.get(info.image_type)) is not None:
        pipelines[info.image_type.value] = chosen_pipeline
    if state.wavefront_pipeline is not None:
        pipelines[WAVEFRONT_PIPELINE_KEY] = state.wavefront_pipeline
    return ProcessingChoice(
        selected=selected - excluded.keys(),
        backlog_reasons=drop_keys(deferred_reasons, excluded),
        excluded=excluded,
        pipelines=pipelines,
        timeouts=timeouts.with_overrides(state.timeouts),
        control=control,
    )
