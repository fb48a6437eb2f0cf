"""Write an exposure whose PipelineTasks ran in shadow mode. The tasks add numbers, and need only the middleware."""

import contextlib
import json
from pathlib import Path

from rapid.stores.results.store import open_results
from tests.compatibility.write_nights import deliver_files, open_two_ccds, remove_unstored
from tests.support.installation import CAMERA
from tests.support.lsst_pipeline.butler_partners import make_corner_frame, make_site
from tests.support.lsst_pipeline.shadow_outputs import put_theirs
from tests.support.paths import ROOT
from tests.support.waiting import wait_until

EXPOSURE = 2026112000001
PIPELINE = "theirs"


def prepare_observatory(folder: Path, counts_by_detector: dict[int, int]) -> None:
    """Make the observatory's repository, and define a pipeline whose visit step doubles the sum of the raws' counts."""
    with make_site(folder / "butler") as site:
        for detector, counts in counts_by_detector.items():
            site.ingest(make_corner_frame(1, detector), counts)
        put_theirs(site, "gain", {"factor": 2})

        config = {
            "repository": str(site.folder),
            "instrument": "LSSTCam",
            "collections": ["raws"],
            "output_chain": "quickLook",
            "pipeline": site.pipeline("single"),
            "visit_pipeline": site.pipeline("scaled"),
        }
    steps = [{"payload": "butler_pipeline", "config": config}]
    pipeline = {"name": PIPELINE, "version": "1", "description": "The observatory's tasks.", "steps": steps}
    definitions = {"pipelines": [pipeline], "rules": [{"pipeline": PIPELINE, "beside": True}]}
    (folder / "pipelines/site.yaml").write_text(json.dumps(definitions))


def hide_checkout(folder: Path) -> None:
    """Replace the checkout's path in the tasks' logs. The new one is as long, because the files' sizes are stored."""
    checkout = bytes(ROOT)
    neutral = b"/opt/".ljust(len(checkout), b"x")
    for log in folder.rglob("*_log_*.shadow"):
        log.write_bytes(log.read_bytes().replace(checkout, neutral))


def write_shadow_outputs(folder: Path) -> None:
    """Write the data folder, without the observatory's repository."""
    system = open_two_ccds(folder, 1)
    system.environment |= {"RAPID_SHADOW": "true", "PYTHONPATH": str(ROOT)}  # The tasks are defined among the tests.
    prepare_observatory(folder, {94: 1, 95: 10})

    with system.running(), contextlib.closing(open_results(str(folder / "data/results.sqlite"))) as results:

        def has_visit_outputs() -> bool:
            summary = results.latest_summary(CAMERA, EXPOSURE, pipeline=PIPELINE)
            return summary is not None and summary.is_complete and "scaled_counts" in summary.metrics

        deliver_files(folder, 1)
        wait_until(has_visit_outputs, "the visit step has run")

    hide_checkout(folder)
    remove_unstored(folder, ["raws", "later", "butler"])
