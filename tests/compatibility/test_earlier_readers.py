"""Old roles can read what new ones write, because both share the results store and Redis during an upgrade."""

import json

import pytest

from rapid.board.requests.models import RequestRecord
from tests.compatibility.documents import DOCUMENTS, list_types, read_accepted
from tests.support.features import judge_last, make_features


@pytest.mark.parametrize("document", DOCUMENTS, ids=lambda kind: kind.__name__)
def test_a_shared_document_has_no_field_or_value_that_earlier_releases_refuse(document):
    accepted = read_accepted()
    for name, words, _ in list_types(document):
        if name in {"CauseKind", "Cause", "Check", "NotMeasured"}:  # The last test checks what is stored of them.
            continue
        if name == "LimitedQuantity":  # Only a user's request can name a new one, and an old head refuses just that.
            continue
        if name == "ExposureVerdict":  # The note lies beside the verdict in an event, of which readers pick known keys.
            words -= {"kept_note", "current_grade"}
        if name == "ExposureAnswer":  # The test of a stored answer checks where these are.
            words -= {"actions", "current_grade"}
        if name in {"RequestAnswer", "Selection"}:  # The next test checks that it is packed.
            words -= {"verdict", "actions"}
        refused = words - accepted.get(name, words)
        assert not refused, f"{name}: put {refused} where earlier releases accept it, such as metrics, info or evidence"


@pytest.mark.parametrize(
    ("spec", "answer"),
    [
        ({"select": {"time": ["1h", "now"]}, "analysis": "mount_jitter"}, {"analysis": {"text": "Calm."}}),
        (
            {"select": {"verdict": "M67_1.fits"}},
            {"verdict": {"judgement": "good", "exposure_id": 2026112000012, "image_type": "science", "version": 1}},
        ),
    ],
)
def test_a_stored_request_of_a_new_kind_has_known_fields_and_comes_back_exactly(spec, answer):
    record = RequestRecord(
        request_id="1-0", camera="LSSTCam", state="done", spec=spec, answer={"is_complete": True, **answer}
    )
    assert set(record.to_stored()) <= read_accepted()["RequestRecord"] - {"spec", "answer"}
    assert RequestRecord.model_validate_json(json.dumps(record.to_stored())) == record


def test_a_stored_answer_has_known_fields_and_comes_back_exactly():
    exposure = {"exposure_id": 2026112000012, "pipeline": "quicklook", "run": "prompt", "is_complete": True}
    exposure |= {"n_finished": 1, "n_expected": 1, "current_grade": "bad", "actions": [{"code": "x", "text": "Do."}]}
    facts = {
        "request_id": "1-0",
        "camera": "LSSTCam",
        "state": "done",
        "spec": {"select": {"exposures": [2026112000012]}},
    }
    record = RequestRecord(**facts, answer={"is_complete": True, "exposures": [exposure]})
    assert set(record.to_stored()["answer"]["exposures"][0]) <= read_accepted()["ExposureAnswer"]
    assert RequestRecord.model_validate_json(json.dumps(record.to_stored())) == record


def test_a_stored_verdict_has_only_fields_that_earlier_releases_know():
    stored = judge_last([make_features(0, ellipticity=0.7)]).to_stored()
    for name, part in (("Cause", "causes"), ("Check", "checks"), ("NotMeasured", "not_measured")):
        assert {field for item in stored[part] for field in item} <= read_accepted()[name]
