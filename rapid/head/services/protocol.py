"""The interface between the head and its leader services.

A service is created after each election and is cancelled when the leadership ends, so it must be able to continue from
Redis and the results store alone. To add one, subclass `LeaderService` and list it in `rapid.head.services.registry`.
"""

from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, ClassVar

from rapid.coordination.campaign.plan import Listing
from rapid.coordination.control.backup import ControlBackup
from rapid.coordination.requests.archive import RequestArchive
from rapid.coordination.requests.store import AsyncRequestQueue
from rapid.definitions.camera.models import Camera
from rapid.definitions.pipeline.models import PipelineRegistry
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.head.alerts.settings import AlertSettings
from rapid.head.batch_tracker import BatchTracker
from rapid.head.exposures import RecentExposures
from rapid.head.requests.analysis_messages import AnalysisSettings
from rapid.head.requests.open_requests import OpenRequests
from rapid.head.situation import SituationPublisher
from rapid.job_queue.client import AsyncJobQueue
from rapid.stores.results.store import ResultsStore

if TYPE_CHECKING:
    from rapid.outside.arrival.bucket import BucketSource
    from rapid.outside.gaia.cache import GaiaCache
    from rapid.stores.retention.cleanup import Cleanup


@dataclass(frozen=True, kw_only=True)
class ServiceSettings:
    """The site's configuration of the leader services. It stays the same from one election to the next.

    Attributes
    ----------
    alerts
        The alert rules and where their values are read; None for the default rules.
    analyses
        The stores and limits of analyses; None refuses requests for them.
    answers_scripts
        Whether to answer the requests of the observatory's scripts, which come in Redis lists or as jobs.
    buckets
        The watched buckets, whose lost notifications raise an alert.
    build_calibs
        Whether to build calibs automatically from calibration sequences.
    calibs
        The folder of the calibs; None reads no new calib, and withdraws no lost one.
    control_backup
        The backup of the operator's control settings; None for no backup.
    gaia
        The cache into which the Gaia stars of observed fields are fetched; None fetches nothing.
    listing
        Lists raws by night or exposure, for campaigns and moved raws; None if their location is not configured.
    make_cleanup
        Returns the cleanup of the products and calibs; None deletes nothing.
    raws
        The locations of the raws, in which those that were gone are sought.
    run_adapters
        Does the work of the adapters for one term. The leadership ends if it returns.
    thresholds
        File with the site's own thresholds for verifying calibs.
    """

    alerts: AlertSettings | None = None
    analyses: AnalysisSettings | None = None
    answers_scripts: bool = True
    buckets: "Sequence[BucketSource]" = ()
    build_calibs: bool = True
    calibs: Path | None = None
    control_backup: ControlBackup | None = None
    gaia: "GaiaCache | None" = None
    listing: Listing | None = None
    make_cleanup: "Callable[[ResultsStore], Cleanup] | None" = None
    raws: str = ""
    run_adapters: Callable[[], Awaitable[None]] | None = None
    thresholds: Path | None = None
    requirements: Path | None = None


@dataclass
class BuildProgress:
    """Whether masters are still to be built, so that late calibs should not be applied yet."""

    are_pending: bool = False


@dataclass(frozen=True)
class LeaderContext:
    """Everything that `rapid.head.fan_out.FanOut` and the services share during one term of leadership.

    Attributes
    ----------
    fencing_token
        The number of this term. Redis refuses writes that carry an older one, so a former leader can do no harm.
    exposures
        The exposures whose raws have arrived during this term.
    """

    camera: Camera
    job_queue: AsyncJobQueue
    results: ResultsStore
    registry: PipelineRegistry = field(default_factory=default_pipeline_registry)
    fencing_token: int = 0
    settings: ServiceSettings = field(default_factory=ServiceSettings)
    exposures: RecentExposures = field(default_factory=RecentExposures)
    builds: BuildProgress = field(default_factory=BuildProgress)

    @cached_property
    def batches(self) -> BatchTracker:
        """The object that enqueues and tracks batches with this term's fencing token."""
        return BatchTracker(self.camera, self.job_queue, self.results, self.fencing_token)

    @cached_property
    def situation(self) -> SituationPublisher:
        """The writer of the camera's situation."""
        return SituationPublisher(self.camera, self.job_queue, self.results)

    @cached_property
    def open_requests(self) -> OpenRequests:
        """The requests in progress. The request server adds them, and the fan-out notifies them of new exposures."""
        requests = AsyncRequestQueue(self.job_queue.connection, self.camera.name)
        return OpenRequests(requests, RequestArchive(self.results.engine), fencing_token=self.fencing_token)


class LeaderService(ABC):
    """A task that runs only while its head is the leader."""

    name: ClassVar[str]
    """The service's name in logs."""

    restarts_after_outage: ClassVar[bool] = True
    """Whether `run` is called again, with backoff, after a `StoreError`. Otherwise that error ends the leadership."""

    def __init__(self, context: LeaderContext) -> None:
        self._context = context
        self._camera, self._job_queue, self._results = context.camera, context.job_queue, context.results
        self._batches = context.batches

    @classmethod
    def is_enabled(cls, settings: ServiceSettings) -> bool:  # noqa: ARG003 - for subclasses
        """Return whether the site's settings call for this service."""
        return True

    async def prepare(self) -> None:  # noqa: B027 - optional for subclasses
        """Do the work that must be finished before the first exposure is enqueued. Most services have none."""

    @abstractmethod
    async def run(self) -> None:
        """Do the service's work until cancelled. If it returns or raises, the head resigns and stands for election."""
