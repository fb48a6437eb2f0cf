"""Bring about a situation in separate roles, while exposures go on."""

import contextlib
import threading
from collections.abc import Iterator

import psycopg

from tests.support.fleet import CAMERA, Fleet, open_fleet
from tests.support.paths import ROOT
from tests.support.postgres import serve_postgres
from tests.support.publish.consdb_server import serve_consdb
from tests.support.system.freezing import freeze_role
from tests.support.system.stoppages import STOPPAGE_RULES, failing_postgresql, with_file

ROLES = ("head-a", "gather-a", "worker-a", "worker-b", "publish")
CADENCE_S = 15.0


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
            channels = (
                (ROOT / "rapid/rubin/rubintv/channels.yaml").read_text().replace("\n  LSSTCam:", f"\n  {CAMERA}:")
            )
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
                freeze_role(fleet.processes[name].pid, fleet.folder / "data")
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


def list_told(fleet: Fleet) -> list[dict]:
    return [alert for alert in fleet.list_alerts() if alert["rule"] in STOPPAGE_RULES]
