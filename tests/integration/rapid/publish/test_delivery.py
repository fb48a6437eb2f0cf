"""A delivery that is killed in the middle of its work, and two that follow each other."""

import asyncio
import signal
import subprocess
import sys

from rapid.publish.delivery import Delivery, ResultsDestination
from rapid.stores.results.changes import DeliveryLedger
from rapid.stores.results.store import open_results
from tests.support.deliver import deliver
from tests.support.records import make_summary
from tests.support.waiting import wait_until

N_EXPOSURES = 30
SENDER_PROGRAM = """
import asyncio, sys, threading
from rapid.stores.results.store import open_results
from tests.integration.rapid.publish.test_delivery import RecordingDestination
from tests.support.deliver import deliver
from rapid.publish.delivery import Delivery

results = open_results(sys.argv[1])

def tell(number):
    print(number, flush=True)
    threading.Event().wait(0.05)

place = RecordingDestination(tell)
asyncio.run(deliver(Delivery(place, results, camera="LSSTCam"), results))
"""


class RecordingDestination(ResultsDestination):
    """A destination that records everything that arrives."""

    name = "place"

    def __init__(self, tell) -> None:
        self.tell = tell

    def payload(self, summary, results) -> bytes:  # noqa: ARG002 - as every destination
        return f"{summary.seq_num} {summary.version}".encode()

    def send(self, parcel, data) -> None:  # noqa: ARG002 - as every destination
        self.tell(int(data.split()[0]))


def test_a_kill_loses_nothing_and_repeats_only_unrecorded_results(tmp_path):
    url = str(tmp_path / "results.sqlite")
    results = open_results(url)
    for number in range(1, N_EXPOSURES + 1):
        results.put_summary(make_summary(number))
    ledger = DeliveryLedger(results.engine)
    with subprocess.Popen([sys.executable, "-c", SENDER_PROGRAM, url], stdout=subprocess.PIPE, text=True) as process:
        first = [int(process.stdout.readline())]
        wait_until(lambda: ledger.waiting("place", "LSSTCam")[0] <= N_EXPOSURES - 5)
        process.send_signal(signal.SIGKILL)
        first += map(int, process.stdout.read().split())
    assert first[0] == N_EXPOSURES, "the newest first"
    left = {due.exposure % 100_000 for due in ledger.due("place", "LSSTCam", limit=N_EXPOSURES)}
    rest: list[int] = []
    asyncio.run(deliver(Delivery(RecordingDestination(rest.append), results, camera="LSSTCam"), results))
    assert {*first, *rest} == set(range(1, N_EXPOSURES + 1))
    assert sorted(rest) == sorted(left)
    results.close()


async def test_a_new_destination_gets_the_recent_nights_and_one_for_all_runs_gets_everything(tmp_path):
    results = open_results(str(tmp_path / "results.sqlite"))
    results.put_summary(make_summary(1, day_obs=20261119))
    results.put_summary(make_summary(2))
    results.put_summary(make_summary(3, run="newpsf"))
    for run, expected in (("prompt", [2]), ("", [3, 2, 1])):
        got: list[int] = []
        place = RecordingDestination(got.append)
        place.run, place.name = run, f"place{'' if run else ' of all'}"
        await deliver(Delivery(place, results, camera="LSSTCam", n_nights=1), results)
        assert sorted(got, reverse=True) == expected
    results.close()


async def test_a_change_while_it_is_sent_is_sent_too(tmp_path):
    results = open_results(str(tmp_path / "results.sqlite"))
    results.put_summary(make_summary(1))
    got: list[int] = []

    def change(number: int) -> None:
        if not got:
            results.put_summary(make_summary(1, version=2))
        got.append(number)

    await deliver(Delivery(RecordingDestination(change), results, camera="LSSTCam"), results)
    assert got == [1, 1]
    assert DeliveryLedger(results.engine).waiting("place", "LSSTCam") == (0, None)
    results.close()


def test_a_search_that_outlives_its_role_may_record_the_same_result(tmp_path, monkeypatch):
    results = open_results(str(tmp_path / "results.sqlite"))
    results.put_summary(make_summary(1))
    delivery = Delivery(RecordingDestination(print), results, camera="LSSTCam")
    ledger = DeliveryLedger(results.engine)
    ledger.begin("place", "LSSTCam")
    (due,) = ledger.due("place", "LSSTCam", limit=1)
    delivery._unrecorded_outcomes[due.name] = (due, None)
    note = delivery._ledger.record_outcomes

    def note_beside(*fields) -> None:
        monkeypatch.setattr(delivery._ledger, "record_outcomes", note)
        delivery._record_outcomes()  # the other thread does all of it in the meantime
        note(*fields)

    monkeypatch.setattr(delivery._ledger, "record_outcomes", note_beside)
    delivery._record_outcomes()
    assert ledger.waiting("place", "LSSTCam") == (0, None)
    results.close()
