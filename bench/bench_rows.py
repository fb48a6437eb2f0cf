"""Check whether a quick look at a fraction of the rows gives the same verdict and numbers as the whole image.

    python bench/bench_rows.py [--n 100] [--changed 200] [--first 1000] [--fraction 0.25] [--min-ccds 1] [--max-ccds 25]

The exposures are those of `bench_verdict.py`. Its CCDs are too small for strips, so here they have the 4000 rows of real
ones, 448 columns and 1000 stars. Each raw is measured both ways. A single such CCD has too few stars for strips, so the
exposures of mosaics are counted separately.
"""

import argparse
import math
import sys
import tempfile
from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import replace
from itertools import count, islice
from pathlib import Path

import numpy as np

sys.path.insert(0, str(Path(__file__).parent.parent))

from payloads.isr.payload import IsrConfig
from payloads.verdict.judge import judge
from payloads.verdict.verdict import Judgement, Verdict
from tests.support.assessed_verdicts import make_exposure_summary
from tests.support.changed_exposures import Telescope, draw_changed_exposure, judge_changed_exposure
from tests.support.faulty_exposures import draw_faulty_exposure
from tests.support.small_field import DetectorMeasurements, SmallField

AMP_ROWS, N_STARS = 2000, 1000
MEDIAN_TO_MEAN_ERROR_RATIO = math.sqrt(math.pi / 2)
"""Error of a median relative to that of a mean."""
SCATTER_METRICS = {"psf_fwhm_arcsec": "psf_fwhm_scatter_arcsec", "psf_e1": "psf_e1_scatter", "psf_e2": "psf_e2_scatter"}

FullAndStripResults = list[tuple[DetectorMeasurements, DetectorMeasurements]]


def with_more_stars(drawn):
    return replace(drawn, exposure=drawn.exposure.model_copy(update={"stars_per_detector": N_STARS}))


def measure_exposures(
    fields: list[SmallField], seeds: range, changed: list[int]
) -> Iterator[tuple[str, FullAndStripResults, list[Verdict]]]:
    """Yield the name of each exposure, the results of its CCDs, and its verdicts, with the same raws for each of the fields."""
    telescopes = [Telescope(field) for field in fields]
    for change in map(with_more_stars, map(draw_changed_exposure, changed)):
        taken = [telescope.take(change) for telescope in telescopes]
        pairs = list(zip(*(field_result.rows for field_result in taken), strict=True))
        yield (
            f"{change.seed} {change.name}",
            pairs,
            [judge_changed_exposure(change, field_result).verdict for field_result in taken],
        )
    for seed in seeds:
        fault = with_more_stars(draw_faulty_exposure(seed))
        field_results = [field.measure(fault.exposure) for field in fields]
        verdicts = [
            judge(make_exposure_summary(fault, field_result), fields[0].camera, field_result)
            for field_result in field_results
        ]
        yield str(seed), list(zip(*field_results, strict=True)), verdicts


def print_metric_differences(pairs: FullAndStripResults) -> None:
    """Print how much the numbers from strips differ from those of all rows."""
    differences, differences_in_sigma = defaultdict(list), defaultdict(list)
    for whole, strips in ((a.metrics, b.metrics) for a, b in pairs if "measured_fraction" in b.metrics):
        errors = {
            name: MEDIAN_TO_MEAN_ERROR_RATIO * strips[key] / math.sqrt(strips["n_psf_stars"])
            for name, key in SCATTER_METRICS.items()
        }
        for name, error in (errors | {"zero_point_mag": strips["zero_point_error_mag"]}).items():
            if error and whole[name] is not None:
                differences[name].append(abs(strips[name] - whole[name]))
                differences_in_sigma[name].append(differences[name][-1] / error)
    for name, values in differences.items():
        within = 100 * np.mean(np.array(differences_in_sigma[name]) <= 3)
        print(
            f"{name:16} median difference {np.median(values):.4f}; {within:.1f} % of {len(values)} CCDs within 3 errors"
        )
    whole = Counter(
        strips.metrics.get("all_rows_note") for _, strips in pairs if "measured_fraction" not in strips.metrics
    )
    print(f"{whole.total()} of {len(pairs)} CCDs needed all rows: {dict(whole.most_common())}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--n", type=int, default=100, help="exposures with known causes")
    parser.add_argument("--changed", type=int, default=200, help="exposures with changed pixels and headers")
    parser.add_argument("--first", type=int, default=1000, help="first seed")
    parser.add_argument("--fraction", type=float, default=0.25, help="fraction of the rows")
    parser.add_argument("--min-ccds", type=int, default=1, help="minimum number of CCDs of a changed exposure")
    parser.add_argument("--max-ccds", type=int, default=25, help="maximum number of CCDs of a changed exposure")
    options = parser.parse_args()
    grades, mosaic_grades, pairs = [], [], []
    with tempfile.TemporaryDirectory(prefix="bench-rows-") as folder:
        fields = [
            SmallField(Path(tempfile.mkdtemp(dir=folder)), amp_rows=AMP_ROWS, isr=isr)
            for isr in (IsrConfig(), IsrConfig(row_fraction=options.fraction))
        ]
        seeds = (
            seed
            for seed in count(options.first)
            if options.min_ccds <= len(draw_changed_exposure(seed).exposure.detectors) <= options.max_ccds
        )
        known_seeds, changed = range(options.first, options.first + options.n), list(islice(seeds, options.changed))
        for name, ccds, (from_all_rows, from_strips) in measure_exposures(fields, known_seeds, changed):
            pairs += ccds
            grades.append((from_all_rows.judgement, from_strips.judgement))
            mosaic_grades += grades[-1:] if len(ccds) > 1 else []
            if from_all_rows.judgement is not from_strips.judgement:
                print(
                    f"{name}, {len(ccds)} CCDs\n  whole:   {from_all_rows.text}\n  in part: {from_strips.text}",
                    flush=True,
                )
    print(
        f"the same grade: {sum(from_all_rows is from_strips for from_all_rows, from_strips in grades)} of {len(grades)}"
    )
    print(
        f"  with several CCDs: {sum(from_all_rows is from_strips for from_all_rows, from_strips in mosaic_grades)} of {len(mosaic_grades)}"
    )
    n_bad = sum(from_all_rows is Judgement.BAD for from_all_rows, _ in grades)
    print(f"Good in part, but Bad whole: {grades.count((Judgement.BAD, Judgement.GOOD))} of {n_bad} Bad ones")
    print_metric_differences(pairs)


if __name__ == "__main__":
    main()
