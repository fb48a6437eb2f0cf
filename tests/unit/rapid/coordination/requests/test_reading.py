"""Any input gives either a valid request or an error that names the field."""

import json

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from rapid.coordination.requests.checks import check_spec
from rapid.coordination.requests.errors import BadRequestError
from rapid.coordination.requests.models import RequestSpec, request_schema
from rapid.coordination.requests.reading import MAX_BYTES, read_json, read_spec
from rapid.definitions.camera.store import load_camera
from rapid.definitions.pipeline.store import packaged_pipeline_registry
from rapid.errors import RapidError
from rapid.rubin.ocps.query import read_data_query
from rapid.rubin.ocps.uws import JobRequest, read_job

JSON_VALUES = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats(allow_nan=True) | st.text(max_size=20),
    lambda inner: st.lists(inner, max_size=4) | st.dictionaries(st.text(max_size=10), inner, max_size=4),
    max_leaves=12,
)
FIELDS = sorted(RequestSpec.model_fields)
NAMES = sorted(
    {"exposures", "group", "next", "sequence", "n", "group_id", "image_type", "of", "first", "last", "isr", "flat"}
)
REQUEST_LIKE = st.dictionaries(
    st.sampled_from(FIELDS),
    JSON_VALUES
    | st.dictionaries(st.sampled_from(NAMES), JSON_VALUES, max_size=3)
    | st.sampled_from(["focus_sweep", "quicklook", "R22 &", "../x"]),
    max_size=6,
)
VALID_SELECT = {"select": {"exposures": [2026112000001]}}
FUZZ_SETTINGS = settings(max_examples=300, deadline=None, suppress_health_check=[HealthCheck.too_slow])


def read_request(text):
    return read_spec(read_json(text))


def catch_error(do):
    """Return the error that a call raises, and its result."""
    try:
        return None, do()
    except RapidError as error:
        return error, None


@FUZZ_SETTINGS
@given(st.binary(max_size=200))
def test_any_bytes_are_a_request_or_a_named_error(data):
    error, spec = catch_error(lambda: read_request(data))
    assert spec is not None or error.facts["field"]


@FUZZ_SETTINGS
@given(REQUEST_LIKE, st.booleans())
def test_any_document_is_a_request_or_a_named_error(document, with_select):
    text = json.dumps({**document, **(VALID_SELECT if with_select else {})})
    camera, registry = load_camera("LSSTCam"), packaged_pipeline_registry()
    error, spec = catch_error(lambda: read_request(text))
    if error is None:
        error, _ = catch_error(lambda: check_spec(spec, camera, registry))
    if error is not None:
        assert error.facts["field"]
        assert len(error.message) < 2000
        return
    assert RequestSpec.model_validate_json(spec.model_dump_json()) == spec


@pytest.mark.parametrize(
    ("select", "field", "message"),
    [
        ({"exposures": [202611200001]}, "select.exposures", "12 digits"),
        ({"campaign": {"nights": ["20261120-22"], "exclude": ["2026112001"]}}, "select.campaign.exclude", "10 digits"),
        (
            {"campaign": {"nights": ["2026-11-20"], "where": "psf_fwhm_arcsc_median > 1"}},
            "select.campaign.where",
            "did you mean psf_fwhm_arcsec_median?",
        ),
    ],
)
def test_a_selection_that_can_fit_no_exposure_is_refused(select, field, message):
    spec = RequestSpec.model_validate({"select": select, "run": "newpsf"})
    error, _ = catch_error(lambda: check_spec(spec, load_camera("LSSTCam"), packaged_pipeline_registry()))
    assert error is not None
    assert error.facts["field"] == field
    assert message in error.message


def test_a_percentage_is_refused_as_the_limit_of_a_fraction():
    spec = RequestSpec.model_validate({**VALID_SELECT, "requirements": {"usable": 95}})
    error, _ = catch_error(lambda: check_spec(spec, load_camera("LSSTCam"), packaged_pipeline_registry()))
    assert error is not None
    assert error.message == "requirements.usable: must be a fraction up to 1, not 95"


@FUZZ_SETTINGS
@given(
    st.text(max_size=80)
    | st.from_regex(r"\A(exposure|visit|detector|day_obs) ?(=|IN) ?\(?[0-9., :]{0,40}\)?( AND .{0,20})?\Z")
)
def test_any_query_is_understood_or_a_named_error(text):
    error, query = catch_error(lambda: read_data_query(text, instrument="LSSTCam"))
    if error is None:
        assert 1 <= len(query.exposures) <= 1000
    else:
        assert error.facts["field"] == "environment.DATA_QUERY"


