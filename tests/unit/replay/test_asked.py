"""Requests of a night: asked again for an incident, and known again in another night."""

import pytest

from rapid.board.requests.models import RequestRecord, RequestSpec, RequestState
from rapid.errors import ConfigurationError
from replay.checking.same_requests import comparable_runs, narrow_request, pair_requests
from replay.recording.events import RequestEvent

E = 2026112000007


def record_of(under: str = "request-5-0", /, **spec) -> RequestRecord:
    asked = RequestSpec.model_validate(spec)
    return RequestRecord(
        request_id="5-0",
        camera="LSSTCam",
        state=RequestState.DONE,
        spec=asked,
        run=under,
        asked_by="ann",
        members=(E, E + 1),
    )


def spec_again(record: RequestRecord, detector: str = "R22_S11") -> dict:
    event = narrow_request(record, E, detector, at_s=9.0)
    assert (event.at_s, event.by, event.run) == (9.0, "ann", record.run)
    assert RequestSpec.model_validate(event.spec)
    return event.spec


def test_a_request_narrowed_to_one_detector_keeps_its_settings():
    asked = record_of(
        select={"exposures": [E, E + 1, E + 2]},
        detectors="all",
        pipeline="quicklook",
        config={"isr": {"flat": False}},
        deadline_s=100.0,
        client_key="once",
    )
    assert spec_again(asked) == {
        "select": {"exposures": [E]},
        "detectors": ["R22_S11"],
        "pipeline": "quicklook",
        "config": {"isr": {"flat": False}},
        "reuse": False,
    }


def test_a_campaign_request_is_narrowed_to_one_exposure_under_its_name():
    asked = record_of("deep", run="deep", select={"campaign": {"nights": [20261120]}})
    assert spec_again(asked) == {
        "select": {"exposures": [E]},
        "detectors": ["R22_S11"],
        "run": "deep",
        "reuse": False,
    }


def test_a_combining_request_keeps_all_its_exposures():
    asked = record_of(select={"next": {"n": 2, "image_type": "focus"}}, combine="donut_pair")
    assert spec_again(asked, "")["select"] == {"exposures": [E, E + 1]}


def test_a_guaranteed_exposure_stays_guaranteed_unless_narrowed_to_one_detector():
    asked = record_of(select={"exposures": [E]}, guaranteed=True)
    assert spec_again(asked, "")["guaranteed"] is True
    assert "guaranteed" not in spec_again(asked)


def test_a_request_that_replaced_other_results_cannot_be_narrowed():
    with pytest.raises(ConfigurationError, match="under a run of its own"):
        narrow_request(record_of(select={"affected": {"calib": "LSSTCam.bias.*"}}), E, "", at_s=1.0)


def event_of(request_id: str, ended: str = "done", run: str = "", **spec) -> RequestEvent:
    asked = {"select": {"exposures": [E]}} | spec
    return RequestEvent(at_s=1.0, request_id=request_id, spec=asked, ended=ended, run=run or f"request-{request_id}")


def test_identical_requests_are_paired_in_order():
    pairs = pair_requests([event_of("1-1"), event_of("1-2")], [event_of("7-1"), event_of("7-2")])
    assert [(then.request_id, now.request_id) for then, now in pairs] == [("1-1", "7-1"), ("1-2", "7-2")]
    runs = comparable_runs(pairs)
    assert runs.then["request-1-2"] == runs.now["request-7-2"] == "request 1-2"


@pytest.mark.parametrize(
    ("then", "now"),
    [
        pytest.param({"ended": "cancelled"}, {"ended": "cancelled"}, id="cancelled"),
        pytest.param({}, {"ended": "expired"}, id="not done now"),
        pytest.param({"run": "prompt"}, {"run": "prompt"}, id="its results are the night's own"),
    ],
)
def test_only_runs_completed_in_both_nights_are_compared(then, now):
    runs = comparable_runs(pair_requests([event_of("1-1", **then)], [event_of("7-1", **now)]))
    assert set(runs.then) == set(runs.now) == {"prompt"}


def test_a_run_that_has_a_name_keeps_it():
    then, now = event_of("1-1", run="deep"), event_of("7-1", run="deep")
    assert comparable_runs(pair_requests([then], [now])).then["deep"] == "deep"
