"""Pipelines of PipelineTasks run on an existing repository, and give results like any other payload."""

import asyncio
import signal
import subprocess
import sys
from pathlib import Path

import numpy as np
import psycopg
import pytest
from lsst.daf.butler import Butler, Config, DatasetProvenance
from lsst.utils.packages import Packages

from payloads.lsst_pipeline import output_run
from payloads.lsst_pipeline.butler_payload import ButlerPipeline, ButlerPipelineConfig, renumber_planes
from payloads.lsst_pipeline.partners import PipelineTarget, RunScope, find_scope
from payloads.lsst_pipeline.pipeline import load_pipeline
from payloads.lsst_pipeline.quanta import RepositoryPipeline
from payloads.mask import MASK_PLANES
from rapid.definitions.duties import READ_ONLY_BUTLER_VARIABLE
from rapid.definitions.pipeline.models import Pipeline, Step
from rapid.errors import PayloadError, PayloadRetryError
from rapid.rubin.visit_pipeline.step import VisitPipelineStep
from tests.support.lsst_pipeline.butler_pipeline import make_repository, payload, put_inputs
from tests.support.lsst_pipeline.butler_pipeline import postgres_url as postgres_url
from tests.support.lsst_pipeline.lsst_pipeline import PIPELINE, SKY, make_frame
from tests.support.records import make_summary

OUTPUTS = "u/rapid/quick"
AFTER_FAILURE = [
    "packages", "peaks_config", "peaks_log", "quick_sky", "quick_subtracted", "sky_config", "sky_log", "sky_metadata",
]  # fmt: skip
KILLED_WHILE_WRITING = """
import os, signal, sys
from tests.integration.payloads.lsst_pipeline.test_butler_pipeline import OUTPUTS, make_frame, payload
quick = payload(sys.argv[1], output_run=OUTPUTS)
quick.warm_up()
butler = quick._pipeline._run._butler
put = butler.put
def put_and_die(dataset, ref, **options):
    put(dataset, ref, **options)
    if ref.datasetType.name == "quick_peaks":
        os.kill(os.getpid(), signal.SIGKILL)
butler.put = put_and_die
quick.run(make_frame(None))
"""


@pytest.fixture(scope="module")
def repository(tmp_path_factory) -> str:
    """A repository with the inputs of one exposure."""
    return make_repository(str(tmp_path_factory.mktemp("butler") / "repo"))


def names(repository: str) -> list[str]:
    with Butler.from_config(repository) as butler:
        collections = butler.collections.query("*")
        return (
            sorted(ref.datasetType.name for ref in butler.registry.queryDatasets(..., collections=OUTPUTS))
            if (OUTPUTS in collections)
            else []
        )


def test_a_warm_payload_runs_on_the_repository_and_writes_nothing_there(repository):
    quick = payload(repository)
    quick.warm_up()
    for _ in range(2):
        frame = make_frame(None)
        quick.run(frame)
        assert frame.metrics["quick_summary_n"] == 2
        assert frame.metrics["quick_sky_level"] == pytest.approx(SKY, abs=0.2)
        assert (frame.metrics["lsst_n_quanta"], frame.metrics["lsst_missing"]) == (2, None)
        assert frame.tables["quick_peaks"]["x"] == [60, 160]
        assert frame.metrics["lsst_peaks_cpu_s"] >= 0
    assert names(repository) == []


def test_outputs_are_written_atomically_and_a_repeated_job_replaces_them(repository):
    broken = payload(repository, output_run=OUTPUTS)
    broken._pipeline.open()
    broken._pipeline._tasks["peaks"].run = lambda **_: 1 / 0
    with pytest.raises(PayloadError, match="the task peaks failed: ZeroDivisionError") as failure:
        broken.run(make_frame(None))
    assert failure.value.facts["task"] == "peaks"
    assert names(repository) == AFTER_FAILURE, "the first task had ended"
    assert (
        subprocess.run([sys.executable, "-c", KILLED_WHILE_WRITING, repository], check=False).returncode
        == -signal.SIGKILL
    )
    assert names(repository) == ["packages", "peaks_config", "sky_config"]
    for _ in range(2):
        payload(repository, output_run=OUTPUTS).run(make_frame(None))
        assert names(repository) == [
            "packages", "peaks_config", "peaks_log", "peaks_metadata", "quick_peaks", "quick_sky", "quick_subtracted",
            "quick_summary", "sky_config", "sky_log", "sky_metadata",
        ]  # fmt: skip
    with pytest.raises(PayloadError, match="must be consistent within the same run"):
        payload(repository, output_run=OUTPUTS, overrides={"peaks": {"threshold": 3.0}}).warm_up()


def test_a_failed_task_of_a_whole_exposure_leaves_the_results_of_the_others(repository):
    pipeline = RepositoryPipeline(repository, PIPELINE, collections=["inputs"], overrides={})
    pipeline.open()
    pipeline._tasks["peaks"].run = lambda **_: 1 / 0
    outputs = pipeline.run(PipelineTarget("LSSTCam", make_frame(None).info.exposure_id))
    assert "quick_sky" in outputs.datasets
    assert "quick_summary" not in outputs.datasets
    assert outputs.note.startswith("the task peaks failed: ZeroDivisionError")


