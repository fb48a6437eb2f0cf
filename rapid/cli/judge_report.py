"""`rapid judge --report`: the report of the judged nights, made from the command's temporary stores."""

import contextlib
import os
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path

from payloads.night.contact_sheet import list_pictured
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.detector_files import name_exposure_files
from rapid.errors import RefusedError
from rapid.gather.mosaics import add_mosaics
from rapid.stores.nightlog.night import load_compact_exposure_summaries
from rapid.stores.nightlog.page import IllustratedReport, render_reports
from rapid.stores.nightlog.report import night_report
from rapid.stores.nightlog.report_models import NightReport
from rapid.stores.nightlog.thumbnails import make_thumbnails
from rapid.stores.products.store import ProductsStore, open_products
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore, open_results
from rapid.system.standalone.exposures import FileProblem
from rapid.system.standalone.judge import JudgedExposure


def report_nights(
    camera: Camera, judged: Sequence[JudgedExposure], folder: Path, *, with_pictures: bool, requirements: Path | None
) -> Iterator[IllustratedReport]:
    """Yield the report of each night, with the verdicts that the command has printed.

    Parameters
    ----------
    folder
        The folder in which `rapid.system.standalone.judge.judge_exposures` has left its results and products.
    """
    products = open_products(str(folder / "products"))
    with contextlib.closing(open_results(str(folder / "results.sqlite"))) as results:
        for day_obs in sorted({exposure.summary.day_obs for exposure in judged}):
            named = _name_files([exposure for exposure in judged if exposure.summary.day_obs == day_obs], camera)
            stored = load_compact_exposure_summaries(results, camera.name, day_obs, run="prompt")
            summaries = [named.get((summary.exposure, summary.pipeline), summary) for summary in stored]
            report = night_report(camera, results, day_obs, stored_summaries=summaries, requirements=requirements)
            if with_pictures:
                _draw_mosaics(report, list(named.values()), results, products)
            yield IllustratedReport(report, make_thumbnails(report, products))


def _name_files(night: Sequence[JudgedExposure], camera: Camera) -> dict[tuple[int, str], ExposureSummary]:
    """Return the summaries with their file names, by exposure and pipeline. Names that repeat keep their subfolders."""
    n_uses = Counter(exposure.files[0].name for exposure in night)
    root = os.path.commonpath([exposure.files[0].absolute().parent for exposure in night])
    summaries = {}
    for exposure in night:
        summary, path = exposure.summary, exposure.files[0]
        name = path.name if n_uses[path.name] == 1 else str(path.absolute().relative_to(root))
        if len(exposure.files) > 1:
            detector_name = next((one.name for one in camera.detectors if one.name in path.name), "*")
            name = name_exposure_files(path.name, detector_name, camera)
        info = summary.info | {"file_name": name}
        summaries[summary.exposure, summary.pipeline] = summary.model_copy(update={"info": info})
    return summaries


def _draw_mosaics(
    report: NightReport, summaries: Sequence[ExposureSummary], results: ResultsStore, products: ProductsStore
) -> None:
    """Draw the mosaics of the contact sheet. The command draws no others."""
    by_id = {summary.exposure: summary for summary in summaries}
    for exposure in list_pictured(report):
        if summary := by_id.get(exposure.exposure_id):
            add_mosaics(summary, results.results_of(summary), products)
            exposure.picture = summary.products.get("mosaic_calibrated")


def write_report(nights: Sequence[IllustratedReport], problems: Sequence[FileProblem], path: Path | None) -> Path:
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
        Raised if the file cannot be written.
    """
    nights = sorted([night for night in nights if night.report.exposures] or nights, key=lambda one: one.report.day_obs)
    unused = [f"{os.fsencode(one.path).decode(errors='replace')}: {one.message}" for one in problems if one.is_error]
    nights[-1] = replace(nights[-1], report=nights[-1].report.model_copy(update={"quarantined": unused}))
    if path is None:
        cameras = "+".join(list(dict.fromkeys(night.report.camera for night in nights))[:3])
        days = "-".join(dict.fromkeys(str(night.report.day_obs) for night in (nights[0], nights[-1])))
        path = Path(re.sub(r"[^\w+.-]", "_", f"{cameras}_{days}_report.html"))
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(render_reports(nights, with_handover=False), encoding="utf-8", errors="replace")
    except OSError as error:
        raise RefusedError(
            f"cannot write the report {path}: {error.strerror}. Name another: --report FILE.html"
        ) from error
    return path
