"""The child process that runs visit-level pipelines of the LSST Science Pipelines for `rapid.rubin.visit_pipeline.step`."""

import contextlib
import json
import resource
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Any

from payloads.lsst_pipeline.butler_payload import ButlerPipelineConfig, make_detector_pipeline
from payloads.lsst_pipeline.partners import PipelineTarget
from payloads.lsst_pipeline.quanta import RepositoryPipeline
from payloads.lsst_pipeline.shadow_inputs import JobProducts
from payloads.lsst_pipeline.zernikes import add_wavefront
from payloads.plugin import Metric, ProductFile
from rapid.base.runtime.line_process import serve_lines
from rapid.base.text.json_text import encode_json
from rapid.errors import RapidError
from rapid.rubin.visit_pipeline.step import NOTE_METRIC
from rapid.stores.products.naming import summary_key
from rapid.stores.products.store import ProductsStore, open_products
from rapid.stores.results.engine import limit_postgresql_waits
from rapid.stores.results.models import ExposureSummary


@dataclass
class VisitResults:
    """The metrics, tables and files that a visit-level pipeline produced."""

    metrics: dict[str, Metric] = field(default_factory=dict)
    tables: dict[str, dict[str, list[Any]]] = field(default_factory=dict)
    files: dict[str, ProductFile] = field(default_factory=dict)


def handle_request(line: str) -> str:
    """Run the pipeline for a request in JSON, and return the metrics and the keys of the new products as JSON."""
    request = json.loads(line)
    if memory_mb := request.get("memory_mb"):
        _limit_memory(memory_mb)
    summary = ExposureSummary.model_validate_json(request["summary"])
    try:
        config, pipeline = _open_pipeline(json.dumps(request["config"]))
        instrument = config.instrument or summary.camera
        target = PipelineTarget(instrument, summary.exposure, summary.info, max_snaps=config.max_snaps)
        products = open_products(request["products"])
        job_keys = {int(exposure): keys for exposure, keys in request.get("job_keys", {}).items()}
        outputs = pipeline.run(target, products=JobProducts(job_keys, products.get))

        results = VisitResults(metrics={NOTE_METRIC: outputs.note} if outputs.note else {})
        outputs.add_to(results, config.visit_outputs)
        for datasets in outputs.datasets.values():
            for dataset in datasets.values():
                add_wavefront(results, dataset, summary.camera)
        keys = _put_products(results, summary, products)
    except RapidError as error:
        return json.dumps({"metrics": {NOTE_METRIC: error.message}})
    return json.dumps({"metrics": results.metrics, "products": keys})


def _limit_memory(memory_mb: int) -> None:
    """Make further allocations fail beyond a limit. At a container's own limit, the kernel would kill the gather too."""
    # Unlike RLIMIT_AS, this counts neither libraries nor address space that is only reserved.
    _, hard_limit = resource.getrlimit(resource.RLIMIT_DATA)
    with contextlib.suppress(OSError, ValueError):  # macOS may refuse it, and so does Linux if its limit is lower.
        resource.setrlimit(resource.RLIMIT_DATA, (memory_mb * 10**6, hard_limit))


@lru_cache(maxsize=4)
def _open_pipeline(config_json: str) -> tuple[ButlerPipelineConfig, RepositoryPipeline]:
    config = ButlerPipelineConfig.model_validate(json.loads(config_json))
    return config, RepositoryPipeline(
        config.repository,
        config.visit_pipeline,
        collections=(config.output_run or config.output_chain, *config.collections),
        overrides=config.visit_overrides,
        output_run=config.output_run,
        output_chain=config.output_chain,
        upstream=make_detector_pipeline(config),
    )


def _put_products(results: VisitResults, summary: ExposureSummary, products: ProductsStore) -> dict[str, str]:
    tables = {
        name: ProductFile(encode_json(table), "json", "application/json") for name, table in results.tables.items()
    }
    keys = {}
    for name, file in (tables | results.files).items():
        keys[name] = summary_key(summary, kind=name, extension=file.extension)
        products.put(keys[name], file.data, content_type=file.content_type)
    return keys


if __name__ == "__main__":
    limit_postgresql_waits()  # for the Butler's database
    serve_lines(handle_request, niceness=0)
