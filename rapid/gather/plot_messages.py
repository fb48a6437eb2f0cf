"""Messages between the gather and its plot process. Each task and each response is one line of JSON."""

from typing import Literal

from pydantic import Field

from rapid.documents import FrozenModel, NoExtraFieldsModel

PLOTS_DURATION_KEY, PLOTS_DELAY_KEY = "plots_s", "plots_after_s"
"""Keys in a summary's timings: the time to draw its plots, and the delay between its publication and their start."""


class PlotTask(FrozenModel):
    """Draw the plots of one version of a summary."""

    kind: Literal["plots"] = "plots"
    camera: str
    exposure: int
    run: str
    pipeline: str
    version: int


class NightTask(FrozenModel):
    """Compute the statistics of a night, and make its movie."""

    kind: Literal["night"] = "night"
    camera: str
    day_obs: int
    run: str


class PlotProcessTask(FrozenModel):
    """A task for the plot process, with the URLs of the stores that it needs."""

    results_url: str
    products_url: str
    task: PlotTask | NightTask = Field(discriminator="kind")


class PlotProcessResponse(NoExtraFieldsModel):
    """The response of the plot process: the keys of the new products by kind, or an error."""

    products: dict[str, str] = Field(default_factory=dict)
    error: dict[str, object] | None = None
