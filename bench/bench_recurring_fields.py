"""Measure the gather's CPU time for one exposure after a short and a long season, with recurring fields and no catalogue.

    python bench/bench_recurring_fields.py --nights 30 300

A telescope with one CCD visits the same fields in every night. The time covers the verdict, and all the settling that
follows it in a gather that never rests. Statistics and pictures, which do not depend on the season, are left out.
"""

import argparse
import asyncio
import contextlib
import random
import statistics
import sys
import tempfile
import time
from datetime import datetime, timedelta
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from payloads.verdict.grades import Judgement
from rapid.definitions.camera.store import load_camera
from rapid.gather.settling import background
from rapid.gather.settling.settler import Settler
from rapid.gather.verdict import add_verdict
from rapid.stores.products.store import open_products
from rapid.stores.results.store import ResultsStore, open_results
from tests.support.verdict.reference import make_summary_and_result

FIRST_DUSK = datetime.fromisoformat("2026-01-01T23:00")


def expose(results: ResultsStore, night: int, seq_num: int, field: int) -> float:
    """Store a clear exposure, and return the CPU time of the gather's part [s]."""
    rng, dusk = random.Random(1000 * night + seq_num), FIRST_DUSK + timedelta(days=night)
    header = {"ra_deg": 60.0 + field, "begin": (dusk + timedelta(hours=3, minutes=seq_num)).isoformat()}
    summary, result = make_summary_and_result(seq_num, field=field, loss_mag=rng.gauss(0, 0.01), **header)
    summary.metrics["psf_fwhm_arcsec_median"] = result.metrics["psf_fwhm_arcsec"] = rng.gauss(1.0, 0.03)
    for record in (summary, result):
        record.day_obs = int(f"{dusk:%Y%m%d}")
        record.exposure = record.day_obs * 100_000 + seq_num
    results.put_result(result)

    start_s = time.process_time()
    add_verdict(summary, results, [result])
    results.put_summary(summary)
    return time.process_time() - start_s


def settle(gather: background.BackgroundSettler) -> float:
    """Let a gather work until it is idle, and return its CPU time [s]."""
    start_s = time.process_time()
    while gather._work(may_pause=False):
        pass
    return time.process_time() - start_s


def measure(folder: Path, *, n_nights: int, n_fields: int, n_exposures: int) -> float:
    """Return the mean CPU time of the exposures in the night after a season [ms]."""
    with contextlib.closing(open_results(str(folder / "results.sqlite"))) as results:
        for night in range(n_nights):
            for field in range(n_fields):
                expose(results, night, field + 1, field)
        settler = Settler(results, open_products(str(folder / "products")), load_camera("LATISS"))
        gather = background.BackgroundSettler(settler, (), asyncio.Queue().put)
        settle(gather)

        costs_s = [expose(results, n_nights, n + 1, n % n_fields) + settle(gather) for n in range(n_exposures)]
        if due := results.due_nights("LATISS"):
            raise SystemExit(f"These nights were not settled: {due}")
        for summary in results.summaries("LATISS", limit=n_exposures):
            if summary.verdict.judgement is not Judgement.GOOD:
                sys.exit(f"The time means little, because a clear exposure is not Good: {summary.verdict.text}")
    return 1000 * statistics.mean(costs_s)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--nights", type=int, nargs="+", default=[30, 300], help="Lengths of the seasons.")
    parser.add_argument("--fields", type=int, default=5, help="Fields of each night.")
    parser.add_argument("--exposures", type=int, default=20, help="Exposures that are measured.")
    options = parser.parse_args()
    background.REST_RATIO = 0.0

    costs_ms = []
    for n_nights in options.nights:
        with tempfile.TemporaryDirectory() as name:
            cost_ms = measure(Path(name), n_nights=n_nights, n_fields=options.fields, n_exposures=options.exposures)
        costs_ms.append(cost_ms)
        print(
            f"after {n_nights} nights: {cost_ms:.0f} ms for an exposure, {cost_ms / costs_ms[0]:.2f} times", flush=True
        )


if __name__ == "__main__":
    main()
