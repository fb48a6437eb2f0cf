"""Messages between the gather and its plot process. Each task and each response is one line of JSON."""

from typing import Literal

from pydantic import Field

from rapid.documents import FrozenModel, NoExtraFieldsModel

PLOTS_DURATION_KEY, PLOTS_DELAY_KEY = "plots_s", "plots_after_s"
"""Keys in a summary's timings: the time to draw its plots, and the delay between its publication and their start."""
FILE_PLOTS_DURATION_KEY = "plot_files_s"
"""Key in a summary's timings: the time to draw the plots that the pages draw themselves, and that only files need."""

PLOT_MODULE = "rapid.gather.plot_process"


class PlotTask(FrozenModel):
    """Draw the plots of one version of a summary: those that pages show, those that only files need, or all."""

    kind: Literal["plots"] = "plots"
    camera: str
    exposure: int
    run: str
    pipeline: str
    version: int
    plots: Literal["shown", "files", "all"] = "all"


class NightTask(FrozenModel):
    """Compute the statistics of a night, and bring its movie up to date."""

    kind: Literal["night"] = "night"
    camera: str
    day_obs: int
    run: str
    with_movie: bool = True


class PlotProcessTask(FrozenModel):
    """A task for the plot process, with the URLs of the stores that it needs."""

    results_url: str
    products_url: str
    task: PlotTask | NightTask = Field(discriminator="kind")


class PlotProcessResponse(NoExtraFieldsModel):
    """The response of the plot process: the keys of the new products by kind, or an error."""

    products: dict[str, str] = Field(default_factory=dict)
    error: dict[str, object] | None = None
