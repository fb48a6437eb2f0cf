"""The child process that draws plots and makes a night's statistics and movie: ``python -m rapid.gather.plot_process``.

It reads one task per line of JSON from standard input, and writes one response per task. If a task fails, the response
contains the error and the process continues. It exits when its input is closed.
"""

from payloads.close_ups.cutouts import Cutout
from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.process_start import begin_startup
from rapid.definitions.exposure.names import short_name_exposure

if __name__ == "__main__":
    begin_startup()

import json
import sys
import time
import traceback
from collections.abc import Iterator, Sequence
from functools import cache

import structlog

from payloads.focal_plane.visit_summary import make_visit_summary
from payloads.focal_plane.whiskers import PsfMap, make_psf_map
from payloads.focus.exposures import SweepPoints
from payloads.focus.joint_documents import DETECTORS_PRODUCT, DONUTS_PRODUCT, REPORT_PRODUCT, JointReport
from payloads.focus.observatory_frame import find_site_detector
from payloads.guider.pictures import draw_guiding
from payloads.kernel import watch_compilations
from rapid.base.runtime.line_process import serve_lines
from rapid.base.runtime.mappings import get_text
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.readout_modes import camera_in_mode
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.times import as_utc
from rapid.definitions.metrics import metric_catalogue
from rapid.errors import NotFoundError, RapidError, Retry
from rapid.gather.additions import CONTENT_TYPES, add_product
from rapid.gather.mosaics import add_pending_mosaics
from rapid.gather.night_movie import NightMovie
from rapid.gather.plot_messages import (
    FILE_PLOTS_DURATION_KEY,
    PLOTS_DELAY_KEY,
    PLOTS_DURATION_KEY,
    NightTask,
    PlotProcessResponse,
    PlotProcessTask,
    PlotTask,
)
from rapid.gather.sweep import SWEEP_POINTS_PRODUCT
from rapid.reports.rollup import roll_up
from rapid.stores.products.naming import night_key
from rapid.stores.products.store import ProductsStore, open_products
from rapid.stores.results.models import DetectorResult, ExposureSummary
from rapid.stores.results.night import iter_summaries
from rapid.stores.results.store import ResultsStore, open_results
from rapid.stores.retention.ledger import RecordingStore

log = structlog.get_logger()

NICENESS = 10
"""Low priority, so that plots never delay the processing of exposures."""


