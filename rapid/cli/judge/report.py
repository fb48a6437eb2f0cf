"""`rapid judge --report`: the report of the judged nights, made from the command's temporary stores."""

import contextlib
import os
import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path

from payloads.night.contact_sheet import list_pictured
from rapid.base.runtime.iterables import drop_repeats
from rapid.cli.judge.nights import read_nights
from rapid.cli.output_files import write_output
from rapid.definitions.camera.models import Camera
from rapid.gather.mosaics import add_mosaics
from rapid.reports.page import IllustratedReport, render_reports
from rapid.reports.report import night_report
from rapid.reports.report_models import NightReport
from rapid.stores.products.store import ProductsStore, open_products
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore, open_results_in
from rapid.system.standalone.exposures import FileProblem
from rapid.system.standalone.reporting import JudgedExposure


def report_nights(
    camera: Camera, judged: Sequence[JudgedExposure], folder: Path, *, requirements: Path | None
) -> Iterator[IllustratedReport]:
    """Yield the report of each night, with the verdicts that the command has printed.

    Parameters
    ----------
    folder
        The folder in which `rapid.system.standalone.judge.judge_exposures` has left its results and products.
    """
    products = open_products(str(folder / "products"))
    with open_results_in(folder) as results:
        printed = {(exposure.summary.exposure, exposure.summary.pipeline) for exposure in judged}
        for day_obs, summaries in read_nights(camera, judged, results):
            report = night_report(camera, results, day_obs, stored_summaries=summaries, requirements=requirements)
            pictured = [summary for summary in summaries if (summary.exposure, summary.pipeline) in printed]
            _draw_mosaics(report, pictured, results, products)
            yield IllustratedReport.read(report, products)


def _draw_mosaics(
    report: NightReport, summaries: Sequence[ExposureSummary], results: ResultsStore, products: ProductsStore
) -> None:
    """Draw the mosaics of the contact sheet. The command draws no others."""
    by_id = {summary.exposure: summary for summary in summaries}
    for exposure in list_pictured(report):
        if summary := by_id.get(exposure.exposure_id):
            add_mosaics(summary, results.results_of(summary), products)
            exposure.picture = summary.products.get("mosaic_calibrated")


def write_report(
    nights: Sequence[IllustratedReport], problems: Sequence[FileProblem], path: Path | None, *, force: bool
) -> Path:
    """Write the nights that have exposures of the sky into one file, and return its path.

    Parameters
    ----------
    problems
        The files that were not judged. Their night is unknown, so they are listed in the last one.
    path
        By default, a file in the current folder that is named after the camera and the night.

    Raises
    ------
    RefusedError
        Raised if the file is the user's own, or cannot be written.
    """
    nights = sorted(
        [night for night in nights if night.report.exposures] or nights, key=lambda night: night.report.day_obs
    )
    unused = [
        f"{os.fsencode(problem.path).decode(errors='replace')}: {problem.message}"
        for problem in problems
        if problem.is_error
    ]
    nights[-1] = replace(nights[-1], report=nights[-1].report.model_copy(update={"quarantined": unused}))
    if path is None:
        cameras = "+".join(drop_repeats(night.report.camera for night in nights)[:3])
        days = "-".join(dict.fromkeys(str(night.report.day_obs) for night in (nights[0], nights[-1])))
        path = Path(re.sub(r"[^\w+.-]", "_", f"{cameras}_{days}_report.html"))
    with contextlib.suppress(OSError):  # writing reports the error
        path.parent.mkdir(parents=True, exist_ok=True)
    write_output(path, render_reports(nights, with_handover=False), force=force)
    return path
