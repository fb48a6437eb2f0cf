"""A summary keeps each stored result until a new one has replaced it (I12)."""

from contextlib import closing
from datetime import UTC, datetime

import pytest

from rapid.base.runtime.progress import list_reports
from rapid.coordination.health.findings import list_findings
from rapid.gather.decide import summarise
from rapid.gather.settling.repair import repair_summary
from rapid.gather.summary_maker import SummaryMaker
from rapid.job_queue.models import BatchKey
from rapid.stores.products.store import open_products
from rapid.stores.results.due_jobs import DueJobStore, DueReason
from rapid.stores.results.models import DetectorState, DetectorStatus, GatherReason
from rapid.stores.results.store import open_results
from tests.support.gather.gather_steps import JOB
from tests.support.records import make_result

BEGIN = "2026-11-21T03:00:00"
LATER = "2026-11-21T03:10:00"


class Exposure:
    """Two CCDs with results, of which the second is processed again."""

    def __init__(self, results, products) -> None:
        self.results = results
        self.products = products
        self.maker = SummaryMaker(results, products, steps=(), requirements=None, draws_mosaics=False)
        self.store(93, 100.0)
        self.store(94, 200.0)
        self.first = self.maker.make_summary(self.make_job(1, DetectorState.FINISHED))

    def store(self, detector, sky_e, **calibs) -> None:
        self.result = make_result(1, detector, metrics={"sky_level_e": sky_e}, begin=datetime.fromisoformat(BEGIN))
        self.result.provenance = self.result.provenance.model_copy(update={"calibs": calibs})
        self.result.finished_at = datetime.now(UTC)
        self.results.put_result(self.result)

    def make_job(self, version, state, *, begin=BEGIN):
        is_finished = state is DetectorState.FINISHED
        finished = frozenset({93, 94} if is_finished else {93})
        stored = self.results.results(self.result.exposure)
        fields = {
            "batch": BatchKey(exposure_id=self.result.exposure, pipeline=self.result.pipeline),
            "camera": self.result.camera,
            "image_type": "science",
            "version": version,
            "reason": GatherReason.REGATHER,
            "finished": finished,
            "detectors": {
                93: DetectorStatus(state=DetectorState.FINISHED),
                94: DetectorStatus(state=state, reason=None if is_finished else "why"),
            },
            "results": {result.detector: result.metrics for result in stored if result.detector in finished},
            "info": {"begin": begin},
        }
        return JOB.model_copy(update=fields)


@pytest.fixture
def exposure(tmp_path):
    with closing(open_results(str(tmp_path / "results.sqlite"))) as results:
        yield Exposure(results, open_products(str(tmp_path / "products")))


@pytest.mark.parametrize("state", [state for state in DetectorState if state is not DetectorState.FINISHED])
def test_a_new_job_without_a_result_changes_nothing(exposure, state):
    second = exposure.maker.make_summary(exposure.make_job(2, state))
    assert (second.version, second.n_finished, second.is_complete) == (2, 2, True)
    assert (second.verdict, second.metrics) == (exposure.first.verdict, exposure.first.metrics)
    has_ended = state.value not in {"waiting", "queued", "running"}
    assert second.not_redone == ({94: "could not be processed again: why"} if has_ended else {})


def test_new_and_kept_results_are_combined(exposure):
    exposure.store(93, 120.0, bias="new")
    assert (
        exposure.maker.make_summary(exposure.make_job(2, DetectorState.FAILED)).metrics["sky_level_e_median"] == 160.0
    )


def test_the_result_of_an_earlier_take_is_not_restored(exposure):
    second = summarise(exposure.make_job(2, DetectorState.FAILED, begin=LATER), run="prompt")
    exposure.results.put_summary(second)
    assert repair_summary(second, exposure.results, exposure.products, requirements=None) is None


def test_a_summary_that_has_lost_some_of_its_ccds_is_repaired_in_place(exposure):
    exposure.store(93, 120.0, bias="new")
    damaged = summarise(exposure.make_job(2, DetectorState.SUPERSEDED), run="prompt")
    damaged.metrics["of_a_plugin"] = 1
    exposure.results.put_summary(damaged)

    repair_summary(damaged, exposure.results, exposure.products, requirements=None)
    repaired = exposure.results.same_summary(damaged)
    assert (repaired.metrics["sky_level_e_median"], repaired.metrics["of_a_plugin"], repaired.n_finished) == (
        160.0,
        1,
        2,
    )


def test_a_kept_result_has_a_note(exposure):
    second = exposure.maker.make_summary(exposure.make_job(2, DetectorState.FAILED))
    assert second.kept_note == "1 of 2 CCDs could not be processed again: why. The earlier result is kept."
    assert exposure.first.kept_note == ""


def test_the_store_finds_a_kept_result_whatever_its_note_says(exposure, monkeypatch):
    monkeypatch.setattr("rapid.gather.kept_results.NOT_REDONE", "has not been repeated")
    second = exposure.maker.make_summary(exposure.make_job(2, DetectorState.FAILED))
    (found,) = exposure.results.summaries_not_redone(second.camera, day_obs=second.day_obs)
    assert found.not_redone == {94: "has not been repeated: why"}


def test_a_result_stays_marked_in_a_restored_batch_until_it_is_replaced(exposure):
    exposure.maker.make_summary(exposure.make_job(2, DetectorState.FAILED))
    exposure.store(93, 120.0, bias="new")
    assert list(exposure.maker.make_summary(exposure.make_job(3, DetectorState.FINISHED)).not_redone) == [94]

    exposure.store(94, 220.0, bias="new")
    assert not exposure.maker.make_summary(exposure.make_job(4, DetectorState.FINISHED)).not_redone


def test_a_summary_is_due_until_it_has_the_stored_results_whatever_the_job_queue_knows(exposure):
    due, job = DueJobStore(exposure.results.engine), exposure.make_job(2, DetectorState.FINISHED)
    assert not due.list_marks("LSSTCam", DueReason.RESULT)

    exposure.store(93, 120.0, bias="new")
    assert [mark.exposure for mark in due.list_marks("LSSTCam", DueReason.RESULT)] == [exposure.result.exposure]

    assert exposure.maker.make_summary(job).metrics["sky_level_e_median"] == 160.0
    assert not due.list_marks("LSSTCam", DueReason.RESULT)


def test_a_damaged_row_is_a_lasting_finding(exposure):
    with exposure.results.engine.begin() as connection:
        connection.exec_driver_sql("UPDATE detector_result SET document = '{}' WHERE detector = 94")
    assert len(exposure.results.results(exposure.result.exposure)) == 1

    (finding,) = list_findings(None, list_reports())
    assert finding.is_lasting
    assert "damaged (detector 94 of exposure 2026112000001 cannot be read)" in finding.text
