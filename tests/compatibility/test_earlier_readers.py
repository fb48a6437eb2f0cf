"""Old roles can read what new ones write, because both share the results store and Redis during an upgrade."""

import json

import pytest
import sqlalchemy as sa

from payloads.verdict.models import Cause, CauseKind, Evidence
from payloads.verdict.verdict import Judgement, Verdict
from rapid.board.requests.models import RequestRecord
from rapid.stores.results.store import open_results
from tests.compatibility.documents import DOCUMENTS, list_types, read_accepted
from tests.support.features import judge_last, make_features
from tests.support.records import make_summary


@pytest.mark.parametrize("document", DOCUMENTS, ids=lambda kind: kind.__name__)
def test_a_shared_document_has_no_field_or_value_that_earlier_releases_refuse(document):
    accepted = read_accepted()
    for name, words, _ in list_types(document):
        if name in {"CauseKind", "Cause", "Check", "NotMeasured"}:  # packed when they are stored; see the last tests
            continue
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


@pytest.mark.parametrize("kind", CauseKind)
def test_a_stored_cause_has_a_kind_that_earlier_releases_know_and_comes_back_exactly(kind, tmp_path):
    cause = Cause(kind=kind, text="something", evidence=(Evidence(what="a number", value=1.0),))
    store = open_results(str(tmp_path / "results.sqlite"))
    store.put_summary(make_summary(1, verdict=Verdict(judgement=Judgement.BAD, causes=(cause,))))
    with store.engine.connect() as connection:
        text = connection.execute(sa.text("SELECT document FROM exposure_summary")).scalar()
    assert json.loads(text)["verdict"]["causes"][0]["kind"] in read_accepted()["CauseKind"]
    assert store.summaries("LSSTCam")[0].verdict.causes == (cause,)
    store.close()
