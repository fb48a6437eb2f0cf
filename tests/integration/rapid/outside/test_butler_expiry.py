"""Our Butler datasets expire if the user sets a period. Those of others, and those that are needed, stay."""

import json
from contextlib import closing
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path

import pytest
from lsst.daf.butler import Butler, CollectionType, DatasetType
from typer.testing import CliRunner

from payloads.lsst_pipeline.output_run import Dataset, OutputRun, make_run_name
from rapid.cli import app
from rapid.definitions.camera.store import load_camera
from rapid.definitions.duties import READ_ONLY_BUTLER_VARIABLE
from rapid.rubin.butler import expiry
from rapid.rubin.butler.idle_expiry import ButlerExpiry
from rapid.rubin.butler.output import make_collection_name
from rapid.stores.results.store import open_results
from rapid.system.retention import make_cleanup, survey_other_systems
from rapid.system.settings import make_settings
from tests.support.publish.aos_repository import CHAIN, AosRepository
from tests.support.records import make_summary

CAMERA = load_camera("LSSTCam")
NOW = datetime.now(UTC)
LATER = NOW + timedelta(days=20)
NIGHT = CAMERA.day_obs_at(NOW - timedelta(days=2))
OUR_RUN, THEIR_RUN = f"{CHAIN}/0123456789ab", f"{CHAIN}/37"
VISIT, UNKNOWN_VISIT = NIGHT * 100_000 + 1, NIGHT * 100_000 + 2
OURS, TAGGED, PUT_BY_OTHERS = 1, 2, 3
"""Detectors."""


class Site:
    """A repository with images of several origins, and an installation that has processed one exposure."""

    def __init__(self, folder: Path) -> None:
        repository = AosRepository(folder)
        self.root, self.data = repository.root, folder / "data"
        self.data.mkdir()
        self.results = open_results(self.make_settings().results)
        self.results.put_summary(make_summary(1, day_obs=NIGHT, gathered_at=NOW))
        for visit in (VISIT, UNKNOWN_VISIT):
            repository.define_visit(visit)
        with Butler.from_config(self.root, writeable=True) as butler:
            for name in ("post_isr_image", "zernikes"):
                dimensions = ("instrument", "visit", "detector")
                butler.registry.registerDatasetType(
                    DatasetType(name, dimensions, "StructuredDataDict", universe=butler.dimensions)
                )
        self.write(OURS)
        self.write(OURS, name="zernikes")
        self.write(OURS, visit=UNKNOWN_VISIT)
        self.write(OURS, run=THEIR_RUN)
        with Butler.from_config(self.root, run=OUR_RUN) as butler:
            butler.collections.register("u/ann/best", CollectionType.TAGGED)
            butler.registry.associate("u/ann/best", [self.write(TAGGED)])
            butler.put({}, "post_isr_image", instrument="LSSTCam", visit=VISIT, detector=PUT_BY_OTHERS)
        self.files = self.list_files()

    def make_settings(self, **changes):
        return make_settings(data=self.data, camera="LSSTCam", publish_aos=self.root, **changes)

    def write(self, detector: int, *, name: str = "post_isr_image", visit: int = VISIT, run: str = OUR_RUN):
        with Butler.from_config(self.root, run=run) as butler:
            data_id = butler.registry.expandDataId(instrument="LSSTCam", visit=visit, detector=detector)
            ref = OutputRun(butler).make_ref(butler.get_dataset_type(name), data_id)
            OutputRun(butler).write([Dataset(ref, {"pixels": 1})])
        return ref

    def list_files(self) -> set[Path]:
        return set(Path(self.root).glob("*/**/*.yaml"))

    def expire(self, now: datetime, **settings) -> set[Path]:
        """Run the publisher's cleanup after it has been up for a month; return all files that are gone."""
        chosen = self.make_settings(**settings)
        cleanup = make_cleanup(chosen, CAMERA, self.results)
        survey = partial(survey_other_systems, chosen, cleanup, self.results)
        role = ButlerExpiry(cleanup, self.results, survey, may_delete=lambda: True)
        role.run_once(NOW, elapsed=timedelta(0))
        role.run_once(now, elapsed=min(now - NOW, timedelta(days=30)))
        return self.files - self.list_files()


