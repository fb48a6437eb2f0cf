"""Tests of fault definitions: parsing, validation and their effect on a recording."""

import pytest

from rapid.errors import ConfigurationError
from replay.playing.fault_check import check_exposures, validate_fault_targets
from replay.playing.fault_files import load_faults
from replay.playing.faults import (
    Await,
    Delay,
    Drop,
    Kill,
    PayloadFault,
    apply_raw_faults,
    fault_event,
    list_faults,
    parse_fault,
    with_faults,
)
from replay.recording.events import FaultEvent, RawsEvent
from replay.simulated.plan import make_plan
from replay.simulated.recording_of_plan import recording_of_plan

FIRST, SECOND = 2026112000001, 2026112000002


@pytest.fixture(scope="module")
def night():
    """Two exposures of a camera of nine CCDs."""
    blocks = [{"kind": "science", "n": 2, "physical_filter": "r_03"}]
    return recording_of_plan(make_plan({"camera": "LSSTComCam", "day_obs": 20261120, "blocks": blocks}))


def apply_faults(night, *faults, at_s=0.0):
    return apply_raw_faults(with_faults(night, [fault_event(at_s, parse_fault(fault)) for fault in faults]))


def list_arrivals(night):
    """Return, by exposure, the detectors whose raws arrive, in order of time, each with its quarantine code."""
    arrived: dict[int, list[tuple[str, str]]] = {}
    for event in night.events:
        if isinstance(event, RawsEvent):
            arrived.setdefault(event.exposure, []).extend((n, event.quarantined.get(n, "")) for n in event.detectors)
    return arrived


def test_only_dropped_raws_fail_to_arrive(night):
    arrived = list_arrivals(apply_faults(night, {"kind": "drop", "exposures": [1], "detectors": ["R22_S11"]}))
    assert [len(arrived[exposure]) for exposure in (FIRST, SECOND)] == [8, 9]
    assert "R22_S11" not in dict(arrived[FIRST])


def test_no_raw_of_a_dropped_exposure_arrives(night):
    assert list_arrivals(apply_faults(night, {"kind": "drop", "exposures": [SECOND]})).keys() == {FIRST}


@pytest.mark.parametrize(
    ("fault", "expected"),
    [
        pytest.param({"kind": "truncate"}, ["raw_truncated"], id="truncated"),
        pytest.param({"kind": "truncate", "replaced_after_s": 5}, ["raw_truncated", ""], id="truncated and replaced"),
        pytest.param({"kind": "duplicate"}, ["", ""], id="comes twice"),
        pytest.param({"kind": "corrupt"}, ["raw_corrupt"], id="a damaged header"),
        pytest.param({"kind": "corrupt", "what": "everything"}, ["raw_not_fits"], id="no FITS file"),
    ],
)
def test_damaged_raws_arrive_damaged(night, fault, expected):
    arrived = list_arrivals(apply_faults(night, fault | {"exposures": [FIRST], "detectors": ["R22_S11"]}))
    assert [problem for name, problem in arrived[FIRST] if name == "R22_S11"] == expected
    assert {problem for _, problem in arrived[SECOND]} == {""}


def test_a_delayed_raw_arrives_after_the_awaited_summary(night):
    faulty = apply_faults(
        night, {"kind": "delay", "by_s": 50, "after_summary": True, "exposures": [1], "detectors": ["R22_S00"]}
    )
    late = faulty.events[-2:]
    assert [event.kind for event in late] == ["fault", "raws"]
    assert late[0].fault == {"kind": "await", "exposure": FIRST}
    assert late[1].detectors == ("R22_S00",)
    assert late[1].at_s == pytest.approx(late[0].at_s)


def test_a_replacement_arrives_after_the_truncated_raw_is_quarantined(night):
    cut = {"kind": "truncate", "exposures": [1], "detectors": ["R22_S00"], "replaced_after_s": 50}
    faulty = apply_faults(night, cut | {"after_quarantine": True})
    awaited, replacement = faulty.events[-2:]
    assert awaited.fault == {
        "kind": "await",
        "exposure": FIRST,
        "until": "quarantined",
        "detector": "R22_S00",
    }
    assert (replacement.detectors, replacement.quarantined) == (("R22_S00",), {})


