"""A night on the test cluster: exposures keep coming, and each must be processed exactly once."""

import contextlib
import json
import re
import shutil
import subprocess
import threading
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import psutil
import sqlalchemy as sa

from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import EventKind
from rapid.stores.results.models import DetectorResult
from rapid.stores.results.store import open_results
from rapid.system.cluster.models import Pod
from rapid.system.cluster.upgrade import is_lost
from tests.cluster.image_store import EARLIER, EARLIER_COMMIT, NEW
from tests.cluster.nodes import wait_until
from tests.cluster.site import CAMERA, Site, example
from tests.run_all import ROOT
from tests.support.night import make_plan, take_all

CADENCE_S = 10.0
MAX_OPEN = 3
"""The camera pauses while this many exposures have no complete summary, so that a slow machine can catch up."""

DETECTORS = list(range(90, 99))
CERTIFICATE = """
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=rapid-valkey -addext subjectAltName=DNS:rapid-valkey -keyout tls.key -out tls.crt
kubectl create secret generic rapid-valkey-tls --from-file=tls.key --from-file=tls.crt --from-file=ca.crt=tls.crt
"""


def take_exposure(seq_num: int, raws: Path) -> int:
    """Write the raws of one exposure; return its id."""
    plan = make_plan([{"kind": "science", "n": 1, "physical_filter": "r_57"}], first_seq_num=seq_num)
    return take_all(plan, raws)[0]


