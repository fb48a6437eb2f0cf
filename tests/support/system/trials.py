"""The ways in which one of several machines is odd, and what must hold then."""

import socket

from rapid.coordination.health.findings import FindingKind
from tests.support.fleet import Fleet
from tests.support.waiting import wait_until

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


def check_odd_process(fleet: Fleet, closed_port: int, odd: str, way: str, reason: str, *, is_pinned: bool) -> None:
    """Check that an odd process spoils nothing, is named, and returns once it works."""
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
