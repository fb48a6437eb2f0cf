"""A Butler repository, and the payload that runs a pipeline on it."""

from contextlib import ExitStack

import pytest
from lsst.daf.butler import Butler, Config, DatasetType
from sqlalchemy import Pool, event

from payloads.lsst_pipeline.butler_payload import ButlerPipeline, ButlerPipelineConfig
from payloads.lsst_pipeline.repository import _insert_records
from tests.support.lsst_pipeline.lsst_pipeline import PIPELINE, make_frame, make_image
from tests.support.postgres import serve_postgres

DATA_ID_KEYS = ("instrument", "visit", "detector")


def make_repository(root: str, config: Config | None = None) -> str:
    Butler.makeRepo(root, config)
    with Butler.from_config(root, writeable=True, run="inputs") as butler:
        image = DatasetType("quick_image", DATA_ID_KEYS, "NumpyArray", universe=butler.dimensions)
        header = DatasetType("quick_header", DATA_ID_KEYS, "StructuredDataDict", universe=butler.dimensions)
        for kind in (image, header):
            butler.registry.registerDatasetType(kind)
        put_inputs(butler, make_frame(None))
    return root


def put_inputs(butler: Butler, frame) -> None:
    data_id = _insert_records(butler.registry, frame)
    place = {name: data_id[name] for name in DATA_ID_KEYS}
    butler.put(make_image(), "quick_image", place)
    butler.put({"OBJECT": "M 33"}, "quick_header", place)


def payload(repository: str, **config: object) -> ButlerPipeline:
    fields = {"repository": repository, "pipeline": PIPELINE, "collections": ["inputs"], **config}
    return ButlerPipeline(ButlerPipelineConfig.model_validate(fields))


@pytest.fixture
def postgres_url():
    """A server whose connections are closed at the end, because a payload keeps its own as long as its process lives."""
    with serve_postgres() as url, ExitStack() as cleanup:

        def close_later(connection, _record):
            cleanup.callback(connection.close)

        event.listen(Pool, "connect", close_later)
        cleanup.callback(event.remove, Pool, "connect", close_later)
        yield url
