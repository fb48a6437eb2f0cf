"""Measure the delay from LSSTCam's last raw to its final verdict on the display, with one worker for each CCD.

    python bench/bench_summit_delay.py [--ccd-s SECONDS] [--ccds 189] [--exposures 5] [--arrival-s 2 0] [--beside COMMIT]

Head, Valkey, gather and display are real, as are the watched folder, SQLite and the folder of products. The workers are
those of `stand_ins.py`, with results that are recorded from one simulated CCD of each vendor. There is no catalogue, so the
gather matches the stars with those of an earlier exposure. The raws
arrive evenly within ``--arrival-s``: 2 s, as `rapid cluster plan` assumes, and all at once, the worst case.
The verdict counts as displayed when it arrives in the stream of events that a browser reads.

The timeline gives the median time of each stage after the last raw, and the CPU time that each role has used between
the first raw and that stage. One more exposure comes first, which also pays for loading libraries and is shown apart. The
stand-ins use the cores of the other roles, which real workers do not. With ``--beside``, the roles of an earlier commit
get the same exposures. With ``--bucket-ms``, the raws are in a bucket with that latency, which announces them to the head.
"""

import argparse
import asyncio
import os
import secrets
import socket
import sys
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, chdir, closing
from pathlib import Path
from unittest import mock

import numpy as np

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from earlier_commit import list_versions
from sky_raws import CAMERA_NAME, SharedPixelRaws, make_science_block, plan_exposures
from slow_bucket import BUCKET, serve_bucket
from stand_ins import ROLES, STAGES, TIMEOUT_S, RecordedJob, Recording, Summit, Timeline

from rapid.base.runtime.open_files import raise_file_limit
from rapid.stores.products.tables import write_table_json
from rapid.stores.results.store import open_results
from rapid.system.settings import make_settings
from rapid.system.supervisor import Supervisor
from rapid.worker.product_writer import write_binned_fits
from rapid.worker.run import PipelineRunner, RawInput
from replay.simulated.job_costs import BUILT_IN_COSTS
from replay.simulated.plan import PlannedExposure


def record_jobs(exposure: PlannedExposure, folder: Path) -> Iterator[RecordedJob]:
    """Run the quick look on one CCD of each vendor."""
    raws, runner = SharedPixelRaws(exposure.detectors, 1), PipelineRunner()
    for number in {donor.id for donor in raws.pixel_donors.values()}:
        run = runner.run(RawInput("raw.fits", raws.make_raw(exposure, number)))
        contents = {f"{name}.json": write_table_json(table) for name, table in run.frame.tables.items()}
        contents["binned.fits"] = write_binned_fits(run)
        for name, content in contents.items():
            (folder / f"{number}.{name}").write_bytes(content)
        yield RecordedJob(run.result, {name.partition(".")[0]: folder / f"{number}.{name}" for name in contents})


def measure(
    folder: Path,
    recording: Recording,
    exposures: list[tuple[PlannedExposure, float]],
    *,
    ccd_s: float,
    bucket_ms: float | None,
    has_odd_workers: bool = False,
) -> list[Timeline]:
    """Start an installation without workers in a folder, and send the exposures through it."""
    (folder / BUCKET).mkdir(parents=True)
    # No timeout makes a provisional summary, so that a slow machine does the same work.
    timeouts = {"gather_timeout_s": TIMEOUT_S, "regather_timeout_s": TIMEOUT_S, "deadline_s": TIMEOUT_S}
    with ExitStack() as stack:
        source: dict[str, object] = {"raws": str(folder / BUCKET)}
        if bucket_ms is not None:
            with socket.create_server(("127.0.0.1", 0)) as unused:
                source["metrics_port"] = unused.getsockname()[1]
            source["raws"] = stack.enter_context(serve_bucket(folder, bucket_ms / 1000))
            stack.enter_context(mock.patch.dict(os.environ, AWS_ACCESS_KEY_ID="bench", AWS_SECRET_ACCESS_KEY="bench"))  # noqa: S106 - nothing checks it
        stack.enter_context(mock.patch.dict(os.environ, RAPID_INGEST_SECRET=secrets.token_hex()))
        settings = make_settings(camera=CAMERA_NAME, data=folder / "data", port=0, **source, **timeouts)
        supervisor = Supervisor(settings, n_workers=0, pool_workers={})
        stack.callback(supervisor.stop)
        with chdir(folder):  # so that the roles find the source through PYTHONPATH
            supervisor.start()
        results = stack.enter_context(closing(open_results(settings.results)))
        summit = Summit(supervisor, recording, results, ccd_s, has_odd_workers=has_odd_workers)
        return asyncio.run(summit.run(exposures, len(exposures[0][0].detectors)))


