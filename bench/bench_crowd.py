"""Measure an observer's response times while 1000 pages are open, 500 scripts wait for results, and Redis restarts.

python bench/bench_crowd.py [--pages 1000] [--scripts 500] [--exposures 1000]
"""

import argparse
import sys
import tempfile
from pathlib import Path
from statistics import median

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from tests.support.crowd import play_crowd


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    for name, default in (("pages", 1000), ("scripts", 500), ("exposures", 1000)):
        parser.add_argument(f"--{name}", type=int, default=default)
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        crowd = play_crowd(
            Path(folder), n_pages=arguments.pages, n_scripts=arguments.scripts, n_exposures=arguments.exposures
        )
    for (phase, call), seconds in crowd.seconds.items():
        times = f"median {1000 * median(seconds):6.0f} ms, at most {1000 * max(seconds):6.0f} ms"
        print(f"{phase:18}{call:20} {times}, display's CPU {1000 * median(crowd.cpu_seconds[phase, call]):4.0f} ms")
    for client, statuses in crowd.statuses.items():
        print(f"{client}: {dict(statuses)}")
    print(f"responses to the scripts: {dict(crowd.answers)}")
    print(f"display: {crowd.reload_cpu_s:.1f} core-s until all pages had reloaded, at most {crowd.peak_mb:.0f} MB")
    if errors := [status for status in crowd.statuses["observer"] if status >= 300]:
        sys.exit(f"The times mean little, because some of the observer's calls have failed, with statuses {errors}.")
    if crowd.answers["cancelled"] != arguments.scripts:
        sys.exit("The times mean little, because not every script has learnt that its request was cancelled.")


if __name__ == "__main__":
    main()