@pytest.fixture
def site(tmp_path, monkeypatch):
    monkeypatch.setenv(READ_ONLY_BUTLER_VARIABLE, "")
    with closing((created := Site(tmp_path)).results):
        yield created


def test_only_our_untagged_image_expires_and_only_after_a_period_that_was_set(site, monkeypatch):
    assert not site.expire(LATER)
    assert not site.expire(LATER, keep_butler_outputs_days=30)
    assert not site.expire(LATER, keep_butler_outputs_days=14, shadow=True)
    assert not site.expire(NOW + timedelta(days=400), keep_butler_outputs_days=14), "the clock has jumped"
    with monkeypatch.context() as patch:
        patch.setattr(expiry, "MAX_WRITE_DELAY", timedelta(hours=-1))
        assert not site.expire(LATER, keep_butler_outputs_days=14), "it was written after our last summary"
    (gone,) = site.expire(LATER, keep_butler_outputs_days=14)
    assert str(gone).startswith(f"{site.root}/{OUR_RUN}/post_isr_image/")
    with Butler.from_config(site.root) as butler:
        left = butler.query_datasets("post_isr_image", OUR_RUN, instrument="LSSTCam", visit=VISIT)
    assert {ref.dataId["detector"] for ref in left} == {TAGGED, PUT_BY_OTHERS}


def test_the_command_counts_deletes_and_records_the_chosen_types(site, tmp_path):
    def run(*options: str, root: str = site.root):
        variables = {"RAPID_PUBLISH_AOS": root, "RAPID_EXPIRING_DATASET_TYPES": "post_*, zernikes, no_such_type"}
        words = [
            "cleanup",
            "--data",
            str(site.data),
            "--camera",
            "LSSTCam",
            "--keep-butler-outputs-days",
            "0",
            *options,
        ]
        return CliRunner().invoke(app, words, env=variables)

    assert json.loads(run("--json").stdout)["butler_outputs"]["n_files"] == 0, "they are younger than a day"
    report = json.loads(run("--min-age-hours", "0", "--json").stdout)
    assert report["butler_outputs"]["n_files"] == 2
    assert [report["kept"][reason]["n_files"] for reason in ("unknown", "changed", "tagged")] == [1, 1, 1]
    assert site.list_files() == site.files

    missing = run("--delete", root=str(tmp_path / "nowhere"))
    assert (missing.exit_code, "nowhere" in missing.stderr) == (1, True)
    assert run("--min-age-hours", "0", "--delete").exit_code == 0
    gone, history = site.files - site.list_files(), run("--history").stdout
    assert len(gone) == 2
    assert all(str(path) in history for path in gone)


def test_the_runs_of_the_publisher_and_of_pipelines_expire_and_similar_ones_stay(site, tmp_path, monkeypatch):
    def make_pipeline(name: str, **output: str) -> dict:
        config = {"repository": site.root, "pipeline": "any.yaml", "collections": ["inputs"], **output}
        steps = [{"payload": "butler_pipeline", "config": config}]
        return {"name": name, "version": "1", "description": "The observatory's.", "steps": steps}

    pipelines = [make_pipeline("named", output_run="u/rapid"), make_pipeline("chained", output_chain="u/chain")]
    (tmp_path / "pipelines.yaml").write_text(json.dumps({"pipelines": pipelines}))
    monkeypatch.setenv("RAPID_PIPELINE_PATH", str(tmp_path))
    published = make_collection_name("LSSTCam", "prompt", NIGHT)
    of_pipelines = {"u/rapid", make_run_name("u/chain", "a configuration")}
    similar = {f"{published}/copy", f"u/ann/{published}", "u/rapid2", "u/chain/20261120T101500Z"}
    for run in {published, *of_pipelines, *similar}:
        site.write(OURS, run=run)
    site.files = site.list_files()

    def expire_runs(**settings) -> set[str]:
        gone = site.expire(LATER, keep_butler_outputs_days=14, publish_butler=site.root, **settings)
        return {str(path.relative_to(site.root)).partition("/post_isr_image/")[0] for path in gone}

    assert expire_runs(shadow=True, duties="butler") == {published}
    assert expire_runs() == {published, OUR_RUN, *of_pipelines}
