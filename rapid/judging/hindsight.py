"""Grade the exposures of a night with hindsight: against the whole night, and not only against the earlier exposures.

The verdicts that the observers saw stay in the summaries.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path

from pydantic import TypeAdapter, ValidationError

from payloads.verdict.grades import LimitedQuantity
from payloads.verdict.judge import Assessment
from payloads.verdict.verdict import Verdict
from rapid.definitions.camera.models import Camera
from rapid.judging.metrics import convert_units, find_unit_factors
from rapid.judging.sweeps import fit_unfinished_sweeps
from rapid.judging.verdicts import find_camera, revise_verdicts
from rapid.stores.nightlog.night import load_compact_exposure_summaries
from rapid.stores.results.due import DueStore, NightKey
from rapid.stores.results.features import FeatureStore
from rapid.stores.results.models import ExposureSummary, Scalar
from rapid.stores.results.store import ResultsStore


@dataclass(frozen=True)
class Hindsight:
    """The verdicts of a night with hindsight.

    Attributes
    ----------
    revisions
        The `_outline` of the stored verdict and the verdict with hindsight, by the name of the summary.
    problem
        Why the night could not be judged again; empty if it was.
    unit_factors
        The factors for sizes and for charges, by exposure id, where the pixel scale or the gain has since been corrected.
    sweep_fits
        The metrics of best focus that the summaries of a sweep lack, by exposure id.
    values
        The values that an observer's limits would be compared with, by the name of the summary.
    """

    revisions: Mapping[str, tuple[str, Verdict]] = field(default_factory=dict)
    problem: str = ""
    unit_factors: Mapping[int, tuple[float, float]] = field(default_factory=dict)
    sweep_fits: Mapping[int, Mapping[str, Scalar]] = field(default_factory=dict)
    values: Mapping[str, Mapping[LimitedQuantity, float]] = field(default_factory=dict)

    @classmethod
    def collect(
        cls,
        results: ResultsStore,
        summaries: Sequence[ExposureSummary],
        revised: Sequence[tuple[ExposureSummary, Assessment]],
    ) -> "Hindsight":
        """Return the hindsight of some summaries of a night, from their `revise_verdicts`."""
        revisions = {_name_summary(summary): (_outline(summary.verdict), new.verdict) for summary, new in revised}
        values = {_name_summary(summary): new.values for summary, new in revised}
        if not summaries or (camera := find_camera(summaries[0].camera)) is None:
            return cls(revisions, values=values)
        return cls(
            revisions,
            unit_factors=_find_unit_factors(results, summaries, camera),
            sweep_fits=fit_unfinished_sweeps(((summary, new.verdict) for summary, new in revised), results, camera),
            values=values,
        )

    def encode(self) -> bytes:
        """Return the document that is stored."""
        return _make_adapter().dump_json(self)

    def revise(self, summaries: Iterable[ExposureSummary]) -> list[ExposureSummary]:
        """Return the summaries as `revise_one` gives them."""
        return [self.revise_one(summary) for summary in summaries]

    def revise_one(self, summary: ExposureSummary) -> ExposureSummary:
        """Return a summary with its verdict with hindsight, and with its metrics in the present units.

        It stays as it is if it has no stored features, or has got a new verdict in the meantime.
        """
        if (revised := self.get_verdict(summary)) is summary.verdict:
            return summary
        metrics = summary.metrics
        if sweep_fit := self.sweep_fits.get(summary.exposure):
            metrics = {**sweep_fit, **metrics}
        return summary.model_copy(update={"verdict": revised, "metrics": self.convert(summary.exposure, metrics)})

    def get_verdict(self, summary: ExposureSummary) -> Verdict | None:
        """Return the verdict that `revise_one` gives a summary."""
        stored, revised = self.revisions.get(_name_summary(summary), ("", None))
        return revised if revised is not None and stored == _outline(summary.verdict) else summary.verdict

    def get_values(self, summary: ExposureSummary) -> Mapping[LimitedQuantity, float]:
        """Return the values of an exposure that an observer's limits would be compared with."""
        return self.values.get(_name_summary(summary), {})

    def convert(self, exposure_id: int, metrics: dict[str, Scalar]) -> dict[str, Scalar]:
        """Return the metrics of an exposure, or of one of its detectors, for the present pixel scale and gain."""
        return convert_units(metrics, self.unit_factors.get(exposure_id))


NO_HINDSIGHT = Hindsight()


@cache
def _make_adapter() -> TypeAdapter[Hindsight]:
    return TypeAdapter(Hindsight)


def _name_summary(summary: ExposureSummary) -> str:
    return f"{summary.run} {summary.exposure} {summary.pipeline} {summary.version}"


def _outline(verdict: Verdict | None) -> str:
    """Return a text that differs between two verdicts unless they have the same findings, however these are worded."""
    if verdict is None:
        return ""
    causes = [f"{cause.kind}.{cause.variant}={cause.size}" for cause in verdict.causes_to_correct]
    return " ".join((verdict.judgement, *causes, *(entry.code for entry in verdict.not_measured)))


def read_stored_hindsight(results: ResultsStore, night: NightKey) -> Hindsight | None:
    """Return the hindsight with which a night was last settled; None if it has none, or a damaged one."""
    document = DueStore(results.engine).read_document(night, "verdicts")
    try:
        return _make_adapter().validate_json(document) if document else None
    except ValidationError:
        return None


def judge_whole_night(
    results: ResultsStore, camera: str, day_obs: int, *, run: str = "prompt", requirements: Path | None = None
) -> Hindsight:
    """Judge every exposure of a night against the whole night, without storing anything.

    Raises
    ------
    ConfigurationError
        Raised if the site's file of requirements is not valid.
    """
    summaries = load_compact_exposure_summaries(results, camera, day_obs, run=run)
    revised = list(revise_verdicts(summaries, results, requirements=requirements))
    return Hindsight.collect(results, summaries, revised)


def _find_unit_factors(
    results: ResultsStore, summaries: Sequence[ExposureSummary], camera: Camera
) -> dict[int, tuple[float, float]]:
    measured = FeatureStore(results.engine).get_measured(summaries)
    factors = {summary.exposure: find_unit_factors(summary, record, camera) for summary, record in measured}
    return {exposure_id: pair for exposure_id, pair in factors.items() if pair}
