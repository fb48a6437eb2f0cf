"""Measure the CPU time of the verdict on one CCD, as a night and a season grow, beside an earlier commit.

    python bench/bench_verdict_cost.py [--beside COMMIT]

The time is that of `judge_summary`, which reads the history from SQLite, judges, and stores the features. The camera
stays on one field, and one exposure in ten is behind a cloud. Unless ``--catalogue`` gives the exposures a transparency,
the stars of each are also matched with those of an earlier one. The exposures between the measured ones are copies of stored rows.
"""

import argparse
import cProfile
import json
import os
import random
import re
import statistics
import subprocess
import sys
import tempfile
import time
from datetime import datetime, timedelta
from pathlib import Path

os.environ["OPENBLAS_NUM_THREADS"] = "1"  # as in the roles; the idle threads of a pool would count as CPU time

ROOT = Path(__file__).resolve().parents[1]
FIRST_BEGIN, CADENCE = datetime(2026, 11, 21, 0, 0), timedelta(seconds=10)  # noqa: DTZ001 - TAI
STAGES = (("exposure 20", 1, 0), ("exposure 200", 200, 0), ("exposure 3000", 3000, 0), ("night 100", 3100, 100))
"""The name of each measurement, the number of its first exposure, and the number of earlier nights."""
N_WARM_UP, N_STARS, EXPOSURES_PER_EARLIER_NIGHT = 10, 100, 200


def make_exposure(seq_num: int, *, has_catalogue: bool) -> tuple:
    """Return the summary and the result of a dithered exposure of LATISS."""
    import numpy as np

    from rapid.stores.results.models import DetectorResult, ExposureSummary

    field, rng = np.random.default_rng(0), np.random.default_rng(seq_num)
    x, y = (field.uniform(100, 3900, N_STARS) + rng.normal(0, 5) + rng.normal(0, 0.1, N_STARS) for _ in range(2))
    mag = np.sort(field.uniform(-13, -8, N_STARS)) + rng.normal(0, 0.01, N_STARS) + 0.8 * (seq_num % 10 == 5)
    sky_e, n_stars = rng.normal(600, 5), int(rng.normal(300, 10))
    metrics = {
        "psf_fwhm_arcsec": rng.normal(1.0, 0.05),
        "psf_e": rng.uniform(0.01, 0.05),
        "psf_kurtosis": rng.normal(2.13, 0.01),
        "sky_level_e": sky_e,
        "sky_noise_e": sky_e**0.5,
        **dict.fromkeys(("n_psf_stars", "n_stars", "n_sources"), n_stars),
    }
    metrics |= {"transparency": 10 ** (-0.4 * rng.normal(0.8 * (seq_num % 10 == 5), 0.01))} if has_catalogue else {}
    areas = {"usable": [1.0] * 16, "sky_e": rng.normal(sky_e, 1, 16).tolist(), "star_range_mag": [None, mag.max()]}
    areas |= {"star_x": x.tolist(), "star_y": y.tolist(), "star_mag": mag.tolist(), "star_core_mag": mag.tolist()}
    shared = {"camera": "LATISS", "exposure": 2026112000000 + seq_num, "day_obs": 20261120, "seq_num": seq_num}
    shared |= {"pipeline": "quicklook", "image_type": "science"}
    versions = dict.fromkeys(
        ("software_version", "pipeline", "pipeline_version", "config_hash", "raw", "raw_sha256"), ""
    )
    info = {"physical_filter": "SDSSr_65mm", "band": "r", "airmass": 1.1, "exposure_time_s": 8.0, "dec_deg": -30.0}
    summary = ExposureSummary(
        **shared,
        version=1,
        reason="complete",
        n_finished=1,
        n_expected=1,
        is_complete=True,
        detectors={0: {"state": "finished"}},
        metrics={f"{name}_median": value for name, value in metrics.items()},
        info=info | {"ra_deg": rng.normal(60.0, 3e-4), "begin": (FIRST_BEGIN + seq_num * CADENCE).isoformat()},
    )
    provenance = versions | {"payloads": {}}
    return summary, DetectorResult(
        **shared, detector=0, detector_name="RXX_S00", metrics=metrics, areas=areas, provenance=provenance
    )


