"""Measure what it costs to open a long night, to type grades, and to override one grade in a season.

    python bench/bench_settling.py [--commit COMMIT]

The visits are imported from a table. Times are CPU times, without the start of a process. Linux only.
"""

import argparse
import random
import secrets
import shutil
import statistics
import subprocess
import sys
import tempfile
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from bench.earlier_commit import list_versions
from bench.role_costs import RAPID, measure_cpu_ms, start_role
from rapid.job_queue.valkey import EmbeddedValkey

DUSK, FIRST_NIGHT = datetime(2026, 6, 15, 1, tzinfo=UTC), 20260614
TOKEN = secrets.token_hex()
N_GRADES = 3
EXPOSURE_TIME_S = 10


def import_nights(folder: Path, environment: dict[str, str], *, n_nights: int, n_visits: int) -> None:
    """Fill a data folder with good visits."""
    rng = random.Random(1)
    lines = ["begin_utc,exposure_s,physical_filter,target,airmass,fwhm_arcsec,ellipticity,sky_e,transparency"]
    for night in range(n_nights):
        for visit in range(n_visits):
            begin = DUSK + timedelta(days=night, seconds=20 * visit)
            values = f"{rng.gauss(2, 0.08):.3f},0.05,{rng.gauss(900, 20):.0f},{rng.gauss(0.97, 0.005):.3f}"
            lines.append(f"{begin:%Y-%m-%d %H:%M:%S},{EXPOSURE_TIME_S},r,Field,1.2,{values}")
    table = folder.with_suffix(".csv")
    table.write_text("\n".join(lines) + "\n", encoding="utf-8")
    run(environment | {"RAPID_DATA": str(folder)}, "import", str(table), "--camera", "Small")


def run(environment: dict[str, str], *arguments: str) -> None:
    """Run a command."""
    subprocess.run([*RAPID, *arguments], env=environment, check=True, stdout=subprocess.DEVNULL)


def grade(client, exposure_id: int) -> None:
    """Override the grade of an exposure in the first night."""
    body = {"exposure_ids": [exposure_id], "verdict": "bad"}
    headers = {"Authorization": f"Bearer {TOKEN}"}
    client.post(f"/api/nights/{FIRST_NIGHT}/grades", json=body, headers=headers).raise_for_status()


def open_night(client) -> list[int]:
    """Load the first night with its hindsight, as its page does, and return its exposures."""
    client.get(f"/api/nights/{FIRST_NIGHT}/digest").raise_for_status()
    return [row["exposure_id"] for row in client.get(f"/api/nights/{FIRST_NIGHT}").json()["exposures"]]


def open_totals(client) -> list[dict]:
    """Ask for the totals until all nights are graded, and return those of each target."""
    while True:
        season = client.get("/api/targets").json()
        if all(night["targets"] is not None for night in season["nights"]):
            return season["targets"]


def require_totals(client, *, n_visits: int, n_overridden: int) -> None:
    """Exit unless the totals have all visits, and only the overridden ones are Bad."""
    targets = open_totals(client)
    n_counted = sum(row["n_exposures"] for row in targets)
    n_bad = round(60 * sum(row["bad_minutes"] for row in targets) / EXPOSURE_TIME_S)
    if (n_counted, n_bad) != (n_visits, n_overridden):
        sys.exit(
            f"The times mean little, because {n_bad} of {n_counted} visits are Bad, instead of {n_overridden} of {n_visits}."
        )


def measure_night(environment: dict[str, str], n_visits: int) -> str:
    """Return the costs of a settled night on a new display."""
    run(environment, "night", "report", "all")
    with start_role("display", environment) as (display, client):
        opening_ms = measure_cpu_ms(partial(open_night, client), [display])
        exposures = open_night(client)[: N_GRADES + 1]
        grades_ms = [measure_cpu_ms(partial(grade, client, exposure), [display]) for exposure in exposures]
        require_totals(client, n_visits=n_visits, n_overridden=len(exposures))
    return f"opening {opening_ms:.0f} ms, a typed grade {statistics.median(grades_ms[1:]):.0f} ms"


def measure_season(environment: dict[str, str], n_visits: int) -> str:
    """Return the costs of all nights, and of an override in the first one. Without a gather, the display settles."""
    with start_role("display", environment) as (display, client):
        first_ms, again_ms = (measure_cpu_ms(partial(open_totals, client), [display]) for _ in range(2))
        grade(client, open_night(client)[0])
        override_ms = measure_cpu_ms(partial(open_totals, client), [display])
        require_totals(client, n_visits=n_visits, n_overridden=1)
    return f"first totals {first_ms:.0f} ms, again {again_ms:.0f} ms, after an override {override_ms:.0f} ms"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--commit", help="An earlier commit to compare with.")
    parser.add_argument("--visits", type=int, default=1000, help="Visits of the long night.")
    parser.add_argument("--nights", type=int, default=100, help="Nights of the season.")
    parser.add_argument("--season-visits", type=int, default=20, help="Visits in each night of the season.")
    options = parser.parse_args()
    cases = {measure_night: (1, options.visits), measure_season: (options.nights, options.season_visits)}

    with tempfile.TemporaryDirectory() as name, EmbeddedValkey(Path(name, "valkey")) as valkey:
        settings = {"RAPID_REDIS_URL": valkey.url, "RAPID_TOKEN": TOKEN, "PYTHONSAFEPATH": "1"}
        versions = {version: base | settings for version, base in list_versions(options.commit, Path(name)).items()}
        for measure, (n_nights, n_visits) in cases.items():
            imported = Path(name, measure.__name__)
            import_nights(imported, next(iter(versions.values())), n_nights=n_nights, n_visits=n_visits)
            for version, environment in versions.items():
                data = shutil.copytree(imported, f"{imported}_{version}")
                costs = measure(environment | {"RAPID_DATA": data, "RAPID_CAMERA": "Small"}, n_nights * n_visits)
                print(f"{version}, {n_nights} × {n_visits} visits: {costs}", flush=True)


if __name__ == "__main__":
    main()
