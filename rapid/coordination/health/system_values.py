"""Turn the findings about the work into the system values that alert rules test."""

from datetime import datetime

from rapid.alerts.rules import SystemValue
from rapid.coordination.health.findings import FindingKind
from rapid.coordination.health.reader import HealthReading
from rapid.stores.alerts.models import Reading

VALUES_BY_KIND = {
    FindingKind.SHARED_STORE: SystemValue.N_SYSTEM_FAULTS,
    FindingKind.NO_HEAD: SystemValue.N_SYSTEM_FAULTS,
    FindingKind.STOPPED: SystemValue.N_STOPPED_STAGES,
    FindingKind.NO_GATHER: SystemValue.N_OVERDUE_SUMMARIES,
    FindingKind.STUCK_JOBS: SystemValue.N_STUCK_JOBS,
    FindingKind.STUCK_NIGHTS: SystemValue.N_STUCK_NIGHTS,
    FindingKind.ODD_PROCESS: SystemValue.N_ODD_PROCESSES,
}
MAX_NAMED_PROCESSES = 3


def measure_findings(health: HealthReading, now: datetime) -> dict[SystemValue, dict[str, Reading]]:
    """Return the readings by subject. Each counts what waits, and describes the most basic finding.

    Just after a start or an outage, a long wait in the job queue neither raises an alert nor ends one. Nor does a
    wait that a process reports just after an outage of Redis, because it may have waited for Redis.
    """
    lasting = [finding for finding in health.findings if finding.is_lasting]
    readings = {}
    for name in dict.fromkeys(VALUES_BY_KIND.values()):
        own = [finding for finding in lasting if VALUES_BY_KIND.get(finding.kind) is name]
        may_be_outdated = not health.is_settled and all(finding.is_stored_wait for finding in own)
        if own and (may_be_outdated or health.is_recovering):
            continue
        named = own[: MAX_NAMED_PROCESSES if name is SystemValue.N_ODD_PROCESSES else 1]
        detail = " ".join([*(finding.cause for finding in named), *(finding.action for finding in own[:1])])
        readings[name] = {"": Reading(at=now, value=sum(finding.n_items for finding in own), detail=detail)}

    readings[SystemValue.N_FAILING_SERVICES] = {
        finding.source: Reading(at=now, value=1, detail=finding.text)
        for finding in lasting
        if finding.kind is FindingKind.SERVICE and (health.is_settled or not finding.is_stored_wait)
    }
    return readings
