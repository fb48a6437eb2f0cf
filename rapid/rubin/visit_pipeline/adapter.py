"""The adapter with the settings of the step ``visit_pipeline``."""

from pydantic import Field

from rapid.system.adapters import Adapter, SettingsGroup


class VisitPipelineSettings(SettingsGroup):
    """The limit of the step's process."""

    visit_memory_mb: int | None = Field(
        default=None,
        ge=100,
        description="Memory that the process of a gather's `visit_pipeline` may allocate [MB]; unlimited if unset.",
    )


class VisitPipelineAdapter(Adapter):
    """Declares the step's settings. What the tasks write is subject to the duty ``active_optics``."""

    Config, runs_in_shadow = VisitPipelineSettings, True
