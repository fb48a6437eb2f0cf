"""Identify what an incident is about (its subject): a failed job, its batch, or an exposure."""

import re
from dataclasses import dataclass

from rapid.coordination.requests.models import PROMPT
from rapid.definitions.pipeline.models import base_pipeline_name
from rapid.definitions.pipeline.store import is_calib_build_pipeline
from rapid.errors import ConfigurationError
from rapid.job_queue.models import BatchKey

EXPOSURE_ID_PATTERN = re.compile(r"[0-9]{9,16}")


@dataclass(frozen=True)
class IncidentSubject:
    """The job, batch or exposure that an incident is about.

    Attributes
    ----------
    detector
        None for a gather, or for an exposure as a whole.
    """

    name: str
    exposure: int
    run: str = PROMPT
    pipeline: str | None = None
    detector: int | None = None

    @property
    def is_build(self) -> bool:
        """Whether the pipeline builds a master calib."""
        return self.pipeline is not None and is_calib_build_pipeline(self.pipeline)

    @property
    def is_from_request(self) -> bool:
        """Whether the subject belongs to a request rather than to the night's prompt processing."""
        return self.run != PROMPT

    def includes(self, pipeline: str) -> bool:
        """Whether a pipeline belongs to the incident. For an afterburner, its base pipeline belongs to it too."""
        return self.pipeline is None or pipeline in {self.pipeline, base_pipeline_name(self.pipeline)}


def parse_subject(text: str) -> IncidentSubject:
    """Read the subject of an incident: an exposure id, a batch id, or the job id of a dead letter.

    Raises
    ------
    ConfigurationError
        Raised for anything else.
    """
    if EXPOSURE_ID_PATTERN.fullmatch(text):
        return IncidentSubject(text, int(text))
    batch, suffix = text, ""
    if text.count(".") == 3:
        batch, _, suffix = text.rpartition(".")
    try:
        key = BatchKey.parse(batch)
    except ValueError as error:
        raise ConfigurationError(
            "incident",
            f"{text!r} is neither an exposure, 2026112000017, nor a job, prompt.2026112000017.quicklook.094, nor its batch",
        ) from error
    if suffix and suffix != "gather" and not suffix.isdecimal():
        raise ConfigurationError("incident", f"{text!r}: {suffix!r} is not a detector number")
    return IncidentSubject(text, key.exposure_id, key.run, key.pipeline, int(suffix) if suffix.isdecimal() else None)
