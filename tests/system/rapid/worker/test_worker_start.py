"""A worker that is stopped, or gets a job, before its payload process is ready."""

import signal

import psutil

from rapid.job_queue.models import BatchKey, BatchSpec, EventKind
from tests.support.waiting import TIMEOUT_S, wait_until

LEASE_MS = 4000


def test_a_worker_stopped_while_its_payloads_load_exits_at_once_and_leaves_no_process(roles, cold_start):
    roles.start("worker", "worker-0", pools="science")
    worker = roles.processes.pop("worker-0")
    process = psutil.Process(worker.pid)
    child = wait_for_child(process)
    child.suspend()  # it will not become ready
    worker.send_signal(signal.SIGTERM)
    try:
        assert worker.wait(TIMEOUT_S) == 0
        _, alive = psutil.wait_procs([child], timeout=TIMEOUT_S)
    finally:
        if child.is_running():
            child.kill()
    assert not alive or alive[0].status() == psutil.STATUS_ZOMBIE, (roles.folder / "worker-0.log").read_text()


def test_the_lease_is_renewed_while_a_slow_payload_process_starts(roles, cold_start):
    roles.start("worker", "worker-0", pools="science", lease_ms=LEASE_MS)
    roles.wait_for(lambda event: event.kind is EventKind.WORKER_JOINED)
    worker = psutil.Process(roles.processes["worker-0"].pid)
    first = wait_for_child(worker)
    first.kill()
    # Its next job finds no process, comes back, and waits for the next one.
    key = BatchKey(exposure_id=2026112000001, pipeline="quicklook")
    raws = {0: str(roles.raws / "nowhere.fits")}
    spec = BatchSpec(key=key, camera="SmallCam9", image_type="bias", expected=frozenset(raws), raws=raws)
    roles.job_queue.post(spec)
    second = wait_for_child(worker, other_than=first.pid)
    second.suspend()
    try:
        roles.wait_for(lambda event: event.kind is EventKind.JOB_STARTED and event.data["attempt"] == 2)
        until_ms = roles.job_queue.now_ms() + 1.5 * LEASE_MS
        last = roles._seen
        heard = []
        while roles.job_queue.now_ms() < until_ms:
            events = roles.job_queue.events(last, timeout_s=1.0)
            last = events[-1].event_id if events else last
            heard += [(event.kind, event.data) for event in events]
    finally:
        second.resume()
    assert not [data for kind, data in heard if kind is EventKind.JOB_RETURNED], heard
    # The job fails because its raw is missing, not because of a timeout.
    failed = roles.wait_for(lambda event: event.kind in {EventKind.JOB_RETURNED, EventKind.JOB_FAILED})
    assert failed.data["code"] == "raw_removed", failed.data


def wait_for_child(process: psutil.Process, *, other_than: int | None = None) -> psutil.Process:
    """Return the payload process as soon as there is one."""

    def find_children() -> list[psutil.Process]:
        assert process.is_running()
        return [
            one
            for one in process.children()
            if one.pid != other_than and "rapid.worker.child" in " ".join(one.cmdline())
        ]

    return wait_until(find_children, "a payload process", interval_s=0.001)[0]