class ClusterNight:
    """The pods of ``overlay/``, started with an image, and a camera."""

    def __init__(self, site: Site, results_url: str, image: str) -> None:
        self.site, self.kubectl = site, site.plane.kubectl
        self.exposures: list[int] = []
        self._complete: set[int] = set()
        self._shutter = threading.Event()
        shutil.copytree(Path(__file__).with_name("overlay"), site.folder / "overlay")
        secrets = example("First deployment").split("\n\n")[1].partition("kubectl apply")[0]
        secrets = secrets.replace("redis://", "rediss://").replace(
            "6379/0", "6379/0?ssl_ca_certs=/run/rapid/tls/ca.crt"
        )
        site.run(secrets.replace("/products/results.sqlite", results_url) + CERTIFICATE)
        site.environment |= {"RAPID_CAMERA": CAMERA, "RAPID_RESULTS_URL": results_url}
        # The store is read as plain tables, because opening it would migrate it under the earlier release.
        self._database = sa.create_engine(
            sa.make_url(results_url).set(drivername="postgresql+psycopg"), poolclass=sa.NullPool
        )
        self.apply(image)

    def apply(self, image: str) -> None:
        """Give all roles an image, and the manifests of its release."""
        self.begin_to_apply(image)
        wait_until(lambda: self._list_images() == {image}, f"all pods with {image}")
        self.wait_for_pods()

    def _list_images(self) -> set[str]:
        """Return the images of all pods, except for the one that outlasts a rollback, and those that cannot end."""
        pods = self.site.cluster.pods()
        return {pod.image for pod in pods if pod.component != "rollback" and not is_lost(pod)}

    def begin_to_apply(self, image: str) -> None:
        """Apply the manifests of an image's release, and do not wait for the pods."""
        overlay = self._write_earlier_overlay() if image == EARLIER else "overlay"
        objects = re.sub(
            rf"{re.escape(NEW.rpartition(':')[0])}:[\d.]+", image, self.site.run(f"kubectl kustomize {overlay}")
        )
        self.kubectl("apply", "--server-side", "--force-conflicts", "-f", "-", text=objects)

    def _write_earlier_overlay(self) -> Path:
        folder = self.site.folder / "earlier"
        for name in ("site", "overlay"):
            shutil.copytree(self.site.folder / name, folder / name, dirs_exist_ok=True)
        files = subprocess.check_output(["git", "archive", EARLIER_COMMIT, "k8s"], cwd=ROOT)
        subprocess.run(["tar", "-x"], input=files, cwd=folder, check=True)
        return folder / "overlay"

    def pod(self, role: str) -> Pod:
        """Return a pod by the start of its name, without ``rapid-``."""
        pods = self.site.cluster.pods() + self.site.cluster.list_stateful_pods()
        return next(pod for pod in pods if pod.name.startswith(f"rapid-{role}"))

    def wait_for_pods(self, *, except_node: str | None = None) -> None:
        """Wait until exactly the desired pods exist and are ready. Those on the node ``except_node`` are ignored."""

        def are_ready() -> bool:
            groups, pods = (
                self.site.cluster.groups(),
                [pod for pod in self.site.cluster.pods() if pod.node != except_node and not is_lost(pod)],
            )
            is_complete = len(pods) == sum(group.n_desired for group in groups)
            return is_complete and all(pod.is_ready and not pod.is_terminating for pod in pods) and self._find_redis()

        wait_until(are_ready, "all pods ready")

    def wait_until_terminating(self, pod: Pod) -> None:
        """Wait until a pod is terminating or gone."""
        wait_until(
            lambda: all(other.is_terminating for other in self.site.cluster.pods() if other.uid == pod.uid), pod.name
        )

    def _find_redis(self) -> bool:
        slices = json.loads(self.kubectl("get", "endpointslices", "-l=app.kubernetes.io/name=valkey", "-o=json").stdout)
        password = (self.site.folder / "passwords" / "display").read_text().strip()
        for endpoint in (address for item in slices["items"] for address in item["endpoints"] or []):
            if endpoint["conditions"]["ready"]:
                self.site.environment["RAPID_REDIS_URL"] = (
                    f"rediss://rapid-display:{password}@{endpoint['addresses'][0]}"
                    f"?ssl_ca_certs={self.site.folder}/tls.crt&ssl_check_hostname=false"
                )
                return True
        return False

    def job_queue(self) -> JobQueue:
        """Return a new connection to the job queue."""
        return JobQueue(self.site.environment["RAPID_REDIS_URL"], CAMERA)

    def processes(self, role: str) -> list[psutil.Process]:
        """Return the processes of a pod's container, its first one first."""
        query = self.kubectl(
            "get", "pod", self.pod(role).name, "-o=jsonpath={.status.containerStatuses[0].containerID}"
        )
        container, processes = query.stdout.split("//")[1], []
        for process in psutil.process_iter():
            with contextlib.suppress(OSError, psutil.Error):  # it has ended
                if container in Path(f"/proc/{process.pid}/cgroup").read_text():
                    processes.append((process.create_time(), process.pid, process))
        return [process for *_, process in sorted(processes)]

    def kill(self, *roles: str) -> None:
        """Kill containers, and wait until their nodes have started them again."""
        restarts = {role: self.pod(role).restarts for role in roles}
        for role in roles:
            self.processes(role)[0].kill()
        wait_until(lambda: all(self.pod(role).restarts > n for role, n in restarts.items()), f"restart of {roles}")
        self.wait_for_pods()

    @contextlib.contextmanager
    def in_mid_job(self, worker: str) -> Iterator[None]:
        """Hold a worker in a job by stopping its payload process: jobs on small CCDs are too short to be hit by chance."""
        payloads = self.processes(worker)[1:]
        for process in payloads:
            process.suspend()
        self._shutter.set()
        with self.job_queue() as job_queue:
            wait_until(
                lambda: any(state.jobs for state in job_queue.status().workers if state.worker_id == f"rapid-{worker}"),
                f"a job for {worker}",
            )
        yield
        for process in payloads:
            with contextlib.suppress(psutil.NoSuchProcess):
                process.resume()

    @contextlib.contextmanager
    def observing(self) -> Iterator[None]:
        """Take exposures at the cadence, and at once when a test waits for one."""
        stop = threading.Event()

        def observe() -> None:
            while not stop.is_set():
                self._shutter.clear()
                if len(self._open_exposures()) < MAX_OPEN:
                    self.exposures.append(take_exposure(len(self.exposures) + 1, self.site.folder / "rapid-raws"))
                self._shutter.wait(CADENCE_S)

        with ThreadPoolExecutor(1) as pool:
            camera = pool.submit(observe)
            try:
                yield
            finally:
                stop.set()
                self._shutter.set()
                camera.result()

    def _read_column(self, table: str, column: str, exposure: int) -> list[Any]:
        query = sa.select(sa.column(column)).select_from(sa.table(table)).where(sa.column("exposure") == exposure)
        with self._database.connect() as connection:
            return list(connection.scalars(query))

    def read_results(self, exposure: int) -> list[DetectorResult]:
        """Return the stored results of an exposure's detectors."""
        with open_results(self.site.environment["RAPID_RESULTS_URL"]) as results:
            return results.results(exposure, camera=CAMERA)

    def _open_exposures(self) -> set[int]:
        for exposure in set(self.exposures) - self._complete:
            summaries = self._read_column("exposure_summary", "document", exposure)
            if any(summary["n_finished"] == len(DETECTORS) for summary in summaries):
                self._complete.add(exposure)
        return set(self.exposures) - self._complete

    def check_results(self) -> None:
        """Check that all exposures up to the next one are complete, and have one result of each detector."""
        n = len(self.exposures) + 1
        self._shutter.set()
        wait_until(lambda: len(self.exposures) >= n, "another exposure")
        exposures = self.exposures[:n]
        wait_until(lambda: self._open_exposures().isdisjoint(exposures), "complete summaries")
        for exposure in exposures:
            assert sorted(self._read_column("detector_result", "detector", exposure)) == DETECTORS

    def check_next_exposure(self) -> int:
        """Check the night up to an exposure that begins after this call, and return its id."""
        self.check_results()  # That one may have begun already.
        self.check()
        return max(self._complete)

    def check(self) -> None:
        """Check the results, and that each job has counted once. Only this release's job queue can be read."""
        self.check_results()
        finished, last = Counter[tuple[str | None, int | None]](), "0"
        with self.job_queue() as job_queue:
            assert job_queue.dead_letters() == []
            while events := job_queue.events(last, timeout_s=0.01):
                finished.update(
                    (item.batch_id, item.detector) for item in events if item.kind is EventKind.JOB_FINISHED
                )
                last = events[-1].event_id
        assert set(finished.values()) == {1}, finished.most_common(10)