def test_the_tasks_after_a_failed_one_do_not_run(repository):
    pipeline = RepositoryPipeline(repository, PIPELINE, collections=["inputs"], overrides={})
    pipeline.open()
    pipeline._tasks["sky"].run = lambda **_: 1 / 0
    outputs = pipeline.run(PipelineTarget("LSSTCam", make_frame(None).info.exposure_id))
    assert ([error.facts["task"] for error in outputs.errors], outputs.datasets) == (["sky"], {})


def test_a_failed_write_leaves_no_files(repository):
    quick = payload(repository, output_run="u/rapid/unwritable")
    quick.warm_up()
    before = set(Path(repository, "u/rapid/unwritable").rglob("*.*"))
    run_peaks = quick._pipeline._tasks["peaks"].run

    def with_unserialisable_summary(**inputs):
        result = run_peaks(**inputs)
        result.summary["lock"] = (number for number in ())
        return result

    quick._pipeline._tasks["peaks"].run = with_unserialisable_summary
    with pytest.raises(PayloadRetryError, match="cannot be kept"):
        quick.run(make_frame(None))
    assert set(Path(repository, "u/rapid/unwritable").rglob("*.*")) == before


def test_outputs_name_their_stored_inputs_and_have_logs_and_packages(repository):
    payload(repository, output_run="u/rapid/traced").run(make_frame(None))
    with Butler.from_config(repository, collections=["u/rapid/traced", "inputs"]) as butler:
        peaks, subtracted, log = (
            butler.query_datasets(name)[0] for name in ("quick_peaks", "quick_subtracted", "sky_log")
        )
        provenance, _ = DatasetProvenance.from_flat_dict(
            butler.get(peaks, parameters={"strip_astropy_meta_yaml": False}).meta, butler
        )
        assert subtracted.id in {ref.id for ref in provenance.inputs}
        assert provenance.quantum_id is not None
        assert any("Execution of task 'sky'" in record.message for record in butler.get(log))
        assert butler.get("packages")["numpy"] == np.__version__


def test_each_change_of_software_or_configuration_starts_a_run_at_the_head_of_the_chain(repository, monkeypatch):
    chain = "LSSTCam/runs/quickLook"

    def runs_after(**config) -> tuple[str, ...]:
        payload(repository, output_chain=chain, **config).run(make_frame(None))
        with Butler.from_config(repository) as butler:
            children = butler.collections.get_info(chain).children
            assert butler.query_datasets("quick_summary", collections=chain)[0].run == children[0]
            return children

    (first,) = runs_after()
    assert runs_after() == (first,)
    second, *others = runs_after(overrides={"peaks": {"threshold": 3.0}})
    assert others == [first]
    assert runs_after() == (first, second)
    upgraded = Packages({**output_run.installed_packages(), "numpy": "99"})
    monkeypatch.setattr(output_run, "installed_packages", lambda: upgraded)
    assert runs_after()[1:] == (first, second)
    frame = make_frame(None)
    payload(repository, output_run=first).run(frame)
    assert "another version of numpy" in frame.metrics["lsst_note"]


def test_a_run_that_was_started_without_logs_is_continued(repository):
    without_logs = {label: {"saveLogOutput": False} for label in ("sky", "peaks")}
    payload(repository, output_run="u/rapid/earlier", overrides=without_logs).warm_up()
    frame = make_frame(None)
    payload(repository, output_run="u/rapid/earlier").run(frame)
    assert frame.metrics["quick_summary_n"] == 2


def test_a_task_that_fails_after_writing_its_outputs_keeps_them_and_is_named(repository):
    frame = make_frame(None)
    payload(repository, overrides={"peaks": {"fails_late": True}}).run(frame)
    assert frame.metrics["quick_summary_n"] == 2
    assert frame.metrics["lsst_note"] == "the task peaks partly failed: RepeatableQuantumError: no match"


def test_a_saved_graph_runs_like_its_file(repository, tmp_path):
    saved, frame = str(tmp_path / "quick.json.gz"), make_frame(None)
    load_pipeline(PIPELINE, {}).graph._write_uri(saved)
    payload(repository, pipeline=saved).run(frame)
    assert frame.tables["quick_peaks"]["x"] == [60, 160]
    with pytest.raises(PayloadError, match="is final"):
        payload(repository, pipeline=saved, overrides={"peaks": {"threshold": 3.0}}).warm_up()