class PlotMaker:
    """Runs plot tasks, and keeps the stores open between them."""

    def __init__(self, results: ResultsStore, products: ProductsStore) -> None:
        self._results = results
        self._products = RecordingStore(products, results.engine)

    def run(self, task: PlotTask | NightTask) -> dict[str, str]:
        """Run a task and return the keys of the new products by kind."""
        return self._draw_plots(task) if isinstance(task, PlotTask) else self._summarize_night(task)

    # -- plots -------------------------------------------------------------------------------------

    def _draw_plots(self, task: PlotTask) -> dict[str, str]:
        started_at, start = utc_now(), time.perf_counter()
        summary = self._results.summary_version(
            task.camera, task.exposure, run=task.run, pipeline=task.pipeline, version=task.version
        )
        if summary is None:
            raise NotFoundError("summary", f"{task.exposure} {task.pipeline} v{task.version}")
        camera = camera_in_mode(load_camera(task.camera), summary.metadata.readout_mode)
        results = [result for result in self._results.results_of(summary) if result.detector in summary.detectors]
        draft = summary.model_copy(update={"products": {}})
        psf_map, timings = make_psf_map(camera, results, self._products, summary.info), {}

        if task.plots != "shown":
            for kind, data in _draw_files(camera, summary, psf_map, results):
                add_product(draft, self._products, kind, "png", data)
            timings[FILE_PLOTS_DURATION_KEY] = round(time.perf_counter() - start, 4)
        if task.plots != "files":
            if summary.is_mosaic_pending:  # the gather has failed or ended before it could draw them
                draft.products |= add_pending_mosaics(summary, self._results, self._products)
            add_product(draft, self._products, "visit_summary", "ecsv", make_visit_summary(camera, summary, results))
            for kind, extension, data in self._make_shown(camera, summary, psf_map, results):
                add_product(draft, self._products, kind, extension, data)
            timings[PLOTS_DURATION_KEY] = round(time.perf_counter() - start, 4)
            if summary.gathered_at is not None:
                timings[PLOTS_DELAY_KEY] = round((started_at - as_utc(summary.gathered_at)).total_seconds(), 4)

        # Change only the row of this version; a later version gets its own plots.
        self._results.add_to_summary(summary, products=draft.products, timings=timings)
        return draft.products

    def _make_shown(
        self, camera: Camera, summary: ExposureSummary, psf_map: PsfMap, results: Sequence[DetectorResult]
    ) -> Iterator[tuple[str, str, bytes]]:
        """Yield what the pages show. Most exposures need no matplotlib for that, which is slow to import."""
        exposure_name, title = _name_exposure(summary), _make_title(camera, summary)
        if psf_map.whiskers:
            yield "psf_map", "json", psf_map.model_dump_json().encode()
        if SWEEP_POINTS_PRODUCT in summary.products:
            from payloads.focus.plot import plot_focus_sweep

            points = SweepPoints.model_validate_json(self._products.get(summary.products[SWEEP_POINTS_PRODUCT]))
            heading = f"Focus sweep, {summary.day_obs} up to {summary.seq_num}"
            yield "focus_sweep", "png", plot_focus_sweep(points.z_mm, points.fwhm_arcsec, points.fit(), title=heading)
        if DONUTS_PRODUCT in summary.products:
            from payloads.focus.wavefront_plot import plot_donuts, plot_wavefront

            report = JointReport.model_validate_json(self._products.get(summary.products[REPORT_PRODUCT]))
            donuts, heading = self._products.get(summary.products[DONUTS_PRODUCT]), f"Wavefront, {exposure_name}"
            yield "wavefront_plot", "png", plot_wavefront(report, title=heading)
            yield "wavefront_donuts_plot", "png", plot_donuts(donuts, title=heading)
        if fwhms := self._read_aberration_fwhms(camera, summary):
            from payloads.focal_plane.plots import plot_map

            yield "wavefront_fwhm_map", "png", plot_map(camera, fwhms, title=title, label="FWHM from aberrations [″]")
        yield from self._plot_target(camera, results, title)
        for kind, extension, render in draw_guiding(camera, summary, results, self._products, title=title):
            yield kind, extension, render()

    def _plot_target(
        self, camera: Camera, results: Sequence[DetectorResult], title: str
    ) -> Iterator[tuple[str, str, bytes]]:
        """Yield the plots of the spectrum and of the brightest star."""
        if result := next((result for result in results if "spectrum" in result.products), None):
            from payloads.spectrum.plot import plot_spectrum

            table = json.loads(self._products.get(result.products["spectrum"]))
            key = result.products.get("spectrum_cutout")
            cutout = Cutout.from_bytes(self._products.get(key)) if key else None
            yield "spectrum_plot", "png", plot_spectrum(table, title=title, cutout=cutout, metrics=result.metrics)

        if result := next((result for result in results if "brightest_x_px" in result.metrics), None):
            from payloads.close_ups.plot import plot_brightest_star

            star = Cutout.from_bytes(self._products.get(result.products["brightest_star"]))
            plot = plot_brightest_star(star, result.metrics, pixel_arcsec=camera.pixel_scale_arcsec, title=title)
            yield "brightest_star_plot", "png", plot

    def _read_aberration_fwhms(self, camera: Camera, summary: ExposureSummary) -> dict[int, float]:
        """Return the FWHM that the wavefront predicts at each detector [arcsec], from our fit or from ``ts_wep``."""
        if REPORT_PRODUCT in summary.products:
            report = JointReport.model_validate_json(self._products.get(summary.products[REPORT_PRODUCT]))
            return {find_site_detector(camera, site).id: site.aberration_fwhm_arcsec for site in report.sites}
        if DETECTORS_PRODUCT in summary.products:
            table = json.loads(self._products.get(summary.products[DETECTORS_PRODUCT]))
            rows = zip(table["detector"], table["aberration_fwhm_arcsec"], strict=True)
            return {camera.by_name[name].id: fwhm for name, fwhm in rows if name in camera.by_name}
        return {}

    # -- the night ---------------------------------------------------------------------------------

    def _summarize_night(self, task: NightTask) -> dict[str, str]:
        movie = NightMovie(task, self._products)
        summaries = iter_summaries(self._results, task.camera, day_obs=task.day_obs, run=task.run)
        rollup = roll_up(task.camera, task.day_obs, movie.follow(summaries), run=task.run)

        key = night_key(task.camera, task.day_obs, run=task.run, kind="rollup", extension="json")
        self._products.put(key, rollup.model_dump_json().encode(), content_type=CONTENT_TYPES["json"])
        return {"rollup": key} | (movie.store() if task.with_movie else {})


