"""Count the false alarms and the detections of the trend search in simulated years, day by day.

    .venv/bin/python bench/bench_trend_alarms.py                 # 5 rafts (720 amps), one quiet year and one with changes
    .venv/bin/python bench/bench_trend_alarms.py --years 4 --seed 100
    .venv/bin/python bench/bench_trend_alarms.py --rafts R22 --exposures 15    # afternoons of fifteen exposures of a type

On each day the search sees the data up to that day, and its alarms are reconciled with earlier ones in a real store.
Quiet years have noise, slow variations, changes common to all amplifiers, and isolated outliers (one in ten thousand,
of 10 to 30 times the noise). The rates are scaled to the 3216 amplifiers of LSSTCam.
"""

import argparse
import sys
import tempfile
import time
from collections import Counter, defaultdict
from dataclasses import replace
from datetime import UTC, date, datetime
from itertools import product
from pathlib import Path

import numpy as np

sys.path.insert(0, str(Path(__file__).parent.parent))

from payloads.trend.decompose import Scale
from payloads.trend.findings import Kind
from payloads.trend.models import SeriesArrays, SeriesKey, day_obs_of_ordinal
from payloads.trend.policy import site_policy
from rapid.base.runtime.iterables import group_by
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.ids import day_obs_to_date
from rapid.stores.results.store import open_results
from rapid.stores.trends.search import WARM_UP_DAYS, WINDOW_DAYS, TrendSearch
from replay.simulated.trends import METRICS, list_channels, simulate

FIRST_DAY = date(2025, 11, 21).toordinal()
NOW = datetime(2026, 11, 21, tzinfo=UTC)
PERSISTENT_KINDS = {Kind.STEP, Kind.CHANGE, Kind.DRIFT, Kind.GROWTH, Kind.DEAD, Kind.MISSING}
N_AMPS_LSSTCAM = 3216


