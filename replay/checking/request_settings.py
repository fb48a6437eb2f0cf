"""Check that the settings of each request have reached its payloads.

A comparison cannot always tell, because the values of a request are left out if it has raced a new calib.
"""

import contextlib
from collections.abc import Iterator, Mapping

from rapid.coordination.requests.models import RequestRecord
from rapid.definitions.pipeline.store import load_pipeline
from rapid.errors import RapidError
from rapid.stores.results.store import ResultsStore
from rapid.worker.registry import resolved_hash


def find_ignored_settings(requests: Mapping[str, RequestRecord], results: ResultsStore) -> Iterator[str]:
    """Yield a sentence for each exposure that a request, given by its recorded id, has processed with the usual settings."""
    for request_id, record in requests.items():
        if not (record.spec and record.spec.config and record.answer):
            continue
        for exposure in record.answer.exposures:
            rows = results.results(
                exposure.exposure_id, camera=record.camera, run=record.run, pipeline=exposure.pipeline
            )
            with contextlib.suppress(KeyError, RapidError):  # The settings are for another pipeline of the request.
                pipeline = load_pipeline(exposure.pipeline)
                wrong = {resolved_hash(pipeline)} - {resolved_hash(pipeline.with_config(record.spec.config))}
                if any(row.provenance.config_hash in wrong for row in rows):
                    yield f"request {request_id} has processed {exposure.exposure_id} without its settings"
