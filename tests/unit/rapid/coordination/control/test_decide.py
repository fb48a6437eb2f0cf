"""The restoration of the control state after Redis has lost it, and its repair after an upgrade."""

from rapid.coordination.control.decide import decide_restoration, make_repair_patch, reconstruct_states
from rapid.coordination.control.models import ControlChange, ControlDocument, ControlState
from rapid.definitions.camera.store import load_camera
from rapid.definitions.pipeline.models import PipelineRegistry
from rapid.definitions.pipeline.store import default_pipeline_registry

CAMERA = load_camera("LSSTCam")


def make_change(version: int, after: dict, *, at: int | None = None, before: dict | None = None) -> ControlChange:
    return ControlChange(
        version=version, changed_by="ann", changed_ms=at or 1000 + version, door="cli", before=before or {}, after=after
    )


def make_document(version: int, **state: object) -> ControlDocument:
    return ControlDocument(version=version, state=ControlState.model_validate(state), changed_ms=1000 + version)


STORED_DOCUMENT = make_document(2, pattern="minimal", visit_mode="alternating")
STORED_LOG = [make_change(1, {"pattern": "minimal"}), make_change(2, {"visit_mode": "alternating"})]


def test_a_state_that_continues_the_stored_one_is_left_alone():
    assert decide_restoration(STORED_DOCUMENT, STORED_LOG, STORED_DOCUMENT, STORED_LOG) is None
    newer = make_document(3, pattern="all", visit_mode="alternating")
    assert (
        decide_restoration(newer, [*STORED_LOG, make_change(3, {"pattern": "all"})], STORED_DOCUMENT, STORED_LOG)
        is None
    )


def test_a_first_start_restores_nothing():
    assert decide_restoration(ControlDocument(), [], ControlDocument(), []) is None


def test_an_empty_redis_gets_the_stored_state_and_its_log():
    restoration = decide_restoration(ControlDocument(), [], STORED_DOCUMENT, STORED_LOG)
    assert restoration.document == STORED_DOCUMENT
    assert list(restoration.changes) == STORED_LOG


def test_changes_made_after_a_flush_are_applied_to_the_stored_state():
    after_flush = make_change(1, {"worker_mode": "waiting"}, at=5000)
    restoration = decide_restoration(
        make_document(1, worker_mode="waiting"), [after_flush], STORED_DOCUMENT, STORED_LOG
    )
    state = restoration.document.state
    assert (state.pattern, state.worker_mode.value, restoration.document.version) == ("minimal", "waiting", 3)
    assert [entry.version for entry in restoration.changes] == [1, 2, 3]


def test_a_redis_that_fell_back_to_an_older_state_gets_the_newest():
    restoration = decide_restoration(make_document(1, pattern="minimal"), STORED_LOG[:1], STORED_DOCUMENT, STORED_LOG)
    assert restoration.document == STORED_DOCUMENT


def test_a_state_that_cannot_be_read_is_replaced():
    assert decide_restoration(None, [], STORED_DOCUMENT, STORED_LOG).document == STORED_DOCUMENT
    fresh = decide_restoration(None, [], ControlDocument(), [])
    assert (fresh.document.state, fresh.document.version) == (ControlState(), 1)


def test_a_change_that_no_longer_fits_is_dropped_with_its_reason():
    nonsense = make_change(1, {"no_such_field": 1}, at=5000)
    restoration = decide_restoration(make_document(1), [nonsense], STORED_DOCUMENT, STORED_LOG)
    assert restoration.document == STORED_DOCUMENT
    ((dropped, reason),) = restoration.dropped
    assert dropped == nonsense
    assert "no_such_field" in reason


def test_states_are_reconstructed_from_the_newest():
    changes = [
        make_change(1, {"pattern": "minimal"}, before={"pattern": "all"}),
        make_change(2, {"patterns.mine": "R22"}, before={"patterns.mine": None}),
        make_change(3, {"visit_mode": "alternating"}, before={"visit_mode": "constant"}),
    ]
    newest = make_document(3, pattern="minimal", patterns={"mine": "R22"}, visit_mode="alternating")
    states = reconstruct_states(newest, changes)
    assert states[3] == newest.state
    assert states[2] == ControlState(pattern="minimal", patterns={"mine": "R22"})
    assert states[1] == ControlState(pattern="minimal")


def test_a_removed_pipeline_is_reset_and_the_rest_stays():
    registry = default_pipeline_registry()
    left = PipelineRegistry(pipelines=tuple(p for p in registry.pipelines if p.name != "quicklook"), rules=())
    state = ControlState(pattern="minimal", pipelines={"science": "quicklook"}, witness_detector=999)
    patch, reasons = make_repair_patch(state, CAMERA, left)
    assert patch == {"pipelines": None, "witness_detector": None}
    assert len(reasons) == 2
    assert make_repair_patch(ControlState(pattern="minimal"), CAMERA, registry) == ({}, [])
