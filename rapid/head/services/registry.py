"""The list of all leader services."""

from rapid.head.alerts.watch import AlertService
from rapid.head.calibs.builds import CalibBuilder
from rapid.head.calibs.files import LostCalibReplacer, NewCalibReader
from rapid.head.due.service import DueJobService
from rapid.head.requests.request_server import RequestServer
from rapid.head.services.adapters import AdapterService
from rapid.head.services.analysis_check import AnalysisCheck
from rapid.head.services.cleanup import IdleCleanup
from rapid.head.services.cluster_commands import ClusterCommandRunner
from rapid.head.services.control import ControlBackupService, QueueTimers
from rapid.head.services.failures import FailureRecorder
from rapid.head.services.gaia_fields import GaiaPrefetcher
from rapid.head.services.notifications import ForwardedNotifications
from rapid.head.services.protocol import LeaderService
from rapid.head.services.scheduled_analyses import ScheduledAnalyses
from rapid.head.services.situation import SituationService
from rapid.head.services.waiting_nights import WaitingNightsService
from rapid.head.services.worker_judge import WorkerJudge

SERVICES: tuple[type[LeaderService], ...] = (
    ControlBackupService,  # first, so that the operators' settings are restored before the other services start
    RequestServer,
    QueueTimers,
    SituationService,
    WorkerJudge,
    AlertService,
    WaitingNightsService,
    FailureRecorder,
    ClusterCommandRunner,
    DueJobService,
    ForwardedNotifications,
    GaiaPrefetcher,
    AnalysisCheck,
    ScheduledAnalyses,
    NewCalibReader,
    LostCalibReplacer,
    CalibBuilder,
    IdleCleanup,
    AdapterService,
)
"""The leader services. They are prepared in this order and then run concurrently."""
