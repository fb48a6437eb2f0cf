"""`rapid exclude`, and the exclusions in `rapid status`, with a real Redis and a real store."""

import json
from datetime import UTC, datetime

import pytest
from typer.testing import CliRunner

from rapid.cli import app
from rapid.definitions.camera.store import load_camera
from rapid.errors import ConfigurationError, RapidError
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import BatchKey, BatchSpec, EventKind
from rapid.stores.exclusions.models import EndedAlreadyError, ExcludedAlreadyError, ExclusionError
from rapid.stores.results.models import ExposureSummary, GatherReason
from rapid.stores.results.store import open_results
from tests.support.valkey import flush, serve_valkey
from tests.support.waiting import TIMEOUT_S

BEGIN = "2026-11-21T03:00:37"  # TAI
BEGIN_UTC = datetime(2026, 11, 21, 3, tzinfo=UTC)


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with serve_valkey(tmp_path_factory.mktemp("valkey")) as server:
        yield server


@pytest.fixture
def job_queue(server):
    flush(server)
    with JobQueue(server.url, "LSSTCam") as job_queue:
        job_queue.load_lua_functions()
        yield job_queue


@pytest.fixture
def rapid(server, job_queue, tmp_path):
    open_results(str(tmp_path / "results.sqlite")).close()  # an installation has one

    def run(*arguments_or_message, redis=server.url):
        options = ["--camera", "LSSTCam", "--redis", redis]
        options += ["--data", str(tmp_path)] if arguments_or_message[0] == "exclude" else []
        result = CliRunner().invoke(app, [*arguments_or_message, *options])
        if result.exception is not None and not isinstance(result.exception, SystemExit):
            raise result.exception
        assert result.exit_code == 0, result.output
        return result.stdout

    return run


def listed(rapid, *arguments_or_message):
    return json.loads(rapid("exclude", "list", "--json", *arguments_or_message))


def test_an_exclusion_is_listed_until_it_is_ended(rapid):
    rapid("exclude", "add", "R22_S11", "94/C00", "--reason", "noisy", "--from", "20261120")
    assert [(entry["detector"], entry["amp"], entry["reason"]) for entry in listed(rapid)] == [
        (94, None, "noisy"),
        (94, "C00", "noisy"),
    ]
    assert "@" in listed(rapid)[0]["author"]
    rapid("exclude", "end", "R22_S11", "--at", "20261122", "--reason", "fixed")
    rapid("exclude", "end", "R22_S11/C00", "--undo")
    assert [entry["end_reason"] for entry in listed(rapid, "--all")] == [None, "fixed"]
    assert "undone by" in rapid("exclude", "list", "--all")
    assert [entry["amp"] for entry in listed(rapid, "--at", "20261121")] == [None]
    assert listed(rapid, "--at", "20261123") == []


def test_a_raft_is_excluded_as_a_whole(rapid):
    created = json.loads(rapid("exclude", "add", "R01", "--reason", "board off", "--json"))
    assert [entry["detector"] for entry in created] == list(range(9))
    rapid("exclude", "end", "R01")
    assert listed(rapid, "--at", "2026-11-30") == []


def test_without_a_time_it_applies_from_the_next_exposure(rapid, job_queue):
    key = BatchKey(exposure_id=2026112000001, pipeline="quicklook")
    job_queue.post(BatchSpec(key=key, camera="LSSTCam", image_type="science", expected={94}, info={"begin": BEGIN}))
    (created,) = json.loads(rapid("exclude", "add", "94", "--reason", "noisy", "--json"))
    begin = datetime.fromisoformat(created["valid_from"])
    assert 0 < (begin - BEGIN_UTC).total_seconds() < 1


def test_displays_are_notified(rapid, job_queue):
    last = job_queue.last_event_id()
    rapid("exclude", "add", "R22_S11", "--reason", "noisy")
    (event,) = job_queue.events(last, timeout_s=TIMEOUT_S)
    assert (event.kind, event.data) == (EventKind.EXCLUSION_CHANGED, {"what": "excluded", "names": ["R22_S11"]})


@pytest.mark.parametrize(
    ("arguments_or_message", "error", "says"),
    [
        (["add", "R22_S99", "--reason", "x"], ExclusionError, "no detector 'R22_S99'"),
        (["add", "R22_S12", "--reason", " "], ExclusionError, "reason: is missing"),
        (["add", "R22_S12", "--reason", "x", "--from", "soon"], ExclusionError, "--from: 'soon'"),
        (["add", "R22_S12", "--reason", "x", "--from", "20261120", "--to", "20261119"], ExclusionError, "valid_to"),
        (["add", "R22_S12", "R22_S11", "--reason", "x"], ExcludedAlreadyError, "R22_S11 is excluded already: noisy"),
        (["end", "R22_S12"], ExclusionError, "R22_S12 is not excluded"),
        (["end", "2"], EndedAlreadyError, "was ended by"),
        (["end", "99"], RapidError, "there is no exclusion 99"),
    ],
)
def test_an_error_is_reported_in_one_line_and_changes_nothing(rapid, arguments_or_message, error, says):
    rapid("exclude", "add", "R22_S11", "R22_S10", "--reason", "noisy")
    rapid("exclude", "end", "2")
    before = listed(rapid, "--all")
    with pytest.raises(error, match=says):
        rapid("exclude", *arguments_or_message)
    assert listed(rapid, "--all") == before


