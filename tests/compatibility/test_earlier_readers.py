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
            words.discard("kept_note")
        refused = words - accepted.get(name, words)
        assert not refused, f"{name}: put {refused} where earlier releases accept it, such as metrics, info or evidence"


def test_a_stored_request_for_an_analysis_has_known_fields_and_comes_back_exactly():
    facts = {"request_id": "1-0", "camera": "LSSTCam", "state": "done"}
    analysis = RequestRecord(
        **facts,
        spec={"select": {"time": ["1h", "now"]}, "analysis": "mount_jitter"},
        answer={"is_complete": True, "analysis": {"text": "Calm."}},
    )
    assert set(analysis.to_stored()) <= read_accepted()["RequestRecord"]
    assert RequestRecord.model_validate_json(json.dumps(analysis.to_stored())) == analysis


def test_a_stored_verdict_has_only_fields_that_earlier_releases_know():
    stored = judge_last([make_features(0, ellipticity=0.7)]).to_stored()
    for name, part in (("Cause", "causes"), ("Check", "checks"), ("NotMeasured", "not_measured")):
        assert {field for item in stored[part] for field in item} <= read_accepted()[name]
