"""One of several machines is odd: no CCD is lost, no grade changes, and one warning names it. A common fault accuses nobody."""

import contextlib
import socket
from collections.abc import Iterator

import psycopg
import pytest

from rapid.board.health.findings import FindingKind
from tests.support.fleet import Fleet, open_fleet
from tests.support.postgres import serve_postgres
from tests.support.waiting import wait_until
from tests.system.rapid.test_stoppages import failing_postgresql, with_file

pytestmark = [pytest.mark.slow("starts eight roles, and a warning takes half a minute"), pytest.mark.timeout(900)]

DETECTORS = "[R22_S00, R22_S01, R22_S10, R22_S11, R22_S12, R22_S22]"
PINS = {"worker-a": "90,91", "worker-b": "93,94", "worker-c": "95,98"}
ROLES = ("head-c", "head-a", "gather-a", "gather-c", *PINS, "publish")
TIME_LIMIT_S = 25

ODD_WAYS = [
    ("worker-c", "library", "a_missing_library"),
    ("worker-c", "killed", "no answer"),
    ("worker-c", "full", "No space left"),
    ("worker-c", "slow", "a job takes it"),
    ("worker-c", "hangs", "25 s"),
    ("worker-c", "no payload", "cannot build the pipeline quicklook"),
    ("worker-c", "no database", "refused"),
    ("worker-c", "own products", "which another machine sees"),
    ("worker-c", "other camera", "in its camera"),
    ("worker-c", "other pipeline", "in its pipeline quicklook"),
    ("worker-c", "older payload", "in its payload site"),
    ("gather-c", "no database", "refused"),
    ("gather-c", "own products", "which another machine sees"),
    ("gather-c", "stricter requirements", "in its requirements"),
    ("gather-c", "further step", "in its gather steps"),
]
PAYLOAD_FAULTS = {"library", "killed", "full", "slow", "hangs"}
TRIALS = [(*way, False) for way in ODD_WAYS] + [(*way, True) for way in ODD_WAYS if way[0].startswith("worker")]


@pytest.fixture
def closed_port() -> Iterator[int]:
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        yield closed.getsockname()[1]


@pytest.fixture
def fleet(tmp_path, monkeypatch) -> Iterator[Fleet]:
    with open_fleet(tmp_path, monkeypatch, only=DETECTORS, time_limit_s=TIME_LIMIT_S) as fleet:
        fleet.write("data/products/README", "All machines share this folder.")
        yield fleet


def make_surroundings(fleet: Fleet, way: str, closed_port: int) -> dict[str, str]:
    """Return the variables in which the odd process differs."""
    camera = (fleet.folder / "SmallCam9.yaml").read_text() + "plate_scale_arcsec_per_mm: 30\n"
    steps = "[rapid.payloads]\nsite = site_code:Site\n[rapid.gather_steps]\nrings = site_code:count_rings"
    limits = "requirements: [{require: fwhm, limit: 0.1}]"
    return {
        "no payload": {"PYTHONPATH": ""},
        "no database": {"RAPID_RESULTS_URL": f"postgresql://rapid@127.0.0.1:{closed_port}/rapid"},
        "own products": {"RAPID_PRODUCTS_URL": str(fleet.folder / "empty")},
        "other camera": {"RAPID_CAMERA": fleet.write("other/SmallCam9.yaml", camera), "RAPID_CAMERA_PATH": ""},
        "other pipeline": {"RAPID_PIPELINE_PATH": fleet.write_pipeline("other_pipelines", "0", TIME_LIMIT_S)},
        "older payload": {"SITE_VERSION": "1"},
        "stricter requirements": {"RAPID_REQUIREMENTS": fleet.write("strict.yaml", limits)},
        "further step": {"PYTHONPATH": fleet.install_site("other_site", steps)},
    }.get(way, {})


