"""Request and response models for reprocessing campaigns."""

from collections.abc import Mapping
from typing import Any, Self

from pydantic import BaseModel, Field

from rapid.coordination.campaign.records import DEADLINE_S
from rapid.coordination.requests.campaigns import CampaignAnswer, CampaignSelection
from rapid.coordination.requests.models import (
    Detectors,
    Progress,
    RequestFault,
    RequestPriority,
    RequestRecord,
    RequestState,
)
from rapid.documents import FrozenModel, from_attributes
from rapid.errors import BadRequestError

REQUEST_FIELDS = ("run", "pipeline", "detectors", "config", "label", "client_key", "deadline_s")
"""Fields of a `CampaignRequestBody` that are copied unchanged to the processing request. The others select its exposures."""


class CampaignRequestBody(CampaignSelection):
    """A request to start a campaign: the exposures to reprocess, and the name of the run for the results."""

    run: str = Field(description="Name of the campaign, which is also the run of its results.")
    pipeline: str | None = Field(
        default=None, description="Pipeline to run; default: the one that the pipeline rules select for each exposure."
    )
    detectors: Detectors | None = Field(
        default=None, description="A CCD selection expression, or detector numbers and names."
    )
    config: dict[str, dict[str, Any]] = Field(default_factory=dict, description="Settings to change, by payload.")
    label: str = Field(default="", description="Description shown in the list.")
    client_key: str | None = Field(default=None, description="A repeated request with the same key has no effect.")
    deadline_s: float = Field(default=DEADLINE_S, description="Time from acceptance until it expires [s].")


def make_request_document(campaign_body: Any) -> dict[str, Any]:
    """Convert the JSON body of a `CampaignRequestBody` to a processing request.

    Raises
    ------
    BadRequestError
        Raised for an invalid request body or an unknown field.
    """
    if not isinstance(campaign_body, Mapping):
        raise BadRequestError("campaign", "must be a JSON object")
    for name in campaign_body:
        if name == "resume" or name not in CampaignRequestBody.model_fields:
            raise BadRequestError(str(name)[:100], "a campaign has no such field")
    if not campaign_body.get("run"):
        raise BadRequestError("run", "a campaign needs a name")
    if "nights" not in campaign_body:
        raise BadRequestError("nights", "is required; list the nights to reprocess")
    document: dict[str, Any] = {
        name: campaign_body[name] for name in REQUEST_FIELDS if campaign_body.get(name) is not None
    }
    document.setdefault("deadline_s", DEADLINE_S)
    document.setdefault("label", f"campaign {str(campaign_body['run'])[:80]}")
    selection = {name: value for name, value in campaign_body.items() if name not in REQUEST_FIELDS}
    return {**document, "select": {"campaign": selection}, "priority": RequestPriority.BACKLOG.value}


class CampaignView(FrozenModel):
    """The state of a campaign. Each resumption is a new processing request; this shows the newest one."""

    run: str = Field(description="Its name, under which results are stored.")
    request_id: str
    state: RequestState
    label: str = ""
    asked_by: str = Field(default="", description="The user who started the campaign.")
    source: str = Field(default="", description="The interface through which it was started, such as http.")
    selection: CampaignSelection
    pipeline: str | None = None
    detectors: Detectors | None = None
    config: dict[str, dict[str, Any]] = Field(default_factory=dict)
    created_ms: int = 0
    started_ms: int | None = None
    finished_ms: int | None = None
    deadline_ms: int | None = None
    progress: Progress = Progress()
    answer: CampaignAnswer | None = Field(default=None, description="The outcome, once the campaign has finished.")
    error: RequestFault | None = None

    @classmethod
    def of(cls, record: RequestRecord, *, with_missing_detectors: bool = True) -> Self:
        """Return the view of a campaign, given the record of its processing request.

        Parameters
        ----------
        with_missing_detectors
            Whether to include the missing detectors of each exposure.
        """
        spec = record.spec
        if spec is None or spec.select.campaign is None:
            raise BadRequestError("run", f"{record.run} is not a campaign")
        outcome = record.answer.campaign if record.answer is not None else None
        if outcome is not None and not with_missing_detectors:
            outcome = outcome.model_copy(update={"not_done": {}})
        return from_attributes(
            cls,
            record,
            label=spec.label,
            selection=spec.select.campaign,
            pipeline=spec.pipeline,
            detectors=spec.detectors,
            config=spec.config,
            answer=outcome,
        )


class CampaignList(BaseModel):
    """Campaigns, newest first, without the missing detectors of each exposure."""

    campaigns: list[CampaignView]


class MetricChange(BaseModel):
    """Differences of one metric between two runs, over all common exposures and detectors."""

    metric: str
    n: int = Field(description="Number of common values.")
    n_outside: int = Field(description="Number of values that differ by more than the tolerance.")
    worst: float | None = Field(
        description="Largest ratio of a difference to the tolerance; None if the tolerance is 0."
    )
    median_before: float
    median_after: float
    median_change: float


class RunDifference(BaseModel):
    """One difference between two runs."""

    kind: str
    where: str = Field(description="The place of the difference, such as an exposure and a detector.")
    message: str


class ChangedGrade(BaseModel):
    """An exposure to which two runs give different grades."""

    exposure_id: int
    before: str = Field(description="The verdict of the reference run.")
    after: str = Field(description="The verdict of the other run.")


class RunComparison(BaseModel):
    """The comparison of two runs."""

    before: str = Field(description="Name of the reference run.")
    after: str = Field(description="Name of the run that is compared with the reference.")
    nights: list[int]
    n_verdicts: int = Field(description="Number of exposures that both runs have graded.")
    other_verdicts: list[ChangedGrade] = Field(description="Those of them whose grades differ.")
    is_good: bool = Field(description="Whether all differences are within the tolerance.")
    n_exposures: int = Field(description="Number of common exposures.")
    n_values: int = Field(description="Number of values compared.")
    counts: dict[str, int] = Field(description="Number of differences by kind.")
    metrics: list[MetricChange] = Field(description="Metrics, largest differences first.")
    findings: list[RunDifference] = Field(description="The first 1000 differences.")
