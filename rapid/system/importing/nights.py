"""Judge the visits of a night in their order, as the gather would have, and store them."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from payloads.verdict.features.extract import extract_features
from payloads.verdict.features.inputs import PlainDetector
from payloads.verdict.features.models import Features
from payloads.verdict.judge import is_judged_by_features
from payloads.verdict.requirements import Requirements
from payloads.verdict.verdict import Verdict
from rapid.base.text.plain_text import collapse_whitespace
from rapid.definitions.camera.models import Camera
from rapid.judging.series import SeriesJudge
from rapid.stores.results.imported import ImportedStore
from rapid.stores.results.models import DetectorResult, ExposureSummary
from rapid.stores.results.store import ResultsStore
from rapid.system.importing.summaries import make_summary
from rapid.system.importing.visits import Visit

ASSUMED_N_STARS = 400
"""Number of stars that a PSF is taken to rest on if a table has no count. One star would make it too uncertain to judge."""
MAX_ROWS_PER_TRANSACTION = 500
"""Number of summaries and results that are written at once. A running system waits for SQLite meanwhile."""


@dataclass
class ImportedNight:
    """The outcome of importing one night.

    Attributes
    ----------
    summaries
        The imported visits with their verdicts, oldest first.
    n_processed_here
        Visits that were left out, because the store has this system's own results of them.
    problems
        A message for each visit that could not be imported.
    """

    summaries: list[ExposureSummary] = field(default_factory=list)
    n_replaced: int = 0
    n_processed_here: int = 0
    problems: list[str] = field(default_factory=list)


class NightImporter:
    """Imports one night. It keeps the night's features in memory, and writes many visits at once."""

    def __init__(self, results: ResultsStore, camera: Camera, day_obs: int, requirements: Requirements) -> None:
        self._camera, self._day_obs, self._requirements = camera, day_obs, requirements
        self._store = ImportedStore(results.engine, camera.name)
        self._series = SeriesJudge(results.engine, requirements)

    def run(self, visits: Mapping[int, Visit], *, with_ccds: bool, teaches: str | None) -> ImportedNight:
        """Judge and store visits, given oldest first. The options are those of `ImportPlan`."""
        night = ImportedNight()
        batch: list[tuple[ExposureSummary, list[DetectorResult], Features | None]] = []
        for exposure in visits:
            try:
                summary, results = make_summary(exposure, visits[exposure], self._camera, with_ccds=with_ccds)
                verdict, features = self._judge(summary, results)
            except (ValueError, ArithmeticError) as error:  # The values of one visit must not stop the others.
                row = next(iter(visits[exposure].rows.values()))[0]
                reason = f"a value is impossible ({collapse_whitespace(str(error))[:200]})"
                night.problems.append(f"{row}: visit {exposure} cannot be judged: {reason}")
                continue
            summary.verdict = verdict
            night.summaries.append(summary)
            batch.append((summary, results, features))
            if len(batch) * (1 + len(results)) >= MAX_ROWS_PER_TRANSACTION:
                night.n_replaced += self._write(batch)
        night.n_replaced += self._write(batch)
        if night.summaries:
            self._learn(night.summaries[-1], teaches)
        return night

    def _judge(self, summary: ExposureSummary, results: list[DetectorResult]) -> tuple[Verdict | None, Features | None]:
        if not is_judged_by_features(summary, self._camera):
            return self._series.judge_without_features(summary, self._camera), None
        rows = [PlainDetector(result.detector, _add_star_counts(result)) for result in results]
        features = extract_features(
            summary, self._camera, rows, self._requirements, auxiliary={"n_psf_stars_median": ASSUMED_N_STARS}
        )
        verdict = self._series.judge(summary, features)
        self._series.store.hold(summary, features)
        return verdict, features

    def _write(self, batch: list[tuple[ExposureSummary, list[DetectorResult], Features | None]]) -> int:
        """Store and empty a batch of visits; return the number of those that replace earlier imports."""
        if not batch:
            return 0
        summaries, results, features = zip(*batch, strict=True)
        batch.clear()
        return self._store.put(summaries, (result for group in results for result in group), filter(None, features))

    def _learn(self, summary: ExposureSummary, teaches: str | None) -> None:
        """Store the baselines of each filter in the night of a summary."""
        store = self._series.store
        configurations = {
            record.setup.configuration
            for record in store.night(summary.camera, self._day_obs, pipeline=summary.pipeline)
        }
        baselines = [store.learn(summary, configuration) for configuration in sorted(configurations)]
        self._store.put_baselines(self._day_obs, baselines)
        if teaches is not None:
            self._store.share_baselines(self._day_obs, baselines, pipeline=teaches)


def _add_star_counts(result: DetectorResult) -> dict[str, object]:
    """Return the metrics of a CCD, with the PSF stars in place of the counts that a table lacks. Zero means no stars."""
    n_stars = result.metrics.get("n_psf_stars", ASSUMED_N_STARS if "psf_fwhm_arcsec" in result.metrics else None)
    counts = {} if n_stars is None else dict.fromkeys(("n_psf_stars", "n_stars", "n_sources"), n_stars)
    return {**counts, **result.metrics}
