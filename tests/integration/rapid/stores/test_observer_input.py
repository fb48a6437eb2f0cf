"""The exposures that observers have taken out of the baselines, or have accepted."""

from datetime import UTC, datetime

import pytest

from payloads.verdict.verdict import Judgement
from rapid.errors import NotFoundError
from rapid.stores.exclusions.bad_exposures import BadExposureStore
from rapid.stores.exclusions.models import EndedAlreadyError, ExclusionTarget
from rapid.stores.nightlog.models import Flag
from rapid.stores.nightlog.store import NightLog
from rapid.stores.results.observer_input import ForgettingStore, ObserverInput, read_observer_input

NOW, DAY_OBS = datetime(2026, 11, 21, 3, tzinfo=UTC), 20261120
FIRST = DAY_OBS * 100_000
GOOD, BAD = Judgement.GOOD, Judgement.BAD


def test_flagged_and_overridden_exposures_are_ignored(results):
    def write(seq_num, **fields):
        return log.write("Cam", DAY_OBS, author="ana", now=NOW, exposure_id=FIRST + seq_num, **fields)

    log = NightLog(results.engine)
    write(1, flag=Flag.JUNK)
    write(2, verdict=BAD, judged=GOOD)
    write(3, verdict=GOOD, judged=BAD)
    write(3, verdict=GOOD, judged=GOOD)  # confirmed after the override had changed the computed grade
    write(4, verdict=GOOD, judged=GOOD)
    write(5, text="only a comment")
    write(6, flag=Flag.QUESTIONABLE)
    write(6, flag=Flag.NONE)
    log.retract("Cam", write(7, verdict=GOOD, judged=BAD).id, by="ana", now=NOW)
    write(8, verdict=GOOD, judged=BAD)
    write(8, verdict=BAD, judged=BAD)
    expected = ObserverInput(
        ignored=frozenset({FIRST + 1, FIRST + 2, FIRST + 3}),
        accepted=frozenset({FIRST + 3}),
        unfit=frozenset({FIRST + 1}),
    )
    assert read_observer_input(results.engine, "Cam") == expected
    assert read_observer_input(results.engine, "Other") == ObserverInput()


def test_only_wholly_excluded_exposures_are_ignored(results):
    store, who = BadExposureStore(results.engine), {"reason": "stuck filter wheel", "author": "ana", "now": NOW}
    undone, _ = sorted(store.exclude("Cam", [FIRST + 1, FIRST + 2], **who), key=lambda excluded: excluded.exposure)
    store.exclude("Cam", [FIRST + 3], targets=[ExclusionTarget(detector=4, detector_name="S11")], **who)
    store.undo("Cam", undone.id, by="ben", now=NOW)
    assert read_observer_input(results.engine, "Cam").ignored == {FIRST + 2}


def test_forgetting_is_recorded_and_can_be_undone_once(results):
    store = ForgettingStore(results.engine)
    entry = store.forget("Cam", [FIRST + 2, FIRST + 1], subject="field M13", author="ana", now=NOW)
    assert read_observer_input(results.engine, "Cam").ignored == {FIRST + 1, FIRST + 2}
    with pytest.raises(NotFoundError):
        store.undo("Other", entry.id, by="ben", now=NOW)
    store.undo("Cam", entry.id, by="ben", now=NOW)
    assert read_observer_input(results.engine, "Cam") == ObserverInput()
    [kept] = store.history("Cam")
    assert (kept.author, kept.created_at, kept.n_exposures, kept.ended_by) == ("ana", NOW, 2, "ben")
    with pytest.raises(EndedAlreadyError, match="ben has already restored the field M13"):
        store.undo("Cam", entry.id, by="ana", now=NOW)
