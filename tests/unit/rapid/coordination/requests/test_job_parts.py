"""The subset of a pipeline that an OCPS job names after ``#``."""

import pytest

from rapid.coordination.requests.errors import BadRequestError
from rapid.rubin.ocps.uws import JobRequest, read_job


def parse_job_variables(url: str, options: str = ""):
    variables = {
        "PIPELINE_URL": url,
        "DATA_QUERY": "exposure IN (2026112000001, 2026112000002)",
        "RUN_OPTIONS": options,
    }
    environment = [{"name": name, "value": value} for name, value in variables.items()]
    return read_job(JobRequest(environment=environment), instrument="LSSTCam")[0]


@pytest.mark.parametrize("part", ["cpPtcGainFromFlatPairs", "genGainsFromFlatPairs", "gainFromFlatPairs"])
def test_gains_from_pairs_do_not_build_a_photon_transfer_curve(part):
    assert parse_job_variables(f"${{CP_PIPE_DIR}}/pipelines/LATISS/cpPtc.yaml#{part}").combine.value == "build_gains"


def test_a_pipeline_ends_with_the_last_part_that_is_named():
    spec = parse_job_variables("difference.yaml#quality,isr", "-c isr:flat=False")
    assert spec.pipeline == "difference"
    assert spec.config == {"isr": {"flat": False}, "pipeline": {"last": "quality"}}
    assert parse_job_variables("quicklook.yaml").config == {}


@pytest.mark.parametrize("url", ["quicklook.yaml#isr,nope", "cpBias.yaml#cpBiasCombine", "cpPtc.yaml#cpPtcSolve"])
def test_an_unknown_part_is_refused_by_name(url):
    with pytest.raises(BadRequestError, match="has no part"):
        parse_job_variables(url)


@pytest.mark.parametrize(("name", "pipeline"), [("verifyBias", "bias"), ("VerifyDark", "dark"), ("verifyFlat", "flat")])
def test_a_job_that_verifies_builds_nothing(name, pipeline):
    spec = parse_job_variables(f"${{CP_VERIFY_DIR}}/pipelines/LSSTCam/{name}.yaml")
    assert (spec.pipeline, spec.combine) == (pipeline, None)


@pytest.mark.parametrize("name", ["verifyPtc", "verifyLinearizer", "verifyCrosstalk", "verifyDefects"])
def test_a_verification_that_needs_a_build_is_refused(name):
    with pytest.raises(BadRequestError, match="use one of verifyBias, verifyDark, verifyFlat"):
        parse_job_variables(f"{name}.yaml")


@pytest.mark.parametrize(
    ("name", "pipeline"),
    [("quickLook", "quicklook"), ("wavefront-FAM", "wavefront_fam"), ("nightly-validation", "nightly_validation")],
)
def test_file_names_may_have_capitals_and_hyphens(name, pipeline):
    assert parse_job_variables(f"$DRP_PIPE_DIR/pipelines/LSSTCam/{name}.yaml").pipeline == pipeline