def test_status_says_how_many_rows_were_measured_and_names_ccds_with_one_reason_together(rapid, job_queue):
    job_queue.post(
        BatchSpec(
            key=BatchKey(exposure_id=2026112000001, pipeline="quicklook"),
            camera="LSSTCam",
            image_type="science",
            expected={93, 94, 95, 96},
            finished={95: {"measured_fraction": 0.2}, 96: {"n_stars": 3}},
            excluded={93: "no power", 94: "no power"},
            control={"row_fraction": 0.25},
        )
    )
    text = rapid("status")
    assert "2 excluded, 2 processed; 60 % of the rows measured to keep up" in text
    assert "excluded R22_S10 R22_S11: no power" in text


def test_status_names_what_is_excluded_in_the_newest_exposure(rapid, job_queue):
    for seq_num, excluded in ((1, {0: "old"}), (2, {94: "noisy (ann)"})):
        job_queue.post(
            BatchSpec(
                key=BatchKey(exposure_id=2026112000000 + seq_num, pipeline="quicklook"),
                camera="LSSTCam",
                image_type="science",
                expected={94, 95, 96},
                raws={95: "/raws/95.fits"},
                excluded=excluded,
                info={"excluded_amps": {"R22_S12": {"C00": "dead (bob)"}}},
            )
        )
    text = rapid("status")
    assert (
        "Newest exposure 2026112000002 (science, pipeline quicklook). CCDs: 1 excluded, 1 queued, 1 not arrived yet"
        in text
    )
    assert "excluded R22_S11: noisy (ann)" in text
    assert "excluded R22_S12/C00: dead (bob)" in text
    assert "old" not in text
    newest = json.loads(rapid("status", "--json"))["newest"]
    assert newest["excluded"] == {"94": "noisy (ann)"}


def test_an_old_exposure_that_is_processed_again_is_not_the_newest(rapid, job_queue):
    for run, seq_num, begin in (("prompt", 2, BEGIN), ("newpsf", 1, "2026-11-20T20:00:37")):
        job_queue.post(
            BatchSpec(
                key=BatchKey(run=run, exposure_id=2026112000000 + seq_num, pipeline="quicklook"),
                camera="LSSTCam",
                image_type="science",
                expected={94},
                raws={94: "/raws/94.fits"},
                info={"begin": begin},
            )
        )
    assert "Newest exposure 2026112000002" in rapid("status")
    rapid("exclude", "add", "R22_S11", "--reason", "noisy")
    assert datetime.fromisoformat(listed(rapid)[0]["valid_from"]) > BEGIN_UTC


def test_the_status_of_an_empty_queue_has_no_newest_exposure(rapid):
    assert "newest" not in rapid("status")
    assert json.loads(rapid("status", "--json"))["newest"] == {}


@pytest.fixture
def past_night(rapid, tmp_path):
    """A night long ago with two exposures."""
    results = open_results(str(tmp_path / "results.sqlite"))
    for seq_num in (12, 14):
        results.put_summary(
            ExposureSummary(
                camera="LSSTCam",
                exposure=2025112000000 + seq_num,
                day_obs=20251120,
                seq_num=seq_num,
                image_type="bias",
                pipeline="bias",
                version=1,
                reason=GatherReason.COMPLETE,
                n_finished=0,
                n_expected=0,
                is_complete=True,
                detectors={},
                gathered_at=BEGIN_UTC,
            )
        )
    results.close()


def test_an_exposure_that_does_not_exist_is_refused_with_the_nearest(rapid, past_night):
    def exclude(*arguments_or_message):
        return json.loads(rapid("exclude", "exposure", *arguments_or_message, "--reason", "light leak", "--json"))

    with pytest.raises(ConfigurationError, match=r"has no 2025112000015; the nearest exposure is 2025112000014"):
        exclude("2025112000012", "2025112000015")
    for other_night in ("2025112100013", "2999112000013"):
        with pytest.raises(ConfigurationError, match=rf"has no {other_night}; the nearest exposure is 2025112000014"):
            exclude(other_night)
    assert json.loads(rapid("exclude", "exposures", "--json")) == []
    assert len(exclude("2025112000012-14")) == 3, "a range may have gaps"
    assert len(exclude("2025112000015", "--force")) == 1
    tonight = load_camera("LSSTCam").day_obs_at(datetime.now(UTC))
    assert len(exclude(f"{tonight}99999")) == 1, "it may still come"


def test_a_folder_without_results_is_not_taken_for_an_installation(rapid, tmp_path):
    (tmp_path / "results.sqlite").unlink()
    with pytest.raises(ConfigurationError, match="no results store at"):
        rapid("exclude", "add", "R22_S11", "--reason", "noisy")
    assert not (tmp_path / "results.sqlite").exists()
