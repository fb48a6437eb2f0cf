"""The scheduled analyses in the report of a night."""

import base64
import contextlib
import csv
from dataclasses import dataclass, field

from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.errors import RapidError
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.scheduled_analyses import AnalysisRun, ScheduledAnalysisStore
from rapid.stores.results.store import ResultsStore

MAX_ROWS = 200
"""Number of a table's rows that a report shows. The request's page has the whole file."""


@dataclass
class AnalysisFiles:
    """The files of an analysis, by name: plots as ``data:`` URLs, and tables as their heading and their first rows."""

    plots: dict[str, str] = field(default_factory=dict)
    tables: dict[str, list[list[str]]] = field(default_factory=dict)
    n_rows: dict[str, int] = field(default_factory=dict)


def list_reported_analyses(results: ResultsStore, camera: str, day_obs: int) -> list[AnalysisRun]:
    """Return the last ended run of each of a night's scheduled analyses, unless it is kept out of reports."""
    hidden: set[str] = set()
    with contextlib.suppress(RapidError):  # A report can be read in spite of a mistake in a site's file.
        hidden = {analysis.name for analysis in default_pipeline_registry().analyses if not analysis.report}
    runs = ScheduledAnalysisStore(results.engine).list_runs(camera, day_obs)
    return list({run.name: run for run in runs if (run.has_report or run.error) and run.name not in hidden}.values())


def read_analysis_files(runs: list[AnalysisRun], products: ProductsStore) -> dict[str, AnalysisFiles]:
    """Return the files of some runs by the name of their analysis, as far as they can be read."""
    found = {run.name: AnalysisFiles() for run in runs}
    for run in runs:
        files = found[run.name]
        with contextlib.suppress(RapidError):
            for name, key in run.plots.items():
                files.plots[name] = f"data:image/png;base64,{base64.b64encode(products.get(key)).decode()}"
            for name, key in run.tables.items():
                if rows := list(csv.reader(products.get(key).decode().splitlines(keepends=True))):
                    files.tables[name], files.n_rows[name] = rows[: MAX_ROWS + 1], len(rows) - 1
    return found