def print_timelines(title: str, timelines: list[Timeline], ccd_s: float) -> None:
    """Print the median of some timelines, and the delay in units of one CCD's time."""
    print(f"\n{title}\n{'':18}", *(f"{name:>9}" for name in ("time [s]", *ROLES, "stand-ins")), "[CPU s]")
    for stage in STAGES:
        medians = np.median([timeline[stage] for timeline in timelines], axis=0)
        print(f"{stage:18}", *(f"{value:9.2f}" for value in medians))
    gathers = [np.subtract(timeline["verdict published"], timeline["last result"]) for timeline in timelines]
    delay_s, *cpu_s = np.median(gathers, axis=0)
    print(
        f"from the last result to the verdict: {delay_s:.2f} s, {cpu_s[ROLES.index('gather')]:.2f} core-s of the gather"
    )

    ratios = [timeline["verdict displayed"][0] / ccd_s for timeline in timelines]
    print(f"{np.median(ratios):.1f} times one CCD ({min(ratios):.1f} to {max(ratios):.1f})", flush=True)


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--ccd-s", type=float, default=BUILT_IN_COSTS["quicklook"].core_s, help="time of one CCD")
    parser.add_argument("--ccds", type=int, default=189, help="number of CCDs, and of workers")
    parser.add_argument("--exposures", type=int, default=5, help="number of exposures for each arrival time")
    parser.add_argument("--arrival-s", type=float, nargs="+", default=[2.0, 0.0], help="time from first to last raw")
    parser.add_argument("--stars", type=int, default=2000, help="number of stars on a CCD")
    parser.add_argument("--beside", metavar="COMMIT", help="measure the roles of this commit too")
    parser.add_argument("--bucket-ms", type=float, help="latency of a bucket that replaces the folder of raws")
    parser.add_argument("--odd", action="store_true", help="add one worker that fails, and one that is 20 times slower")
    arguments = parser.parse_args()
    raise_file_limit()
    arrivals_s = [arguments.arrival_s[0], *arguments.arrival_s * arguments.exposures]
    blocks = [make_science_block(len(arrivals_s))]
    exposures = plan_exposures(blocks, stars_per_detector=arguments.stars, n_detectors=arguments.ccds)
    schedule = list(zip(exposures, arrivals_s, strict=True))
    with tempfile.TemporaryDirectory(prefix="rapid-summit-") as name:
        folder = Path(name)
        recording = Recording(record_jobs(exposures[0], folder))
        for version, environment in list_versions(arguments.beside, folder).items():
            with mock.patch.dict(os.environ, environment):
                first, *timelines = measure(
                    folder / f"system-{version}",
                    recording,
                    schedule,
                    ccd_s=arguments.ccd_s,
                    bucket_ms=arguments.bucket_ms,
                    has_odd_workers=arguments.odd,
                )
            print(f"\n{version}: the first verdict was displayed after {first['verdict displayed'][0]:.2f} s")
            print("the later ones after", *(f"{timeline['verdict displayed'][0]:.2f}" for timeline in timelines), "s")
            for index, arrival_s in enumerate(arguments.arrival_s):
                title = f"{version}: raws arrive within {arrival_s:g} s"
                print_timelines(title, timelines[index :: len(arguments.arrival_s)], arguments.ccd_s)


if __name__ == "__main__":
    main()
