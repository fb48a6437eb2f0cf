"""Messages between the gather and the process of a site's focal-plane step."""

from rapid.definitions.pipeline.declarations import GatherStep
from rapid.documents import FrozenModel
from rapid.gather.focal_plane import StepSite
from rapid.stores.results.models import ExposureSummary

STEP_MODULE = "rapid.gather.step_process"


class StepTask(FrozenModel):
    """The order to run a step on a summary, or without one to load its code."""

    site: StepSite
    entry: GatherStep
    summary: ExposureSummary | None = None


class StepReply(FrozenModel):
    """The summary as a step has left it, or its error."""

    summary: ExposureSummary | None = None
    error: str = ""
    traceback: str = ""
