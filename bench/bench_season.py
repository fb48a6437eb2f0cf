"""Measure the memory of the summit's Valkey over several nights, with the limit of the chart.

    python bench/bench_season.py [--nights 9] [--visits 1000] [--fault no-workers] [--faulty-nights 1]

Each day has calibrations and a night of LSSTCam with its corner sensors, guiders and the single-frame pipeline, and of
LATISS. The active optics asks for every visit's wavefronts. Valkey and the job queue are real. The roles are stand-ins,
which send the recorded messages of real ones (`tests/season`), and idle time is skipped.
A row gives the peak of the night, and the memory at its end by its use. The benchmark fails if Valkey refuses anything.
"""

import argparse
import sys
import tempfile
import time
from contextlib import closing
from pathlib import Path

import redis

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from rapid.board.dispatch.valkey import EmbeddedValkey
from tests.season.nights import USES, VISITS_PER_NIGHT, Fault, Summit, read_summit_limit

MIB = 2**20


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--nights", type=int, default=9)
    parser.add_argument("--visits", type=int, default=VISITS_PER_NIGHT, help="number of visits in a night")
    parser.add_argument("--fault", type=Fault, choices=list(Fault), default=Fault.NONE)
    parser.add_argument("--faulty-nights", type=int, default=1, help="number of last nights that have the fault")
    options = parser.parse_args()

    with tempfile.TemporaryDirectory() as folder, EmbeddedValkey(Path(folder)) as server:
        with redis.Redis.from_url(server.url) as client:
            client.config_set("appendonly", "no")  # as at the summit
            client.config_set("maxmemory", read_summit_limit())
        print(f"The limit is {read_summit_limit() / MIB:.0f} MiB.")
        print(f"{'night':>5} {'fault':>17}", *(f"{name:>9}" for name in ("peak", *USES)), "[MiB]  time [s]")

        with closing(Summit(server.url, visits_per_night=options.visits)) as summit:
            for night in range(1, options.nights + 1):
                fault = options.fault if night > options.nights - options.faulty_nights else Fault.NONE
                start_s = time.monotonic()
                peak = max(summit.measure_used_bytes() for _ in summit.play_night(fault))
                sizes = summit.measure_bytes_by_use()
                cells = (f"{n_bytes / MIB:9.0f}" for n_bytes in (peak, *(sizes[use] for use in USES)))
                print(f"{night:5} {fault:>17}", *cells, f"{time.monotonic() - start_s:15.0f}", flush=True)


if __name__ == "__main__":
    main()
