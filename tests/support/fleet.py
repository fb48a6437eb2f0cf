"""Roles as separate processes, each with surroundings of its own, as on several machines."""

import contextlib
import os
import signal
from collections.abc import Iterator
from pathlib import Path

from rapid.coordination.health.findings import HealthFinding
from rapid.coordination.health.reader import read_findings
from rapid.coordination.health.reports import read_reports
from rapid.job_queue.client import JobQueue
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import open_results
from tests.support.alerts.services import serve_web
from tests.support.fork_server import RAPID, ForkedProcess, run_rapid
from tests.support.night import adopt_small_camera, make_plan, take_all
from tests.support.valkey import serve_valkey
from tests.support.waiting import wait_until

CAMERA = "SmallCam9"
PAYLOAD = """
import errno, os, pathlib, signal, threading
from payloads.plugin import PayloadConfig


class Site:
    name, version, Config = "site", os.environ.get("SITE_VERSION", "2"), PayloadConfig

    def __init__(self, config):
        pass

    def run(self, frame):
        faults = [pathlib.Path(name) for name in os.environ["SITE_FAULTS"].split()]
        fault = "".join(file.read_text() for file in faults if file.exists())
        if fault == "library":
            import a_missing_library
        if fault == "killed":
            os.kill(os.getpid(), signal.SIGKILL)
        if fault == "full":
            raise OSError(errno.ENOSPC, "No space left on device")
        threading.Event().wait({"slow": 6.0, "hangs": None, "long": 75.0}.get(fault, 0.2))


def count_rings(summary, results, products):
    summary.metrics["n_rings"] = 3
"""
PIPELINE = "pipelines: [{{name: quicklook, extends: quicklook, version: '{version}', time_limit_s: {limit_s}, steps: [{{payload: site, required: {required}}}]}}]"
MACHINE_RULES = {"low_space", "full_disk"}
"""The alerts that depend on the machine of the tests."""


class Fleet:
    """A camera, its stores and a receiver of alerts. The site's payload misbehaves as the files of faults say."""

    def __init__(self, folder: Path, stack: contextlib.ExitStack, *, time_limit_s: float) -> None:
        self.folder, self.raws, self._stack = folder, folder / "raws", stack
        self.raws.mkdir()
        self.receiver = stack.enter_context(serve_web())
        self.valkey = stack.enter_context(serve_valkey(folder / "valkey"))
        self.job_queue = stack.enter_context(JobQueue(self.valkey.url, CAMERA))
        self.processes: dict[str, ForkedProcess] = {}
        self.folders: dict[str, Path] = {}
        """The working folders of the processes that have one of their own."""
        self._n_exposures = 0
        stack.callback(self._kill_all)

        self.environment = {
            "RAPID_CAMERA": CAMERA,
            "RAPID_REDIS_URL": self.valkey.url,
            "RAPID_DATA": str(folder / "data"),
            "RAPID_RAWS": str(self.raws),
            "RAPID_DRAW_PLOTS": "false",
            "RAPID_ALERTS": self.write("alerts.yaml", f"receivers: [{{webhook: '{self.receiver.url}'}}]"),
            "RAPID_PIPELINE_PATH": self.write_pipeline("pipelines", "1", time_limit_s),
            "PYTHONPATH": self.install_site("site", "[rapid.payloads]\nsite = site_code:Site"),
        }

    def write(self, name: str, text: str) -> str:
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return str(path)

    def write_pipeline(self, name: str, version: str, time_limit_s: float, *, is_required: bool = True) -> str:
        """Write a pipeline. By default, its jobs fail with the site's payload, which then stands for a faulty machine."""
        text = PIPELINE.format(version=version, limit_s=time_limit_s, required=is_required)
        return str(Path(self.write(f"{name}/site.yaml", text)).parent)

    def install_site(self, name: str, entry_points: str) -> str:
        self.write(f"{name}/site_code-1.dist-info/METADATA", "Metadata-Version: 2.1\nName: site_code\nVersion: 1\n")
        self.write(f"{name}/site_code-1.dist-info/entry_points.txt", entry_points)
        return str(Path(self.write(f"{name}/site_code.py", PAYLOAD)).parent)

    def set_fault(self, process: str, fault: str) -> None:
        """Make the payload misbehave in one process, or in ``all``; an empty fault repairs it."""
        self.write(f"{process}.fault", fault)

    def start(self, name: str, **changes: str) -> None:
        """Start the role with which a name begins."""
        own = {"RAPID_NAME": name, "SITE_FAULTS": f"{self.folder}/all.fault {self.folder}/{name}.fault"}
        log = self._stack.enter_context((self.folder / f"{name}.log").open("a"))
        environment = os.environ | self.environment | own | changes
        command = [*RAPID, name.partition("-")[0]]
        self.processes[name] = ForkedProcess(
            command, env=environment, cwd=self.folders.get(name, self.folder), stdout=log, stderr=log, n_standbys=6
        )

    def kill(self, name: str) -> None:
        process = self.processes.pop(name)
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()

    def _kill_all(self) -> None:
        for name in list(self.processes):
            self.kill(name)

    def wait_until_started(self, *, without: str = "") -> None:
        """Wait until each role has reported, and each worker has claimed."""

        def have_started() -> bool:
            reported = {report.process for report in self.job_queue.execute(read_reports) if report.checks}
            status = self.job_queue.status()
            workers = {name for name in self.processes if name.startswith("worker")} - {without}
            return (
                status.leader
                and reported >= self.processes.keys()
                and workers <= {one.worker_id for one in status.workers}
            )

        wait_until(have_started, "the roles", timeout_s=240, interval_s=0.2)

    def take(self) -> int:
        """Write the raws of the next exposure."""
        self._n_exposures += 1
        blocks = [{"kind": "science", "n": 1, "physical_filter": "r_57"}]
        return take_all(make_plan(blocks, first_seq_num=self._n_exposures), self.raws)[0]

    def wait_for_summary(self, exposure_id: int, *, is_complete: bool = True) -> ExposureSummary:
        """Return an exposure's summary once all its jobs have ended."""
        url = self.environment.get("RAPID_RESULTS_URL", str(self.folder / "data/results.sqlite"))
        with contextlib.closing(open_results(url)) as results:

            def find() -> ExposureSummary | None:
                summary = results.latest_summary(CAMERA, exposure_id, pipeline="quicklook")
                return (
                    summary
                    if summary and (summary.is_complete if is_complete else not summary.is_in_progress)
                    else None
                )

            return wait_until(find, f"the summary of {exposure_id}", timeout_s=240, interval_s=0.2)

    def list_findings(self) -> list[HealthFinding]:
        return read_findings(self.job_queue)

    def list_alerts(self, status: str = "trigger") -> list[dict]:
        """Return the first message of each alert."""
        messages = [
            one for one in self.receiver.documents if one["status"] == status and one["rule"] not in MACHINE_RULES
        ]
        return list({message["alert_id"]: message for message in reversed(messages)}.values())

    def run(self, *arguments: str) -> str:
        process = run_rapid(*arguments, env=os.environ | self.environment, cwd=self.folder)
        return process.stdout + process.stderr


@contextlib.contextmanager
def open_fleet(folder: Path, monkeypatch, *, only: str = "R22", time_limit_s: float = 120) -> Iterator[Fleet]:
    adopt_small_camera(folder, monkeypatch, only=only)
    with contextlib.ExitStack() as stack:
        yield Fleet(folder, stack, time_limit_s=time_limit_s)