def copy_features(results, days_back: int, seq_nums: range) -> None:
    """Store copies of the first exposures' features under other ids, and of their baselines for an earlier night."""
    start, rng = FIRST_BEGIN - timedelta(days=days_back), random.Random(days_back)
    day_obs = int(f"{start - timedelta(hours=12):%Y%m%d}")
    with results.engine.begin() as connection:
        for table, condition in (("exposure_features", "exposure % 100000 BETWEEN 2 AND 21"), ("night_baselines", "1")):
            query = f"SELECT * FROM {table} WHERE day_obs = 20261120 AND {condition}"  # noqa: S608 - our own names
            originals, rows = connection.exec_driver_sql(query).mappings().all(), []
            for seq_num in seq_nums if table == "exposure_features" else [0] * bool(days_back):
                row = dict(originals[seq_num % len(originals)]) | {"day_obs": day_obs}
                text = re.sub(r'"day_obs": ?\d+', f'"day_obs":{day_obs}', row["document"])
                if table == "exposure_features":
                    text = text.replace(str(row["exposure"]), str(day_obs * 100_000 + seq_num))
                    text = re.sub(r'"begin": ?"[^"]*"', f'"begin":"{(start + seq_num * CADENCE).isoformat()}Z"', text)
                    # A copy has no results, so it must not be chosen as the reference.
                    text = re.sub(r'"noise_e": ?[\d.]+', '"noise_e":30.0', text)
                    row |= {"exposure": day_obs * 100_000 + seq_num, "depth_mmag": row["depth_mmag"] - 1000}
                    row["dimming_mag"] += round(rng.gauss(0, 0.01), 3)  # Real exposures are not all equally clear.
                rows.append(tuple((row | {"document": text}).values()))
            if rows:
                connection.exec_driver_sql(f"INSERT INTO {table} VALUES ({', '.join('?' * len(rows[0]))})", rows)  # noqa: S608 - as above


def measure(n_measured: int, *, has_catalogue: bool, profile: cProfile.Profile | None = None) -> dict[str, float]:
    """Return the mean CPU time of a verdict at each stage [ms], with the code that Python imports."""
    from rapid.judging.verdicts import judge_summary
    from rapid.stores.results.store import open_results

    times_ms, next_seq_num = {}, 1
    with tempfile.TemporaryDirectory() as folder:
        results = open_results(f"{folder}/results.sqlite")
        for name, first, n_nights in STAGES:
            copy_features(results, 0, range(next_seq_num, first))
            for days_back in range(1, n_nights + 1):
                copy_features(results, days_back, range(1, EXPOSURES_PER_EARLIER_NIGHT + 1))
            next_seq_num, times_s = first + N_WARM_UP + n_measured, []
            for seq_num in range(first, next_seq_num):
                summary, result = make_exposure(seq_num, has_catalogue=has_catalogue)
                results.put_result(result)
                is_profiled = profile is not None and n_nights and seq_num >= first + N_WARM_UP
                start_s = time.process_time()
                arguments = {"summary": summary, "results": results, "found": [result]}
                summary.verdict = (
                    profile.runcall(judge_summary, **arguments) if is_profiled else judge_summary(**arguments)
                )
                times_s.append(time.process_time() - start_s)
                results.put_summary(summary)
                is_cloudy, has_cloud = seq_num % 10 == 5, summary.verdict.main_cause == "clouds"
                if has_cloud != is_cloudy:
                    sys.exit(f"The time means little, because exposure {seq_num} is wrong: {summary.verdict.text}")
            times_ms[name] = 1000 * statistics.fmean(times_s[N_WARM_UP:])
        results.close()
    return times_ms


def measure_commit(commit: str) -> dict[str, float]:
    """Return the result of this script, with the same options, for the code of a commit."""
    with tempfile.TemporaryDirectory() as folder:
        archive = subprocess.run(
            ["git", "-C", ROOT, "archive", commit, "rapid", "payloads"], check=True, capture_output=True
        )
        subprocess.run(["tar", "-x", "-C", folder], input=archive.stdout, check=True)
        command = [sys.executable, __file__, *sys.argv[1:], "--json"]
        child = subprocess.run(command, env=os.environ | {"PYTHONPATH": folder}, check=True, stdout=subprocess.PIPE)
    return json.loads(child.stdout)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--beside", metavar="COMMIT", help="also measure this commit")
    parser.add_argument("--exposures", type=int, default=20, choices=range(11, 90), metavar="N", help="per stage")
    parser.add_argument("--catalogue", action="store_true")
    parser.add_argument("--profile", type=Path, help="write a profile of the last stage to this file")
    parser.add_argument("--json", action="store_true", help="print this code's times as JSON")
    arguments = parser.parse_args()
    profile = cProfile.Profile() if arguments.profile else None
    now = measure(arguments.exposures, has_catalogue=arguments.catalogue, profile=profile)
    if profile is not None and not arguments.json:
        profile.dump_stats(arguments.profile)
    if arguments.json:
        print(json.dumps(now))
        return
    before = measure_commit(arguments.beside) if arguments.beside else {}
    for name, time_ms in now.items():
        beside = (
            f"; {arguments.beside} {before[name]:6.1f} ms, {before[name] / time_ms:.1f} times as much" if before else ""
        )
        print(f"{name:14} {time_ms:6.1f} ms{beside}")


if __name__ == "__main__":
    main()
