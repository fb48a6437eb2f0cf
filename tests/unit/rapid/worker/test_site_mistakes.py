"""Mistakes of a site that are found before any payload runs."""

import pytest

from rapid.coordination.requests.checks import check_spec
from rapid.coordination.requests.models import RequestSpec
from rapid.definitions.camera.store import load_camera
from rapid.definitions.pipeline.models import Step
from rapid.definitions.pipeline.store import PACKAGED, default_pipeline_registry, load_pipeline, load_pipeline_registry
from rapid.errors import BadRequestError, ConfigurationError
from rapid.worker.optional_steps import drop_unusable_steps


@pytest.mark.parametrize("is_required", [False, True])
def test_a_pipeline_does_without_an_optional_payload_that_is_not_installed(is_required):
    packaged = load_pipeline("quicklook")
    pipeline = packaged.model_copy(update={"steps": (*packaged.steps, Step(payload="absent", required=is_required))})
    usable, errors = drop_unusable_steps(pipeline)
    assert (usable.steps, [*errors]) == ((pipeline.steps, []) if is_required else (packaged.steps, ["absent"]))


def test_a_limit_that_no_verdict_would_apply_is_refused():
    limit = {"require": "airmass", "limit": 2, "bad_limit": 3}
    spec = RequestSpec(select={"exposures": [2026112000001]}, pipeline="bias").model_copy(
        update={"requirements": [limit]}
    )
    with pytest.raises(BadRequestError, match="thresholds"):
        check_spec(spec, load_camera("LSSTCam"), default_pipeline_registry())


@pytest.mark.parametrize("head", ["extends: quicklook", "version: '1', description: Mine, steps: [{payload: isr}]"])
def test_only_an_afterburner_can_need_other_frames(tmp_path, head):
    (tmp_path / "site.yaml").write_text(f"pipelines: [{{name: mine, {head}, needs: previous}}]")
    with pytest.raises(ConfigurationError, match="under `afterburner`"):
        load_pipeline_registry([tmp_path, PACKAGED])
