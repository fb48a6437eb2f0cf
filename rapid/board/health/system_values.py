"""Turn the findings about the work into the system values that alert rules test."""

from collections.abc import Sequence
from datetime import datetime

from rapid.alerts.rules import SystemValue
from rapid.board.health.findings import Finding, FindingKind
from rapid.stores.alerts.models import Reading

VALUES_BY_KIND = {
    FindingKind.SHARED_STORE: SystemValue.N_SYSTEM_FAULTS,
    FindingKind.NO_HEAD: SystemValue.N_SYSTEM_FAULTS,
    FindingKind.STOPPED: SystemValue.N_STOPPED_STAGES,
    FindingKind.NO_GATHER: SystemValue.N_OVERDUE_SUMMARIES,
    FindingKind.STUCK_JOBS: SystemValue.N_STUCK_JOBS,
    FindingKind.STUCK_NIGHTS: SystemValue.N_STUCK_NIGHTS,
}


def measure_findings(findings: Sequence[Finding], now: datetime) -> dict[SystemValue, dict[str, Reading]]:
    """Return the readings by subject. Each counts what waits, and describes the most basic finding."""
    lasting = [finding for finding in findings if finding.is_lasting]
    readings = {}
    for name in dict.fromkeys(VALUES_BY_KIND.values()):
        own = [finding for finding in lasting if VALUES_BY_KIND.get(finding.kind) is name]
        detail = own[0].text if own else ""
        readings[name] = {"": Reading(at=now, value=sum(finding.n_items for finding in own), detail=detail)}

    readings[SystemValue.N_FAILING_SERVICES] = {
        finding.source: Reading(at=now, value=1, detail=finding.text)
        for finding in lasting
        if finding.kind is FindingKind.SERVICE
    }
    return readings