def _name_exposure(summary: ExposureSummary) -> str:
    return f"{summary.day_obs} {short_name_exposure(summary.exposure, summary.info)}"


def _make_title(camera: Camera, summary: ExposureSummary) -> str:
    description = " ".join(get_text(summary.info, key) for key in ("physical_filter", "object_name")).strip()
    detector_count = f"{summary.n_finished}/{summary.n_expected}" if summary.n_finished < summary.n_expected else ""
    return "  ".join(filter(None, (camera.name, _name_exposure(summary), description, detector_count)))


def _draw_files(
    camera: Camera, summary: ExposureSummary, psf_map: PsfMap, results: Sequence[DetectorResult]
) -> Iterator[tuple[str, bytes]]:
    """Yield the plots that the pages draw themselves, as PNG files."""
    from payloads.focal_plane.plots import plot_map, plot_whiskers

    title = _make_title(camera, summary)
    if psf_map.whiskers:
        yield "psf_whiskers_camera", plot_whiskers(camera, psf_map, title=title, is_altaz=False)
        if psf_map.zenith_deg is not None:
            yield "psf_whiskers_altaz", plot_whiskers(camera, psf_map, title=title, is_altaz=True)
    for key, metric in metric_catalogue().items():
        values = {
            result.detector: float(value)
            for result in results
            if isinstance(value := result.metrics.get(key), int | float)
        }
        if metric.map and values:
            label = f"{metric.title} [{metric.unit}]" if metric.unit else metric.title
            yield metric.map, plot_map(camera, values, title=title, label=label)


@cache
def _open_plot_maker(results_url: str, products_url: str) -> PlotMaker:
    return PlotMaker(open_results(results_url), open_products(products_url))


def _answer(line: str) -> str:
    """Run the task in a line of JSON, and return the response as a line of JSON."""
    response = PlotProcessResponse()
    try:
        request = PlotProcessTask.model_validate_json(line)
        response.products = _open_plot_maker(request.results_url, request.products_url).run(request.task)
    except Exception as error:  # noqa: BLE001 - the error is reported, and the next task still runs
        response.error = _describe_error(error)
    return response.model_dump_json()


def _describe_error(error: Exception) -> dict[str, object]:
    code = error.code if isinstance(error, RapidError) else "exception"
    return {
        "code": code,
        "retry": (error.retry if isinstance(error, RapidError) else Retry.NEVER).value,
        "message": f"{type(error).__name__}: {error}"[:2000],
        "traceback": traceback.format_exc()[-8000:],
    }


def main() -> None:
    """Run tasks from the parent process until it closes the input."""
    structlog.configure(logger_factory=structlog.PrintLoggerFactory(sys.stderr))
    serve_lines(_answer, niceness=NICENESS, delays=watch_compilations)


if __name__ == "__main__":
    main()
