"""Say why a stored result is outdated: its code, its settings or its data are not those that it would get now."""

from collections.abc import Collection, Iterable, Sequence

from rapid.base.text.name_lists import join_first
from rapid.coordination.inputs.differences import StoredInputs
from rapid.definitions.camera.models import Camera
from rapid.definitions.pipeline.code import Code, CodeByStage, describe_code_changes, name_focal_plane_stage
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.stores.calibs.chooser import CalibChooser
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore

MAX_REASONS_SHOWN, MAX_EXPOSURES_SHOWN = 4, 10


class OutdatedResults:
    """Finds the reasons for the summaries of one camera. It blocks on the results store.

    Parameters
    ----------
    present_code
        The code of the running processes, from `rapid.coordination.health.reports.read_present_code`.
    """

    def __init__(self, results: ResultsStore, camera: Camera, present_code: CodeByStage) -> None:
        self._results, self._camera, self._present_code = results, camera, present_code
        self._chooser = CalibChooser(results)
        self._chooser.refresh()

    def list_reasons(self, summary: ExposureSummary) -> list[str]:
        """Return a clause for each reason why a summary is outdated; none if it is current."""
        reasons = list_code_changes(summary, self._present_code)
        if pipeline := default_pipeline_registry().get(summary.pipeline):
            stored = StoredInputs(self._results, self._camera, self._chooser, summary, pipeline)
            reasons += [difference.clause for difference in stored.list_differences()]
        return list(dict.fromkeys(reasons))

    def describe(self, summary: ExposureSummary) -> str:
        """Return a sentence if a summary is outdated; otherwise an empty string."""
        return describe_reasons(self.list_reasons(summary))

    def make_notes(self, summaries: Iterable[ExposureSummary]) -> list[str]:
        """Return the notes of an answer on those of its summaries that are outdated, one for each reason."""
        exposures_by_reason: dict[str, dict[int, None]] = {}
        for summary in summaries:
            for reason in self.list_reasons(summary):
                exposures_by_reason.setdefault(reason, {})[summary.exposure] = None
        return [describe_exposures(exposures, reason) for reason, exposures in exposures_by_reason.items()]


def list_code_changes(summary: ExposureSummary, present_code: CodeByStage) -> list[str]:
    """Return the reasons that lie in the code or the settings. A summary without a record of these counts as current."""
    if summary.provenance is None or not summary.provenance.code:
        return []
    stored = {name_focal_plane_stage(summary.pipeline): [Code()], **summary.provenance.code}
    return describe_code_changes(stored, present_code)


def describe_exposures(exposure_ids: Collection[int], reason: str) -> str:
    """Return the note of an answer on the exposures that share a reason."""
    subject = "exposure {} is" if len(exposure_ids) == 1 else "exposures {} are"
    return f"{subject.format(join_first(sorted(exposure_ids), limit=MAX_EXPOSURES_SHOWN))} outdated: {reason}"


def describe_reasons(reasons: Sequence[str]) -> str:
    """Return the sentence that says that a result is outdated; an empty string without any reason."""
    return f"The result is outdated: {join_first(reasons, limit=MAX_REASONS_SHOWN)}." if reasons else ""
