"""Find focal-plane steps by name, in the entry-point group ``rapid.gather_steps``, and check their settings."""

from inspect import isclass
from typing import Any

from rapid.base.runtime.plugins import GATHER_STEPS, is_packaged, list_entry_points, load_entry, report_unusable
from rapid.definitions.pipeline.configs import read_config
from rapid.definitions.pipeline.declarations import GatherStep
from rapid.documents import FrozenModel
from rapid.errors import ConfigurationError


def list_site_steps() -> list[str]:
    """Return the names of the steps that other packages register, in order."""
    return [name for name in list_entry_points(GATHER_STEPS) if not is_packaged(GATHER_STEPS, name)]


def load_step(name: str) -> Any:
    """Return the class or the function of a step. The errors are those of `load_entry`."""
    step = load_entry(GATHER_STEPS, name)
    if not callable(step):
        raise report_unusable(GATHER_STEPS, name, "the entry point is not callable")
    if isclass(step) and (missing := [one for one in ("version", "Config", "run") if not hasattr(step, one)]):
        raise report_unusable(GATHER_STEPS, name, f"its class lacks {', '.join(missing)}")
    return step


def resolve_step_config(entry: GatherStep) -> FrozenModel:
    """Return the checked settings of a step with its defaults. Raises `ConfigurationError`, or as `load_step`."""
    step = load_step(entry.step)
    if entry.config and not isclass(step):
        raise ConfigurationError(f"{entry.step}.config", "a step that is a function has no settings")
    model: type[FrozenModel] = getattr(step, "Config", FrozenModel)
    return read_config(entry.step, model, entry.config)