def search_day_by_day(trend_search, series, metric, values, channels, per_day=1):
    """Search a year day by day; return the final alarms, all alarms that were raised, and the time [s]."""
    days = np.array([day_obs_of_ordinal(FIRST_DAY + i // per_day) for i in range(len(values))])
    exposures = days * 100_000 + 1 + np.arange(len(values)) % per_day
    key = SeriesKey(camera="LSSTCam", metric=metric.name, image_type=metric.image_type, condition=metric.condition,
                    pipeline=metric.image_type)  # fmt: skip
    policy = site_policy().find_entry(metric.name, metric.image_type)
    raised, elapsed_s = [], 0.0
    for today in range(per_day - 1, len(values), per_day):
        first = max(today + 1 - (WINDOW_DAYS + 1) * per_day, 0)
        rows = slice(first, today + 1)
        window = SeriesArrays(series, key, exposures[rows], days[rows], values[rows].astype(np.float32))
        start = time.perf_counter()
        changes = trend_search.search_window(window, channels, policy, int(days[today]), NOW)
        elapsed_s += time.perf_counter() - start
        first_searched_row = max(first, today - (WINDOW_DAYS - WARM_UP_DAYS) * per_day)
        raised += trend_search.alarms.reconcile(
            series,
            changes,
            window_first_day=int(days[first_searched_row]),
            outliers_from=int(days[today]),
            first_unsearched_day=None,
        )
    final_alarms = [alarm for alarm in trend_search.alarms.alarms("LSSTCam", limit=100_000) if alarm.series == series]
    return final_alarms, raised, elapsed_s


def report_false_alarms(args, trend_search, channels):
    n_amps, counts, listed_alarms, elapsed_s = len(channels), Counter(), [], 0.0
    n_injected_outliers = 0
    for year in range(args.years):
        for index, metric in enumerate(METRICS[: args.metrics]):
            rng = np.random.default_rng([args.seed, year, index])
            values = simulate(metric, args.days, n_amps, rng, per_day=args.exposures)
            n_injected_outliers += metric.bad * values.size
            final, _, seconds = search_day_by_day(
                trend_search, 1000 + year * 100 + index, metric, values, channels, args.exposures
            )
            elapsed_s += seconds
            for alarm in final:
                counts[alarm.scope.value, alarm.kind.value] += 1
                if alarm.kind in PERSISTENT_KINDS or alarm.scope.value != "amp":
                    listed_alarms.append(alarm)
    scale_to_lsstcam = N_AMPS_LSSTCAM / n_amps / args.years / (args.days / 365) * 40 / args.metrics
    n_tests = args.years * args.metrics
    print(f"quiet: {args.years} year(s) of {n_amps} amps, {args.metrics} numbers, {args.days} days of "
          f"{args.exposures}; {elapsed_s / (n_tests * args.days) * 1000:.0f} ms a search")  # fmt: skip
    n_persistent = sum(n for (_, kind), n in counts.items() if Kind(kind) in PERSISTENT_KINDS)
    n_shared_outliers = sum(n for (scope, kind), n in counts.items() if scope != "amp" and Kind(kind) is Kind.OUTLIER)
    n_amp_outliers = counts["amp", Kind.OUTLIER.value]
    print(f"  false steps, drifts, growths, dead or missing amps: {n_persistent} "
          f"-> {n_persistent * scale_to_lsstcam:.1f} in a year of LSSTCam with 40 numbers")  # fmt: skip
    print(
        f"  bad exposures of a detector, raft or camera:        {n_shared_outliers} -> {n_shared_outliers * scale_to_lsstcam:.1f}"
    )
    print(f"  lone bad numbers: {n_amp_outliers} noted (closed a day later), {n_injected_outliers:.0f} had been put in")
    for alarm in listed_alarms[:20]:
        print("   ", alarm.text, f"{alarm.significance:.1f} sigma")


def inject_changes(metric, n_days, channels, rng, per_day=1):
    """Return simulated values, and the kind, label, scope, channel or detector, and day of each injected change."""
    n = len(channels)
    values = simulate(metric, n_days, n, rng, per_day=per_day)
    order = rng.permutation(n)
    detectors = channels.detectors
    truth, used = [], set()
    t = np.arange(n_days * per_day) // per_day

    def pick_unused_amps(count):
        taken = 0
        while taken < count:
            channel = int(order[len(used)])
            used.add(channel)
            taken += 1
            yield channel, int(rng.integers(60, 120))

    if metric.scale is Scale.COUNT:
        for slope in (0.5, 1.0, 2.0):
            for channel, day in pick_unused_amps(8):
                values[:, channel] += np.round(slope * np.maximum(t - day, 0))
                truth.append((Kind.GROWTH, f"growth {slope:g} px/day", "amp", channel, day))
        return values, truth
    sigma = metric.noise
    for size in (2.0, 3.0, 5.0, 10.0):
        for channel, day in pick_unused_amps(8):
            change = np.where(t >= day, size * sigma, 0.0)
            values[:, channel] = (
                values[:, channel] * np.exp(change) if metric.scale is Scale.RATIO else values[:, channel] + change
            )
            truth.append((Kind.STEP, f"step {size:g} sigma", "amp", channel, day))
    for slope in (0.05, 0.1, 0.3):
        for channel, day in pick_unused_amps(8):
            change = slope * sigma * np.maximum(t - day, 0)
            values[:, channel] = (
                values[:, channel] * np.exp(-change) if metric.scale is Scale.RATIO else values[:, channel] - change
            )
            truth.append((Kind.DRIFT, f"drift {slope:g} sigma/day", "amp", channel, day))
    if metric.scale is Scale.RATIO:
        for channel, day in pick_unused_amps(4):
            values[t >= day, channel] = 0.0
            truth.append((Kind.DEAD, "dead amp", "amp", channel, day))
    for channel, day in pick_unused_amps(4):
        values[t >= day, channel] = np.nan
        truth.append((Kind.MISSING, "not measured any more", "amp", channel, day))
    for detector in rng.choice(np.unique(detectors), 6, replace=False):
        day = int(rng.integers(60, 150))
        in_detector = detectors == detector
        outlier_row = day * per_day + int(rng.integers(per_day))
        values[outlier_row, in_detector] = (
            values[outlier_row, in_detector] * 1.2
            if metric.scale is Scale.RATIO
            else values[outlier_row, in_detector] + 20 * sigma
        )
        truth.append((Kind.OUTLIER, "one bad exposure", "detector", int(detector), day))
    if metric.name == "flat_level_e":
        values *= np.exp(-0.002 * np.maximum(t - 130, 0))[:, None]
        truth.append((Kind.DRIFT, "lamp fading 0.2 %/day", "camera", -1, 130))
    return values, truth


def report_detections(args, trend_search, channels):
    matches = defaultdict(list)
    false_alarms = []
    for year in range(args.years):
        for index, metric in enumerate(METRICS[: args.metrics]):
            rng = np.random.default_rng([args.seed + 1, year, index])
            values, truth = inject_changes(metric, 200, channels, rng, args.exposures)
            final, _, _ = search_day_by_day(
                trend_search, 5000 + year * 100 + index, metric, values, channels, args.exposures
            )
            unmatched = [item for item in final if item.kind in PERSISTENT_KINDS or item.scope.value != "amp"]
            for kind, label, scope, target, day in truth:
                name = channels.rows[target] if scope == "amp" else None
                candidates = [
                    item for item in unmatched
                    if item.scope.value == scope
                    and (scope != "amp" or (item.detector, item.amp) == (name.detector, name.amp))
                    and (scope != "detector" or item.detector == target)
                    and abs(day_obs_to_date(item.onset_day).toordinal() - FIRST_DAY - day) <= 30
                ]  # fmt: skip
                best = min(
                    candidates,
                    key=lambda item: abs(day_obs_to_date(item.onset_day).toordinal() - FIRST_DAY - day),
                    default=None,
                )
                if best is None:
                    matches[kind, label].append(None)
                    continue
                unmatched.remove(best)
                date_error = day_obs_to_date(best.onset_day).toordinal() - FIRST_DAY - day
                delay = day_obs_to_date(best.raised_day).toordinal() - FIRST_DAY - day
                matches[kind, label].append((date_error, delay, best.kind is kind))
            false_alarms += unmatched
    print(f"with truth: {args.years} x {args.metrics} numbers, 200 days of {args.exposures}")
    print(
        f"  {'change':26} {'n':>4} {'found':>6} {'date within 1 d':>16} {'2 d':>5} {'median delay':>13} {'right kind':>11}"
    )
    for (_, label), outcomes in matches.items():
        detected = [item for item in outcomes if item is not None]
        n = max(len(detected), 1)
        within = [sum(abs(item[0]) <= limit for item in detected) / n for limit in (1, 2)]
        delay = float(np.median([item[1] for item in detected])) if detected else float("nan")
        kind = sum(item[2] for item in detected) / n
        print(f"  {label:26} {len(outcomes):>4} {len(detected) / len(outcomes):>6.0%} {within[0]:>16.0%} {within[1]:>5.0%} "
              f"{delay:>11.0f} d {kind:>11.0%}")  # fmt: skip
    print(f"  alarms that belong to no truth: {len(false_alarms)}")
    for item in false_alarms[:20]:
        print("   ", item.state.value, item.text, f"{item.significance:.1f} sigma")


def report_short_histories(args, trend_search, channels):
    """Search 10 to 30 days once, with a step or a drift in a few amplifiers. The last metric has whole counts."""
    level = replace(next(metric for metric in METRICS if metric.scale is Scale.DIFFERENCE), name="overscan_level_adu")
    outcomes, false_alarms, n_series = defaultdict(Counter), [], 0
    for n_days, metric in product((10, 11, 13, 15, 20, 25, 30), (*METRICS[: args.metrics], level)):
        rng = np.random.default_rng([args.seed + 2, n_days, len(metric.name)])
        values, noise, t = simulate(metric, n_days, len(channels), rng), metric.noise, np.arange(n_days)
        if metric is level:  # A jitter of 0.3 counts, and as much from the rounding.
            values, noise = rng.uniform(900, 1100, len(channels)) + rng.normal(0, 0.3, values.shape), 0.42
        changed = rng.choice(len(channels), 0 if metric.scale is Scale.COUNT else min(24, len(channels) // 6), False)
        for index, channel in enumerate(changed):
            change = 3 * noise * t if index % 3 == 2 else 10 * noise * (t >= rng.integers(3, n_days - 2))
            values[:, channel] += values[:, channel] * np.expm1(change) if metric.scale is Scale.RATIO else change

        days = np.array([day_obs_of_ordinal(FIRST_DAY + day) for day in t])
        key = SeriesKey(camera="LSSTCam", metric=metric.name, image_type=metric.image_type, pipeline=metric.image_type)
        arrays = SeriesArrays(1, key, days * 100_000, days, np.float32(values.round() if metric is level else values))
        policy = site_policy().find_entry(metric.name, metric.image_type)
        alarms = trend_search.search_window(arrays, channels, policy, int(days[-1]), NOW)
        found = group_by((a for a in alarms if a.kind in PERSISTENT_KINDS), lambda alarm: (alarm.detector, alarm.amp))
        for index, row in enumerate(channels.rows[channel] for channel in changed):
            label = "drift 3 sigma/day" if index % 3 == 2 else "step 10 sigma"
            kinds = "+".join(alarm.kind for alarm in found.pop((row.detector, row.amp), ())) or "missed"
            outcomes[label + (", whole counts" if metric is level else "")][kinds] += 1
        false_alarms += [alarm for alarms in found.values() for alarm in alarms]
        n_series += len(channels) - len(changed)

    print("histories of 10 to 30 days:")
    for label, counts in outcomes.items():
        print(f"  {label:32} {dict(counts)}")
    print(f"  false alarms in {n_series} other series: {len(false_alarms)}")
    for alarm in false_alarms[:20]:
        print("   ", alarm.text, f"{alarm.significance:.1f} sigma")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--years", type=int, default=1)
    parser.add_argument("--days", type=int, default=365)
    parser.add_argument("--exposures", type=int, default=1, help="number of exposures per day")
    parser.add_argument("--metrics", type=int, default=8)
    parser.add_argument("--seed", type=int, default=6)
    parser.add_argument("--rafts", default="R22,R21,R11,R12,R10")
    parser.add_argument("--only", choices=["quiet", "truth", "short"])
    args = parser.parse_args()
    channels = list_channels(load_camera("LSSTCam"), rafts=args.rafts.split(","))
    with tempfile.TemporaryDirectory(prefix="rapid-alarms-") as folder:
        results = open_results(f"{folder}/results.sqlite")
        trend_search = TrendSearch(results.engine)
        if args.only in {None, "quiet"}:
            report_false_alarms(args, trend_search, channels)
        if args.only in {None, "truth"}:
            report_detections(args, trend_search, channels)
        if args.only in {None, "short"}:
            report_short_histories(args, trend_search, channels)
        results.close()


if __name__ == "__main__":
    main()
