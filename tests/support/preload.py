"""Load, in the fork server, what roles, commands and children need. Only `tests.support.fork_server` uses this module."""

import gc
import importlib
import os

from rapid.base.runtime import plugins
from rapid.base.runtime.process_start import SINGLE_THREAD_ENV

MODULES = (
    "tests.support.fork_server", "rapid.cli", "rapid.system.run", "rapid.system.logs", "rapid.head.role",
    "rapid.gather.role", "rapid.worker.role", "rapid.display.app", "rapid.publish.role",
    "rapid.worker.child", "rapid.gather.plot_process", "rapid.display.images.image_process", "payloads.focus.joint",
    "alembic.command", "astropy.coordinates", "astropy.wcs", "scipy.optimize", "scipy.ndimage",
    "matplotlib.figure", "matplotlib.backends.backend_agg",
)  # fmt: skip

# The server must not keep the settings of the test that happened to start it.
for name in [name for name in os.environ if name.startswith("RAPID_")]:
    del os.environ[name]
# A process with threads cannot be forked safely, and these libraries would start some.
os.environ.update(SINGLE_THREAD_ENV, JE_ARROW_MALLOC_CONF="background_thread:false")
importlib.import_module("cv2").setNumThreads(1)

for name in MODULES:
    importlib.import_module(name)
importlib.import_module("rapid.definitions.camera.store").load_camera("LSSTCam")  # Most test cameras are based on it.
importlib.import_module("rapid.definitions.metrics").load_metrics()

# Load the kernels. Forked processes may have other plugins, so they must not find ours in a cache: pipelines are cached
# by search path, and no test uses this one.
os.environ["RAPID_PIPELINE_PATH"] = os.pathsep
importlib.import_module("replay.simulated.all_kernels").compile_all_kernels(report=lambda _text: None)
plugins.list_entry_points.cache_clear()
plugins.definition_folders.cache_clear()
gc.freeze()
