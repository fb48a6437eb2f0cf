"""The template from which the roles of all replays of one process are forked, so that they import their modules once."""

import atexit
from functools import cache

from rapid.base.runtime import standby
from rapid.base.runtime.process_start import begin_startup
from rapid.base.runtime.template import Template, serve_parent

MODULES = (
    "rapid.cli",
    "rapid.head.role",
    "rapid.gather.role",
    "rapid.worker.role",
    "replay.recording.outputs.process",
)
"""The roles' own modules. Each role then has the metrics of all, which nobody collects from a replay."""


@cache
def _start_template() -> Template:
    template = Template(__name__)
    atexit.register(template.close)
    return template


def get_template() -> Template | None:
    """Return this process's template, which the first call starts; None on a system that cannot fork."""
    return _start_template() if standby.is_supported() else None


if __name__ == "__main__":
    begin_startup()
    from rapid.base.runtime import plugins
    from rapid.system.shared_modules import PAYLOAD_MODULES, ROLE_MODULES, load_shared_modules

    load_shared_modules((*ROLE_MODULES, *PAYLOAD_MODULES, *MODULES))
    # Each night may have plugins of its own.
    plugins.list_entry_points.cache_clear()
    plugins.definition_folders.cache_clear()
    if standby.can_fork():
        serve_parent()
