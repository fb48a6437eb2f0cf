"""Kernels: functions over arrays that numba compiles once per machine.

Decorate such a function with `kernel`. Numba caches its machine code in a folder that is named after a digest of the
kernel's code (`payloads.kernel.digest`), so all checkouts, environments and processes of a user share one cache
(`payloads.kernel.store`). The first process that needs a kernel compiles it, and the others wait for the result.
`payloads.kernel.progress` reports the compilations.
"""

from typing import TYPE_CHECKING, Any

from payloads.kernel.progress import Compilation, watch_compilations
from rapid.base.runtime.process_start import hide_modules

if TYPE_CHECKING:
    from payloads.kernel.dispatcher import Kernel, kernel

__all__ = ["Compilation", "Kernel", "kernel", "watch_compilations"]


def __getattr__(name: str) -> Any:
    # Importing numba takes half a second. The supervisor process only counts cached kernels, and does not need it.
    if name in {"Kernel", "kernel"}:
        # If they are installed, numba imports coverage for a feature that is off, and scipy to check its version.
        with hide_modules("coverage", "scipy"):
            from payloads.kernel import dispatcher

        return getattr(dispatcher, name)
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
