"""Measure how often the verdict advises an action on simulated nights of Rubin's survey, and what it makes of faults.

    python bench/bench_survey.py                               # three nights
    python bench/bench_survey.py --nights 1 --mistakes         # list the fault-free exposures with an action
    python bench/bench_survey.py --measured measured.jsonl     # keep the measurements, and only judge them the next time

The nights are those of the packaged plan ``survey``, taken with 25 small CCDs across LSSTCam's field and the telescope as
built. Each starts without any history, and has the packaged limits, zero points and sky levels. In its second half, every
third exposure has one of the faults of Rubin's list. It is judged twice: from the images alone, and with telemetry. The
goal is that fewer than 5 % of the fault-free exposures advise an action. Seeds below 200 were used for development.
"""

import argparse
import sys
import tempfile
from collections import Counter, defaultdict
from functools import partial
from itertools import cycle
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parent.parent))

from bench.bench_verdict import Measurements, format_rate
from payloads.verdict.verdict import Verdict
from tests.support.changed_exposures import name_first_cause
from tests.support.small_field import small_lsstcam
from tests.support.survey_nights import FAULTS, judge_next, plan_survey
from tests.support.verdict_series import Series

FAULT_INTERVAL = 3


def print_results(judged: list[tuple[str, Verdict]], *, list_mistakes: bool) -> None:
    """Print the rates of the fault-free exposures, and the verdicts on each kind of fault."""
    fault_free = [verdict for fault, verdict in judged if not fault]
    with_action = [verdict for verdict in fault_free if verdict.advice]
    print(f"  fault-free, with an action: {format_rate(len(with_action), len(fault_free))}")
    print(f"  fault-free, by grade: {dict(Counter(verdict.judgement.value for verdict in fault_free))}")
    for verdict in with_action if list_mistakes else ():
        print(f"    {verdict.text}")
    outcomes: dict[str, Counter[str]] = defaultdict(Counter)
    for fault, verdict in judged:
        if fault:
            outcomes[fault][f"{verdict.judgement.value}, {name_first_cause(verdict) or 'no cause'}"] += 1
    for fault, counts in outcomes.items():
        print(f"  {fault:28} {'; '.join(f'{n} {outcome}' for outcome, n in counts.most_common())}")


def main() -> None:
    """Simulate, measure, judge, and print."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--nights", type=int, default=3, help="nights, with different phases of the moon (3)")
    parser.add_argument("--exposures", type=int, default=72, help="exposures in each night (72)")
    parser.add_argument("--first", type=int, default=200, help="first seed (200)")
    parser.add_argument("--measured", type=Path, help="file that keeps what was measured")
    parser.add_argument("--mistakes", action="store_true", help="list the fault-free exposures with an action")
    parser.add_argument("--no-faults", action="store_true", help="simulate only fault-free exposures")
    options = parser.parse_args()
    judged: dict[bool, list[tuple[str, Verdict]]] = {False: [], True: []}
    names, first_faulty = cycle(FAULTS), options.exposures if options.no_faults else options.exposures // 2
    with tempfile.TemporaryDirectory(prefix="bench-survey-") as folder:
        measurements = Measurements(Path(folder), options.measured)
        for seed in range(options.first, options.first + options.nights):
            faults = [
                next(names) if index >= first_faulty and index % FAULT_INTERVAL == 0 else ""
                for index in range(options.exposures)
            ]
            night = plan_survey([FAULTS.get(fault, {}) for fault in faults], seed=seed)
            series = {key: Series(small_lsstcam(), Path(folder) / f"{seed}-{key}.sqlite") for key in judged}
            for fault, planned in zip(faults, night, strict=True):
                rows = measurements.measure_exposure(f"survey {seed} {fault}", planned.exposure)
                judge = partial(judge_next, planned=planned, rows=rows)
                for has_telemetry, verdicts in judged.items():
                    verdicts.append((fault, judge(series[has_telemetry], has_telemetry=has_telemetry)))
    for has_telemetry, verdicts in judged.items():
        print("With telemetry" if has_telemetry else "From the images alone")
        print_results(verdicts, list_mistakes=options.mistakes)


if __name__ == "__main__":
    main()