def test_a_fault_of_raws_begins_at_its_moment_and_ends(night):
    first_s, second_s = (event.at_s for event in night.events if isinstance(event, RawsEvent))
    assert list_arrivals(apply_faults(night, {"kind": "drop"}, at_s=second_s)).keys() == {FIRST}
    assert list_arrivals(apply_faults(night, {"kind": "drop", "until_s": first_s + 5})).keys() == {SECOND}


def test_random_faults_depend_only_on_the_seed(night):
    half = {"kind": "drop", "probability": 0.5}
    arrived = list_arrivals(apply_faults(night, half))
    assert 0 < sum(len(raws) for raws in arrived.values()) < 18
    assert arrived == list_arrivals(apply_faults(night, half))
    assert arrived != list_arrivals(apply_faults(night.with_manifest(seed=99), half))


def test_only_faults_of_processes_stay_in_a_night(night):
    faulty = apply_faults(
        night, {"kind": "kill", "target": "worker-0"}, {"kind": "payload", "behaviour": "fail"}, {"kind": "duplicate"}
    )
    assert [event.fault["kind"] for event in faulty.events if isinstance(event, FaultEvent)] == ["kill"]
    assert apply_raw_faults(faulty).events == faulty.events


@pytest.mark.parametrize(
    ("fields", "complaint"),
    [
        pytest.param({}, "fault: kind.*is one of kill, freeze", id="no kind"),
        pytest.param({"kind": "meteor"}, "kind", id="unknown kind"),
        pytest.param({"kind": "kill"}, "target", id="no target"),
        pytest.param({"kind": "kill", "target": "king"}, "target", id="unknown role"),
        pytest.param({"kind": "freeze", "target": "worker-0"}, "for_s", id="freeze without a duration"),
        pytest.param({"kind": "freeze", "target": "worker-0", "for_s": -1}, "for_s", id="a negative time"),
        pytest.param({"kind": "drop", "probability": 2}, "probability", id="probability above one"),
        pytest.param({"kind": "drop", "detector": "R22_S11"}, "detector", id="unknown field"),
        pytest.param({"kind": "payload", "behaviour": "sing"}, "behaviour", id="no such misbehaviour"),
        pytest.param({"kind": "power_cut"}, "lost_bytes", id="nothing that is lost"),
        pytest.param({"kind": "kill", "target": "head", "busy": True}, "busy: only a worker", id="busy without jobs"),
        pytest.param(
            {"kind": "kill", "target": "gather", "what": "payload"}, "what: only a worker", id="no payload to kill"
        ),
        pytest.param({"kind": "s3_outage"}, "for_s", id="outage without a duration"),
        pytest.param(
            {"kind": "truncate", "after_quarantine": True}, "replaced_after_s", id="replacement without a time"
        ),
        pytest.param(
            {"kind": "freeze", "target": "head", "for_s": 9, "until_reassigned": True},
            "only a worker",
            id="a head's jobs",
        ),
    ],
)
def test_an_invalid_fault_is_refused_with_its_field(fields, complaint):
    with pytest.raises(ConfigurationError, match=complaint):
        parse_fault(fields)


def test_a_detector_that_the_camera_does_not_have_is_refused(night):
    with pytest.raises(ConfigurationError, match="R99_S99"):
        list_faults(with_faults(night, [fault_event(0, Drop(detectors=("R99_S99",)))]))


def test_detectors_are_accepted_by_number_or_name(night):
    detector = night.camera().detectors[0]
    ((_, fault),) = list_faults(
        with_faults(night, [fault_event(0, Drop(detectors=(detector.id, detector.name.lower())))])
    )
    assert fault.detectors == (detector.name,)


