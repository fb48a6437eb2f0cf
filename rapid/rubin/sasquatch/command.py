"""`rapid sinks export`: print an exposure's metrics as jobs of `lsst.verify`."""

from typing import Annotated

import typer

from rapid.cli.exposure_names import resolve_exposure
from rapid.cli.stores import DataStores
from rapid.errors import NotFoundError
from rapid.publish.metric_stores.documents import make_documents
from rapid.rubin.sasquatch.verify_job import to_verify_text


def export(
    stores: DataStores,
    exposure: Annotated[str, typer.Argument(help="Exposure: its id, file name, time or number.")],
    pipeline: Annotated[str, typer.Option(help="Only the metrics of this pipeline.")] = "",
) -> None:
    """Print the metrics of an exposure as lsst.verify jobs in JSON.

    Example: rapid sinks export 2026112000012
    """
    exposure_id, documents = resolve_exposure(exposure, stores), []
    camera_name, results = stores.camera.name, stores.results
    for summary in results.summary_versions(camera_name, exposure_id):
        newest = results.latest_summary(camera_name, exposure_id, pipeline=summary.pipeline, run=summary.run)
        if newest is None or newest.version != summary.version or (pipeline and summary.pipeline != pipeline):
            continue
        detector_results = results.results(exposure_id, camera=camera_name, run=summary.run, pipeline=summary.pipeline)
        documents += make_documents(summary, detector_results)
    if not documents:
        raise NotFoundError("summary of exposure", exposure_id, camera_name)
    print(to_verify_text(documents))
