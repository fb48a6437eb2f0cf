"""List the observer overrides with the measurements and limits behind the computed verdicts, for tuning the limits."""

from collections.abc import Iterable
from datetime import datetime

from pydantic import Field

from payloads.verdict.verdict import Check, Judgement
from rapid.base.text.tables import format_csv
from rapid.documents import FrozenModel, from_attributes
from rapid.stores.nightlog.models import LogEntry
from rapid.stores.nightlog.night import select_main_pipeline_summaries
from rapid.stores.nightlog.store import NightLog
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
    camera: str,
    *,
    day_obs: int | None = None,
    include_agreements: bool = False,
    run: str = "prompt",
) -> list[ObserverVerdict]:
    """Return the observer overrides of a night or of all nights, oldest first.

    Parameters
    ----------
    include_agreements
        Also include the entries in which an observer agreed with the computed grade.
    """
    newest_entries: dict[int, LogEntry] = {}
    for entry in NightLog(results.engine).entries(camera, day_obs=day_obs, with_verdict=True):
        if entry.exposure_id is not None:
            newest_entries[entry.exposure_id] = entry
    selected_entries = [entry for entry in newest_entries.values() if entry.is_override or include_agreements]
    return [
        _add_computed_verdict(entry, results, camera, run)
        for entry in sorted(selected_entries, key=lambda chosen_entry: chosen_entry.exposure_id or 0)
    ]


def _add_computed_verdict(entry: LogEntry, results: ResultsStore, camera: str, run: str) -> ObserverVerdict:
    exposure_id = entry.exposure_id or 0
    # The newest versions must come last, because `select_main_pipeline_summaries` keeps the last summary of each pipeline.
    versions = [summary for summary in reversed(results.summary_versions(camera, exposure_id)) if summary.run == run]
    computed_verdict = next((summary.verdict for summary in select_main_pipeline_summaries(versions)), None)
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
    requirements = list(dict.fromkeys(check.requirement for override in overrides for check in override.checks))
    rows = (
        override.model_dump(mode="json")
        | {check.requirement: check.value for check in override.checks}
        | {f"{check.requirement}_limit": check.limit for check in override.checks}
        for override in overrides
    )
    return format_csv([*fields, *(column for name in requirements for column in (name, f"{name}_limit"))], rows)
