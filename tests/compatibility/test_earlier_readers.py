"""Old and new roles share a store and a board during an upgrade: what the new ones write, the old ones can read."""

import json
from pathlib import Path

import pytest
import sqlalchemy as sa

from payloads.verdict.models import NEAREST_KNOWN, Cause, CauseKind, Evidence
from payloads.verdict.verdict import ExposureVerdict, Judgement, Verdict
from rapid.board.control.models import ControlDocument
from rapid.board.publishing.status import PublishStatus, SentRow
from rapid.board.requests.models import RequestChange, RequestRecord
from rapid.stores.results.models import DetectorResult, ExposureSummary
from rapid.stores.results.store import open_results
from tests.support.records import make_summary

DOCUMENTS = (
    ControlDocument, DetectorResult, ExposureSummary, ExposureVerdict, PublishStatus, RequestChange, RequestRecord, SentRow
)  # fmt: skip


def read_accepted() -> dict[str, set[str]]:
    text = (Path(__file__).parent / "documents_2e0fdabf.txt").read_text().replace("\n    ", " ")
    lines = [line.split() for line in text.splitlines() if not line.startswith("#")]
    return {name: set(words) for name, _, *words in lines}


@pytest.mark.parametrize("document", DOCUMENTS, ids=lambda kind: kind.__name__)
def test_a_shared_document_has_no_field_or_value_that_earlier_releases_refuse(document):
    accepted = read_accepted()
    schema = document.model_json_schema()
    translated = {kind.value for kind in NEAREST_KNOWN}
    packed = {"RequestSpec": {"analysis"}, "RequestAnswer": {"analysis"}, "Selection": {"time"}}  # see the next test
    packed |= {"Cause": {"components"}, "Check": {"baseline"}}
    for name, part in {schema["title"]: schema, **schema.get("$defs", {})}.items():
        words = set(part.get("properties", ())) | set(map(str, part.get("enum", ())))
        refused = words - accepted.get(name, words) - translated - packed.get(name, set())
        assert not refused, f"{name}: put {refused} where earlier releases accept it, such as metrics, info or evidence"


def test_stored_requests_hide_the_fields_of_analyses_from_earlier_releases():
    facts = {"request_id": "1-0", "camera": "LSSTCam", "state": "done"}
    usual = RequestRecord(**facts, spec={"select": {"next": {"n": 1}}}, answer={"is_complete": True}).to_stored()
    assert set(usual["spec"]) == read_accepted()["RequestSpec"]
    assert set(usual["spec"]["select"]) == read_accepted()["Selection"]
    assert set(usual["answer"]) == read_accepted()["RequestAnswer"]
    analysis = RequestRecord(
        **facts,
        spec={"select": {"time": ["1h", "now"]}, "analysis": "mount_jitter"},
        answer={"is_complete": True, "analysis": {"text": "Calm."}},
    )
    assert set(analysis.to_stored()) == read_accepted()["RequestRecord"] - {"spec", "answer"}
    assert RequestRecord.model_validate_json(json.dumps(analysis.to_stored())) == analysis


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
