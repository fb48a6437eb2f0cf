"""Name what decides a process's results, so that one with other files or packages than the head's can be found."""

import contextlib
import json
from collections.abc import Iterable
from typing import Any

from pydantic import BaseModel

import rapid
from rapid.base.runtime.plugins import PAYLOADS, list_entry_points
from rapid.base.text.checksums import sha256_hex
from rapid.coordination.health.oddities import VERSION
from rapid.definitions.camera.models import Camera
from rapid.definitions.pipeline.models import Pipeline
from rapid.errors import RapidError
from rapid.worker.registry import load_payload

CHECKSUM_LENGTH = 8


def make_checksum(model: BaseModel, *, exclude: set[str] | None = None) -> str:
    """Return a short checksum of a definition, which is the same in every process."""
    text = json.dumps(model.model_dump(exclude=exclude), default=_serialise)
    return sha256_hex(text)[:CHECKSUM_LENGTH]


def _serialise(value: Any) -> Any:
    return sorted(map(str, value)) if isinstance(value, set | frozenset) else str(value)


def describe_definitions(
    camera: Camera, pipelines: Iterable[Pipeline], *, with_payloads: bool = True
) -> dict[str, str]:
    """Return the versions of the software and of the site's payloads, and the checksums of a camera and of pipelines."""
    # The numbering of exposures may be added to the camera's file during the night, and concerns only the head.
    definitions = {VERSION: rapid.__version__, "camera": make_checksum(camera, exclude={"number_by"})}
    for pipeline in pipelines:
        definitions[f"pipeline {pipeline.name}"] = pipeline.config_hash[:CHECKSUM_LENGTH]
        versions = list_site_payload_versions(pipeline) if with_payloads else {}
        definitions |= {f"payload {name}": version for name, version in versions.items()}
    return definitions


def list_site_payload_versions(pipeline: Pipeline) -> dict[str, str]:
    """Return the versions of a pipeline's payloads that come from other packages, if they are installed here."""
    entries, versions = list_entry_points(PAYLOADS), {}
    for step in pipeline.steps:
        if step.payload in entries and not entries[step.payload].value.startswith("payloads."):
            with contextlib.suppress(RapidError):
                versions[step.payload] = str(load_payload(step.payload).version)
    return versions
