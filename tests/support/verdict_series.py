"""Judge a series of exposures through a real results store, as the gather does."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

from payloads.verdict.verdict import Verdict
from rapid.definitions.camera.models import Camera
from rapid.judging.verdicts import judge_summary
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import open_results
from tests.support.records import make_result, make_summary


class Series:
    """The exposures of one night, numbered in the order in which they are added.

    An exposure is given as anything with the fields of `payloads.verdict.features.inputs.SummaryLike`, and its rows.
    """

    def __init__(self, camera: Camera, database: Path, *, requirements: Path | None = None) -> None:
        self.camera, self.requirements = camera, requirements
        self.results = open_results(str(database))
        self.n_added = 0

    def add(self, exposure: Any, rows: Sequence[Any]) -> Verdict:
        """Judge the next exposure, and keep it as history for the following ones."""
        summary, results = self._judge(exposure, rows)
        for result in results:
            self.results.put_result(result)
        self.results.put_summary(summary)
        self.n_added += 1
        self.results.close()
        return summary.verdict

    def try_next(self, exposure: Any, rows: Sequence[Any]) -> Verdict:
        """Judge an exposure as the next one, without adding it to the history."""
        verdict = self._judge(exposure, rows)[0].verdict
        self.results.close()
        return verdict

    def _judge(self, exposure: Any, rows: Sequence[Any]) -> tuple[ExposureSummary, list[Any]]:
        seq_num, name = self.n_added + 1, self.camera.name
        fields = {
            field: getattr(exposure, field) for field in ("image_type", "metrics", "info", "control", "detectors")
        }
        summary = make_summary(seq_num, camera=name).model_copy(update=fields)
        results = [
            make_result(seq_num, row.detector, camera=name, metrics=row.metrics, amps=row.amps, areas=row.areas)
            for row in rows
        ]
        summary.verdict = judge_summary(
            summary, self.results, found=results, requirements=self.requirements, camera=self.camera
        )
        return summary, results
