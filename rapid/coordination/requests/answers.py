"""The answers (final results) of processing requests. A *calib* is a calibration product, such as a master bias."""

from pydantic import Field

from payloads.focus.surface_models import FocusSurface
from payloads.verdict.verdict import Action, ExposureVerdict, Judgement, Verdict
from rapid.coordination.requests.calib_actions import CalibStatus
from rapid.coordination.requests.campaigns import CampaignAnswer
from rapid.coordination.requests.completion import MissingInputs
from rapid.coordination.requests.message import RequestModel, optional_field
from rapid.stores.results.models import Scalar


class ExposureAnswer(RequestModel):
    """The results of one exposure under one pipeline."""

    exposure_id: int
    pipeline: str
    run: str
    n_finished: int
    n_expected: int
    is_complete: bool
    metrics: dict[str, Scalar] = Field(default_factory=dict)
    detectors: dict[str, dict[str, Scalar]] | None = optional_field("The `detector_metrics`, by detector's name.")
    verdict: Verdict | None = Field(default=None, description="Whether the exposure is good; None without a verdict.")
    actions: tuple[Action, ...] = Field(default=(), description="The verdict's actions, with their codes and values.")
    current_grade: Judgement | None = Field(
        default=None,
        description="The grade that counts now: an observer's, or that with hindsight and the present limits.",
    )
    products: dict[str, str] = Field(
        default_factory=dict, description="Keys of its output files in the products store, by kind."
    )
    excluded: dict[str, str] = Field(default_factory=dict, description="Reasons by excluded detector.")
    not_finished: dict[str, str] = Field(default_factory=dict, description="State and reason by detector.")


class AmpTest(RequestModel):
    """One test of one amp that failed."""

    detector: str
    amp: str = Field(description="Empty for a test of the detector as a whole.")
    test: str
    value: float | None = Field(description="Measured value; None if it could not be measured.")
    limit: float | None
    message: str


class CalibAnswer(RequestModel):
    """A newly built calib, and whether it passed verification. One that did not pass is stored, but not certified."""

    kind: str
    inputs: tuple[int, ...]
    calib_ids: dict[str, str] = Field(default_factory=dict, description="By detector.")
    passed: bool = Field(description="Whether every CCD has got a certified calib, apart from excluded and dead ones.")
    outcome: str = Field(default="", description="Outcome of the verification: pass, warn, not_measured or fail.")
    states: dict[str, str] = Field(
        default_factory=dict, description="State by detector: certified, unconfirmed or rejected."
    )
    n_amps: int = Field(description="Number of tested amps.")
    failing_amps: dict[str, tuple[str, ...]] = Field(default_factory=dict, description="By detector.")
    failures: tuple[AmpTest, ...] = Field(default=(), description="The first 200 failed tests.")
    not_tested: dict[str, str] = Field(
        default_factory=dict, description="Reasons by detector without a test or a confirmation."
    )


class RedoAnswer(RequestModel):
    """The results that were recomputed because of a bad calib or exposure."""

    bad: tuple[str, ...] = Field(description="Ids of the first 300 bad calibs or exposures.")
    n_results: int = Field(description="Number of affected results, one per detector.")
    n_redone: int = Field(description="Number of those that were recomputed.")
    exposures: tuple[int, ...] = Field(default=(), description="Exposures with new results.")
    rebuilt: dict[str, str] = Field(
        default_factory=dict, description="New calib by the id of the affected calib that it replaces."
    )
    not_redone: dict[str, str] = Field(default_factory=dict, description="Reasons by job; the first 300.")


class AnalysisAnswer(RequestModel):
    """The report of an analysis."""

    text: str
    numbers: dict[str, Scalar] = Field(default_factory=dict)
    plots: dict[str, str] = Field(default_factory=dict, description="Keys of PNG files in the products store.")
    tables: dict[str, str] = Field(default_factory=dict, description="Keys of CSV files in the products store.")


class RequestAnswer(RequestModel):
    """The answer to a request."""

    is_complete: bool = Field(description="Whether every requested detector of every exposure has a result.")
    exposures: tuple[ExposureAnswer, ...] = ()
    missing: tuple[int, ...] = Field(default=(), description="Exposures that did not arrive.")
    lacking: MissingInputs | None = Field(
        default=None, description="Missing exposures, indices of the group, and raws. None if nothing is missing."
    )
    focus: dict[str, Scalar] | None = Field(default=None, description="Best focus of the sweep, with its error.")
    focus_surface: FocusSurface | None = optional_field("The tilt and curvature of the surface of best focus.")
    donut_pair: dict[str, Scalar] | None = Field(default=None, description="Focus offset of the pair.")
    calib: CalibAnswer | None = None
    gains: dict[str, dict[str, float]] | None = Field(
        default=None, description="Gains from pairs of flats [electron/ADU], by detector and amp."
    )
    calibs: tuple[CalibStatus, ...] = Field(default=(), description="New states of the named calibs.")
    redo: RedoAnswer | None = None
    campaign: CampaignAnswer | None = None
    analysis: AnalysisAnswer | None = optional_field("The report of an analysis.")
    verdict: ExposureVerdict | None = optional_field("The verdict that was looked up.")
    actions: tuple[Action, ...] | None = optional_field("The actions of that verdict.")
    named_ids: tuple[int, ...] | None = optional_field("The exposures of that name. The verdict is that of the last.")
    notes: tuple[str, ...] = ()
