"""Give the focal-plane steps the settings of the site."""

from typing import Any

from rapid.gather.focal_plane import StepSite
from rapid.system.limit_files import check_thresholds
from rapid.system.settings import RoleSettings

SHARED_SETTINGS = ("telemetry", "seeing_monitor", "wavefront_budget_s", "wavefront_pairs", "adapter_settings")


def make_step_site(settings: RoleSettings, **fields: Any) -> StepSite:
    """Return the settings for the steps. The keywords are the other fields of `StepSite`."""
    shared = {name: getattr(settings, name) for name in SHARED_SETTINGS}
    return StepSite(thresholds=check_thresholds(settings), **shared, **fields)