def start_all(
    fleet: Fleet, odd: str = "", surroundings: dict[str, str] | None = None, *, is_pinned: bool = False
) -> None:
    """Start the roles, so that head-c leads, and a worker or gather that is odd comes last."""
    for name in sorted(ROLES, key=lambda name: name == odd != "head-c"):
        if name in {"head-a", odd} - {"head-c"}:
            fleet.wait_until_started()
        pins = {"RAPID_PINNED": PINS[name]} if is_pinned and name in PINS else {}
        fleet.start(name, **pins, **(surroundings or {} if name == odd else {}))
    fleet.wait_until_started(without=odd if "RAPID_RESULTS_URL" in (surroundings or {}) else "")


def list_odd(fleet: Fleet) -> list[str]:
    return [finding.source for finding in fleet.list_findings() if finding.kind is FindingKind.ODD_PROCESS]


def check_exposure(fleet: Fleet) -> None:
    summary = fleet.wait_for_summary(fleet.take())
    assert (summary.n_finished, summary.verdict.judgement) == (6, "good")
    assert not {"configuration_note", "n_rings"} & summary.metrics.keys()


def check_warning(fleet: Fleet, odd: str, reason: str) -> None:
    wait_until(fleet.list_alerts, "the warning", timeout_s=240, interval_s=0.3)
    (alert,) = fleet.list_alerts()
    assert (alert["rule"], alert["severity"]) == ("odd_process", "warning")
    assert f"{odd} on {socket.gethostname()}" in alert["text"]
    assert reason in alert["text"]
    assert list_odd(fleet) == [odd]
    assert odd in fleet.run("status")
    assert odd in fleet.run("jobs", "failed")
    assert fleet.job_queue.dead_letters() == []


@pytest.mark.parametrize(
    ("odd", "way", "reason", "is_pinned"),
    TRIALS,
    ids=[f"{odd}-{way}{'-pinned' * pins}" for odd, way, _, pins in TRIALS],
)
def test_an_odd_process_spoils_nothing_and_is_named(fleet, closed_port, odd, way, reason, is_pinned):
    start_all(fleet, odd, make_surroundings(fleet, way, closed_port), is_pinned=is_pinned)
    if way in PAYLOAD_FAULTS:
        check_exposure(fleet)
        fleet.set_fault(odd, way)
    for _ in range(3):
        check_exposure(fleet)
    check_warning(fleet, odd, reason)

    if way in PAYLOAD_FAULTS:
        fleet.set_fault(odd, "")
        wait_until(lambda: not list_odd(fleet), "the return of the worker", timeout_s=240, interval_s=0.3)
        assert "resting" not in {worker.state for worker in fleet.job_queue.status().workers}


def test_a_leader_without_its_database_leaves_the_lead_to_the_standby(fleet):
    with serve_postgres() as url:
        with psycopg.connect(url, autocommit=True) as connection:
            connection.execute("CREATE ROLE odd LOGIN SUPERUSER")
            fleet.environment["RAPID_RESULTS_URL"] = url
            start_all(fleet, "head-c", {"RAPID_RESULTS_URL": url.replace("//rapid", "//odd")})
            check_exposure(fleet)
            assert fleet.job_queue.status().leader == "head-c"

            connection.execute("ALTER ROLE odd NOLOGIN")
            connection.execute("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'odd'")
        check_exposure(fleet)
        assert fleet.job_queue.status().leader == "head-a"
        check_warning(fleet, "head-c", "not permitted to log in")


def test_a_leader_with_an_empty_mount_leaves_the_lead_to_the_standby(fleet):
    # The path is the same in all processes, but leads into each one's working folder.
    fleet.environment["RAPID_RAWS"] = "/proc/self/cwd/raws"
    (fleet.folder / "other machine/raws").mkdir(parents=True)
    fleet.folders["head-c"] = fleet.folder / "other machine"
    start_all(fleet)
    check_exposure(fleet)
    check_warning(fleet, "head-c", "which another machine sees")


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
            assert {letter.attempts for letter in fleet.job_queue.dead_letters()} == {2}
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
