"""List the observer overrides with the measurements and limits behind the computed verdicts, for tuning the limits."""

from collections.abc import Iterable, Mapping
from datetime import datetime

from pydantic import Field

from payloads.verdict.verdict import Check, Judgement
from rapid.base.runtime.iterables import drop_repeats
from rapid.base.text.tables import format_csv
from rapid.documents import FrozenModel, from_attributes
from rapid.judging.hindsight import Hindsight
from rapid.stores.nightlog.models import LogEntry
from rapid.stores.nightlog.night import select_main_pipeline_summaries
from rapid.stores.results.store import ResultsStore


class ObserverVerdict(FrozenModel):
    """An observer's grade for an exposure, together with the computed verdict."""

    exposure_id: int
    day_obs: int
    judged: Judgement | None = Field(description="The computed grade; None if there was none yet.")
    verdict: Judgement = Field(description="The observer's grade.")
    is_corrected: bool = Field(description="False if the observer agrees.")
    author: str
    created_at: datetime = Field(description="UTC.")
    text: str = Field(description="The observer's reason.")
    cause: str = Field(default="", description="Main cause, as in the verdict.")
    reason: str = Field(default="", description="The system's reason.")
    checks: tuple[Check, ...] = Field(default=(), description="Measured numbers with their limits.")


def observer_verdicts(
    results: ResultsStore,
    entries: Iterable[LogEntry],
    hindsights: Mapping[int, Hindsight],
    *,
    include_agreements: bool = False,
    run: str = "prompt",
) -> list[ObserverVerdict]:
    """Return the observer overrides among some log entries, oldest exposure first.

    Parameters
    ----------
    entries
        The entries in force, in the order in which they were written.
    hindsights
        The hindsight of their nights, by observing day.
    include_agreements
        Also include the entries in which an observer agreed with the computed grade.
    """
    newest_entries = {entry.exposure_id or 0: entry for entry in entries if entry.verdict}
    return [
        _add_computed_verdict(entry, results, hindsights[entry.day_obs], run)
        for _, entry in sorted(newest_entries.items())
        if entry.is_override or include_agreements
    ]


def _add_computed_verdict(entry: LogEntry, results: ResultsStore, hindsight: Hindsight, run: str) -> ObserverVerdict:
    versions = results.summary_versions(entry.camera, entry.exposure_id or 0)
    # The newest versions must come last, because `select_main_pipeline_summaries` keeps the last summary of each pipeline.
    summaries = select_main_pipeline_summaries(summary for summary in reversed(versions) if summary.run == run)
    computed_verdict = hindsight.revise_one(summaries[0]).verdict if summaries else None
    return from_attributes(
        ObserverVerdict,
        entry,
        verdict=entry.verdict or Judgement.CANNOT_TELL,
        is_corrected=entry.is_override,
        cause=(computed_verdict.main_cause or "") if computed_verdict else "",
        reason=computed_verdict.reason if computed_verdict else "",
        checks=computed_verdict.checks if computed_verdict else (),
    )


def verdicts_as_csv(overrides: Iterable[ObserverVerdict]) -> str:
    """Return observers' verdicts as CSV, with a column for each measured number and one for its limit."""
    overrides = list(overrides)
    fields = [name for name in ObserverVerdict.model_fields if name != "checks"]
    requirements = drop_repeats(check.requirement for override in overrides for check in override.checks)
    rows = (
        override.model_dump(mode="json")
        | {check.requirement: check.value for check in override.checks}
        | {f"{check.requirement}_limit": check.limit for check in override.checks}
        for override in overrides
    )
    return format_csv([*fields, *(column for name in requirements for column in (name, f"{name}_limit"))], rows)
