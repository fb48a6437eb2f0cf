"""Write metric documents as `lsst.verify` jobs, Rubin's JSON format for measurements, metrics and metadata.

Source: `lsst.verify`'s ``Measurement.json`` and ``Job.json``. A missing number is null. Its reason is in the job's
``meta``, because a measurement has no field for it.
"""

import json
import uuid
from collections.abc import Iterable
from typing import Any

from rapid.definitions.metrics import describe
from rapid.publish.metric_stores.models import IDENTITY_FIELDS, MetricDocument

PACKAGE = "rapid"
"""Prefix of every metric's name, as in ``rapid.psf_fwhm_arcsec``."""

_UUID_NAMESPACE = uuid.UUID("6f1c8d4e-2f0a-4a55-9d0a-7f6d2b3f9a10")


def to_verify_job(document: MetricDocument) -> dict[str, Any]:
    """Return a document as a job. Strings go into the job's metadata, because measurements must be numbers.

    The id of a measurement is derived from its camera, run, exposure, detector and metric, so it is the same when repeated.
    """
    measurements: list[dict[str, Any]] = []
    metrics: list[dict[str, Any]] = []
    strings: dict[str, str] = {}
    for name, value in sorted(document.values.items()):
        if isinstance(value, str):
            strings[name] = value
            continue
        full_name = f"{PACKAGE}.{name}"
        unit = document.units.get(name, "")
        measurement_name = f"{document.camera} {document.run} {document.name} {full_name}"
        number = None if value is None else float(value)
        measurements.append(
            {
                "metric": full_name,
                "identifier": uuid.uuid5(_UUID_NAMESPACE, measurement_name).hex,
                "value": number,
                "unit": unit,
                "blob_refs": [],
            }
        )
        definition = {"description": describe(name).description, "unit": unit}
        metrics.append({"name": full_name, **definition, "tags": [], "reference": {}})
    meta: dict[str, Any] = {
        "instrument": document.camera,
        **{name: getattr(document, name) for name in (*IDENTITY_FIELDS[1:], "physical_filter")},
        "date": document.time.isoformat(),
        **({"detector": document.detector, "detector_name": document.detector_name} if document.detector_name else {}),
        **({"amp": document.amp} if document.amp else {}),
        **document.provenance,
    }
    if strings:
        meta["notes"] = strings
    if document.reasons:
        meta["not_measured"] = document.reasons
    return {"measurements": measurements, "blobs": [], "metrics": metrics, "specs": [], "meta": meta}


def to_verify_text(documents: Iterable[MetricDocument]) -> str:
    """Return documents as a JSON list of jobs."""
    return json.dumps([to_verify_job(document) for document in documents], allow_nan=False, sort_keys=True)
