"""Whether a quick look at a part of the rows gives the verdict and the numbers of the whole image.

    python bench/bench_rows.py [--n 100] [--changed 200] [--first 1000] [--fraction 0.25] [--least-ccds 1] [--most-ccds 25]

The exposures are those of `bench_verdict.py`. Its CCDs are too small for strips, so here they have the 4000 rows of real
ones, 448 columns and 1000 stars. Each raw is measured both ways. A single such CCD has too few stars for strips, so the
exposures of mosaics are counted apart.
"""

import argparse
import math
import sys
import tempfile
from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import count, islice
from pathlib import Path

import numpy as np

sys.path.insert(0, str(Path(__file__).parent.parent))

from payloads.isr.payload import IsrConfig
from payloads.verdict.judge import judge
from payloads.verdict.verdict import Judgement, Verdict
from tests.support.assessed_verdicts import summary_of
from tests.support.small_field import Measured, SmallField
from tests.support.troubled_exposures import draw
from tests.support.unforeseen_troubles import Telescope, draw_unforeseen, judge_unforeseen

AMP_ROWS, N_STARS = 2000, 1000
MEDIAN_ERROR = math.sqrt(math.pi / 2)
"""Error of a median relative to that of a mean."""
SCATTERS = {"psf_fwhm_arcsec": "psf_fwhm_scatter_arcsec", "psf_e1": "psf_e1_scatter", "psf_e2": "psf_e2_scatter"}

Pairs = list[tuple[Measured, Measured]]


@dataclass(kw_only=True)
class BothWays(SmallField):
    """Measures each raw whole and in part."""

    part: SmallField

    def measure_raw(self, raw, quality, camera):
        return super().measure_raw(raw, quality, camera), self.part.measure_raw(raw, quality, camera)


def with_more_stars(drawn):
    return replace(drawn, exposure=drawn.exposure.model_copy(update={"stars_per_detector": N_STARS}))


def take(field: BothWays, known: range, changed: list[int]) -> Iterator[tuple[str, Pairs, list[Verdict]]]:
    """Yield the name of each exposure, the results of its CCDs, and its verdicts: whole first."""
    telescope = Telescope(field)
    for what in map(with_more_stars, map(draw_unforeseen, changed)):
        taken = telescope.take(what)
        ways = [
            replace(taken, found=[one[n] for one in taken.found], before=[one[n] for one in taken.before])
            for n in (0, 1)
        ]
        yield f"{what.seed} {what.name}", taken.found, [judge_unforeseen(what, way, field.camera).said for way in ways]
    for seed in known:
        trouble = with_more_stars(draw(seed))
        pairs = field.measure(trouble.exposure)
        yield str(seed), pairs, [judge(summary_of(trouble, way), field.camera, way) for way in zip(*pairs, strict=True)]


def print_numbers(pairs: Pairs) -> None:
    """Print how far the numbers of CCDs in part are from those of all rows."""
    differences, in_errors = defaultdict(list), defaultdict(list)
    for whole, part in ((a.metrics, b.metrics) for a, b in pairs if "measured_fraction" in b.metrics):
        errors = {name: MEDIAN_ERROR * part[key] / math.sqrt(part["n_psf_stars"]) for name, key in SCATTERS.items()}
        for name, error in (errors | {"zero_point_mag": part["zero_point_error_mag"]}).items():
            if error and whole[name] is not None:
                differences[name].append(abs(part[name] - whole[name]))
                in_errors[name].append(differences[name][-1] / error)
    for name, found in differences.items():
        within = 100 * np.mean(np.array(in_errors[name]) <= 3)
        print(
            f"{name:16} median difference {np.median(found):.4f}; {within:.1f} % of {len(found)} CCDs within 3 errors"
        )
    whole = Counter(part.metrics.get("all_rows_note") for _, part in pairs if "measured_fraction" not in part.metrics)
    print(f"{whole.total()} of {len(pairs)} CCDs needed all rows: {dict(whole.most_common())}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--n", type=int, default=100, help="exposures with known causes")
    parser.add_argument("--changed", type=int, default=200, help="exposures with changed pixels and headers")
    parser.add_argument("--first", type=int, default=1000, help="first seed")
    parser.add_argument("--fraction", type=float, default=0.25, help="of the rows")
    parser.add_argument("--least-ccds", type=int, default=1, help="of changed exposures")
    parser.add_argument("--most-ccds", type=int, default=25, help="of changed exposures")
    options = parser.parse_args()
    words, of_mosaics, pairs = [], [], []
    with tempfile.TemporaryDirectory(prefix="bench-rows-") as folder:
        in_part = SmallField(Path(folder), amp_rows=AMP_ROWS, isr=IsrConfig(row_fraction=options.fraction))
        field = BothWays(Path(folder), amp_rows=AMP_ROWS, part=in_part)
        seeds = (
            one
            for one in count(options.first)
            if options.least_ccds <= len(draw_unforeseen(one).exposure.detectors) <= options.most_ccds
        )
        known, changed = range(options.first, options.first + options.n), list(islice(seeds, options.changed))
        for name, found, (whole, part) in take(field, known, changed):
            pairs += found
            words.append((whole.judgement, part.judgement))
            of_mosaics += words[-1:] if len(found) > 1 else []
            if whole.judgement is not part.judgement:
                print(f"{name}, {len(found)} CCDs\n  whole:   {whole.text}\n  in part: {part.text}", flush=True)
    print(f"the same word: {sum(whole is part for whole, part in words)} of {len(words)}")
    print(f"  with several CCDs: {sum(whole is part for whole, part in of_mosaics)} of {len(of_mosaics)}")
    n_bad = sum(whole is Judgement.BAD for whole, _ in words)
    print(f"Good in part, but Bad whole: {words.count((Judgement.BAD, Judgement.GOOD))} of {n_bad} Bad ones")
    print_numbers(pairs)


if __name__ == "__main__":
    main()
