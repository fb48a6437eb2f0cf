"""A pytest plugin with which a run fails if it has skipped anything. Load it with ``-p tests.support.no_skips``."""

import pytest


def pytest_sessionfinish(session: pytest.Session) -> None:
    reporter = session.config.pluginmanager.get_plugin("terminalreporter")
    if reporter and reporter.stats.get("skipped") and session.exitstatus == pytest.ExitCode.OK:
        reporter.write_line("\nThis run fails, because it has skipped tests.", red=True)
        session.exitstatus = pytest.ExitCode.TESTS_FAILED
