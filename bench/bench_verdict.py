"""Measure how often the verdict is right on simulated exposures whose faults are known.

    python bench/bench_verdict.py                              # everything; about half an hour of one core
    python bench/bench_verdict.py --n 0 --changed 0            # only the whole nights
    python bench/bench_verdict.py --first 6000 --mistakes      # other seeds, and list each wrong verdict
    python bench/bench_verdict.py --measured measured.jsonl    # keep the measurements, and only judge them the next time

Raws of small CCDs across LSSTCam's field are rendered, with stars traced through the telescope, and are measured by the
payloads ``isr`` and ``quality``. Seeds below 1000 and from 100000 on were used to tune the thresholds. There are three parts:

* **Nights** have wandering seeing, the moon, extinction, changing fields and filters, galaxies, extended targets, a
  throughput offset and pointing errors. A quarter of the exposures get a fault. They are judged in order through a results
  store: for 25 CCDs of LSSTCam as built, with a catalogue and a new field for each exposure of a varying night, and for
  one CCD of an unknown telescope with neither catalogue nor limits.
* **Known causes** are single exposures with up to two causes and no history. They test the cause and the hexapod advice.
* **Changed pixels** are random changes to exposures of 1, 9 and 25 CCDs that follow a steady series. The advised action is
  then followed, and the next exposure is judged.

The true loss is that of the effective exposure time: area x flux^2 / noise-equivalent area of the PSF.
"""

import argparse
import json
import sys
import tempfile
import time
from collections import Counter, defaultdict
from collections.abc import Callable
from functools import partial
from itertools import product
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import numpy as np

sys.path.insert(0, str(Path(__file__).parent.parent))

from payloads.verdict.judge import judge
from payloads.verdict.verdict import Judgement
from rapid.definitions.camera.store import load_camera
from rapid.stores.results.models import DetectorState, DetectorStatus
from replay.simulated.plan import PlannedExposure
from tests.support.assessed_verdicts import AssessedVerdict, assess, make_exposure_summary
from tests.support.changed_exposures import (
    ChangedExposure,
    Outcome,
    Telescope,
    draw_changed_exposure,
    judge_changed_exposure,
)
from tests.support.faulty_exposures import draw_faulty_exposure
from tests.support.followed_advice import FollowedAdvice, follow_advice, scores
from tests.support.judged_nights import CAMERAS, JudgedExposure, judge_night, plan_night
from tests.support.small_field import DetectorMeasurements, SmallField

N_REPEAT = 5
GOALS_PERCENT = (100, 95, 100, 99, 99)
"""The goal for each score, in the order in which `scores` returns them."""


class Measurements:
    """Simulates and measures exposures. With a cache file, each exposure is measured only once."""

    def __init__(self, folder: Path, cache_file: Path | None) -> None:
        self._telescope, self._cache_file = Telescope(SmallField(folder)), cache_file
        lines = (
            cache_file.read_text(encoding="utf-8").splitlines()
            if cache_file is not None and cache_file.exists()
            else []
        )
        self._cache = dict(map(json.loads, lines))

    def measure_causes(self, seed: int) -> list[DetectorMeasurements]:
        """Return the results of an exposure with known causes."""
        rows = self._measure_once(
            f"causes {seed}", lambda: list(map(vars, self._telescope.sky.measure(draw_faulty_exposure(seed).exposure)))
        )
        return [DetectorMeasurements(**item) for item in rows]

    def measure_exposure(self, name: str, exposure: PlannedExposure) -> list[DetectorMeasurements]:
        """Return the results of a planned exposure of the night with that name."""
        rows = self._measure_once(f"{name} {exposure.seq_num}", lambda: self._telescope.sky.measure(exposure))
        return [DetectorMeasurements(**row) for row in rows]

    def judge_changes(self, what: ChangedExposure) -> Outcome:
        """Judge an exposure with changed pixels."""
        return judge_changed_exposure(what, self._telescope.take(what))

    def measure_night_exposure(self, name: str, what: ChangedExposure) -> tuple[list[DetectorMeasurements], float]:
        """Return the results of an exposure of a night, and the fraction of its effective exposure time that is left."""
        rows, remaining_fraction = self._measure_once(
            f"{name} {what.exposure.seq_num}", lambda: self._telescope.measure(what)
        )
        return [DetectorMeasurements(**row) for row in rows], remaining_fraction

    def _measure_once(self, key: str, measure: Callable[[], Any]) -> Any:
        if key in self._cache:
            return self._cache[key]
        line = json.dumps([key, measure()], default=vars)
        if self._cache_file is not None:
            with self._cache_file.open("a", encoding="utf-8") as file:
                file.write(line + "\n")
        return json.loads(line)[1]


