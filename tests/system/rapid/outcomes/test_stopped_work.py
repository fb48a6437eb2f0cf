"""Work that waits without a success raises one alert with its cause."""

import pytest

from rapid.coordination.health.findings import FindingKind
from tests.support.system.situations import list_told, play
from tests.support.waiting import wait_until

pytestmark = [pytest.mark.slow("an alert follows a stoppage after a minute"), pytest.mark.timeout(900)]

STOPPAGES = [
    ("payload hangs", FindingKind.STUCK_JOBS, "Jobs cannot finish"),
    ("payload killed", FindingKind.STUCK_JOBS, "Jobs cannot finish"),
    ("payload library", FindingKind.STUCK_JOBS, "Jobs cannot finish (ModuleNotFoundError"),
    ("payload full", FindingKind.STUCK_JOBS, "No space left"),
    ("frozen worker-a worker-b", FindingKind.STUCK_JOBS, "Jobs cannot finish"),
    ("frozen gather-a", FindingKind.NO_GATHER, "No gather"),
    ("frozen head-a", FindingKind.NO_HEAD, "new raws are not found"),
    ("killed publish", FindingKind.SERVICE, "No publisher"),
    ("frozen publish", FindingKind.SERVICE, "No publisher"),
    ("ConsDB answers 500", FindingKind.SERVICE, "500"),
    ("a table is locked", FindingKind.SHARED_STORE, "The results store fails"),
    ("an odd worker and no gather", FindingKind.NO_GATHER, "No gather"),
]


@pytest.mark.parametrize(("situation", "kind", "cause"), STOPPAGES, ids=[row[0] for row in STOPPAGES])
def test_a_stoppage_is_told_once_with_its_cause(tmp_path, monkeypatch, situation, kind, cause):
    with play(situation, tmp_path, monkeypatch) as fleet:

        def list_stoppages() -> list:
            findings = fleet.list_findings()
            return [one for one in findings if one.kind is not FindingKind.ODD_PROCESS]

        if "publish" in situation:  # Nobody can send the alert, so the status must tell.
            wait_until(
                lambda: any(one.is_lasting for one in list_stoppages()), "the finding", timeout_s=240, interval_s=1
            )
        else:
            wait_until(lambda: list_told(fleet), "the alert", timeout_s=240, interval_s=1)
            (alert,) = list_told(fleet)
            assert cause in alert["text"]

        assert [finding.kind for finding in list_stoppages()] == [kind]
        assert fleet.run("status").lower().count(cause.lower()) == 1
