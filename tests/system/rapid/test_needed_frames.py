"""An afterburner gets the frames of its group, or of other CCDs, in whichever order they arrive."""

import json
from collections.abc import Iterator

import pytest
from astropy.io import fits

from rapid.stores.results.due_jobs import DueJobStore
from rapid.stores.results.store import open_results
from tests.support.fleet import CAMERA, Fleet, open_fleet
from tests.support.night import make_plan, take_all
from tests.support.waiting import wait_until

pytestmark = [pytest.mark.slow("starts the roles as processes"), pytest.mark.timeout(600)]

CORNER, CENTRE = 90, 94
PAYLOAD = """
import json
from payloads.plugin import PayloadConfig


class Reader:
    name, version, Config = "reader", "1", PayloadConfig

    def __init__(self, config):
        pass

    def run(self, frame):
        others = [load() for load in frame.inputs]
        read = [[one.info.seq_num, one.detector.id, float(one.image.sum()), one.metrics["n_stars"]] for one in others]
        return {"read": json.dumps(read), "own": float(frame.image.sum())}
"""


@pytest.fixture
def fleet(tmp_path, monkeypatch) -> Iterator[Fleet]:
    with open_fleet(tmp_path, monkeypatch, only="[R22_S00, R22_S11]") as fleet:
        fleet.install_site("site", "[rapid.payloads]\nreader = reader:Reader")
        fleet.write("site/reader.py", PAYLOAD)
        yield fleet


class StagedNight:
    """Three exposures whose raws arrive when a test says so. The first two are a pair."""

    def __init__(self, fleet: Fleet, needs: str) -> None:
        self._fleet, self._staged = fleet, fleet.folder / "staged"
        self.ids = take_all(make_plan([{"kind": "science", "n": 3, "physical_filter": "r_57"}]), self._staged)
        for path in self._staged.rglob("*_00000[12]_*.fits"):
            with fits.open(path, mode="update", disable_image_compression=True) as hdus:
                hdus[0].header.update(GROUPID="pair", MAXINDEX=2, CURINDEX=hdus[0].header["SEQNUM"])

        pipeline = f"{{name: quicklook, extends: quicklook, needs: {needs}, afterburner: [{{payload: reader}}]}}"
        fleet.write("pipelines/site.yaml", f"pipelines: [{pipeline}]")
        for name in ("head", "gather", "worker-a", "worker-b"):
            fleet.start(name)
        fleet.wait_until_started()

    def deliver(self, seq_num: int, detectors: str = "*") -> None:
        for path in self._staged.rglob(f"*_{seq_num:06d}_R22_{detectors}.fits"):
            path.rename(self._fleet.raws / path.name)

    def read_metrics(self, seq_num: int, detector: int) -> dict:
        with open_results(str(self._fleet.folder / "data/results.sqlite")) as results:
            found = results.results(self.ids[seq_num - 1], camera=CAMERA, detector=detector)
        return found[0].metrics if found else {}

    def wait_until_read(self, reader: tuple[int, int], *others: tuple[int, int]) -> None:
        """Wait until a job has read exactly the pixels and the metrics that some others have measured."""

        def has_read() -> bool:
            wanted = [[*one, *map(self.read_metrics(*one).get, ("own", "n_stars"))] for one in others]
            return json.loads(self.read_metrics(*reader).get("read", "null")) == wanted

        wait_until(has_read, f"{reader} with {others}", timeout_s=120, interval_s=0.2)


def test_a_job_waits_for_its_pair_without_holding_up_anything_else(fleet):
    night = StagedNight(fleet, "{exposures: group, wait_s: 3600}")
    night.deliver(2)
    night.deliver(3)
    night.wait_until_read((3, CENTRE))
    assert fleet.wait_for_summary(night.ids[1]).verdict
    assert "read" not in night.read_metrics(2, CENTRE)

    night.deliver(1)
    for detector in (CORNER, CENTRE):
        night.wait_until_read((1, detector), (2, detector))
        night.wait_until_read((2, detector), (1, detector))


def test_a_head_without_the_afterburner_calls_off_its_queued_jobs(fleet):
    night = StagedNight(fleet, "{exposures: group, wait_s: 10}")
    night.deliver(2)
    fleet.wait_for_summary(night.ids[1])
    for name in ("worker-a", "worker-b"):
        fleet.kill(name)
    with open_results(str(fleet.folder / "data/results.sqlite")) as results:
        marks = DueJobStore(results.engine)
        wait_until(lambda: marks.list_dormant(CAMERA, run="prompt", exposure=night.ids[1]), "the enqueued afterburner")

    fleet.kill("head")
    fleet.write("pipelines/site.yaml", "pipelines: []")
    fleet.start("head")
    wait_until(
        lambda: not any(queue.backlog for queue in fleet.job_queue.status().queues), "an empty queue", timeout_s=60
    )
    fleet.start("worker-a")
    night.deliver(3)
    fleet.wait_for_summary(night.ids[2])
    assert fleet.job_queue.dead_letters() == []


def test_a_job_runs_without_a_late_ccd_and_again_with_it(fleet):
    night = StagedNight(fleet, "{exposures: same, detectors: [R22], wait_s: 1}")
    night.deliver(3, "S11")
    night.wait_until_read((3, CENTRE))
    night.deliver(3, "S00")
    night.wait_until_read((3, CENTRE), (3, CORNER))
    night.wait_until_read((3, CORNER), (3, CENTRE))
