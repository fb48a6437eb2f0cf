"""`make chaos`: run a night with injected faults. Example: make chaos ARGS="--seed 7 --kills 300"."""

import argparse
import contextlib
import json
import shutil
import sys
from pathlib import Path

import pytest
from pydantic import ValidationError

from tests.chaos.corrections import CorrectionNight
from tests.chaos.histories import NUMBERINGS, HistoryNight
from tests.chaos.losses import LossNight
from tests.chaos.night import CAMERAS, ChaosNight, list_detectors, register_camera_of_size, set_environment
from tests.chaos.schedule import NightSize, make_schedule, schedule_to_json
from tests.support.fork_server import ForkedProcess, start_roles_with
from tests.support.light import use_light_pipelines
from tests.support.postgres import serve_postgres

ROOT = Path(__file__).resolve().parents[2]
MARKER = ".rapid-chaos"


def parse_arguments() -> argparse.Namespace:
    """Return the command line's arguments."""
    parser = argparse.ArgumentParser(prog="make chaos", description=__doc__)
    parser.add_argument("--seed", type=int, default=1, help="same seed, same faults (default 1)")
    parser.add_argument(
        "--kills", type=int, default=300, help="number of SIGKILLs; a third as many SIGSTOPs are added (default 300)"
    )
    parser.add_argument(
        "--events", type=int, default=100, help="number of site events in folders, clocks and Redis (default 100)"
    )
    parser.add_argument("--exposures", type=int, default=30, help="number of exposures (default 30)")
    parser.add_argument("--detectors", type=int, choices=CAMERAS, default=205, help="number of CCDs (default 205)")
    parser.add_argument("--raws", type=int, default=5, help="number of faulty raws per exposure (default 5)")
    parser.add_argument(
        "--losses", type=int, default=5, help="rounds of lost raws and late calibs, in a night of their own (default 5)"
    )
    parser.add_argument("--workers", type=int, default=4)
    parser.add_argument("--outages", type=int, default=1, help="number of Redis outages of 10 s (default 1)")
    parser.add_argument("--odd-machines", type=int, default=4, help="number of failing or slow workers (default 4)")
    parser.add_argument(
        "--silences", type=int, default=2, help="number of 16 s hangs of the database or Redis (default 2)"
    )
    parser.add_argument("--postgres", action="store_true", help="keep the results in a PostgreSQL server of its own")
    parser.add_argument("--gap", type=float, default=2.0, help="mean time between two faults [s] (default 2)")
    parser.add_argument(
        "--folder", type=Path, default=ROOT / "build" / "chaos", help="working folder; it is emptied first"
    )
    parser.add_argument("--light", action="store_true", help="use pipelines that only assemble the raws")
    parser.add_argument(
        "--warm", action="store_true", help="start roles from a fork server, for more faults per minute"
    )
    parser.add_argument("--schedule-only", action="store_true", help="print the faults without injecting them")
    return parser.parse_args()


def main() -> int:
    """Play a night; return 0 if everything is accounted for."""
    arguments = parse_arguments()
    with pytest.MonkeyPatch.context() as environment:
        set_environment(ROOT / "build" / "pycache", environment)
        with start_roles_with(ForkedProcess) if arguments.warm else contextlib.nullcontext():
            return play(arguments, environment)


def play(arguments: argparse.Namespace, environment: pytest.MonkeyPatch) -> int:
    """Run the night that the arguments describe, and write its report. Return 0 if every raw is accounted for."""
    camera = register_camera_of_size(arguments.detectors, ROOT / "build" / "cameras", environment)
    try:
        scale = NightSize(
            kills=arguments.kills,
            exposures=arguments.exposures,
            detectors=list_detectors(camera),
            workers=arguments.workers,
            outages=arguments.outages,
            silences=arguments.silences,
            odd_machines=arguments.odd_machines,
            gap_s=arguments.gap,
            events=arguments.events,
            disordered=arguments.raws,
        )
    except ValidationError as error:
        first_error = error.errors()[0]
        print(f"--{first_error['loc'][0]}: {first_error['msg']}", file=sys.stderr)
        return 2
    schedule = make_schedule(arguments.seed, scale)
    schedule_json = json.dumps(schedule_to_json(schedule))
    print(schedule_json, flush=True)
    if arguments.schedule_only:
        return 0
    folder: Path = arguments.folder.absolute()  # Symbolic links will point into it.
    if folder.exists() and any(folder.iterdir()):
        if not (folder / MARKER).exists():
            print(f"{folder} contains files that are not from a chaos night", file=sys.stderr)
            return 2
        shutil.rmtree(folder)
    folder.mkdir(parents=True, exist_ok=True)
    (folder / MARKER).touch()
    (folder / "schedule.json").write_text(schedule_json)
    if arguments.losses:
        with pytest.MonkeyPatch.context() as own_environment:  # It registers another camera.
            LossNight(folder / "losses", own_environment, seed=arguments.seed, n_rounds=arguments.losses).play()
        for numbering in NUMBERINGS:
            HistoryNight(folder / numbering, numbering, seed=arguments.seed).play()
        CorrectionNight(folder / "corrections", seed=arguments.seed).play()
    if arguments.light:
        use_light_pipelines(folder / "pipelines", environment)
    with serve_postgres() if arguments.postgres else contextlib.nullcontext("") as url:
        environment.setenv("RAPID_RESULTS_URL", url)
        report = ChaosNight(schedule, scale, folder, camera).play()
    (folder / "report.json").write_text(report.model_dump_json(indent=2))
    print(report.text())
    print(f"report    {folder / 'report.json'}")
    if report.is_good:
        shutil.rmtree(folder / "raws")  # They take gigabytes, and the schedule can recreate them.
    return 0 if report.is_good else 1


if __name__ == "__main__":
    sys.exit(main())
