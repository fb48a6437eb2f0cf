"""Measure the CPU time for judging a night of LSSTCam with hindsight, as the gather does between exposures.

    python bench/bench_hindsight.py [--visits 1000] [--beside COMMIT]

A few visits of one field are summarised from the results of simulated CCDs, and the others are copies of them.
Versions that print the same checksum have stored the same verdicts and grades.
"""

import argparse
import hashlib
import shutil
import subprocess
import sys
import tempfile
import time
from collections import Counter
from contextlib import closing
from datetime import timedelta
from itertools import cycle
from pathlib import Path

import numpy as np
from earlier_commit import list_versions
from sky_raws import CAMERA_NAME, DAY_OBS, SharedPixelRaws, add_noise, make_science_block, plan_exposures

from rapid.base.runtime.process_start import SINGLE_THREAD_ENV, end_startup
from rapid.definitions.camera.store import load_camera
from rapid.gather.settling.night_pass import store_hindsight
from rapid.gather.summary_maker import SummaryMaker
from rapid.job_queue.models import PROMPT, BatchKey, GatherJob
from rapid.judging.hindsight import read_stored_hindsight
from rapid.stores.products.store import open_products
from rapid.stores.results.due import DueStore, NightKey
from rapid.stores.results.features import FeatureStore
from rapid.stores.results.models import DetectorResult, ExposureSummary, GatherReason
from rapid.stores.results.settling_lease import SettlingLease
from rapid.stores.results.store import ResultsStore, open_results
from rapid.worker.run import PipelineRunner, RawInput

CADENCE = timedelta(seconds=25)
"""Time between visits, at which a thousand fit into the simulated night."""


def make_gather_job(found: list[DetectorResult], info: dict[str, object]) -> GatherJob:
    """Return the gather job of a complete visit."""
    metrics = {result.detector: result.metrics for result in found}
    return GatherJob(
        batch=BatchKey(run=PROMPT, exposure_id=found[0].exposure, pipeline=found[0].pipeline),
        camera=CAMERA_NAME,
        image_type=found[0].image_type,
        reason=GatherReason.COMPLETE,
        version=1,
        token=1,
        lease_ms=1,
        expected=set(metrics),
        finished=set(metrics),
        detectors={number: {"state": "finished"} for number in metrics},
        results=metrics,
        info=info,
        posted_ms=0,
        due_ms=0,
    )


def store_visits(results: ResultsStore, products: Path, n_visits: int) -> list[ExposureSummary]:
    """Store the results and summaries of visits that differ only in their noise."""
    (exposure,) = plan_exposures([make_science_block(1)])
    raws = SharedPixelRaws(exposure.detectors, 1)
    donors = {donor.id for donor in raws.pixel_donors.values()}
    runs = {number: PipelineRunner().run(RawInput("raw.fits", raws.make_raw(exposure, number))) for number in donors}
    info = runs[min(donors)].info.model_dump(mode="json")
    maker = SummaryMaker(results, open_products(str(products)), steps=(), requirements=None, draws_mosaics=False)
    rng = np.random.default_rng(1)

    summaries = []
    for index in range(n_visits):
        found = []
        for number, donor in sorted(raws.pixel_donors.items()):
            recorded = runs[donor.id].result
            identity = {"exposure": exposure.exposure_id + index, "detector": number}
            found.append(recorded.model_copy(update=identity | add_noise(recorded, rng)))
            results.put_result(found[-1])
        header = {"seq_num": index + 1, "begin": (exposure.begin + index * CADENCE).isoformat()}
        summaries.append(maker.make_summary(make_gather_job(found, info | header)))
    return summaries


def store_copies(results: ResultsStore, originals: list[ExposureSummary], n_visits: int) -> None:
    """Fill the night up to a number of visits with copies of summaries and their features."""
    store = FeatureStore(results.engine)
    for seq_num, original in zip(range(len(originals) + 1, n_visits + 1), cycle(originals)):
        offset = seq_num - original.seq_num
        exposure_id = original.exposure + offset
        info = original.info | {"begin": (original.metadata.begin + offset * CADENCE).isoformat()}
        summary = original.model_copy(update={"exposure": exposure_id, "seq_num": seq_num, "info": info})
        results.put_summary(summary)

        features = store.get(original)
        setup = features.setup.model_copy(update={"begin": features.setup.begin + offset * CADENCE})
        features = features.model_copy(update={"exposure_id": exposure_id, "setup": setup})
        store.put(summary, features, with_baselines=False)


def measure(database: str, n_visits: int) -> str:
    """Judge the night in a database with hindsight; return the CPU time and the checksum of the outcome."""
    night = NightKey(CAMERA_NAME, PROMPT, DAY_OBS)
    camera = load_camera(CAMERA_NAME)
    with closing(open_results(database)) as results:
        lease = SettlingLease(results.engine, CAMERA_NAME)
        lease.acquire()
        end_startup()

        start_s = time.process_time()
        for _ in store_hindsight(night, results, lease, camera=camera, requirements=None):
            pass
        cpu_s = time.process_time() - start_s

        revisions = read_stored_hindsight(results, night).revisions.values()
        grades = Counter(verdict.judgement.word for _, verdict in revisions)
        if grades.total() != n_visits:
            sys.exit(f"The time means little, because only {grades.total()} of {n_visits} visits were judged.")
        stored = b"".join(DueStore(results.engine).read_document(night, name) for name in ("verdicts", "grades"))
    return f"{cpu_s:.1f} core-s, grades {dict(grades)}, checksum {hashlib.sha256(stored).hexdigest()[:8]}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--visits", type=int, default=1000, help="number of visits in the night")
    parser.add_argument("--distinct", type=int, default=6, help="number of visits that are not copies")
    parser.add_argument("--beside", metavar="COMMIT", help="measure this commit too")
    parser.add_argument("--measure", metavar="DATABASE", help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if arguments.measure:
        print(measure(arguments.measure, arguments.visits))
        return

    with tempfile.TemporaryDirectory(prefix="rapid-hindsight-") as name:
        folder = Path(name)
        with closing(open_results(str(folder / "night.sqlite"))) as results:
            originals = store_visits(results, folder / "products", arguments.distinct)
            store_copies(results, originals, arguments.visits)
        for version, environment in list_versions(arguments.beside, folder).items():
            database = shutil.copy(folder / "night.sqlite", folder / f"{version}.sqlite")
            print(f"{version}, {arguments.visits} visits: ", end="", flush=True)
            command = [sys.executable, __file__, "--measure", database, "--visits", str(arguments.visits)]
            subprocess.run(command, env=environment | SINGLE_THREAD_ENV, check=True)


if __name__ == "__main__":
    main()
