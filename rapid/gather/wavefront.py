"""Add the jointly fitted wavefront to a summary: from an exposure's corner sensors, or an intra/extra-focal pair.

The fits of a whole focal plane take seconds. They run in a child process with a timeout, so that other gathers continue. Their
inputs are the donut stamps that the workers have cut out, fitted individually and saved in the products store. A *site*
is a field position at which the wavefront is fitted: a corner sensor or a detector.
"""

import asyncio
import tempfile
from functools import partial
from pathlib import Path

import structlog

from payloads.focus.exposures import find_focus_side, measure_pair_defocus_mm
from payloads.focus.joint_documents import (
    DONUTS_PRODUCT,
    PARTNER_METRIC,
    REPORT_PRODUCT,
    JointInput,
    JointReport,
    SiteInput,
)
from payloads.focus.joint_sites import choose_partner, corner_sites, find_stamp_keys, pair_sites
from payloads.focus.pairs import FocusSide
from rapid.base.runtime.line_process import ChildProcessFailedError, request_once
from rapid.base.runtime.tasks import background_tasks
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.errors import PayloadRetryError
from rapid.gather.additions import add_product, add_to_published
from rapid.gather.warm_process import WarmProcess
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore

log = structlog.get_logger()

FIT_MODULE = "payloads.focus.joint"
"""The module that the fitting process runs."""
TIMEOUT_MARGIN_S = 60.0
"""Time allowed beyond the budget of the fits, for starting Python and finishing the last pair."""
STOP_POLL_INTERVAL_S = 0.1
"""Interval at which a running fit checks for a stop request from another thread."""
WAVEFRONT_METRIC = "n_wavefronts_median"
"""A metric that identifies the summaries of a wavefront pipeline."""


def expects_wavefronts(camera: str) -> bool:
    """Return whether a rule sends images of a camera to the payload whose donuts this step fits."""
    pipelines = default_pipeline_registry().for_camera(camera)
    return any(step.payload == "wavefront" for pipeline in pipelines for step in pipeline.steps)


def find_later_partners(summary: ExposureSummary, results: ResultsStore) -> list[ExposureSummary]:
    """Return the summary of the later exposure of a donut pair, in a list, if ``summary`` is that of the earlier one.

    `WavefrontStep` stores the wavefront with the later exposure, whose change must then be announced and plotted.
    """
    partner = summary.metrics.get(PARTNER_METRIC)
    if not isinstance(partner, int) or partner < summary.exposure:
        return []
    partner_summary = results.latest_summary(summary.camera, partner, pipeline=summary.pipeline, run=summary.run)
    return [partner_summary] if partner_summary else []


def _find_partner(summary: ExposureSummary, results: ResultsStore) -> ExposureSummary | None:
    if summary.image_type != ImageType.CWFS.value:
        return None
    night_summaries = results.summaries(
        summary.camera, day_obs=summary.day_obs, run=summary.run, image_type=summary.image_type, limit=None
    )
    return choose_partner(summary, (other for other in night_summaries if other.pipeline == summary.pipeline))


def _find_sites(
    summary: ExposureSummary, partner: ExposureSummary | None, results: ResultsStore
) -> dict[str, tuple[str, str]]:
    """Return the product keys of the extra- and intra-focal donut stamps for each site of an exposure or a pair."""
    if summary.image_type != ImageType.CWFS.value:
        return corner_sites(summary.camera, find_stamp_keys(results.results_of(summary)))
    if partner is None:
        return {}
    own_stamps, partner_stamps = (find_stamp_keys(results.results_of(half)) for half in (summary, partner))
    extra, intra = (
        (own_stamps, partner_stamps)
        if find_focus_side(summary, partner) is FocusSide.EXTRA
        else (partner_stamps, own_stamps)
    )
    return pair_sites(summary.camera, extra, intra)


