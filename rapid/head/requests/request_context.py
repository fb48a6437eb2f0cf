"""The objects and settings that all kinds of requests share."""

import asyncio
from dataclasses import dataclass, field
from pathlib import Path

from rapid.coordination.campaign.plan import Listing
from rapid.coordination.requests.models import RequestRecord, RequestSpec
from rapid.definitions.camera.models import Camera
from rapid.definitions.pipeline.models import PipelineRegistry
from rapid.errors import BadRequestError
from rapid.head.batch_tracker import BatchTracker
from rapid.head.requests.analysis_messages import AnalysisSettings
from rapid.head.requests.known_exposures import ExposureFinder
from rapid.head.situation import SituationPublisher
from rapid.job_queue.client import AsyncJobQueue
from rapid.stores.results.store import ResultsStore

MAX_CONCURRENT_ANALYSES = 2
"""Maximum number of concurrent analyses. With two, one that hangs does not block all others; more would cost memory."""


@dataclass
class RequestContext:
    """The objects and settings needed to fulfil requests.

    Attributes
    ----------
    fencing_token
        The number of this head's term as leader, with which Redis rejects writes of a former leader.
    leader_since_ms
        Redis time at which this head became the leader.
    thresholds, requirements
        Files with the site's own limits for calibs and for exposures.
    listing
        Lists raws by night, for campaigns; None if the location of the raws is not configured.
    """

    camera: Camera
    job_queue: AsyncJobQueue
    results: ResultsStore
    registry: PipelineRegistry
    finder: ExposureFinder
    batches: BatchTracker
    fencing_token: int
    situation: SituationPublisher
    leader_since_ms: int = 0
    thresholds: Path | None = None
    requirements: Path | None = None
    listing: Listing | None = None
    analyses: AnalysisSettings | None = None
    analysis_slots: asyncio.Semaphore = field(default_factory=lambda: asyncio.Semaphore(MAX_CONCURRENT_ANALYSES))


def require_spec(record: RequestRecord) -> RequestSpec:
    """Return what a request asks for. Raises `BadRequestError` if that could not be read."""
    if record.spec is None:
        raise BadRequestError("request", "cannot be read")
    return record.spec
