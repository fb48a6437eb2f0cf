"""Look up the settings, nights and state of a *run*, the name under which a request's results are stored.

`rapid.head.services.afterburners` needs these to enqueue the slow follow-up pipelines of such runs.
"""

from dataclasses import dataclass
from typing import Any

from rapid.coordination.campaign.plan import select_nights
from rapid.coordination.campaign.records import get_campaign_selection
from rapid.coordination.requests.archive import RequestArchive
from rapid.coordination.requests.models import RequestRecord, RequestState
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.stores.results.store import ResultsStore

N_RECENT_REQUESTS = 1000
"""Number of newest requests that a new leader checks."""

MAX_REQUEST_AGE_MS = 2 * 24 * 3600 * 1000
"""Maximum age of the ended requests that are checked. An afterburner may wait this long in the job queue."""

CANCELLED_STATES = frozenset({RequestState.CANCELLED, RequestState.EXPIRED})


@dataclass(frozen=True)
class RunInfo:
    """The settings and state of a run, according to its newest request.

    Attributes
    ----------
    config
        Settings that the request changed, by payload.
    is_cancelled
        Whether the run was cancelled or has expired, so that it needs no more work.
    """

    run: str
    request_id: str
    config: dict[str, dict[str, Any]]
    is_cancelled: bool
    record: RequestRecord


class RunLookup:
    """Looks up runs in the archive of requests. All methods block on the database."""

    def __init__(self, camera: Camera, results: ResultsStore) -> None:
        self._camera = camera
        self._results = results
        self._archive = RequestArchive(results.engine)

    def find_by_run(self, run: str) -> RunInfo | None:
        """Return the description of a run; None if its request is not known."""
        return self._make_run_info(self._archive.by_run(self._camera.name, run))

    def find_by_request(self, request_id: str) -> RunInfo | None:
        """Return the description of the run under which a request's results are stored."""
        record = self._archive.get(self._camera.name, request_id)
        return None if record is None else self.find_by_run(record.run)

    def nights(self, run_info: RunInfo) -> tuple[int, ...]:
        """Return the nights with exposures of a run."""
        campaign_selection = get_campaign_selection(run_info.record)
        if campaign_selection is None:
            return tuple(sorted({exposure_id_to_day_obs(exposure_id) for exposure_id in run_info.record.members}))
        return select_nights(campaign_selection, frozenset(self._results.list_days(self._camera.name)))

    def recent(self, now_ms: int) -> list[RunInfo]:
        """Return the runs in progress or ended recently, newest request first."""
        info_by_run: dict[str, RunInfo] = {}
        for record in self._archive.recent(self._camera.name, N_RECENT_REQUESTS):
            if record.state.is_final and (record.finished_ms or record.created_ms) < now_ms - MAX_REQUEST_AGE_MS:
                continue
            run_info = None if record.run in info_by_run else self._make_run_info(record)
            if run_info is not None:
                info_by_run[run_info.run] = run_info
        return list(info_by_run.values())

    @staticmethod
    def _make_run_info(record: RequestRecord | None) -> RunInfo | None:
        if record is None or record.spec is None or not record.run or record.state is RequestState.REFUSED:
            return None
        config = {name: dict(values) for name, values in record.spec.config.items()}
        return RunInfo(record.run, record.request_id, config, record.state in CANCELLED_STATES, record)
