"""`rapid publish` at the command line."""

import json
from pathlib import Path

import pytest
from typer.testing import CliRunner

from rapid.cli import app
from rapid.coordination.publishing.status import DestinationStatus, PublishStatus, UndeliveredMessage
from rapid.coordination.publishing.store import put_status
from rapid.errors import ConfigurationError
from rapid.job_queue.client import JobQueue
from rapid.stores.products.directory import DirectoryStore
from rapid.stores.results.changes import DeliveryLedger
from rapid.stores.results.store import open_results
from tests.support.publish.consdb_server import serve_consdb
from tests.support.records import WHEN, make_summary
from tests.support.valkey import serve_valkey

DAY = 20261120


@pytest.fixture(autouse=True)
def _logs_stay_as_they_are(monkeypatch: pytest.MonkeyPatch) -> None:
    # They would go to the runner's own standard error, which is closed when the next test logs.
    monkeypatch.setattr("rapid.system.logs.configure_logs", lambda **_: None)


@pytest.fixture
def data(tmp_path: Path) -> Path:
    folder = tmp_path / "data"
    folder.mkdir()
    products = DirectoryStore(folder / "products")
    with_mosaic = {"mosaic": "LSSTCam/20261120/000002/prompt/quicklook/mosaic.v1.jpg"}
    products.put(with_mosaic["mosaic"], b"a mosaic")
    store = open_results(str(folder / "results.sqlite"))
    store.put_summary(make_summary(1))
    store.put_summary(make_summary(2, products=with_mosaic))
    store.put_summary(make_summary(1, day_obs=20261119))
    store.close()
    return folder


def run(data: Path, bucket: Path, *arguments: str):
    given = ["publish", "--camera", "LSSTCam", "--data", str(data), "--rubintv", str(bucket), *arguments]
    return CliRunner().invoke(app, given)


def test_a_past_night_is_published_completely_and_only_once(data, tmp_path):
    first = run(data, tmp_path / "bucket", "--night", str(DAY))

    assert first.exit_code == 0, first.output
    report = json.loads(first.stdout.splitlines()[-1])
    assert report["nights"] == {str(DAY): 2}
    assert report["is_complete"]
    table = json.loads((tmp_path / "bucket/lsstcam/2026-11-20/metadata.json").read_text())
    assert list(table) == ["1", "2"]
    assert len(list((tmp_path / "bucket").rglob("*.jpg"))) == 1
    assert not (tmp_path / "bucket/lsstcam/2026-11-19").exists()

    second = run(data, tmp_path / "bucket", "--night", str(DAY))
    assert json.loads(second.stdout.splitlines()[-1])["n_sent"] == 0


def test_a_past_night_is_sent_to_consdb_only_on_request(data, tmp_path, monkeypatch):
    with serve_consdb() as consdb:
        monkeypatch.setenv("RAPID_PUBLISH_CONSDB", consdb.url)
        assert run(data, tmp_path / "bucket", "--night", "20261119").exit_code == 0
        assert consdb.rows == {}
        arguments = ["publish", "--camera", "LSSTCam", "--data", str(data), "--consdb", consdb.url]
        done = CliRunner().invoke(app, [*arguments, "--night", "20261119"])

    assert done.exit_code == 0, done.output
    assert json.loads(done.stdout.splitlines()[-1])["nights"] == {"20261119": 1}
    assert {key[1:] for key in consdb.rows if key[0] == "visit1_quicklook"} == {(20261119, 1)}


def test_the_exit_status_reports_unpublished_results(data, tmp_path):
    (data / "products/LSSTCam/20261120/000002/prompt/quicklook/mosaic.v1.jpg").unlink()
    done = run(data, tmp_path / "bucket", "--night", str(DAY))

    assert done.exit_code == 1
    report = json.loads(done.stdout.splitlines()[-1])
    assert report["n_dead"] == 1
    assert "focal_plane_mosaic/000002" in report["dead"][0]["key"]