async def test_the_gather_runs_the_pipeline_of_the_whole_exposure_and_outlives_its_failures(
    repository, tmp_path, monkeypatch
):
    config = {
        "repository": repository, "pipeline": PIPELINE, "collections": ["inputs"], "output_run": "u/rapid/visit",
        "visit_pipeline": str(Path(PIPELINE).with_name("visit_pipeline.yaml")), "keep": ["quick_sky"],
    }  # fmt: skip
    ButlerPipeline(ButlerPipelineConfig.model_validate(config)).run(make_frame(None))
    visits = VisitPipelineStep(str(tmp_path), memory_mb=3000)

    async def gather(seq_num: int = 12, *, n_min: int = 1, n_bytes: int = 0, time_limit_s: float = 250.0) -> dict:
        own = {"collections": ["u/rapid/visit"], "output_run": f"u/rapid/visit{n_min}-{n_bytes}"}
        own["visit_overrides"] = {"compare": {"n_min": n_min, "n_bytes": n_bytes}}
        step = Step(payload="butler_pipeline", config=config | own)
        summit = Pipeline(name="summit", version="1", description="", steps=(step,), time_limit_s=time_limit_s)
        monkeypatch.setattr("rapid.rubin.visit_pipeline.step.default_pipeline_registry", lambda: {"summit": summit})
        summary = make_summary(seq_num, pipeline="summit", metrics={}, n_finished=1)
        await asyncio.to_thread(visits, summary, None, None)
        return summary.metrics

    try:
        assert "took longer" in (await gather(time_limit_s=0.05))["visit_pipeline_note"]
        skipped, *done = sorted(await asyncio.gather(*(gather() for _ in range(4))), key=len)
        assert "start more gathers" in skipped["visit_pipeline_note"]
        assert done == 3 * [{"quick_visit_n": 1, "quick_visit_level": pytest.approx(SKY, abs=0.2)}]
        assert "Unable to allocate" in (await gather(n_bytes=3 * 10**9))["visit_pipeline_note"]
        assert "nothing to process" in (await gather(13))["visit_pipeline_note"]
        assert "the task compare failed: ValueError: 1 detectors" in (await gather(n_min=2))["visit_pipeline_note"]
        assert "status -9" in (await gather(n_min=-1))["visit_pipeline_note"]
    finally:
        await visits.close()


def test_an_exposure_that_is_not_ingested_yet_is_retried(repository):
    frame = make_frame(None)
    frame.info = frame.info.model_copy(update={"exposure_id": 2026112000099})
    with pytest.raises(PayloadRetryError, match="2026112000099"):
        payload(repository, ingest_wait_s=0).run(frame)


def test_a_job_waits_for_inputs_that_are_being_ingested(repository, monkeypatch):
    frame, quick = make_frame(None), payload(repository, ingest_wait_s=200)
    frame.info = frame.info.model_copy(update={"exposure_id": 2026112000020, "seq_num": 20, "obs_id": "late"})

    def search_then_ingest(*arguments) -> RunScope | None:
        if (scope := find_scope(*arguments)) is None:
            with Butler.from_config(repository, run="inputs") as butler:
                put_inputs(butler, frame)
        return scope

    monkeypatch.setattr("payloads.lsst_pipeline.quanta.find_scope", search_then_ingest)
    quick.run(frame)
    assert frame.metrics["quick_summary_n"] == 2


def test_a_weekly_release_that_is_too_old_is_reported_at_the_start(repository, monkeypatch):
    monkeypatch.setitem(sys.modules, "lsst.pipe.base.quantum_graph", None)
    with pytest.raises(PayloadError, match="too old: w_2025_40 or newer"):
        payload(repository).warm_up()


def test_mask_planes_get_our_bit_numbers():
    bits = {"BAD": 0, "SAT": 1, "CR": 5, "STREAK": 3, "DETECTED": 4}
    mask = np.array([[1, 2, 32], [8, 16, 49]], np.int32)
    bit = {name: 1 << number for name, number in MASK_PLANES.items()}
    expected = [[bit["BAD"], bit["SAT"], bit["CR"]], [0, bit["DETECTED"], bit["BAD"] | bit["DETECTED"] | bit["CR"]]]
    assert renumber_planes(mask, bits).tolist() == expected


def test_tasks_are_told_how_many_cores_they_may_use(repository):
    quick = payload(repository, n_cores=4)
    quick.warm_up()
    task, seen = quick._pipeline._tasks["peaks"], []
    run_quantum = task.runQuantum
    task.runQuantum = lambda context, *refs: (seen.append(context.resources.num_cores), run_quantum(context, *refs))
    quick.run(make_frame(None))
    assert seen == [4]


def test_shadow_mode_needs_only_a_database_user_who_can_read(postgres_url, tmp_path, monkeypatch):
    with psycopg.connect(postgres_url, autocommit=True) as administrator:
        administrator.execute("CREATE EXTENSION btree_gist")
        monkeypatch.setenv("PGUSER", "rapid")
        database = postgres_url.replace("://rapid@", "+psycopg://")
        root = make_repository(str(tmp_path), Config({"registry": {"db": database, "namespace": "public"}}))
        administrator.execute("CREATE USER reader; GRANT SELECT ON ALL TABLES IN SCHEMA public TO reader")
    monkeypatch.setenv("PGUSER", "reader")
    with pytest.raises(PayloadRetryError, match="permission denied"):
        payload(root, output_chain="shadow").run(make_frame(None))
    monkeypatch.setenv(READ_ONLY_BUTLER_VARIABLE, "1")
    payload(root, output_chain="shadow").run(frame := make_frame(None))
    assert frame.metrics["quick_summary_n"] == 2