def test_faults_are_read_from_a_file(tmp_path):
    path = tmp_path / "faults.yaml"
    path.write_text(
        "- {at_s: 3, kind: kill, target: worker-0}\n- {at_s: 5.5, kind: delay, by_s: 9, probability: 0.1}\n"
        f"- {{at_s: 7, kind: await, exposure: {FIRST}, until: complete}}\n"
    )
    first, second, third = load_faults(path)
    assert Await.model_validate(third.fault) == Await(exposure=FIRST, until="complete")
    assert (first.at_s, parse_fault(first.fault)) == (3.0, Kill(target="worker-0"))
    assert (second.at_s, parse_fault(second.fault)) == (5.5, Delay(by_s=9, probability=0.1))


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        pytest.param("kind: kill", "not a list", id="one fault alone"),
        pytest.param("- kill", "faults.0", id="a word"),
        pytest.param("- {at_s: 1, kind: await, exposure: 3, until: never}", "faults.0: until", id="waiting for ever"),
        pytest.param("- {kind: drop}", "at_s", id="no time"),
        pytest.param("- {at_s: 1, kind: drop}\n- {at_s: 1, kind: kill, target: x}", "faults.1.*target", id="no role"),
        pytest.param("- {at_s: 1", "not YAML", id="no YAML"),
    ],
)
def test_an_invalid_file_is_refused_with_the_location(tmp_path, text, complaint):
    path = tmp_path / "faults.yaml"
    path.write_text(text)
    with pytest.raises(ConfigurationError, match=complaint):
        load_faults(path)


def test_a_payload_fault_affects_only_its_exposures():
    fault = parse_fault({"kind": "payload", "behaviour": "die", "exposures": [3], "times": 1})
    assert isinstance(fault, PayloadFault)
    assert fault.affects_raw(2026112000003, "R22_S00")
    assert not fault.affects_raw(2026112000004, "R22_S00")


def test_a_fault_of_an_unknown_worker_is_refused(night):
    faulty = with_faults(night, [fault_event(1.0, Kill(target="worker-2"))])
    validate_fault_targets(faulty, ["head", "worker-2"], has_bucket=False)
    with pytest.raises(
        ConfigurationError, match=r"fault kill: target.*worker-2: the system has valkey, head, worker-0"
    ):
        validate_fault_targets(faulty, ["head", "worker-0"], has_bucket=False)
    validate_fault_targets(with_faults(night, [fault_event(1.0, Kill(target="valkey"))]), [], has_bucket=False)


def test_a_bucket_outage_requires_a_bucket(night):
    faulty = with_faults(night, [fault_event(1.0, parse_fault({"kind": "s3_outage", "for_s": 1}))])
    validate_fault_targets(faulty, [], has_bucket=True)
    with pytest.raises(ConfigurationError, match=r"s3_outage.*not in a bucket"):
        validate_fault_targets(faulty, [], has_bucket=False)


@pytest.mark.parametrize(
    ("at_s", "fields", "complaint"),
    [
        pytest.param(
            0, {"kind": "drop", "exposures": [7]}, "fault drop: exposures.*no raw of 7", id="another exposure"
        ),
        pytest.param(900, {"kind": "drop"}, "fault drop: at_s.*from 900 s on", id="after the night"),
        pytest.param(
            900, {"kind": "payload", "behaviour": "fail"}, "fault payload: at_s", id="a payload after the night"
        ),
        pytest.param(40, {"kind": "drop", "exposures": [1]}, "fault drop: at_s", id="after its exposure"),
        pytest.param(
            0, {"kind": "power_cut", "lost_since": 2026112000003}, "power_cut: lost_since", id="a loss since another"
        ),
    ],
)
def test_a_fault_that_cannot_happen_is_refused(night, at_s, fields, complaint):
    check_exposures(with_faults(night, [fault_event(0.0, Drop(exposures=(2,)))]))
    with pytest.raises(ConfigurationError, match=complaint):
        check_exposures(with_faults(night, [fault_event(at_s, parse_fault(fields))]))


def test_waiting_for_an_exposure_that_does_not_come_is_refused(night):
    with pytest.raises(ConfigurationError, match=r"await: exposure.*2026112000009"):
        check_exposures(with_faults(night, [fault_event(1.0, Await(exposure=2026112000009))]))
