"""Recorded nights with outputs, and their differences."""

from datetime import UTC, datetime

from replay.checking.compare_outputs import compare_outputs
from replay.checking.tolerances import Tolerances
from replay.recording.models import Manifest, NightOutcome, RecordedSummary, Recording


def make_night(outputs, **summary_fields) -> Recording:
    manifest = Manifest(camera="LSSTCam", began_at=datetime(2026, 11, 21, tzinfo=UTC), duration_s=60)
    summary = RecordedSummary(
        exposure=1, pipeline="one", n_finished=1, n_expected=1, is_complete=True, **summary_fields
    )
    return Recording(manifest, [], summaries=[summary], outcome=NightOutcome(), outputs=outputs)


def list_differences(then: Recording, now: Recording) -> list[str]:
    return [f"{finding.where}: {finding.message}" for finding in compare_outputs(then, now, Tolerances())]
