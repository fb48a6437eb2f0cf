"""Record complete results of LSSTCam: the real roles get an afternoon's calibration and a visit with a catalogue.

    python bench/season_recording.py FOLDER [--science-only]

The camera has a science CCD of each vendor, the corner sensors and one guider, all of their real size. It runs as a
process of its own, because this camera takes the name of the whole one.
"""

import argparse
import os
import subprocess
import sys
from contextlib import chdir, closing
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from sky_raws import FILTER, make_calibration_blocks
from stand_ins import RecordedJob
from whole_system import wait_until_idle

from rapid.stores.results.store import ResultsStore, open_results
from rapid.system.settings import make_settings
from rapid.system.supervisor import Supervisor
from tests.season.messages import PLANS, SCIENCE_CCDS, SKY, TIMEOUT_S, simulate
from tests.support.waiting import wait_until

CAMERA = "LSSTCam"
N_FRAMES = 3
"""Number of calibration exposures of each kind, the fewest from which a master is built."""
DONE = "done"


def wait_for_summary(results: ResultsStore, pipeline: str) -> None:
    """Wait until a pipeline has a complete summary."""

    def list_complete() -> set[str]:
        return {summary.pipeline for summary in results.summaries(CAMERA) if summary.is_complete}

    wait_until(lambda: pipeline in list_complete(), timeout_s=TIMEOUT_S, interval_s=1)


def record(folder: Path, *, is_science_only: bool) -> None:
    """Simulate the raws in a folder, and let the roles process them."""
    blocks = [*make_calibration_blocks(N_FRAMES, N_FRAMES, N_FRAMES), SKY | {"physical_filter": FILTER}]
    plan = PLANS[CAMERA] | {"blocks": blocks}
    if is_science_only:
        plan |= {"detectors": SCIENCE_CCDS[:1], "with_guiders": False}
    os.environ.update(simulate(plan, folder))
    visit = max(path.parent for path in (folder / "night/raws").rglob("*.fits"))
    held_visit = visit.rename(folder / visit.name)

    settings = make_settings(camera=CAMERA, raws=str(folder / "night/raws"), data=folder / "data", port=0)
    supervisor = Supervisor(settings, n_workers=2, with_display=False)
    with chdir(folder):
        supervisor.start()
    try:
        with closing(open_results(settings.results)) as results:
            wait_for_summary(results, "build_defects")
            wait_until_idle(supervisor)
            held_visit.rename(visit)
            wait_for_summary(results, "quicklook")
        wait_until_idle(supervisor)
    finally:
        supervisor.stop()
    (folder / DONE).touch()


def read_jobs(folder: Path, *, is_science_only: bool) -> list[RecordedJob]:
    """Return the jobs that are recorded in a folder. They are recorded first if it has none."""
    if not (folder / DONE).exists():
        folder.mkdir(parents=True)
        subprocess.run([sys.executable, __file__, folder, *["--science-only"] * is_science_only], check=True)

    with closing(open_results(str(folder / "data/results.sqlite"))) as results:
        return [
            RecordedJob(result, {kind: folder / "data/products" / key for kind, key in result.products.items()})
            for summary in results.summaries(CAMERA, limit=None)
            for result in results.results_of(summary)
        ]


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--science-only", action="store_true", help="record only one science CCD")
    options = parser.parse_args()
    record(options.folder.resolve(), is_science_only=options.science_only)
