"""Whatever a site's plugin does, its role goes on, the error names it, and it is used again when it works."""

import dataclasses
import sys
import threading
from types import SimpleNamespace

import numpy as np
import pytest

from rapid.alerts.receivers import read_receiver
from rapid.base.runtime import guard, plugins
from rapid.base.runtime.progress import list_reports
from rapid.coordination.health.findings import list_findings
from rapid.definitions.exposure.formats import load_format, read_guarded
from rapid.errors import PayloadError, RapidError, Store, StoreError
from rapid.gather.plugin_steps import PluginStep, load_plugin_steps
from rapid.head.services.analysis_check import _try_import
from rapid.publish.alerts.attempt import call_channel
from rapid.system.publish_parts import REAL_PARTS
from tests.support.gather.gather_steps import (
    JOB,
    make_gatherer,  # noqa: F401 - a fixture
)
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


@pytest.mark.parametrize("fault", REASONS)
def test_a_failing_step_leaves_a_note_and_a_finding(site, make_gatherer, fault):  # noqa: F811
    gatherer = make_gatherer(*load_plugin_steps())
    (site / "step.fault").write_text(fault)
    metrics = gatherer.make_summary(JOB).metrics
    assert "n_rings" not in metrics
    for text in (metrics["count_rings_note"], describe_findings()):
        assert "gather step rings" in text
        assert REASONS[fault] in text

    (site / "step.fault").unlink()
    metrics = gatherer.make_summary(JOB.model_copy(update={"version": 2})).metrics
    assert (metrics["n_rings"], type(metrics["n_rings"])) == (3, int)
    assert "gather step rings" not in describe_findings()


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


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        (lambda summary: summary.metrics.update(radii=[1, 2]), "the metric radii"),
        (lambda summary: summary.products.update(plot=np.zeros(3)), "cannot be stored"),
        (lambda summary: setattr(summary, "metrics", None), "cannot be stored"),
    ],
)
def test_a_step_cannot_make_its_summary_unreadable(make_gatherer, change, reason):  # noqa: F811
    summary = make_gatherer().make_summary(JOB)
    before = summary.model_copy(deep=True)
    with pytest.raises(PayloadError, match=f"gather step odd.*{reason}"):
        PluginStep("odd", lambda draft, *_: change(draft))(summary, None, None)
    assert summary == before


@pytest.mark.parametrize("facts", [{}, {"store": Store.PRODUCTS}])
def test_the_error_of_a_step_is_the_fault_of_that_step_whatever_it_claims(make_gatherer, facts):  # noqa: F811
    def step(*_):
        raise StoreError("it is away", **facts)

    with pytest.raises(PayloadError, match="gather step odd"):
        PluginStep("odd", step)(make_gatherer().make_summary(JOB), None, None)


def test_an_endless_loop_is_ended_and_then_tried_less_often():
    endless_guard, threads = guard.Guard("step", SimpleNamespace(time_limit_s=0.2)), []

    def spin():
        threads.append(threading.current_thread())
        while True:
            pass

    for _ in range(guard.MAX_TIMEOUTS + 2):
        with pytest.raises(RapidError, match="time limit"):
            endless_guard.call(spin)
    wait_until(lambda: not any(thread.is_alive() for thread in threads), "the end of the loops")
    assert len(threads) <= guard.MAX_TIMEOUTS


def test_plugins_that_cannot_be_imported_are_findings(site):
    (site / "site_package.py").write_text("raise SystemExit('no licence')")
    assert load_plugin_steps() == ()
    with pytest.raises(StoreError, match="no licence"):
        read_receiver({"pager": "555", "tone": "loud"}).send(None)
    assert "The gather step rings does not work" in describe_findings()
    assert "The alert channel pager does not work" in describe_findings()


@pytest.mark.slow("it starts Python")
async def test_an_analysis_is_imported_in_a_process_of_its_own(site):
    assert "No module named 'no_such_package'" in await _try_import("seeing")
    assert await _try_import("mount_jitter") == ""
