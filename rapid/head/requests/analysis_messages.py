"""Messages between the head and the process of an analysis."""

from datetime import datetime
from typing import Any

from pydantic import Field, TypeAdapter

from rapid.coordination.requests.answers import AnalysisAnswer
from rapid.coordination.requests.models import RequestFault
from rapid.documents import FrozenModel

FAILURE_CODE = "analysis_failed"

OUTCOME_ADAPTER: TypeAdapter[AnalysisAnswer | RequestFault] = TypeAdapter(AnalysisAnswer | RequestFault)


class AnalysisSettings(FrozenModel):
    """The settings of a site that analyses need.

    Attributes
    ----------
    results, products
        Locations of the results store and of the products store.
    telemetry
        Configuration of the telemetry archive.
    limit_s
        Maximum run time of an analysis [s].
    """

    results: str = Field(repr=False)
    products: str = Field(repr=False)
    telemetry: dict[str, Any] = Field(default_factory=dict, repr=False)
    limit_s: float


class AnalysisTask(FrozenModel):
    """The description of one analysis, which the head sends to the analysis process.

    Attributes
    ----------
    analysis
        Name of the analysis to run.
    time
        Start and end of the time span to analyse [UTC].
    config
        The request's settings, by analysis name.
    """

    site: AnalysisSettings
    camera: str
    request_id: str
    analysis: str
    time: tuple[datetime, datetime]
    config: dict[str, dict[str, Any]]
