"""Commands and roles import only what they need. The tests check packages, because times depend on the machine."""

import subprocess
import sys
from pathlib import Path

import pytest
from bench.ordinary_frames import write_frames

from tests.support.valkey import serve_valkey

REDIS = {"redis", "hiredis", "cryptography", "opentelemetry", "async_timeout"}
"""The packages that redis-py imports. It needs the last one only before Python 3.11.3, as in Debian 12."""
PYDANTIC = {"pydantic", "pydantic_core", "annotated_types", "typing_extensions", "typing_inspection"}
TYPER = {"typer", "annotated_doc", "shellingham", "click"}
HEAVY_PACKAGES = {
    "numba",
    "scipy",
    "astropy",
    "galsim",
    "sep",
    "cv2",
    "av",
    "matplotlib",
    "alembic",
    "boto3",
    "kubernetes",
}
"""Packages that take tenths of a second each to import."""
SETTINGS = {"pydantic_settings", "dotenv", "yaml"}

LIST_IMPORTS_PROGRAM = """
import contextlib, sys
before = set(sys.modules)
with contextlib.suppress(SystemExit):
    {code}
names = {{name.partition(".")[0] for name in set(sys.modules) - before}}
print("loaded", *sorted(name for name in names - sys.stdlib_module_names if not name.startswith(("_", "cython"))))
"""
RUN = "sys.argv = ['rapid', {words}]; from rapid.cli import main; main()"


def list_imports(code: str) -> set[str]:
    """Return the third-party packages that a new interpreter imports to run some code."""
    process = subprocess.run(
        [sys.executable, "-c", LIST_IMPORTS_PROGRAM.format(code=code)], capture_output=True, text=True, check=True
    )
    return set(process.stdout.splitlines()[-1].split()[1:]) - {"rapid", "payloads"}


def test_help_loads_only_the_command_line() -> None:
    assert list_imports(RUN.format(words="'--help'")) <= TYPER


def test_status_loads_only_what_reads_the_job_queue(tmp_path: Path) -> None:
    with serve_valkey(tmp_path) as server:
        loaded = list_imports(RUN.format(words=f"'status', '--redis', '{server.url}'"))
    assert "redis" in loaded
    assert loaded <= TYPER | REDIS | PYDANTIC | SETTINGS


def test_the_client_of_a_script_loads_only_redis_and_pydantic() -> None:
    assert list_imports("import rapid.client") <= REDIS | PYDANTIC


HEAD = "rapid.system.run, rapid.head.role, rapid.outside.arrival.bucket, rapid.coordination.control.backup, rapid.coordination.campaign.listings"


@pytest.mark.parametrize(
    ("modules", "needed"),
    [
        pytest.param(HEAD, set(), id="head"),
        pytest.param("rapid.system.run, rapid.worker.role, rapid.definitions.pipeline.store", set(), id="worker"),
        pytest.param(
            "rapid.system.run, rapid.gather.role, rapid.gather.wavefront, rapid.stores.trends.follow",
            {"numpy"},
            id="gather",
        ),
        pytest.param("rapid.gather.plot_process", {"numpy", "cv2"}, id="plots"),
        pytest.param("rapid.system.run, rapid.display.app", {"numpy"}, id="display"),
    ],
)
def test_a_role_starts_without_what_it_may_need_later(modules: str, needed: set[str]) -> None:
    assert list_imports(f"import {modules}") & (HEAVY_PACKAGES | {"numpy"}) == needed


def test_a_head_checks_the_pattern_of_its_camera_without_numpy() -> None:
    code = (
        "from rapid.definitions.patterns import parse_pattern; from rapid.definitions.camera.store import load_camera; "
    )
    assert "numpy" not in list_imports(code + "parse_pattern('all').detectors(load_camera('LSSTCam'))")


WARM_PAYLOADS = """
import sys
import rapid.worker.child
from rapid.definitions.pipeline.store import load_pipeline
from rapid.worker.run import PipelineRunner
PipelineRunner().get_payloads(load_pipeline("wavefront_fam"))  # only the workers of its pool warm it up
for name in ("quicklook", "donut", "bias", "guider", "spectrum"):
    for payload in PipelineRunner().get_payloads(load_pipeline(name)):
        getattr(payload, "warm_up", int)()
print(*{"astropy", "galsim", "matplotlib", "av", "scipy.ndimage", "scipy.special"} & set(sys.modules))
"""


def test_a_payload_process_starts_without_libraries_for_files_plots_and_fits() -> None:
    """Numba itself imports scipy.linalg, for its BLAS routines."""
    process = subprocess.run([sys.executable, "-c", WARM_PAYLOADS], capture_output=True, text=True, check=True)
    assert process.stdout.split() == []


NUMBA = {"numba", "llvmlite", "numpy", "scipy", "cffi", "pycparser"}
"""The packages that numba imports if they are installed."""
JUDGE = {
    "sqlalchemy",
    "structlog",
    "greenlet",
    "cv2",
    "sep",
    "erfa",
    "botocore",
    "watchdog",
    "psutil",
    "cachetools",
    "setproctitle",
}
"""What else judging a frame may import. Each further package delays every start."""


@pytest.mark.slow("judges in a new interpreter")
def test_judging_a_series_loads_only_the_packages_that_it_is_known_to_need(tmp_path: Path) -> None:
    write_frames(tmp_path, (300, 400), 2)
    code = RUN.format(words=f"'judge', {str(tmp_path)!r}")
    check = "\nassert not {'scipy.linalg', 'scipy.spatial'} & set(sys.modules)"
    loaded = list_imports(code + check)
    assert "numba" in loaded
    assert loaded - (TYPER | PYDANTIC | SETTINGS | NUMBA | JUDGE) == set()


def test_a_supervisor_counts_compiled_kernels_without_their_compiler() -> None:
    assert list_imports("from payloads.kernel import store; store.count_kernels()") == set()


def test_a_results_store_loads_only_the_dialect_of_its_own_database() -> None:
    code = "import sys, rapid.stores.results.store; sys.exit('sqlalchemy.dialects.postgresql' in sys.modules)"
    assert subprocess.run([sys.executable, "-c", code], check=False).returncode == 0
