"""Whatever a site's plugin does, its role goes on, the error names it, and it is used again when it works."""

import dataclasses
import sys
import threading
from types import SimpleNamespace

import pytest

from rapid.alerts.receivers import read_receiver
from rapid.base.runtime import guard, plugins
from rapid.base.runtime.progress import list_reports
from rapid.coordination.health.findings import list_findings
from rapid.definitions.exposure.formats import load_format, read_guarded
from rapid.definitions.pipeline.step_registry import load_step
from rapid.errors import RapidError, StoreError
from rapid.head.services.analysis_check import _try_import
from rapid.publish.alerts.attempt import call_channel
from rapid.system.publish_parts import REAL_PARTS
from tests.support.raws import make_raw
from tests.support.site_plugins import ENTRY_POINTS, install_site_package
from tests.support.waiting import wait_until

REASONS = {
    "hangs": "time limit",
    "refuses": "Connection refused",
    "full": "No space left",
    "read_only": "Read-only",
    "exits": "no licence",
}


@pytest.fixture
def site(tmp_path, monkeypatch):
    install_site_package(tmp_path / "site", monkeypatch, *ENTRY_POINTS, time_limit_s=2.0)
    monkeypatch.setattr(plugins, "_unusable", {})
    monkeypatch.delitem(sys.modules, "site_package", raising=False)
    caches = plugins.list_entry_points, load_format
    for cache in caches:
        cache.cache_clear()
    yield tmp_path / "site"
    for cache in caches:
        cache.cache_clear()


def describe_findings() -> str:
    """Return the findings that the present reports give once they have lasted for some seconds."""
    reports = [dataclasses.replace(report, waited_s=report.waited_s + 5) for report in list_reports()]
    return " ".join(finding.text for finding in list_findings(None, reports))


def make_call(kind):
    if kind == "destination":
        destination = REAL_PARTS.make_plugin("archive")
        return lambda: destination.send(None, b"1")
    if kind == "channel":
        receiver = read_receiver({"pager": "555"})
        return lambda: call_channel(receiver, lambda: receiver.send_to(None, receiver.recipients))
    data = make_raw(1)
    return lambda: read_guarded(load_format("site_fits"), data, uri="a.fits", camera=None)


@pytest.mark.parametrize("fault", REASONS)
@pytest.mark.parametrize("kind", ["destination", "channel", "format"])
def test_a_failing_call_raises_an_error_that_is_retried(site, kind, fault):
    call = make_call(kind)
    (site / f"{kind}.fault").write_text(fault)
    with pytest.raises((StoreError, OSError), match=REASONS[fault]):
        call()
    (site / f"{kind}.fault").unlink()
    call()


def test_a_plugin_is_not_called_again_while_a_late_call_keeps_computing(monkeypatch):
    monkeypatch.setattr(guard, "MAX_IDLE_CPU_S", 0.0)
    monkeypatch.setattr(guard, "PAUSE_S", 0.0)
    spinning_guard, stop = guard.Guard("format", SimpleNamespace(time_limit_s=0.1)), threading.Event()

    def spin():
        while not stop.is_set():
            pass

    def try_call():
        try:
            return spinning_guard.call(lambda: "called")
        except RapidError as error:
            return error.message

    try:
        with pytest.raises(RapidError, match="time limit"):
            spinning_guard.call(spin)
        wait_until(lambda: "still computing" in try_call(), "the refusal", interval_s=0.1)
    finally:
        stop.set()
    wait_until(lambda: try_call() == "called", "the next call")


def test_plugins_that_cannot_be_imported_are_findings(site):
    (site / "site_package.py").write_text("raise SystemExit('no licence')")
    with pytest.raises(RapidError, match="no licence"):
        load_step("rings")
    with pytest.raises(StoreError, match="no licence"):
        read_receiver({"pager": "555", "tone": "loud"}).send(None)
    assert "The gather step rings does not work" in describe_findings()
    assert "The alert channel pager does not work" in describe_findings()


@pytest.mark.slow("it starts Python")
async def test_an_analysis_is_imported_in_a_process_of_its_own(site):
    assert "No module named 'no_such_package'" in await _try_import("seeing")
    assert await _try_import("mount_jitter") == ""
