"""The child process in which the display compares two runs; see `rapid.display.api.campaigns.compare`."""

from rapid.base.runtime.line_process import serve_lines
from rapid.display.api.campaigns.compare import CompareResponse, CompareTask
from rapid.display.api.campaigns.models import RunComparison
from rapid.errors import FieldError, StoreError
from rapid.stores.results.store import open_results
from replay.checking.compare_runs import compare_runs, compare_verdicts, describe_changed_grades, serialize_verdicts
from replay.checking.report import render_html, serialize_report
from replay.checking.tolerances import AllowedDifference, Tolerances

NICENESS = 5
"""Lowers the priority of this process, so that the running night is not slowed down."""


def compare(task: CompareTask) -> CompareResponse:
    """Return the differences between two runs, or the reason why they cannot be compared."""
    tolerances = Tolerances(default=AllowedDifference(rel=task.rel, abs=1e-6 if task.rel else 0.0))
    runs = task.model_dump(mode="json", include={"before", "after", "nights"})
    try:
        with open_results(task.results_url) as results:
            report = compare_runs(results, task.camera, tolerances=tolerances, **runs)
            pairs = compare_verdicts(results, task.camera, **runs)
    except FieldError as error:
        return CompareResponse(field=error.field, reason=error.reason)
    except StoreError as error:
        return CompareResponse(reason=error.message)
    return CompareResponse(
        comparison=RunComparison.model_validate(runs | serialize_verdicts(pairs) | serialize_report(report)),
        page=render_html(
            report,
            title=f"{task.after} beside {task.before}",
            grades=describe_changed_grades(pairs, before=task.before, after=task.after),
        ),
    )


if __name__ == "__main__":
    serve_lines(lambda line: compare(CompareTask.model_validate_json(line)).model_dump_json(), niceness=NICENESS)
