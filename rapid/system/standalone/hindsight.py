"""Hold back the verdicts of a night until all of it is processed, and then judge each exposure against the whole night."""

from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from rapid.stores.results.store import ResultsStore
from rapid.stores.results.verdicts import judge_with_hindsight

if TYPE_CHECKING:
    from rapid.system.standalone.judge import JudgedExposure


class HindsightReporter:
    """Passes on the verdicts of calibration exposures at once, and those of the sky when their night is complete."""

    def __init__(
        self, results: ResultsStore, report: "Callable[[JudgedExposure], None]", *, requirements: Path | None
    ) -> None:
        self._results, self._report, self._requirements = results, report, requirements
        self._night: list[JudgedExposure] = []

    def add(self, exposure: "JudgedExposure") -> None:
        """Add an exposure. Those of the sky must come in time order."""
        if self._night and self._night[0].summary.day_obs != exposure.summary.day_obs:
            self.finish_night()
        if exposure.summary.is_sky or self._night:
            self._night.append(exposure)
        else:
            self._report(exposure)

    def finish_night(self) -> None:
        """Report the exposures that are held back."""
        night, self._night = self._night, []
        summaries = (exposure.summary for exposure in night)
        verdicts = judge_with_hindsight(summaries, self._results, requirements=self._requirements)
        for exposure, (summary, new_verdict) in zip(night, verdicts, strict=True):
            verdict = new_verdict or exposure.verdict
            self._report(replace(exposure, summary=summary.model_copy(update={"verdict": verdict}), verdict=verdict))
