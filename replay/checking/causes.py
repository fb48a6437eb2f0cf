"""Order the findings of a comparison from the cause to its effects, and merge those that say the same."""

import math
import statistics
from collections.abc import Iterable
from dataclasses import dataclass

from rapid.base.runtime.iterables import group_by
from rapid.definitions.metrics import split_metric_name
from replay.checking.findings import CheckFinding, CheckFindingKind, CheckStage

WORKER_STAGES = (CheckStage.ISR, CheckStage.MEASUREMENT, CheckStage.CALIBS)
"""The stages that form a circle, because ISR applies the calibs of earlier exposures."""

ISR_STEPS = ("overscan", "gain", "read_noise", "variance_floor")
"""The starts of the metrics that ISR knows before it makes the image, in their order. Each can change the later ones."""

COPYING_STAGES = frozenset({CheckStage.SUMMARY, CheckStage.REQUESTS, CheckStage.PUBLISHING})
"""The stages that pass on the values of earlier ones."""


@dataclass
class Difference:
    """The findings of one stage and kind about one quantity, at whichever destinations."""

    findings: list[CheckFinding]
    is_copy: bool = False
    """Whether it only passes on what differs at an earlier stage."""

    @property
    def example(self) -> CheckFinding:
        """Its largest finding in the first exposure that has one."""
        return min(self.findings, key=lambda finding: (_read_exposure(finding), -finding.excess))

    @property
    def sources(self) -> tuple[str, ...]:
        """The destinations that have it."""
        return tuple(sorted({finding.source for finding in self.findings} - {""}))


def trace_differences(findings: Iterable[CheckFinding]) -> list[list[Difference]]:
    """Return a list for each kind of difference, from the earliest stage on. Each begins with its most telling one."""
    by_stage = group_by(findings, lambda finding: finding.stage)

    kinds: dict[object, list[Difference]] = {}
    known: set[str] = set()
    for stage in sorted(by_stage, key=lambda stage: _rank_stage(stage, by_stage[stage])):
        differences = _merge(by_stage[stage])
        for difference in differences:
            difference.is_copy = stage in COPYING_STAGES and _is_known(difference, known)
        for difference in sorted(differences, key=_rank_difference):
            kinds.setdefault(_name_kind(difference), []).append(difference)

        known.update(name for one in by_stage[stage] for name in (_name_quantity(one), one.change) if name)
    return list(kinds.values())


def _read_exposure(finding: CheckFinding) -> float:
    first_word = finding.where.partition(" ")[0]
    return int(first_word) if first_word.isdecimal() else math.inf


def _rank_stage(stage: CheckStage, findings: list[CheckFinding]) -> tuple[float, ...]:
    order = list(CheckStage)
    if stage in WORKER_STAGES:
        return order.index(WORKER_STAGES[0]), min(map(_read_exposure, findings)), order.index(stage)
    return (order.index(stage),)


def _name_quantity(finding: CheckFinding) -> str:
    """Return a topic without the fold-out and the pipeline that RubinTV adds."""
    return finding.topic.rpartition("/")[2].partition(" (")[0]


def _merge(findings: list[CheckFinding]) -> list[Difference]:
    by_quantity = group_by(findings, lambda finding: (finding.kind, _name_quantity(finding)))

    # Destinations give a quantity different names, but the same values.
    merged: dict[object, Difference] = {}
    for key, group in by_quantity.items():
        changes = frozenset((_read_exposure(finding), finding.change) for finding in group)
        is_output = all(finding.source and finding.change for finding in group)
        merged.setdefault(changes if is_output else key, Difference([])).findings += group
    return list(merged.values())


def _is_known(difference: Difference, known: set[str]) -> bool:
    quantities = set(map(_name_quantity, difference.findings))
    quantities |= {split_metric_name(name)[0] for name in quantities}
    return bool(quantities & known) or all(finding.change in known for finding in difference.findings)


def _rank_difference(difference: Difference) -> tuple[float, ...]:
    # A cause shows in the first exposure that differs. A message that quotes the changed value is longer than its own.
    example = difference.example
    first_exposure = _read_exposure(example) if example.stage in WORKER_STAGES else 0
    excess = statistics.median(finding.excess for finding in difference.findings)
    step = next((index for index, start in enumerate(ISR_STEPS) if example.topic.startswith(start)), len(ISR_STEPS))
    return difference.is_copy, first_exposure, step, -excess, -len(difference.findings), len(example.message)


def _name_kind(difference: Difference) -> tuple[object, ...]:
    example = difference.findings[0]
    if difference.is_copy:
        return (example.stage,)
    if example.kind is CheckFindingKind.INVARIANT:
        return example.kind, example.topic
    return example.stage, example.kind, difference.sources
