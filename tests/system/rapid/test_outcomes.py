"""Whether work has stopped follows from its outcome: stoppages of separate roles raise an alert, and their lookalikes do not."""

import contextlib
import os
import signal
import threading
import time
from collections.abc import Iterator

import psycopg
import pytest

from rapid.board.health.findings import FindingKind
from tests.integration.rapid.publish.consdb_server import serve_consdb
from tests.support.fleet import CAMERA, Fleet, open_fleet
from tests.support.paths import ROOT
from tests.support.postgres import serve_postgres
from tests.support.waiting import wait_until
from tests.system.rapid.test_stoppages import STOPPAGE_RULES, failing_postgresql, with_file

pytestmark = [pytest.mark.slow("an alert follows a stoppage after a minute"), pytest.mark.timeout(900)]

ROLES = ("head-a", "gather-a", "worker-a", "worker-b", "publish")
CADENCE_S = 15.0
WATCHED_S = 90.0
"""Time for which a healthy system must stay silent, which is longer than any stoppage takes to be told."""

STOPPAGES = [
    ("payload hangs", FindingKind.STUCK_JOBS, "Jobs cannot finish"),
    ("payload killed", FindingKind.STUCK_JOBS, "Jobs cannot finish"),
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
LOOKALIKES = [
    "no exposures",
    "payload long",
    "a moving backlog",
    "restarted worker-a worker-b",
    "restarted gather-a",
    "restarted head-a",
    "restarted publish",
    "killed worker-a",
    "a short outage of the database",
    "a short outage of the products",
    "ConsDB fails briefly",
]


def pause(duration_s: float) -> None:
    threading.Event().wait(duration_s)


@contextlib.contextmanager
def take_exposures(fleet: Fleet, cadence_s: float) -> Iterator[None]:
    is_over = threading.Event()

    def take() -> None:
        fleet.take()
        while not is_over.wait(cadence_s):
            fleet.take()

    camera = threading.Thread(target=take)
    camera.start()
    try:
        yield
    finally:
        is_over.set()
        camera.join()


@contextlib.contextmanager
def play(situation: str, folder, monkeypatch) -> Iterator[Fleet]:
    """Start a healthy system, and bring about a situation while exposures go on."""
    verb, *names = situation.split()
    time_limit_s = 120 if situation == "payload long" else 25
    with contextlib.ExitStack() as stack:
        url = stack.enter_context(serve_postgres()) if "table" in situation or "database" in situation else ""
        fleet = stack.enter_context(
            open_fleet(folder, monkeypatch, only="[R22_S11, R22_S12]", time_limit_s=time_limit_s)
        )
        if url:
            fleet.environment["RAPID_RESULTS_URL"] = url
        if verb == "ConsDB":
            consdb = stack.enter_context(serve_consdb())
            channels = (ROOT / "rapid/publish/data/rubintv.yaml").read_text().replace("\n  LSSTCam:", f"\n  {CAMERA}:")
            fleet.environment["RAPID_PUBLISH_CHANNELS"] = fleet.write("channels.yaml", channels)
            fleet.environment["RAPID_PUBLISH_CONSDB"] = consdb.url
        if situation == "payload long":  # That is its usual duration.
            fleet.set_fault("all", "long")
        for name in ROLES:
            fleet.start(name)
        fleet.wait_until_started()
        fleet.wait_for_summary(fleet.take())

        if verb == "payload":
            fleet.set_fault("all", names[0])
        elif verb == "frozen":
            for name in names:
                os.killpg(fleet.processes[name].pid, signal.SIGSTOP)
        elif verb in {"killed", "restarted"}:
            for name in names:
                fleet.kill(name)
        elif verb == "ConsDB":
            consdb.status = 500
            if "briefly" in situation:
                threading.Timer(20, setattr, (consdb, "status", None)).start()
        elif situation == "a moving backlog":
            fleet.set_fault("all", "slow")
        elif situation == "a table is locked":
            stack.enter_context(psycopg.connect(url)).execute("LOCK TABLE detector_result")
        elif situation == "an odd worker and no gather":
            fleet.start("worker-c", RAPID_PRODUCTS_URL="/dev/null/products")
            fleet.kill("gather-a")

        if situation != "no exposures":
            stack.enter_context(take_exposures(fleet, 4.0 if situation == "a moving backlog" else CADENCE_S))
        interrupt_briefly(fleet, situation)
        yield fleet


def interrupt_briefly(fleet: Fleet, situation: str) -> None:
    verb, *names = situation.split()
    if verb == "restarted":
        pause(15)
        for name in names:
            fleet.start(name)
    elif situation == "a short outage of the database":
        with failing_postgresql(fleet.environment["RAPID_RESULTS_URL"], "refuses"):
            pause(20)
    elif situation == "a short outage of the products":
        products = fleet.folder / "data/products"
        away = products.rename(fleet.folder / "away")
        with with_file(products, "A file is in its place."):
            pause(20)
        away.rename(products)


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


@pytest.mark.parametrize("situation", LOOKALIKES)
def test_a_healthy_system_stays_silent(tmp_path, monkeypatch, situation):
    with play(situation, tmp_path, monkeypatch) as fleet:
        end_s = time.monotonic() + WATCHED_S
        while time.monotonic() < end_s:
            assert not [finding.text for finding in fleet.list_findings() if finding.is_lasting]
            pause(2)
        assert not list_told(fleet)


def list_told(fleet: Fleet) -> list[dict]:
    return [alert for alert in fleet.list_alerts() if alert["rule"] in STOPPAGE_RULES]
