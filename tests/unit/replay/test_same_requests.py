"""Tests of narrowing a request for an incident, and of pairing the requests of two nights."""

import pytest

from rapid.coordination.requests.models import RequestRecord, RequestSpec, RequestState
from rapid.errors import ConfigurationError
from replay.checking.same_requests import comparable_runs, narrow_request, pair_requests
from replay.recording.events import RequestEvent

EXPOSURE = 2026112000007


def make_record(run: str = "request-5-0", /, **spec) -> RequestRecord:
    parsed_spec = RequestSpec.model_validate(spec)
    return RequestRecord(
        request_id="5-0",
        camera="LSSTCam",
        state=RequestState.DONE,
        spec=parsed_spec,
        run=run,
        asked_by="ann",
        members=(EXPOSURE, EXPOSURE + 1),
    )


def narrow_spec(record: RequestRecord, detector: str = "R22_S11") -> dict:
    event = narrow_request(record, EXPOSURE, detector, at_s=9.0)
    assert (event.at_s, event.by, event.run) == (9.0, "ann", record.run)
    assert RequestSpec.model_validate(event.spec)
    return event.spec


def test_a_request_narrowed_to_one_detector_keeps_its_settings():
    record = make_record(
        select={"exposures": [EXPOSURE, EXPOSURE + 1, EXPOSURE + 2]},
        detectors="all",
        pipeline="quicklook",
        config={"isr": {"flat": False}},
        deadline_s=100.0,
        client_key="once",
    )
    assert narrow_spec(record) == {
        "select": {"exposures": [EXPOSURE]},
        "detectors": ["R22_S11"],
        "pipeline": "quicklook",
        "config": {"isr": {"flat": False}},
        "reuse": False,
    }


def test_a_campaign_request_is_narrowed_to_one_exposure_under_its_name():
    record = make_record("deep", run="deep", select={"campaign": {"nights": [20261120]}})
    assert narrow_spec(record) == {
        "select": {"exposures": [EXPOSURE]},
        "detectors": ["R22_S11"],
        "run": "deep",
        "reuse": False,
    }


def test_a_combining_request_keeps_all_its_exposures():
    record = make_record(select={"next": {"n": 2, "image_type": "focus"}}, combine="donut_pair")
    assert narrow_spec(record, "")["select"] == {"exposures": [EXPOSURE, EXPOSURE + 1]}


def test_a_guaranteed_exposure_stays_guaranteed_unless_narrowed_to_one_detector():
    record = make_record(select={"exposures": [EXPOSURE]}, guaranteed=True)
    assert narrow_spec(record, "")["guaranteed"] is True
    assert "guaranteed" not in narrow_spec(record)


def test_a_request_that_replaced_other_results_cannot_be_narrowed():
    with pytest.raises(ConfigurationError, match="under a run of its own"):
        narrow_request(make_record(select={"affected": {"calib": "LSSTCam.bias.*"}}), EXPOSURE, "", at_s=1.0)


def make_event(request_id: str, ended: str = "done", run: str = "", **spec) -> RequestEvent:
    full_spec = {"select": {"exposures": [EXPOSURE]}} | spec
    return RequestEvent(
        at_s=1.0, request_id=request_id, spec=full_spec, ended=ended, run=run or f"request-{request_id}"
    )


def test_identical_requests_are_paired_in_order():
    pairs = pair_requests([make_event("1-1"), make_event("1-2")], [make_event("7-1"), make_event("7-2")])
    assert [(then.request_id, now.request_id) for then, now in pairs] == [("1-1", "7-1"), ("1-2", "7-2")]
    runs = comparable_runs(pairs)
    assert runs.recorded["request-1-2"] == runs.replayed["request-7-2"] == "request 1-2"


@pytest.mark.parametrize(
    ("then", "now"),
    [
        pytest.param({"ended": "cancelled"}, {"ended": "cancelled"}, id="cancelled"),
        pytest.param({}, {"ended": "expired"}, id="not done now"),
        pytest.param({"run": "prompt"}, {"run": "prompt"}, id="its results are the night's own"),
    ],
)
def test_only_runs_completed_in_both_nights_are_compared(then, now):
    runs = comparable_runs(pair_requests([make_event("1-1", **then)], [make_event("7-1", **now)]))
    assert set(runs.recorded) == set(runs.replayed) == {"prompt"}


def test_a_run_that_has_a_name_keeps_it():
    then, now = make_event("1-1", run="deep"), make_event("7-1", run="deep")
    assert comparable_runs(pair_requests([then], [now])).recorded["deep"] == "deep"
