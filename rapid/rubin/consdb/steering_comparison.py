"""Compare the numbers that move the telescope, the Zernikes and the pointing offsets, with those of another system.

The summit's present system writes each detector's Zernikes to ConsDB, in micrometres and in the axes of the optics, and
its pointing offsets to the file of the pointing script (lsst-so/rubintv_production, 3d256ff2).
"""

import math
import statistics
from collections import defaultdict
from collections.abc import Iterable, Mapping

from pydantic import Field

from rapid.documents import FrozenModel

Measurements = dict[int, dict[tuple[str, int | None], float]]
"""Values by sequence number, and then by term and detector. The detector is None for a value of the whole exposure."""


class ComparedValue(FrozenModel):
    """One value of both systems."""

    term: str
    detector: int | None
    ours: float
    theirs: float

    @property
    def difference(self) -> float:
        """Ours minus theirs."""
        return self.ours - self.theirs


class ExposureDifferences(FrozenModel):
    """The values that both systems have for one exposure."""

    seq_num: int
    rms_difference: float
    values: list[ComparedValue]
    n_unmatched: int = Field(description="Number of values that only one system has.")


class TermDifferences(FrozenModel):
    """One term, over all exposures and detectors. Differences are ours minus theirs."""

    term: str
    n_values: int
    median_difference: float
    rms_difference: float
    largest_difference: float


class SteeringComparison(FrozenModel):
    """The comparison of the Zernikes or of the pointing offsets of a night."""

    unit: str
    rms_difference: float | None = Field(description="Over all values; None if the systems have none in common.")
    terms: list[TermDifferences]
    exposures: list[ExposureDifferences]
    only_ours: list[int] = Field(description="Sequence numbers for which the other system has none of our values.")
    only_theirs: list[int] = Field(description="Sequence numbers for which we have none of its values.")


def compare_measurements(ours: Measurements, theirs: Measurements, *, unit: str) -> SteeringComparison:
    """Compare the values of two systems, for each exposure and in total."""
    exposures = []
    differences_by_term = defaultdict(list)
    for seq_num in sorted(ours.keys() & theirs.keys()):
        our_values, their_values = ours[seq_num], theirs[seq_num]
        values = [
            ComparedValue(term=term, detector=detector, ours=value, theirs=their_values[term, detector])
            for (term, detector), value in our_values.items()
            if (term, detector) in their_values and math.isfinite(value)
        ]
        if not values:
            continue

        rms = _compute_rms(value.difference for value in values)
        n_unmatched = len(our_values.keys() | their_values.keys()) - len(values)
        exposures.append(
            ExposureDifferences(seq_num=seq_num, rms_difference=rms, values=values, n_unmatched=n_unmatched)
        )
        for value in values:
            differences_by_term[value.term].append(value.difference)

    compared = {exposure.seq_num for exposure in exposures}
    all_differences = [value.difference for exposure in exposures for value in exposure.values]
    return SteeringComparison(
        unit=unit,
        rms_difference=_compute_rms(all_differences) if all_differences else None,
        terms=_summarise_terms(differences_by_term),
        exposures=exposures,
        only_ours=sorted(ours.keys() - compared),
        only_theirs=sorted(theirs.keys() - compared),
    )


def _summarise_terms(differences_by_term: Mapping[str, list[float]]) -> list[TermDifferences]:
    return [
        TermDifferences(
            term=term,
            n_values=len(differences),
            median_difference=statistics.median(differences),
            rms_difference=_compute_rms(differences),
            largest_difference=max(differences, key=abs),
        )
        for term, differences in differences_by_term.items()
    ]


def _compute_rms(values: Iterable[float]) -> float:
    return math.sqrt(statistics.fmean(value * value for value in values))
