"""How long the summary of a pipeline may take because of a slow fit."""

from rapid.definitions.pipeline.models import is_wavefront_pipeline
from rapid.definitions.pipeline.store import default_pipeline_registry


def find_fit_time_limit_s(pipeline_name: str) -> float:
    """Return the time for which the gather may fit a whole visit or a wavefront; 0 for a pipeline without such a fit."""
    pipeline = default_pipeline_registry().get(pipeline_name)
    if pipeline is None:
        return 0.0
    has_fit = is_wavefront_pipeline(pipeline.name) or any(step.config.get("visit_pipeline") for step in pipeline.steps)
    return pipeline.time_limit_s if has_fit else 0.0
