"""One small exposure processed by the real pipeline, for the tests of pages that show pixels."""

from collections.abc import Iterable
from pathlib import Path

from prometheus_client import CollectorRegistry

from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.reader import read_info
from rapid.gather.metrics import GatherMetrics
from rapid.gather.mosaics import add_pending_mosaics
from rapid.gather.plot_messages import NightTask, PlotTask
from rapid.gather.plot_process import PlotMaker
from rapid.gather.role import Gatherer
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.models import BatchKey, BatchSpec
from rapid.stores.results.models import ExposureSummary
from rapid.worker.child import ChildWorker
from rapid.worker.messages import ChildSettings
from tests.support.display.stage import Stage
from tests.support.night import make_plan, take_all
from tests.support.waiting import TIMEOUT_S


class RealExposure:
    """Simulates, processes and gathers one exposure of the small camera, or one whose raws are given."""

    def __init__(
        self, stage: Stage, folder: Path, *, raws: list[Path] | None = None, pipeline: str = "quicklook"
    ) -> None:
        self.pipeline = pipeline
        self.stage = stage
        self.camera: Camera = stage.camera
        if raws is None:
            block = {"kind": "science", "n": 1, "physical_filter": "r_57", "seeing_arcsec": 3.0}
            take_all(make_plan([block], stars_per_detector=80), folder / "raws")
        self.raws = {}
        for path in raws or sorted((folder / "raws").rglob("*.fits*")):
            info, _ = read_info(path.read_bytes(), uri=str(path), camera=self.camera)
            self.raws[info.detector] = str(path)
            self.exposure_id = info.exposure_id
        self.settings = stage.settings.model_copy(update={"calibs_path": folder / "calibs"})
        self._child = ChildWorker(
            ChildSettings(
                results_url=self.settings.results_url,
                products_url=self.settings.products_url,
                calibs_path=folder / "calibs",
                pipelines_to_preload=[],
            )
        )

    def post(self, **fields: object) -> None:
        """Enqueue the exposure with all its raws. Keyword arguments are passed to `BatchSpec`."""
        info, _ = read_info(Path(self.raws[min(self.raws)]).read_bytes(), uri="raw", camera=self.camera)
        self.stage.job_queue.post(
            BatchSpec(
                key=BatchKey(exposure_id=self.exposure_id, pipeline=self.pipeline),
                camera=self.camera.name,
                image_type=info.image_type.value,
                expected=frozenset(self.raws),
                raws=self.raws,
                info=info.model_dump(mode="json"),
                **fields,
            )
        )

    def process(self, detectors: Iterable[int] | None = None) -> None:
        """Run the jobs of some detectors, or all, as a worker's child does."""
        for detector in self.raws if detectors is None else detectors:
            job = self.stage.take(detector)
            result = self._child.run_job(job).result
            assert result is not None
            self.stage.results.put_result(result)
            self.stage.job_queue.complete(job, result.metrics)

    def gather(self) -> ExposureSummary:
        """Make the summary and the mosaics as the gather does."""
        job = self.stage.job_queue.next_gather("gather-1", timeout_s=TIMEOUT_S)
        assert job is not None
        stage = self.stage
        job_queue = AsyncJobQueue(
            self.settings.redis_url, self.camera.name
        )  # never connected: only the summary is made
        summary = Gatherer(
            "gather-1", job_queue, stage.results, stage.products, metrics=GatherMetrics(CollectorRegistry())
        ).make_summary(job)
        if summary.is_mosaic_pending:
            summary.products |= add_pending_mosaics(summary, stage.results, stage.products)
        stage.job_queue.complete_gather(job, {"products": summary.products})
        return summary

    def draw(self, summary: ExposureSummary) -> dict[str, str]:
        """Draw plots and movie; return their keys."""
        plot_maker = PlotMaker(self.stage.results, self.stage.products)
        made = plot_maker.run(
            PlotTask(
                camera=summary.camera,
                exposure=summary.exposure,
                run=summary.run,
                pipeline=summary.pipeline,
                version=summary.version,
            )
        )
        return made | plot_maker.run(NightTask(camera=summary.camera, day_obs=summary.day_obs, run=summary.run))
