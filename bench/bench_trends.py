"""Measure queries of the trends on both databases, with a year of 40 daily metrics of LSSTCam's 3216 amplifiers.

    .venv/bin/python bench/bench_trends.py                  # SQLite and PostgreSQL, a year of 40 metrics
    .venv/bin/python bench/bench_trends.py --metrics 8      # a smaller one
    .venv/bin/python bench/bench_trends.py --per-day 20     # twenty exposures a day of the queried metric

It prints the time of the first query on a new connection, and the median of five more. The data have just been written,
so they may be in the page cache.
"""

import argparse
import os
import statistics
import sys
import tempfile
import time
from contextlib import contextmanager
from datetime import UTC, date, datetime, timedelta
from pathlib import Path

import numpy as np

sys.path.insert(0, str(Path(__file__).parent.parent))

from payloads.trend.channels import Channels
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.ids import day_obs_to_date
from rapid.stores.results.store import open_results
from rapid.stores.trends.search import TrendSearch
from rapid.stores.trends.store import TrendStore
from replay.simulated.trends import METRICS, load_arrays, simulate
from tests.support.postgres import serve_postgres

FIRST_DAY = date(2025, 11, 21)


def all_channels(camera):
    channels = Channels()
    for detector in camera.detectors:
        for amp in sorted(amp.name for amp in detector.amps):
            channels.add(detector.id, detector.name, amp)
    return channels


def timed(label, query, limit_s=None):
    begin = time.perf_counter()
    result = query()
    first = time.perf_counter() - begin
    repeats_s = []
    for _ in range(5):
        begin = time.perf_counter()
        query()
        repeats_s.append(time.perf_counter() - begin)
    goal = f"   goal < {limit_s:g} s" if limit_s else ""
    print(f"  {label:58} first {first:7.3f} s   median {statistics.median(repeats_s):7.3f} s{goal}", flush=True)
    return result


def require_count(what: str, n_found: int, n_expected: int) -> None:
    """Exit unless a query has returned as much as was written."""
    if n_found != n_expected:
        sys.exit(f"The time means little, because there are {n_found} {what} instead of {n_expected}.")


@contextmanager
def temporary_sqlite():
    with tempfile.TemporaryDirectory(prefix="rapid-trends-") as folder:
        yield f"sqlite:///{folder}/results.sqlite", lambda: Path(folder, "results.sqlite").stat().st_size


@contextmanager
def temporary_postgresql():
    with serve_postgres() as url:
        import psycopg

        def size():
            with psycopg.connect(url) as connection:
                return connection.execute("SELECT pg_database_size(current_database())").fetchone()[0]

        yield url, size


def run(name, open_database, args):
    camera = load_camera("LSSTCam")
    channels = all_channels(camera)
    rng = np.random.default_rng(6)
    with open_database() as (url, size):
        results = open_results(url)
        store = TrendStore(results.engine)
        metrics = METRICS[: args.metrics]
        begin = time.perf_counter()
        n = 0
        for seq_num in range(1, args.per_day + 1):
            # Only a few metrics are simulated. The others repeat them, which makes no difference to the database.
            simulated: dict[int, np.ndarray] = {}

            def numbers(metric, simulated=simulated):
                index = METRICS.index(metric) % 8
                if index not in simulated:
                    simulated[index] = simulate(METRICS[index], args.days, len(channels), rng).astype(np.float32)
                return simulated[index]

            chosen = metrics if seq_num == 1 else metrics[:1]
            n += load_arrays(results.engine, camera.name, channels, chosen, numbers, FIRST_DAY, seq_num=seq_num)
        elapsed_s = time.perf_counter() - begin
        print(
            f"{name}: {n / 1e6:.1f} million values in {elapsed_s:.1f} s ({n / elapsed_s / 1e6:.2f} million/s), {size() / 1e6:.0f} MB"
        )
        results.close()
        results = open_results(url)
        store = TrendStore(results.engine)
        metric, image_type = metrics[0].name, metrics[0].image_type
        selection = {"metric": metric, "image_type": image_type}
        histories = timed(
            f"{metric} of one detector, {args.days} days, 16 amps",
            lambda: store.history(camera.name, metric, detector=94, image_type=image_type),
            1,
        )
        require_count("exposures in the history", len(histories[0].exposures), args.days * args.per_day)
        timed(
            "  the same as the display's JSON",
            lambda: [
                history.model_dump_json()
                for history in store.history(camera.name, metric, detector=94, image_type=image_type)
            ],
            1,
        )
        drift = timed(
            f"drift of {metric}, {len(channels)} amps, {args.days} days",
            lambda: store.drift_map(camera.name, **selection),
            5,
        )
        require_count("amplifiers in the drift map", sum(len(amps) for amps in drift.amps.values()), len(channels))
        timed(
            "  the same as the display's JSON", lambda: store.drift_map(camera.name, **selection).model_dump_json(), 5
        )
        all_series = timed("list of all series", lambda: store.metrics(camera.name))
        require_count("series in the list", len(all_series), len(metrics))
        trend_search = TrendSearch(results.engine)
        keys = store.keys(camera.name)
        last = FIRST_DAY + timedelta(days=args.days - 1)
        day = last.year * 10_000 + last.month * 100 + last.day
        first_day = day_obs_to_date(day) - timedelta(days=180)
        first = first_day.year * 10_000 + first_day.month * 100 + first_day.day
        names = store.channels(camera.name)
        policy = trend_search._policy

        def search():
            series, key = next((s, k) for s, k in keys.items() if k.metric == metric and k.image_type == image_type)
            window = store.series_values(series, key, first_day=first, n_channels=len(names))
            return trend_search.search_window(
                window, names, policy.find_entry(metric, image_type), day, datetime.now(UTC)
            )

        timed("search of one number's last 180 days after a new exposure", search)
        results.close()


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--metrics", type=int, default=40)
    parser.add_argument("--days", type=int, default=365)
    parser.add_argument("--per-day", type=int, default=1)
    parser.add_argument("--only", choices=["sqlite", "postgresql"])
    args = parser.parse_args()
    print(f"{os.cpu_count()} cores, load {os.getloadavg()[0]:.1f}")
    if args.only != "postgresql":
        run("SQLite", temporary_sqlite, args)
    if args.only != "sqlite":
        run("PostgreSQL", temporary_postgresql, args)


if __name__ == "__main__":
    main()
