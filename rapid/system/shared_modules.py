"""Load once what several child processes need, before they are forked (`rapid.base.runtime.standby`).

They then share the memory and the time of the imports. A role's own modules are not among them, because these register
the role's metrics.
"""

import importlib
from collections.abc import Iterable

PAYLOAD_MODULES = ("rapid.worker.child", "payloads.isr.payload", "payloads.quality.payload")
"""What a payload process needs for an exposure of the sky."""

ROLE_MODULES = (
    "rapid.base.http.http_client",
    "rapid.base.runtime.served_metrics",
    "rapid.coordination.control.store",
    "rapid.coordination.requests.models",
    "rapid.gather.summary_maker",
    "rapid.system.run",
)
"""What several roles need."""


def load_shared_modules(names: Iterable[str]) -> None:
    """Import modules, and all of numba."""
    from payloads.kernel.initialise import initialise_numba

    for name in names:
        importlib.import_module(name)
    initialise_numba()
