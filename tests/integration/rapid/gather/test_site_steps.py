"""A site's focal-plane steps run in processes of their own, and their mistakes cost only their own output."""

import asyncio
import contextlib
import dataclasses
import os
import sys

import pytest

from rapid.base.runtime import plugins
from rapid.base.runtime.progress import list_reports
from rapid.coordination.health.findings import list_findings
from rapid.definitions.pipeline.store import PACKAGED, load_pipeline_registry
from rapid.errors import ConfigurationError
from rapid.gather.focal_plane import StepSite
from rapid.gather.steps import FocalPlaneSteps
from rapid.gather.summary_maker import SummaryMaker
from rapid.stores.products.store import open_products
from rapid.stores.results.store import open_results
from rapid.worker.registry import check_pipelines
from tests.support.gather.gather_steps import JOB
from tests.support.records import make_result

pytestmark = pytest.mark.slow("it starts Python")

SOURCE = """
import os, pathlib
from payloads.plugin import PayloadConfig
from rapid.errors import StoreError


def misbehave(summary):
    fault = pathlib.Path(__file__).with_name("fault").read_text()
    summary.metrics["half"] = 1
    exec(fault)
    del summary.metrics["half"]


def count_rings(summary, results, products):
    misbehave(summary)
    return {"n_rings": 3}


count_rings.time_limit_s = 5


class Scale:
    name, version = "scale", "7"

    class Config(PayloadConfig):
        factor: float = 1.0

    def __init__(self, config):
        self.factor = config.factor

    def run(self, plane):
        misbehave(plane.summary)
        for result in plane.results:
            plane.detector_metrics[result.detector]["scaled"] = self.factor * result.detector
        return {"had_verdict": plane.summary.verdict is not None}
"""
FAULTS = {
    "raise KeyError('x_px')": "KeyError: 'x_px'",
    "raise SystemExit('no licence')": "no licence",
    "raise StoreError('it is away')": "it is away",
    "summary.metrics['radii'] = [1, 2]": "the metric radii",
    "summary.products['plot'] = object()": "cannot be stored",
    "os._exit(3)": "ended with status 3",
    "import re; re.match('(a+)+b', 60 * 'a')": "time limit",  # Nothing but a signal ends this call.
}


@pytest.fixture
def site(tmp_path, monkeypatch):
    info = tmp_path / "their_steps-1.2.dist-info"
    info.mkdir()
    (info / "METADATA").write_text("Metadata-Version: 2.1\nName: their_steps\nVersion: 1.2\n")
    entries = "rings = their_steps:count_rings\nscale = their_steps:Scale\nbad = no_such_module:step\n"
    (info / "entry_points.txt").write_text(f"[rapid.gather_steps]\n{entries}")
    (tmp_path / "their_steps.py").write_text(SOURCE)
    (tmp_path / "fault").write_text("")
    monkeypatch.syspath_prepend(str(tmp_path))
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=os.pathsep)
    monkeypatch.setattr(plugins, "_unusable", {})
    monkeypatch.delitem(sys.modules, "their_steps", raising=False)
    plugins.list_entry_points.cache_clear()
    yield tmp_path
    plugins.list_entry_points.cache_clear()


def define(folder, gather: str):
    (folder / "site.yaml").write_text(f"pipelines: [{{name: quicklook, extends: quicklook, gather: [{gather}]}}]")
    return load_pipeline_registry([folder, PACKAGED])


@contextlib.asynccontextmanager
async def open_maker(folder, gather: str = ""):
    urls = {"results": str(folder / "results.sqlite"), "products": str(folder / "products")}
    with open_results(urls["results"]) as results:
        results.put_result(make_result(1, 94))
        steps = FocalPlaneSteps(define(folder, gather), StepSite(**urls, camera="LSSTCam", is_live=False))
        products = open_products(urls["products"])
        try:
            yield SummaryMaker(results, products, steps_of=steps, requirements=None, draws_mosaics=False), results
        finally:
            await steps.close()


def describe_findings() -> str:
    reports = [dataclasses.replace(report, waited_s=report.waited_s + 5) for report in list_reports()]
    return " ".join(finding.text for finding in list_findings(None, reports))


async def test_a_failing_step_leaves_a_note_and_a_finding_until_it_works(site):
    async with open_maker(site) as (maker, _):
        for version, (fault, reason) in enumerate(FAULTS.items(), start=1):
            (site / "fault").write_text(fault)
            failed = await asyncio.to_thread(maker.make_summary, JOB.model_copy(update={"version": 2 * version}))
            assert not {"half", "n_rings"} & failed.metrics.keys()
            for text in (failed.metrics["count_rings_note"], describe_findings()):
                assert "gather step rings" in text
                assert reason in text

            (site / "fault").write_text("")
            sound = await asyncio.to_thread(maker.make_summary, JOB.model_copy(update={"version": 2 * version + 1}))
            assert (sound.metrics["n_rings"], sound.verdict.judgement) == (3, failed.verdict.judgement)
            assert "gather step rings" not in describe_findings()


async def test_a_listed_step_follows_the_verdict_and_has_settings_and_values_for_each_detector(site):
    async with open_maker(site, "{step: scale, config: {factor: 2}}") as (maker, results):
        first = await asyncio.to_thread(maker.make_summary, JOB)
        assert "scaled_median" not in first.metrics

        (site / "fault").write_text("1 / 0")
        failed = await asyncio.to_thread(maker.run_steps_after_verdict, first)
        assert "ZeroDivisionError" in failed.metrics["scale_note"]

        (site / "fault").write_text("")
        summary = await asyncio.to_thread(maker.run_steps_after_verdict, failed)
        assert (summary.metrics["scaled_median"], summary.metrics["had_verdict"]) == (188, True)
        assert "scale_note" not in summary.metrics
        assert results.read_metric(summary, "scaled") == {94: 188}
        (code,) = summary.provenance.code["quicklook_after.gather"]
        assert (code.steps, code.packages) == ({"scale": "7"}, {"their_steps": "1.2"})

        second = await asyncio.to_thread(maker.make_summary, JOB.model_copy(update={"version": 2}))
        assert "scaled_median" not in second.metrics, "a verdict must not depend on whether a later step has run"


async def test_a_step_that_the_verdict_needs_precedes_it_and_one_that_cannot_be_imported_says_so(site):
    gather = "{step: scale, after_verdict: false}, {step: bad, after_verdict: false}"
    async with open_maker(site, gather) as (maker, _):
        summary = await asyncio.to_thread(maker.make_summary, JOB)
    assert (summary.metrics["scaled_median"], summary.metrics["had_verdict"]) == (94, False)
    assert "no_such_module" in summary.metrics["bad_note"]


@pytest.mark.parametrize(
    ("gather", "reason"),
    [
        ("{step: scales}", "no focal-plane step named scales"),
        ("{step: scale, config: {factr: 2}}", "factor perhaps"),
        ("{step: rings, config: {n: 2}}", "a function has no settings"),
    ],
)
def test_a_mistake_in_a_list_of_steps_is_named(site, gather, reason):
    with pytest.raises(ConfigurationError, match=reason):
        check_pipelines(define(site, gather))
