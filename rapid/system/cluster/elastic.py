"""The autoscaler: adjust the number of workers in a group (a StatefulSet of worker pods) to the load of the job queue.

The decision (`ScalingDecider`) does no I/O. The loop around it reads the job queue and calls the Kubernetes API. If either does not
respond, no group is resized.
"""

import math
from collections.abc import Callable
from dataclasses import dataclass

from pydantic import Field, model_validator

from rapid.base.runtime.numbers import clamp
from rapid.base.text.plurals import pluralize
from rapid.documents import FrozenModel
from rapid.errors import RapidError

SCALE_DOWN_FRACTION = 0.5
"""Fraction of the surplus workers that one decision removes. Scaling down is gradual, as new workers are slow to start."""


class ScalingPolicy(FrozenModel):
    """The scaling policy of a worker group."""

    group: str = Field(description="Name of the StatefulSet.")
    pools: tuple[str, ...] = Field(min_length=1, description="Pools whose jobs the group processes.")
    min_workers: int = Field(default=1, ge=0, description="Minimum number of workers.")
    max_workers: int = Field(default=50, ge=1, description="Maximum number of workers.")
    drain_s: float = Field(default=120.0, gt=0, description="Time within which the backlog should be processed [s].")
    cadence_fraction: float = Field(
        default=0.8,
        gt=0,
        le=1,
        description="Fraction of the cadence within which the current exposure should be processed.",
    )
    max_step: int = Field(
        default=8,
        ge=1,
        description="Maximum number of workers to add at once.",
    )
    scale_down_after: int = Field(
        default=4,
        ge=1,
        description="Number of consecutive decisions for fewer workers before any is removed.",
    )

    @model_validator(mode="after")
    def _check_bounds(self) -> "ScalingPolicy":
        if self.min_workers > self.max_workers:
            raise ValueError("min_workers is greater than max_workers")
        return self


@dataclass(frozen=True)
class QueueLoad:
    """The load of the job queue on the pools of one worker group.

    Attributes
    ----------
    backlog
        Number of waiting jobs of older exposures and of calib builds.
    current
        Number of waiting and running jobs of the newest exposure.
    workers
        Number of live workers of these pools, in this group and in others.
    job_s
        Run time of a job [s]; None before the first one.
    cadence_s
        Time between exposures [s]; None if unknown.
    """

    backlog: int
    current: int
    workers: int
    job_s: float | None
    cadence_s: float | None


@dataclass(frozen=True)
class ScalingDecision:
    """A scaling decision: the current size of a group, its new size, and the reason."""

    group: str
    current_size: int
    size: int
    reason: str

    @property
    def is_change(self) -> bool:
        """Whether the size changes."""
        return self.size != self.current_size


class ScalingDecider:
    """Decides the size of one group. It scales up at once, but scales down only after several decisions in a row."""

    def __init__(self, policy: ScalingPolicy) -> None:
        self.policy = policy
        self._n_surplus_decisions = 0

    def decide(self, current_size: int, load: QueueLoad) -> ScalingDecision:
        """Return the decision for a group of the given size under the given load."""
        policy = self.policy
        needed_size, reason = self._estimate_needed_size(current_size, load)
        bounded_size = clamp(needed_size, policy.min_workers, policy.max_workers)
        if bounded_size != needed_size:
            reason += f"; bounds are {policy.min_workers} to {policy.max_workers}"
        if bounded_size > current_size:
            self._n_surplus_decisions = 0
            size = min(bounded_size, current_size + policy.max_step)
            if size < bounded_size:
                reason += f"; at most {policy.max_step} at once"
            return ScalingDecision(policy.group, current_size, size, reason)
        if bounded_size == current_size:
            self._n_surplus_decisions = 0
            return ScalingDecision(policy.group, current_size, current_size, reason)
        self._n_surplus_decisions += 1
        if self._n_surplus_decisions < policy.scale_down_after and current_size <= policy.max_workers:
            return ScalingDecision(
                policy.group,
                current_size,
                current_size,
                f"{reason}; fewer would suffice, {self._n_surplus_decisions} of {policy.scale_down_after} decisions",
            )
        self._n_surplus_decisions = 0
        size = min(
            current_size - max(math.ceil((current_size - bounded_size) * SCALE_DOWN_FRACTION), 1), policy.max_workers
        )
        return ScalingDecision(policy.group, current_size, size, reason)

    def _estimate_needed_size(self, current_size: int, load: QueueLoad) -> tuple[int, str]:
        policy = self.policy
        if load.job_s is None:
            if load.backlog + load.current and load.workers == 0:
                return max(current_size, 1), f"{load.backlog + load.current} jobs are waiting, and there is no worker"
            return current_size, "the run time of a job is not known yet"
        n_for_backlog = math.ceil(load.backlog * load.job_s / policy.drain_s)
        reason = f"{load.backlog} jobs of backlog at {load.job_s:.2f} s need {pluralize(n_for_backlog, 'worker')} for {policy.drain_s:.0f} s"
        n_for_current = 0
        if load.cadence_s is not None and load.current:
            needed = math.ceil(load.current * load.job_s / (policy.cadence_fraction * load.cadence_s))
            predicted_s = load.current * load.job_s / max(load.workers, 1)
            n_other_workers = max(load.workers - current_size, 0)
            n_for_current = max(needed - n_other_workers, 0)
            reason += (
                f"; {load.current} current jobs would take {predicted_s:.1f} s of a cadence of {load.cadence_s:.1f} s"
                f" and need {n_for_current} in this group, in addition to {pluralize(n_other_workers, 'other')}"
            )
        return max(n_for_backlog, n_for_current), reason


@dataclass
class ScalingController:
    """Makes and applies the scaling decisions for several groups.

    Attributes
    ----------
    deciders
        One per group.
    read_load
        Returns the load on a policy's pools. Raises `RapidError` if Redis does not respond.
    read_size, set_size
        Read and set a group's size. They raise `RapidError` if the Kubernetes API does not respond.
    dry_run
        Explain the decisions, but change nothing.
    """

    deciders: list[ScalingDecider]
    read_load: Callable[[ScalingPolicy], QueueLoad]
    read_size: Callable[[str], int]
    set_size: Callable[[str, int], None]
    dry_run: bool = False

    def step(self) -> tuple[list[ScalingDecision], list[RapidError]]:
        """Decide once for every group, and set the sizes.

        Returns
        -------
        decisions
            One for each group that could be read and set.
        errors
            One for each other group; its size does not change.
        """
        decisions, errors = [], []
        for decider in self.deciders:
            try:
                decision = decider.decide(self.read_size(decider.policy.group), self.read_load(decider.policy))
                if decision.is_change and not self.dry_run:
                    self.set_size(decision.group, decision.size)
            except RapidError as error:
                errors.append(error)
            else:
                decisions.append(decision)
        return decisions, errors
