"""A bad raw, or a fault of all machines, accuses nobody."""

import contextlib
from collections.abc import Iterator

import pytest

from rapid.coordination.health.findings import FindingKind
from tests.support.fleet import Fleet
from tests.support.postgres import serve_postgres
from tests.support.system.stoppages import failing_postgresql, with_file
from tests.support.system.trials import (
    check_exposure,
    list_odd,
    start_all,
)
from tests.support.waiting import wait_until

pytestmark = [pytest.mark.slow("starts eight roles, and a warning takes half a minute"), pytest.mark.timeout(900)]


@contextlib.contextmanager
def fail_everywhere(fleet: Fleet, fault: str) -> Iterator[None]:
    if fault == "database":
        with failing_postgresql(fleet.environment["RAPID_RESULTS_URL"], "refuses"):
            yield
    elif fault == "products":
        products = fleet.folder / "data/products"
        away = products.rename(fleet.folder / "away")
        with with_file(products, "A file is in its place."):
            yield
        away.rename(products)
    else:
        fleet.set_fault("all", fault)
        yield
        fleet.set_fault("all", "")


@pytest.mark.parametrize("is_pinned", [False, True], ids=["pooled", "pinned"])
@pytest.mark.parametrize("fault", ["library", "full", "products", "database"])
def test_a_common_fault_accuses_nobody(fleet, fault, is_pinned):
    accused = set()

    def has_lasted() -> bool:
        findings = fleet.list_findings()
        accused.update(finding.cause for finding in findings if finding.kind is FindingKind.ODD_PROCESS)
        return len(fleet.job_queue.dead_letters()) == 6 or any(finding.waited_s > 20 for finding in findings)

    with contextlib.ExitStack() as stack:
        if fault == "database":
            fleet.environment["RAPID_RESULTS_URL"] = stack.enter_context(serve_postgres())
        start_all(fleet, is_pinned=is_pinned)
        check_exposure(fleet)
        with fail_everywhere(fleet, fault):
            exposure_id = fleet.take()
            wait_until(
                lambda: has_lasted() or fleet.job_queue.status().counters.get("failed", 0) > 30,
                "the fault",
                timeout_s=240,
                interval_s=0.3,
            )

        if fault == "library":
            # No worker shows that it is sound, so two failures do not prove a job bad.
            assert {letter.attempts for letter in fleet.job_queue.dead_letters()} == {3}
        else:
            fleet.wait_for_summary(exposure_id)
        check_exposure(fleet)
        assert not accused | set(list_odd(fleet))
        assert "odd_process" not in {alert["rule"] for alert in fleet.list_alerts()}


def test_a_bad_raw_ends_after_two_workers_and_accuses_nobody(fleet):
    start_all(fleet)
    check_exposure(fleet)
    fleet.raws, watched = fleet.folder / "staging", fleet.raws
    exposure_id = fleet.take()
    raw = min(fleet.raws.rglob("*.fits*"))
    data = raw.read_bytes()
    raw.write_bytes(data[: len(data) // 2] + bytes(len(data) - len(data) // 2))
    (folder,) = fleet.raws.glob("*/*")
    folder.rename(watched / folder.relative_to(fleet.raws))
    fleet.raws = watched

    assert fleet.wait_for_summary(exposure_id, is_complete=False).n_finished == 5
    assert all(letter.attempts == 2 for letter in fleet.job_queue.dead_letters())
    assert not list_odd(fleet)
    assert "resting" not in {worker.state for worker in fleet.job_queue.status().workers}
