"""The definition of a pipeline, and not its name, says what its jobs do."""

import pytest

from rapid.definitions.pipeline.store import main_pipeline, name_built_calib
from rapid.definitions.pipeline_kinds import JobKind
from rapid.job_queue.models import BatchKey
from tests.support.records import make_result, make_summary

SITE = """
pipelines:
  - {name: build_up, version: "1", description: Stars., steps: [{payload: isr}], afterburner: [{payload: quality}]}
  - {name: master_bias, version: "1", description: A bias., builds: bias, steps: [{payload: build_bias}]}
"""


@pytest.fixture(autouse=True)
def _site(tmp_path, monkeypatch):
    (tmp_path / "site.yaml").write_text(SITE)
    monkeypatch.setenv("RAPID_PIPELINE_PATH", str(tmp_path))


@pytest.mark.parametrize(
    ("pipeline", "kind"),
    [
        ("build_up", JobKind.RAW),
        ("build_up_after", JobKind.AFTERBURNER),
        ("master_bias", JobKind.BUILD),
        ("build_gains", JobKind.BUILD),
        ("build_removed", JobKind.BUILD),
        ("removed_after", JobKind.AFTERBURNER),
        ("removed", JobKind.RAW),
    ],
)
def test_batches_results_and_summaries_agree_on_the_kind(pipeline, kind):
    assert BatchKey(exposure_id=1, pipeline=pipeline).job_kind is kind
    assert make_result(1, 94, pipeline=pipeline).job_kind is kind
    assert make_summary(1, pipeline=pipeline).job_kind is kind


def test_a_build_with_any_name_does_not_represent_its_exposure():
    assert main_pipeline({"build_up": 1, "master_bias": 9}) == "build_up"
    assert name_built_calib("master_bias") == "bias"
