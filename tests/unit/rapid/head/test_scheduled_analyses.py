"""When scheduled analyses run, and which of their runs are kept."""

from datetime import UTC, datetime, timedelta

import pytest

from rapid.coordination.requests.answers import AnalysisAnswer, RequestAnswer
from rapid.coordination.requests.archive import RequestArchive
from rapid.coordination.requests.models import RequestFault, RequestRecord, RequestState
from rapid.definitions.camera.store import load_camera
from rapid.definitions.pipeline.declarations import ScheduledAnalysis
from rapid.head.services.scheduled_analyses import AnalysisSchedule
from rapid.reports.analyses import list_reported_analyses
from rapid.stores.products.store import open_products
from rapid.stores.results.due_jobs import DueJobStore
from rapid.stores.results.store import open_results
from tests.support.records import WHEN, make_summary

CAMERA, MORNING = "LSSTCam", datetime(2026, 11, 21, 14, tzinfo=UTC)


class Night:
    """A night with one analysis, whose requests end at once."""

    def __init__(self, results, products) -> None:
        self.results, self.products, self._n_requests = results, products, 0
        analysis = ScheduledAnalysis(name="wind_forecast", every_s=600)
        self.schedule = AnalysisSchedule(results, load_camera(CAMERA), [analysis])

    def take(self, seq_num: int) -> None:
        self.results.put_summary(make_summary(seq_num, info={"begin": f"2026-11-21T02:{seq_num:02}:00"}))
        marks = DueJobStore(self.results.engine)
        marks.replace([mark.id for mark in marks.list_due(CAMERA)])

    def run_due(self, now: datetime, *, fails: bool = False, source: str = "rule") -> int:
        due = list(self.schedule.list_due(now))
        for spec in due:
            self._n_requests += 1
            record = RequestRecord(
                request_id=f"{self._n_requests}-0",
                camera=CAMERA,
                state=RequestState.FAILED if fails else RequestState.DONE,
                spec=spec,
                source=source,
                created_ms=int(now.timestamp() * 1000),
            )
            if fails:
                outcome = {"error": RequestFault(code="analysis_failed", message="no telemetry")}
            else:
                self.products.put(key := f"{self._n_requests}.png", b"a plot")
                report = AnalysisAnswer(text="Calm.", plots={"wind": key})
                outcome = {"answer": RequestAnswer(is_complete=True, analysis=report)}
            RequestArchive(self.results.engine).put(record.model_copy(update=outcome))
        self.schedule.remove_superseded(self.products)
        return len(due)


@pytest.fixture
def night(tmp_path):
    with open_results(str(tmp_path / "results.sqlite")) as results:
        night = Night(results, open_products(str(tmp_path / "products")))
        night.take(1)
        yield night


def test_it_runs_for_new_results_at_its_interval_and_once_more_for_each_change_after_the_night(night):
    assert night.run_due(WHEN) == 1
    assert night.run_due(WHEN + timedelta(minutes=11)) == 0
    night.take(2)
    assert night.run_due(WHEN + timedelta(minutes=9)) == 0
    assert night.run_due(WHEN + timedelta(minutes=11)) == 1
    assert [night.run_due(MORNING), night.run_due(MORNING)] == [1, 0]

    night.results.add_to_summary(make_summary(2), metrics={"persistence_electron_median": 3.0})
    assert [night.run_due(MORNING), night.run_due(MORNING)] == [1, 0]


def test_only_a_report_replaces_an_interim_run(night):
    night.run_due(WHEN)
    night.take(2)
    night.run_due(WHEN + timedelta(minutes=11), fails=True)
    assert list(night.products.list()) == ["1.png"]
    night.run_due(MORNING)
    assert list(night.products.list()) == ["3.png"]
    assert [record.request_id for record in RequestArchive(night.results.engine).recent(CAMERA, 9)] == ["3-0"]


def test_the_request_of_a_client_is_no_scheduled_run_whatever_its_key(night):
    night.run_due(WHEN, source="http")
    assert list_reported_analyses(night.results, CAMERA, 20261120) == []
    assert night.run_due(MORNING) == 1
    assert sorted(night.products.list()) == ["1.png", "2.png"]
