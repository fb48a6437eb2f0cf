"""Pass the verdicts and the notes of `rapid judge` on to its output."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import NamedTuple

from payloads.verdict.current import CurrentVerdict
from payloads.verdict.verdict import Judgement, Verdict
from rapid.coordination.verdicts.decide import Situation, make_current_verdict
from rapid.gather.sweep import add_recognised_sweep
from rapid.gather.verdict import add_verdict
from rapid.judging.verdicts import judge_with_hindsight
from rapid.stores.calibs.explain import CalibUse
from rapid.stores.nightlog.opinions import NO_OPINION, Opinion, Opinions, read_opinions
from rapid.stores.results.features import FeatureStore
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore
from rapid.system.standalone.exposures import FileProblem

_SILENT_REASONS = frozenset({"filter", "state", "applied"})
"""A flat of another filter is no surprise, and a rejected master has its own note."""


@dataclass(frozen=True)
class JudgedExposure:
    """An exposure with its verdict.

    Attributes
    ----------
    files
        The files that were processed.
    calibs
        Kinds of calib that were applied.
    calib_choices
        For a sky exposure: the calibs that its first detector got, and why it did not get the others.
    opinion
        What observers have said about it.
    """

    summary: ExposureSummary
    verdict: Verdict
    files: tuple[Path, ...]
    calibs: tuple[str, ...]
    calib_choices: tuple[CalibUse, ...] = ()
    opinion: Opinion = NO_OPINION

    @cached_property
    def current(self) -> CurrentVerdict:
        """What counts for it, as every other reader shows it."""
        exposure_id = self.summary.exposure
        return make_current_verdict(exposure_id, self.summary, Situation({exposure_id: self.opinion}))

    @property
    def grade(self) -> Judgement:
        """The grade that counts."""
        return self.current.grade or self.verdict.judgement


class UnjudgedExposure(NamedTuple):
    """The parts of a `JudgedExposure` whose summary may not have a verdict yet."""

    summary: ExposureSummary
    files: tuple[Path, ...]
    calibs: tuple[str, ...]
    choices: tuple[CalibUse, ...]


@dataclass(frozen=True)
class ResultCallbacks:
    """Callbacks that receive the results as they become available.

    Attributes
    ----------
    on_exposure_done
        Called once for each exposure, whether it has a verdict or not.
    on_note
        Receives a message about a master calib that could not be built or applied.
    on_detail
        Receives a message about the bookkeeping, such as which flat was chosen.
    """

    on_verdict: Callable[[JudgedExposure], None]
    on_problem: Callable[[FileProblem], None]
    on_exposure_done: Callable[[], None]
    on_note: Callable[[str], None]
    on_detail: Callable[[str], None] = lambda _note: None


class CalibNotes:
    """Makes one note for each calib and reason, however many exposures are affected."""

    def __init__(self) -> None:
        self._reported: set[tuple[str, str | None]] = set()

    def make_notes(self, path: Path, uses: Sequence[CalibUse]) -> Iterator[str]:
        """Yield the new notes on an exposure: for each kind that it lacks, why the best calib is not applied."""
        explained_kinds = {use.kind for use in uses if use.is_applied}
        for use in uses:
            is_news = use.kind not in explained_kinds or use.reason_code == "refused"
            if not is_news or use.reason_code in _SILENT_REASONS:
                continue
            explained_kinds.add(use.kind)
            if (use.calib_id, use.reason_code) not in self._reported:
                self._reported.add((use.calib_id, use.reason_code))
                yield f"The master {use.kind} {use.calib_id} is not applied to {path} and similar exposures: {use.reason}."


class HindsightReporter:
    """Passes on the verdicts of calibration exposures at once, and judges the exposures of the sky at the end.

    The last night may have the clearest exposures of a field, so no earlier one is final before it.
    """

    def __init__(
        self, results: ResultsStore, report: Callable[[JudgedExposure], None], *, requirements: Path | None
    ) -> None:
        self._results, self._report, self._requirements = results, report, requirements
        self._held: list[UnjudgedExposure] = []
        self._opinions: dict[int, Opinions] = {}

    def add(self, exposure: UnjudgedExposure) -> None:
        """Add an exposure. Those of the sky must come in time order."""
        if exposure.summary.verdict is None or self._held:
            self._held.append(exposure)
        else:
            self._pass_on(exposure)

    def finish(self) -> None:
        """Judge and report the exposures that are held back."""
        held, self._held, self._opinions = self._held, [], {}
        summaries = [exposure.summary for exposure in held]
        for last in {(summary.day_obs, summary.pipeline): summary for summary in summaries}.values():
            FeatureStore(self._results.engine).put_baselines(last)

        verdicts = judge_with_hindsight(summaries, self._results, requirements=self._requirements)
        for exposure, (summary, verdict) in zip(held, verdicts, strict=True):
            summary.verdict = verdict or summary.verdict
            add_recognised_sweep(summary, self._results)
            self._pass_on(exposure)

    def _pass_on(self, exposure: UnjudgedExposure) -> None:
        summary = exposure.summary
        if summary.verdict is None:  # Hindsight has failed.
            add_verdict(summary, self._results, self._results.results_of(summary), requirements=self._requirements)
        if summary.day_obs not in self._opinions:
            self._opinions[summary.day_obs] = read_opinions(self._results, summary.camera, summary.day_obs)
        if summary.verdict is not None:
            opinion = self._opinions[summary.day_obs].get(summary.exposure, NO_OPINION)
            self._report(
                JudgedExposure(summary, summary.verdict, exposure.files, exposure.calibs, exposure.choices, opinion)
            )
