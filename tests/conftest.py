"""Settings and fixtures for all tests."""

import gc
import os
import signal
import ssl
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
import structlog
from hypothesis import HealthCheck, settings

from rapid.base.runtime.clock import CLOCK
from rapid.base.runtime.offline import keep_astropy_offline
from rapid.base.runtime.progress import list_progress
from rapid.redaction import forget_secrets
from tests.support.environment import JUDGE_CACHE_VARIABLE, PLOTS_VARIABLE
from tests.support.fork_server import ForkedProcess, start_roles_with
from tests.support.leftovers import stop_leftovers
from tests.support.new_stores import copied_stores

# Property tests use the same examples in every run and have no time limit, so their result depends only on the code.
settings.register_profile("search", deadline=None, suppress_health_check=[HealthCheck.too_slow])
settings.register_profile("steady", settings.get_profile("search"), derandomize=True)
settings.load_profile("steady")


def pytest_configure(config: pytest.Config) -> None:
    """Prepare the environment that the tests and their processes inherit."""
    keep_astropy_offline()
    # Plots cost more than all other work on a small camera's raws.
    os.environ[PLOTS_VARIABLE] = "false"
    os.environ[JUDGE_CACHE_VARIABLE] = "0"
    # A shell makes its background jobs ignore SIGINT, and the roles that tests stop with it would inherit that.
    if signal.getsignal(signal.SIGINT) is signal.SIG_IGN:
        signal.signal(signal.SIGINT, signal.default_int_handler)
    # Tests that change HOME, as pytester does, would compile every kernel and list every font again.
    os.environ.setdefault("XDG_CACHE_HOME", str(Path.home() / ".cache"))
    # With a folder of certificates, httpx reads them on demand. Otherwise it parses a whole bundle for every client.
    if certificates := ssl.get_default_verify_paths().capath:
        os.environ.setdefault("SSL_CERT_DIR", certificates)
        if Path(os.environ.get("SSL_CERT_FILE", "")).parent == Path(certificates):  # It is the bundle of that folder.
            del os.environ["SSL_CERT_FILE"]
    if not hasattr(config, "workerinput"):  # Workers of xdist belong to the run that started them.
        cleanup = ExitStack()
        cleanup.enter_context(stop_leftovers())
        config.add_cleanup(cleanup.close)


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Iterator[None]:
    """Keep the garbage collector away from the million objects of the collection, which all live to the end."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.enable()
        gc.collect()
        gc.freeze()
        # Tests create many objects and few cycles. With the default thresholds, collecting took a tenth of the time.
        gc.set_threshold(50_000, 50, 50)


@pytest.fixture(scope="module", autouse=True)
def same_environment() -> Iterator[None]:
    """Fail the last test of a module that leaves a ``RAPID_`` variable changed, because later modules would inherit it."""
    before = {name: value for name, value in os.environ.items() if name.startswith("RAPID_")}
    yield
    after = {name: value for name, value in os.environ.items() if name.startswith("RAPID_")}
    assert after == before, "a module must leave the environment as it found it"


def pytest_runtest_setup() -> None:
    """Forget the passwords and the faults of earlier tests, and the level and stream that they chose for the log."""
    forget_secrets()
    for progress in list_progress():
        progress.clear()
    structlog.reset_defaults()


@pytest.hookimpl(wrapper=True)
def pytest_fixture_setup(fixturedef: pytest.FixtureDef) -> Iterator[None]:
    """Refuse a session fixture that sets a ``RAPID_`` variable, which `same_environment` cannot notice."""
    before = dict(os.environ)
    result = yield
    changed = [name for name, value in os.environ.items() if name.startswith("RAPID_") and before.get(name) != value]
    if fixturedef.scope == "session" and changed:
        pytest.fail(f"The session fixture {fixturedef.argname} sets {changed} for all later tests. Narrow its scope.")
    return result


@pytest.fixture(scope="session", autouse=True)
def _forked_roles() -> Iterator[None]:
    """Start the roles of supervisors, and the children of roles, from the fork server."""
    with start_roles_with(ForkedProcess):
        yield


@pytest.fixture(scope="session", autouse=True)
def _copied_stores() -> Iterator[None]:
    with copied_stores():
        yield


@pytest.fixture(scope="module")
def with_plots() -> Iterator[None]:
    """Let gathers draw plots as in production, until the end of the module."""
    with pytest.MonkeyPatch.context() as patch:
        patch.delenv(PLOTS_VARIABLE)
        yield


@pytest.fixture
def cold_start(_forked_roles: None) -> Iterator[None]:
    """Start the roles of supervisors, and the children of roles, as in production: each with a new interpreter."""
    with start_roles_with(subprocess.Popen):
        yield


@pytest.fixture(autouse=True)
def own_clock() -> Iterator[None]:
    """Forget the clock of a test's Redis, which may have been shifted."""
    yield
    CLOCK.offset_s = 0.0
