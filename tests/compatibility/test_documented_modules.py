"""Each module of the manual's page of Python names can be imported, and does its work."""

import re
from collections.abc import Callable, Iterator
from datetime import UTC, datetime
from importlib import import_module
from pathlib import Path

import pytest

from rapid.errors import ConfigurationError

PAGE = Path(__file__).parents[2] / "docs" / "python.md"


def list_documented_modules(page: str) -> Iterator[str]:
    """Yield the modules in the table of ``docs/python.md``; ``.models`` is a sibling of the module before it."""
    for cell in re.findall(r"^\| (`.*?) \|", page, re.MULTILINE):
        package = ""
        for name in re.findall(r"`(.+?)`", cell):
            module = package + name if name.startswith(".") else name
            package = module.rpartition(".")[0]
            yield module


MODULES = list(list_documented_modules(PAGE.read_text()))


def is_refused(call: Callable[[], object], error: type[Exception]) -> bool:
    """Return whether a call raises this error."""
    try:
        call()
    except error:
        return True
    return False


CALLS = {
    "rapid.client": lambda m: m.make_spec(exposures=[2026112000012]).select.exposures == (2026112000012,),
    "rapid.client.alerts": lambda m: is_refused(lambda: m.AlertClient("localhost"), ConfigurationError),
    "rapid.client.frames": lambda m: is_refused(lambda: m.process("missing.fits"), FileNotFoundError),
    "rapid.gather.focal_plane": lambda m: m.StepSite(results="", products="", camera="LSSTCam").is_live,
    "rapid.alerts.receivers": lambda m: {"slack", "webhook"} <= set(m.channel_names()),
    "rapid.alerts.messages": lambda m: m.Status.TRIGGER.is_firing and not m.Status.RESOLVE.is_firing,
    "rapid.client.tables": lambda m: m.make_table([{"x_px": 1.5}], first=(), units={})["x_px"].unit == "pix",
    "rapid.stores.results.store": lambda m: m.open_results("sqlite://").nights("LSSTCam") == [],
    "rapid.stores.results.models": lambda m: "metrics" in m.ExposureSummary.model_fields,
    "rapid.stores.products.store": lambda m: list(m.open_products("products").list()) == [],
    "rapid.stores.calibs.store": lambda m: m.make_calib_id(
        "bias", "LSSTCam", 94, None, datetime(2026, 11, 20, tzinfo=UTC), 1
    ).startswith("LSSTCam-094-bias"),
    "rapid.stores.trends.store": lambda m: (
        m.TrendStore(import_module("rapid.stores.results.store").open_results("sqlite://").engine).metrics("LSSTCam")
        == []
    ),
    "payloads.trend.table": lambda m: len(m.history_table([])) == 0,
    "rapid.definitions.camera.store": lambda m: len(m.load_camera("LSSTCam").detectors) == 205,
    "rapid.definitions.camera.models": lambda m: m.Box(x0=0, y0=0, width=2, height=3).x1 == 2,
    "rapid.definitions.exposure.models": lambda m: m.make_exposure_id(20261120, 12) == 2026112000012,
    "rapid.definitions.exposure.naming": lambda m: (
        m.parse_raw_name("MC_O_20261120_000012_R22_S11.fits").exposure_id == 2026112000012
    ),
    "rapid.definitions.exposure.formats": lambda m: "fits" in m.format_names(),
    "rapid.definitions.patterns": lambda m: len(m.list_patterns()) > 5,
    "rapid.definitions.pipeline.store": lambda m: m.load_pipeline("quicklook").name == "quicklook",
    "rapid.definitions.pipeline.models": lambda m: m.Step(payload="isr").config == {},
    "payloads.analyses": lambda m: m.Report("Calm.").plots == {} and "mount_jitter" in m.analysis_names(),
    "payloads.plugin": lambda m: m.NoCalibs().get("bias") is None,
    "payloads.mask": lambda m: m.SAT in m.MASK_PLANES.values(),
    "rapid.system.adapters": lambda m: m.Adapter.duty == "" and not m.Adapter.runs_in_shadow,
    "rapid.publish.destinations": lambda m: is_refused(m.Mirror, TypeError),
    "rapid.coordination.raw_sources": lambda m: m.find_location("/raws", None, {}) is None,
    "rapid.coordination.requests.request_lists": lambda m: isinstance(m.load_request_lists()["GROUP"], m.RequestList),
    "rapid.outside.arrival.inspect_raw": lambda m: m.read_arrivals(__file__, None)[0].code == "raw_not_fits",
    "rapid.outside.arrival.listing": lambda m: m.ExposureRaws().raws == {},
    "rapid.display.plugin_routes": lambda m: "access" in m.RouteContext.__annotations__,
    "rapid.publish.delivery": lambda m: m.ResultsDestination().run == "prompt",
    "rapid.base.runtime.plugins": lambda m: "isr" in m.list_entry_points(m.PAYLOADS),
    "replay.pytest_plugin": lambda m: m.rapid_night.name == m.MARKER,
    "payloads.verdict.verdict": lambda m: m.Verdict(judgement="good").text == "Good.",
    "rapid.errors": lambda m: m.PayloadError("no stars", detector=94).to_dict()["message"] == "no stars",
}


@pytest.mark.parametrize("name", MODULES)
def test_a_name_of_the_page_can_be_imported_and_called(name, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert CALLS[name](import_module(name))


def test_each_module_declares_the_names_that_the_manual_imports_from_it():
    declared = {name: set(import_module(name).__all__) for name in MODULES}
    undeclared = [
        f"{page.name}: {module}.{name}"
        for page in (*PAGE.parent.rglob("*.md"), *PAGE.parent.rglob("*.py"))
        if page.suffix == ".md" or "examples" in page.parts
        for module, names in re.findall(r"^\s*from ([\w.]+) import ([\w, ]+)", page.read_text(), re.MULTILINE)
        for name in names.split(", ")
        if module in declared and name not in declared[module]
    ]
    assert undeclared == []