def print_nights(options: argparse.Namespace, measurements: Measurements, folder: Path) -> None:
    """Judge varying and steady nights of both cameras, and print the rates of false alarms and of reported faults."""
    for camera, is_steady in product(options.camera or CAMERAS, (False, True)):
        title, min_loss = f"{camera}, {'steady' if is_steady else 'varying'} nights", 0.1 if is_steady else 0.2
        judged: list[JudgedExposure] = []
        for seed in range(
            options.first, options.first + (max(options.nights // 3, 1) if is_steady else options.nights)
        ):
            name = f"{camera} {is_steady} {seed} {options.exposures}"
            night = plan_night(camera, options.exposures, seed=seed, is_steady=is_steady)
            judged += judge_night(
                camera, night, partial(measurements.measure_night_exposure, name), folder / f"{name}.sqlite"
            )
        fault_free = [item for item in judged if item.is_fault_free]
        seeing_limited = [item for item in fault_free if item.misses_limit_by_seeing]
        false_alarms = [item for item in fault_free if item.has_cause_or_action and not item.misses_limit_by_seeing]
        faulty = [item for item in judged if item.loss > min_loss]
        unreported = [item for item in faulty if not item.is_reported]
        print(f"\n{title}: {len(judged)} exposures")
        print(
            f"  fault-free, with a cause or an action: {format_rate(len(false_alarms), len(fault_free) - len(seeing_limited))}"
        )
        print(f"  fault-free, but the seeing misses the camera's limit: {len(seeing_limited)}")
        print(f"  loss above {min_loss:.0%}, and reported: {format_rate(len(faulty) - len(unreported), len(faulty))}")
        print(
            f"  not reported, but marked 'cloud not checked': {sum(bool(item.verdict.unchecked) for item in unreported)}"
        )
        for item in (*false_alarms, *unreported) if options.mistakes else ():
            print(
                f"    {item.what.seed} #{item.what.exposure.seq_num} {item.name}, {item.loss:.0%} lost: {item.verdict.text}"
            )


def format_rate(count: int, total: int) -> str:
    """Return a count with its total and its percentage."""
    return f"{count} of {total}, {100 * count / total:.1f} %" if total else "none"


def print_random_changes(seeds: range, measurements: Measurements, *, list_mistakes: bool) -> None:
    """Judge exposures with changes that no rule was written for, and print which goals are met."""
    outcomes, followed = [], []
    for seed in seeds:
        outcomes.append(item := measurements.judge_changes(draw_changed_exposure(seed)))
        mistake = "not reported" if item.is_hidden else "false alarm" if item.is_false_alarm else ""
        if (following := follow_advice(item)) is not None:
            followed.append(pair := FollowedAdvice(item, measurements.judge_changes(following)))
            if not pair.is_better:
                mistake += f" then {100 * pair.next.lost:.0f} % lost; verdict: {pair.next.verdict.text}"
        if list_mistakes and mistake:
            n_ccds = len(item.what.exposure.detectors)
            print(
                f"{seed}: {item.what.name} on {n_ccds} CCDs, {100 * item.lost:.0f} % lost; verdict: {item.verdict.text}"
            )
            print(f"      {mistake.strip()}", flush=True)
    print(f"\n{len(seeds)} exposures with changed pixels and headers")
    for (promise, (n_met, n_all)), goal in zip(scores(outcomes, followed).items(), GOALS_PERCENT, strict=True):
        print(f"{promise:50} {n_met:3} of {n_all:3}, {100 * n_met / max(n_all, 1):5.1f} %; goal {goal} %")


def print_confusion_table(assessed: list[AssessedVerdict]) -> None:
    """Print the reported main causes against the true ones."""
    table: dict[str, Counter[str]] = defaultdict(Counter)
    for item in assessed:
        true_cause = "none" if item.judgement is Judgement.GOOD else " / ".join(sorted(item.accepted)) or "atmosphere"
        table[true_cause][item.main.value if item.main else "none"] += 1
    print(f"\n{'true cause':44} reported cause")
    for true_cause, reported in sorted(table.items()):
        print(f"{true_cause:44} {', '.join(f'{name} {n}' for name, n in reported.most_common())}")


def print_scores(assessed: list[AssessedVerdict]) -> None:
    """Print how often the grade, the main cause and the focus advice are right."""
    far_from_limit = [item for item in assessed if not item.is_near_limit]
    good = [item for item in far_from_limit if item.judgement is Judgement.GOOD]
    not_good = [
        item
        for item in assessed
        if item.judgement is not Judgement.GOOD and item.verdict.judgement is not Judgement.GOOD
    ]
    errors = [error for item in assessed if (error := item.focus_error_um) is not None]

    print(
        f"\nverdict right, farther than 5 % from a limit: {format_rate(sum(item.is_right for item in far_from_limit), len(far_from_limit))}"
    )
    print(f"verdict right, all exposures: {format_rate(sum(item.is_right for item in assessed), len(assessed))}")
    print(f"main cause right: {format_rate(sum(item.main in item.accepted for item in not_good), len(not_good))}")
    called_bad = sum(item.verdict.judgement is Judgement.BAD for item in good)
    print(f"good exposures called bad: {format_rate(called_bad, len(good))}")
    without_reason = [item for item in assessed if not item.verdict.reason]
    print(
        f"nothing reported, and lost more than a fifth: {format_rate(sum(item.lost > 0.2 for item in without_reason), len(without_reason))}"
    )
    widths_after_move = [width for item in assessed if (width := item.width_after_move) is not None]
    print(
        f"stars sharper after the advised move of the hexapod: {format_rate(sum(width < 1 for width in widths_after_move), len(widths_after_move))}"
    )
    if errors:
        within = format_rate(sum(error <= 15 for error in errors), len(errors))
        print(f"focus offset within 15 um where it is named: {within}; largest error {max(errors):.0f} um")


def print_cost(seed: int, measured: list[DetectorMeasurements]) -> None:
    """Print the CPU time of a verdict on 189 detectors."""
    camera = load_camera("LSSTCam")
    numbers = sorted(camera.science_ids)
    rows = [
        SimpleNamespace(detector=number, metrics=item.metrics, amps=item.amps, areas=item.areas)
        for index, number in enumerate(numbers)
        for item in (measured[index % len(measured)],)
    ]
    summary = make_exposure_summary(draw_faulty_exposure(seed), measured)
    summary.detectors = {number: DetectorStatus(state=DetectorState.FINISHED) for number in numbers}
    judge(summary, camera, rows)
    times = []
    for _ in range(N_REPEAT):
        begin = time.process_time()
        judge(summary, camera, rows)
        times.append(1000 * (time.process_time() - begin))
    print(f"a verdict on {len(rows)} detectors: {np.median(times):.0f} ms of CPU time, median of {N_REPEAT}")


def main() -> None:
    """Draw, measure, judge, and print."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--n", type=int, default=100, help="exposures with known causes (100)")
    parser.add_argument("--first", type=int, default=1000, help="first seed (1000)")
    parser.add_argument("--measured", type=Path, help="file that keeps what was measured")
    parser.add_argument("--mistakes", action="store_true", help="list each wrong verdict")
    parser.add_argument("--changed", type=int, default=300, help="exposures with changed pixels and headers (300)")
    parser.add_argument("--nights", type=int, default=3, help="varying nights of each camera (3)")
    parser.add_argument("--exposures", type=int, default=100, help="exposures in each night (100)")
    parser.add_argument("--camera", action="append", choices=CAMERAS, help="camera of the nights (both)")
    options = parser.parse_args()
    seeds = range(options.first, options.first + options.n)
    with tempfile.TemporaryDirectory(prefix="bench-verdict-") as folder:
        measurements = Measurements(Path(folder), options.measured)
        if options.nights:
            print_nights(options, measurements, Path(folder))
        if options.changed:
            changed = range(options.first, options.first + options.changed)
            print_random_changes(changed, measurements, list_mistakes=options.mistakes)
        measured = {seed: measurements.measure_causes(seed) for seed in seeds}
    if not measured:
        return
    assessed = [assess(draw_faulty_exposure(seed), measured[seed]) for seed in seeds]
    if options.mistakes:
        for seed, item in zip(seeds, assessed, strict=True):
            if (not item.is_right and not item.is_near_limit) or not item.names_right_cause:
                misses = {name.value: round(miss, 2) for name, miss in item.misses.items() if miss > 0.9}
                print(
                    f"{seed}: {item.judgement.value} by {sorted(item.accepted)} {misses}; verdict: {item.verdict.text}"
                )
    print_confusion_table(assessed)
    print_scores(assessed)
    print_cost(seeds[0], measured[seeds[0]])


if __name__ == "__main__":
    main()