def test_it_reports_that_no_destination_is_configured(data):
    done = CliRunner().invoke(app, ["publish", "--camera", "LSSTCam", "--data", str(data)])

    assert isinstance(done.exception, ConfigurationError)
    assert "there is no destination" in done.exception.message


@pytest.mark.parametrize(
    ("arguments", "complaint"),
    [
        (("--rubintv", "ftp://x", "--night", "20261120"), "neither a path nor"),
        (("--channels", "/nowhere.yaml", "--night", "20261120"), "/nowhere.yaml"),
    ],
)
def test_an_invalid_option_is_reported(data, tmp_path, arguments, complaint):
    done = run(data, tmp_path / "bucket", *arguments)

    assert isinstance(done.exception, ConfigurationError)
    assert complaint in done.exception.message


def test_an_invalid_date_is_refused(data, tmp_path):
    done = run(data, tmp_path / "bucket", "--night", "20261340")

    assert done.exit_code == 2
    assert "20261340 is not an observing day" in done.output


def test_waiting_and_failed_results_are_listed_and_can_be_retried(data):
    store = open_results(str(data / "results.sqlite"))
    ledger = DeliveryLedger(store.engine)
    ledger.begin("influx", "LSSTCam")
    first = ledger.due("influx", "LSSTCam", limit=1)[0]
    ledger.record_outcomes("influx", "LSSTCam", [(first, "no such field")])

    def report(*arguments: str):
        done = CliRunner().invoke(app, ["sinks", *arguments, "--data", str(data), "--json"])
        assert done.exit_code == 0, done.output
        return json.loads(done.stdout)

    (row,) = report("status")
    assert (row["sink"], row["n_waiting"], row["n_dead"]) == ("influx", 2, 1)
    assert row["oldest"].startswith("2026-11-21T03:00:01")
    (letter,) = report("failed", "influx")
    assert (letter["what"], letter["why"]) == ("2026112000002 quicklook prompt", "no such field")
    assert letter["n_documents"] == 1
    assert letter["file"] == str(data / "products/LSSTCam/20261120/000002/prompt/quicklook/summary.v1.json")
    assert report("retry", "influx")["n_revived"] == 1
    assert report("failed") == []
    assert ledger.due("influx", "LSSTCam", limit=1) == [first]
    store.close()


@pytest.fixture
def running_role(tmp_path, monkeypatch):
    """Redis has the status of a publish role, whose bucket has refused a picture."""
    refused = UndeliveredMessage(key="lsstcam/mosaic.jpg", error="too\nlarge", failures=1, at=WHEN)
    destinations = [
        DestinationStatus(
            name="rubintv", n_sent=41, n_waiting=2, oldest_s=60.0, n_dead=1, dead=[refused], last_sent=WHEN
        ),
        DestinationStatus(name="consdb", is_up=False, down_since=WHEN, error="ConsDB answers 503", n_behind=7),
    ]
    at_ms = int(WHEN.timestamp() * 1000)
    status = PublishStatus(name="publish.1", camera="LSSTCam", at_ms=at_ms, night=DAY, destinations=destinations)
    with serve_valkey(tmp_path / "valkey") as valkey, JobQueue(valkey.url, "LSSTCam") as job_queue:
        job_queue.execute(put_status, status)
        monkeypatch.setenv("RAPID_REDIS_URL", valkey.url)
        monkeypatch.setenv("RAPID_CAMERA", "LSSTCam")
        yield


def print_command(data: Path, *arguments: str) -> str:
    done = CliRunner().invoke(app, [*arguments, "--data", str(data)])
    assert done.exit_code == 0, done.output
    return done.stdout


@pytest.mark.usefixtures("running_role")
def test_the_sinks_include_rubintv(data):
    expected = "rubintv LSSTCam waiting: 2 since 2026-11-21T02:59:00+00:00, failed: 1, sent: 41"
    totals, notes = print_command(data, "sinks", "status").split("\n\n")
    assert totals.split() == expected.split()
    assert "consdb: last error: ConsDB answers 503" in notes.splitlines()
    assert print_command(data, "sinks", "failed", "rubintv").endswith("lsstcam/mosaic.jpg: too large\n")
