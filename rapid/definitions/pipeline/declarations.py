"""What a file of pipelines declares besides payloads: further inputs, focal-plane steps and scheduled analyses."""

from collections.abc import Iterable, Sequence
from typing import Any, Literal

from pydantic import Field, model_validator

from rapid.documents import FrozenModel

NAME = r"^[a-z][a-z0-9_]*$"
"""Regular expression for the name of a pipeline, payload, step or pool."""


class Needs(FrozenModel):
    """The other frames that an afterburner reads. A word alone stands for ``exposures``, and a list for ``detectors``."""

    exposures: Literal["same", "previous", "group"] = Field(
        default="same",
        description="Its own exposure, the one before it in the night, or the others of its group. `needs: pair` means `group`.",
    )
    detectors: tuple[str | int, ...] = Field(
        default=(), description="Names, numbers or rafts. By default, each job gets frames of its own detector."
    )
    wait_s: float = Field(
        default=60.0, ge=0, le=86_400, description="Time after the summary for which it waits for missing frames [s]."
    )

    @model_validator(mode="before")
    @classmethod
    def _expand_short_form(cls, fields: Any) -> Any:
        if isinstance(fields, str):
            return {"exposures": "group" if fields == "pair" else fields}
        return {"detectors": fields} if isinstance(fields, list) else fields

    @model_validator(mode="after")
    def _check_not_empty(self) -> "Needs":
        if self.exposures == "same" and not self.detectors:
            raise ValueError("name other exposures or other detectors")
        return self


class GatherStep(FrozenModel):
    """One focal-plane step and its configuration."""

    step: str = Field(pattern=NAME, description="Name in the entry-point group rapid.gather_steps.")
    config: dict[str, Any] = Field(default_factory=dict, description="Settings of the step.")
    after_verdict: bool = Field(
        default=True,
        description="Whether it runs after the verdict and the afterburner. Otherwise the verdict waits for its metrics.",
    )
    rubintv_channel: str = Field(
        default="", pattern=r"^\w*$", description="The channel of RubinTV that shows its picture of the step's name."
    )


def merge_gather_steps(inherited: Sequence[GatherStep], own: Iterable[GatherStep]) -> tuple[GatherStep, ...]:
    """Return the inherited steps with their changed settings, and then the new ones."""
    steps = {step.step: step for step in inherited}
    for step in own:
        if base := steps.get(step.step):
            changes = step.model_dump(exclude_unset=True) | {"config": base.config | step.config}
            steps[step.step] = base.model_copy(update=changes)
        else:
            steps[step.step] = step
    return tuple(steps.values())


class ScheduledAnalysis(FrozenModel):
    """An analysis that runs unasked, on the time from a night's first exposure of the sky to its latest."""

    name: str = Field(pattern=NAME, description="Name in the entry-point group rapid.analyses.")
    config: dict[str, Any] = Field(default_factory=dict, description="Settings of the analysis.")
    every_s: float | None = Field(
        default=None, ge=1, description="Least time between two runs while exposures arrive [s]."
    )
    at: Literal["end_of_night"] = Field(default="end_of_night", description="When it runs in any case.")
    report: bool = Field(default=True, description="Whether its text, plots and tables appear in the night's report.")
