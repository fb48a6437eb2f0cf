"""Measure how long the totals of all targets take to open, for a season of 100 nights with 300 exposures each.

    python bench/bench_targets.py

The nights are settled first, as a gather does. The page is measured at the first request of a new
display. Times are CPU times, and those of commands include their start. Linux only.
"""

import argparse
import contextlib
import os
import subprocess
import sys
import tempfile
from functools import partial
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from bench.role_costs import RAPID, measure_cpu_ms, start_role
from rapid.definitions.camera.store import load_camera
from rapid.gather.settling.settler import Settler
from rapid.job_queue.valkey import EmbeddedValkey
from rapid.stores.products.store import open_products
from rapid.stores.results.changes_schema import count_change
from rapid.stores.results.features import exposure_features
from rapid.stores.results.store import ResultsStore, open_results
from tests.support.season import fill_season


def settle_nights(store: ResultsStore, folder: Path) -> None:
    """Store the totals of all nights. Each is first counted as changed, which copying its rows has not done."""
    days = store.list_days("LSSTCam")
    for day_obs in days:
        (summary,) = store.summaries("LSSTCam", day_obs=day_obs, limit=1)
        with store.engine.begin() as connection:
            count_change(connection, summary)
    for _ in Settler(store, open_products(str(folder / "products")), load_camera("LSSTCam")).settle(days):
        pass


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--nights", type=int, default=100)
    parser.add_argument("--exposures", type=int, default=300)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, EmbeddedValkey(Path(folder, "valkey")) as valkey:
        with contextlib.closing(open_results(f"{folder}/results.sqlite")) as store:
            fill_season(store, n_nights=options.nights, n_exposures=options.exposures)
            with store.engine.begin() as connection:  # Judging would take minutes, and is not what is measured.
                connection.execute(exposure_features.delete())
            settle_nights(store, Path(folder))
        environment = os.environ | {"RAPID_DATA": folder, "RAPID_CAMERA": "LSSTCam", "RAPID_REDIS_URL": valkey.url}
        run = partial(subprocess.run, env=environment, check=True, stdout=subprocess.DEVNULL)
        run([*RAPID, "night", "report", "all"])
        for command in ("night state", "night report all"):
            print(f"rapid {command}: {measure_cpu_ms(partial(run, [*RAPID, *command.split()]), []):.0f} ms")
        with start_role("display", environment) as (display, client):
            seasons = []
            cpu_ms = measure_cpu_ms(lambda: seasons.append(client.get("/api/targets").json()), [display])
        n_exposures = sum(row["n_exposures"] for row in seasons[0]["targets"])
        if n_exposures != (n_stored := options.nights * options.exposures):
            sys.exit(f"The times mean little, because the totals count {n_exposures} of {n_stored} exposures.")
        print(f"Targets and nights, with {n_exposures} exposures: {cpu_ms:.0f} ms")


if __name__ == "__main__":
    main()
