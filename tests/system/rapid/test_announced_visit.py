"""A real worker preloads the calibs of an announced visit, and still processes the raws that arrive."""

from datetime import datetime

import numpy as np
import psutil

from rapid.coordination.next_visit import store
from rapid.coordination.next_visit.models import NextVisit
from rapid.stores.calibs.store import CalibStore
from tests.support.night import make_plan, take_all
from tests.support.waiting import wait_until

SCIENCE = [{"kind": "science", "n": 1, "physical_filter": "r_57"}]


def test_calibs_are_mapped_for_an_announced_visit_before_its_first_raw(roles):
    calibs = CalibStore(roles.folder / "data/calibs", roles.results)
    records = [
        calibs.certify(
            kind="bias",
            camera="SmallCam9",
            detector=detector,
            image=np.zeros((8, 8), np.float32),
            # These calibs are small and valid for a past day, so tonight's exposures do not use them.
            valid_from=datetime.fromisoformat("2020-01-01T00:00:00"),
            valid_to=datetime.fromisoformat("2020-01-03T00:00:00"),
            inputs=[1],
        )
        for detector in (90, 91)
    ]
    paths = {str((calibs.root / record.path).resolve()) for record in records}
    worker = psutil.Process(roles.start("worker", "worker-0").pid)

    def find_mapped() -> set[str]:
        processes = (worker, *worker.children(recursive=True))
        return paths & {mapping.path for process in processes for mapping in process.memory_maps()}

    visits = [
        NextVisit(groupId="g", instrument="SmallCam9", filters="r_57", startTime=1577923200.0, detector=detector)
        for detector in (90, 91)  # one message per detector, as a fan-out service sends them
    ]
    roles.wait_for(lambda event: event.kind.value == "worker_joined")
    assert not find_mapped()
    for visit in visits:
        roles.job_queue.execute(store.announce, visit, validity_s=600, now_ms=1)
    wait_until(lambda: find_mapped() == paths, (roles.folder / "worker-0.log").read_text, interval_s=0.2)
    assert roles.job_queue.execute(store.cancel, "g")
    roles.start("head", "head")
    roles.start("gather", "gather")
    (exposure_id,) = take_all(make_plan(SCIENCE), roles.raws)
    assert roles.wait_for_summary(exposure_id).data["is_complete"]
    assert roles.stop("worker-0") == 0