@FUZZ_SETTINGS
@given(
    st.lists(
        st.tuples(st.sampled_from(["PIPELINE_URL", "DATA_QUERY", "RUN_OPTIONS", "X"]), st.text(max_size=40)), max_size=5
    )
)
def test_any_job_is_understood_or_a_named_error(variables):
    job = JobRequest.model_validate({"environment": [{"name": n, "value": v} for n, v in variables]})
    error, read = catch_error(lambda: read_job(job, instrument="LSSTCam"))
    assert read is not None or str(error.facts["field"]).startswith("environment.")


@pytest.mark.parametrize(
    ("change", "field"),
    [
        ({"select": {"exposures": [1], "next": {"n": 1}}}, "select"),
        ({"select": {"exposures": []}}, "select.exposures"),
        ({"select": {"exposures": ["12-3"]}}, "select.exposures.0"),
        ({"select": {"next": {"n": 0}}}, "select.next.n"),
        ({"select": {"group": {"group_id": ""}}}, "select.group.group_id"),
        ({"combine": "donut_pair"}, "select.exposures"),
        ({"combine": "build_bias", "pipeline": "bias"}, "pipeline"),
        ({"run": "prompt"}, "run"),
        ({"guaranteed": True, "detectors": [1]}, "detectors"),
        ({"priority": "now"}, "priority"),
        ({"config": {"isr": 1}}, "config.isr"),
        ({"select": {"exposures": [99999999999999]}}, "select.exposures.0"),
    ],
)
def test_an_error_names_the_field(change, field):
    with pytest.raises(BadRequestError) as caught:
        read_request(json.dumps({**VALID_SELECT, **change}))
    assert caught.value.field == field


@pytest.mark.parametrize("which", ["exposures", "exclude"])
def test_a_campaign_with_impossible_exposure_ids_is_refused_with_the_field(which):
    campaign = {"nights": [20261120], which: [10**30]}
    with pytest.raises(BadRequestError) as caught:
        read_request(json.dumps({"select": {"campaign": campaign}}))
    assert caught.value.field.startswith(f"select.campaign.{which}.0")


def test_ranges_and_ids_are_listed_in_order_and_once():
    spec = read_request(
        json.dumps({"select": {"exposures": ["2026112000003..2026112000005", 2026112000004, "2026112000001"]}})
    )
    assert [item % 100 for item in spec.select.listed()] == [3, 4, 5, 1]


@pytest.mark.parametrize(
    ("text", "says"),
    [
        ("2026112000004-2026112000001", "is before the first"),
        ("2026112000004-2026112001904", "1901 exposures are too many"),
        ("2026112000004-2026112100001", "must lie within one night"),
    ],
)
def test_an_invalid_range_gives_the_reason(text, says):
    with pytest.raises(BadRequestError, match=says):
        read_request(json.dumps({"select": {"exposures": [text]}}))


def test_a_field_given_twice_or_misspelt_is_named():
    with pytest.raises(BadRequestError, match="priority is given twice"):
        read_request('{"priority": "backlog", "priority": "urgent"}')
    with pytest.raises(BadRequestError, match="prioritty: there is no such field; did you mean priority"):
        read_request(json.dumps({**VALID_SELECT, "prioritty": "backlog"}))


def test_an_oversized_text_is_refused_without_parsing():
    with pytest.raises(BadRequestError, match="larger than"):
        read_request(b"[" * (MAX_BYTES + 1))


def test_the_schema_names_every_field_with_its_meaning():
    schema = request_schema()
    assert set(schema["properties"]) == set(RequestSpec.model_fields)
    assert schema["required"] == ["select"]


@pytest.mark.parametrize(
    ("text", "exposures", "detectors"),
    [
        ("exposure=1", (1,), ()),
        ("visit in (1, 3..7:2) and detector = 5", (1, 3, 5, 7), (5,)),
        ("instrument=\"LSSTCam\" AND day_obs=20261120 AND seq_num IN (1..2)", (2026112000001, 2026112000002), ()),
    ],
)  # fmt: skip
def test_a_query_selects_exposures_and_detectors(text, exposures, detectors):
    query = read_data_query(text, instrument="LSSTCam")
    assert (query.exposures, query.detectors) == (exposures, detectors)


@pytest.mark.parametrize(
    "text",
    ["", "exposure=1 OR visit=2", "exposure>1", "exposure=1 AND", "detector=1", "instrument='LATISS' AND exposure=1",
     "exposure IN (1..99999)", "exposure IN (1", "exposure=1 AND exposure=2", "exposure=1;DROP TABLE x", "exposure=1 AND seq_num=2"],
)  # fmt: skip
def test_an_unsupported_query_is_refused(text):
    with pytest.raises(BadRequestError):
        read_data_query(text, instrument="LSSTCam")