class WavefrontStep:
    """The summary step that fits the wavefront to pairs of intra- and extra-focal donuts.

    Parameters
    ----------
    budget_s
        Time after which no further pair is started.
    n_pairs
        Maximum number of donut pairs per corner or detector.
    process
        A process of `FIT_MODULE` to reuse. Without it, each summary starts one.
    """

    def __init__(self, *, budget_s: float = 120.0, n_pairs: int = 3, process: WarmProcess | None = None) -> None:
        self._budget_s = budget_s
        self._n_pairs = n_pairs
        self._request = process.request if process else partial(request_once, FIT_MODULE)
        self._stopped = False

    def __call__(self, summary: ExposureSummary, results: ResultsStore, products: ProductsStore) -> None:
        """Add ``wavefront_*`` metrics, the report and the input of the plots to a summary that has fitted donuts.

        Does nothing for other summaries, or while one side of focus or the fits of some detectors are missing; a later
        summary then gets the wavefront.
        """
        if WAVEFRONT_METRIC not in summary.metrics or summary.is_in_progress:
            return
        partner = _find_partner(summary, results)
        sites = _find_sites(summary, partner, results)
        if not sites:
            return
        if partner is not None:
            summary.metrics[PARTNER_METRIC] = partner.exposure
        if partner is None or partner.exposure < summary.exposure:
            self._fit(summary, sites, products, measure_pair_defocus_mm(summary, partner))
            return
        # Workers take the newest exposure first, so the earlier exposure of a pair may finish last. The result is always
        # stored with the later exposure.
        draft = partner.model_copy(update={"metrics": {PARTNER_METRIC: summary.exposure}, "products": {}})
        self._fit(draft, sites, products, measure_pair_defocus_mm(summary, partner))
        add_to_published(partner, results, products, metrics=draft.metrics, products=draft.products)

    def _fit(
        self,
        summary: ExposureSummary,
        sites: dict[str, tuple[str, str]],
        products: ProductsStore,
        pair_defocus_mm: float | None,
    ) -> None:
        with tempfile.TemporaryDirectory(prefix="rapid-wavefront-") as name:
            folder = Path(name)
            inputs = []
            for index, (site, keys) in enumerate(sites.items()):
                files = []
                for side, key in zip(("extra", "intra"), keys, strict=True):
                    path = folder / f"{index}.{side}.fits"
                    path.write_bytes(products.get(key))
                    files.append(path)
                inputs.append(SiteInput(name=site, extra=files[0], intra=files[1]))
            request = JointInput(
                sites=inputs,
                n_pairs=self._n_pairs,
                budget_s=self._budget_s,
                folder=folder,
                pair_defocus_mm=pair_defocus_mm,
            )
            report = asyncio.run(self._run(request))
            if report is None:
                summary.metrics["wavefront_note"] = "the joint fit failed; see the gather's log"
                return
            summary.metrics |= report.metrics()
            add_product(summary, products, REPORT_PRODUCT, "json", report.model_dump_json().encode())
            if (path := folder / DONUTS_PRODUCT).exists():
                add_product(summary, products, DONUTS_PRODUCT, "npz", path.read_bytes())

    def stop(self) -> None:
        """Kill the running fits, so that other processes take over their summaries. Call this from any thread."""
        self._stopped = True

    async def _run(self, request: JointInput) -> JointReport | None:
        """Run the fits in a separate process; return None if it fails or takes too long.

        Raises
        ------
        PayloadRetryError
            Raised if `stop` ended it.
        """
        line, timeout_s = request.model_dump_json(), request.budget_s + TIMEOUT_MARGIN_S
        async with background_tasks(self._request(line, timeout_s=timeout_s)) as (fit,):
            while not fit.done():
                if self._stopped:
                    raise PayloadRetryError("the gather stopped before its wavefront was fitted")
                await asyncio.wait({fit}, timeout=STOP_POLL_INTERVAL_S)
        try:
            return JointReport.model_validate_json(fit.result())
        except ChildProcessFailedError as error:
            log.error("joint wavefront failed", error=error.message)
            return None
