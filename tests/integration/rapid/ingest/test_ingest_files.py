"""Ingest files other than raws: a pattern selects the handler for each."""

import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from lsst.daf.butler import Butler

from rapid.errors import ConfigurationError
from rapid.ingest.files import find_rule, load_rules
from rapid.rubin.ingest.other_files import NonRawFileSource
from tests.support.ingest.repository import make_writer
from tests.support.waiting import TIMEOUT_S

RULES = r"""
rules:
  - pattern: '/(?P<csc>\w+)/(?P<generator>\w+)/(?P<year>\d{4})/(?P<month>\d\d)/(?P<day>\d\d)/[^/]+\.ecsv$'
    handler: dataset
    dataset_type: lfa_{csc}_{generator}
    storage_class: AstropyTable
    formatter: lsst.daf.butler.formatters.astropyTable.AstropyTableFormatter
    day_obs: '{year}{month}{day}'
  - pattern: '/AllSky/(?P<day_obs>\d{8})/[^/]+\.jpg$'
    handler: dataset
    dataset_type: allsky
  - pattern: '/Announced/'
    handler: webhook
    url: URL
  - pattern: '\.log$'
    handler: ignore
"""

TABLE = "# %ECSV 1.0\n# ---\n# datatype:\n# - {name: force, datatype: float64}\nforce\n1.5\n2.5\n"


class MockWebhook:
    """A webhook that responds with 503 to the first ``n_refused`` requests, and accepts the others."""

    def __init__(self) -> None:
        self.requests: list[dict] = []
        self.n_refused = 0
        hook = self

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                hook.requests.append(body)
                self.send_response(503 if len(hook.requests) <= hook.n_refused else 200)
                self.end_headers()

            def log_message(self, *_: object) -> None:
                return

        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server.server_port}/new"
        self._thread = threading.Thread(target=self.server.serve_forever)
        self._thread.start()

    def close(self) -> None:
        self.server.shutdown()
        self._thread.join(TIMEOUT_S)
        self.server.server_close()


@pytest.fixture
def hook():
    webhook = MockWebhook()
    yield webhook
    webhook.close()


@pytest.fixture
def rules(tmp_path, hook):
    path = tmp_path / "rules.yaml"
    path.write_text(RULES.replace("URL", hook.url))
    return load_rules(path)


def write(folder, name: str, content: bytes) -> str:
    path = folder / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)
    return str(path)


async def test_each_kind_of_file_goes_to_its_handler_and_a_restart_handles_nothing_twice(
    stage, rules, hook, tmp_path
) -> None:
    folder = tmp_path / "lfa"
    hook.n_refused = 1
    table = write(folder, "MTM1M3/forces/2026/11/20/forces_1.ecsv", TABLE.encode())
    write(folder, "AllSky/20261120/sky_0001.jpg", b"\xff\xd8 a picture")
    write(folder, "AllSky/20261120/sky_0002.jpg", b"\xff\xd8 another")
    announced = write(folder, "Announced/note.txt", b"hello")
    write(folder, "x/notes.log", b"nobody's")
    write(folder, "x/unknown.bin", b"nobody's either")
    for n_start in range(2):
        tree = NonRawFileSource(str(folder), rules, "LSSTCam", sweep_s=0.5, settle_s=0.1)
        writer = make_writer(stage.repo, rules=rules)
        process = await stage.start(f"ingest.{n_start}", writer=writer, sources=(), non_raw_sources=(tree,))
        n_handled = 4 if n_start == 0 else 0

        def all_done(process=process, n_handled=n_handled) -> bool:
            counts = process.ingester.counts
            return sum(counts.values()) == 5 and counts.get("handled", 0) == n_handled

        await stage.wait_until(all_done, "every file with a rule is dealt with")
        await process.end()
        stage.processes.clear()
    assert [request["uri"] for request in hook.requests] == [announced, announced]  # refused once, taken once
    assert hook.requests[1]["fields"]["name"] == "note.txt"
    with Butler.from_config(str(stage.repo)) as butler:
        forces = butler.get(
            "lfa_MTM1M3_forces",
            instrument="LSSTCam",
            day_obs=20261120,
            group="forces_1.ecsv",
            collections="LSSTCam/files/20261120",
        )
        assert list(forces["force"]) == [1.5, 2.5]
        refs = butler.query_datasets("allsky", collections="LSSTCam/files/20261120")
        assert sorted(butler.get(ref) for ref in refs) == [b"\xff\xd8 a picture", b"\xff\xd8 another"]
        uri = butler.getURI(butler.query_datasets("lfa_MTM1M3_forces", collections="LSSTCam/files/20261120")[0])
    assert uri.ospath == table


async def test_a_file_with_an_invalid_day_fails(stage, rules, tmp_path) -> None:
    write(tmp_path / "lfa", "A/b/2026/99/20/forces_1.ecsv", TABLE.encode())
    tree = NonRawFileSource(str(tmp_path / "lfa"), rules, "LSSTCam", sweep_s=0.5, settle_s=0.1)
    await stage.start(writer=make_writer(stage.repo, rules=rules), sources=(), non_raw_sources=(tree,))
    (record,) = await stage.wait_for_failed(1)
    assert "20269920" in record.reason


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("rules: [{pattern: '(', handler: ignore}]", "rules.0.pattern: not a regular expression"),
        ("rules: [{pattern: x, handler: dataset}]", "needs a dataset_type"),
        ("rules: [{pattern: '(?P<dayobs>[0-9]{8})', handler: dataset, dataset_type: x}]", "did you mean dayobs?"),
        ("rules: [{pattern: x, handler: webhook, url: 'file:///etc/passwd'}]", "needs a url"),
        ("rules: [{pattern: x, handler: nobody}]", "no handler 'nobody'"),
        ("rules: [{pattern: x, handler: ignore, colour: red}]", "rules.0.colour"),
        ("rules: [", "not YAML"),
        ("[]", "must be a mapping"),
    ],
    ids=[
        "no expression",
        "no dataset type",
        "no such group",
        "no url",
        "unknown handler",
        "unknown field",
        "no YAML",
        "no mapping",
    ],
)
def test_a_mistake_in_the_rules_is_named(tmp_path, text, message) -> None:
    path = tmp_path / "rules.yaml"
    path.write_text(text)
    with pytest.raises(ConfigurationError, match="ingest_rules") as caught:
        load_rules(path)
    assert message in caught.value.message


def test_the_first_rule_that_matches_applies(rules) -> None:
    rule, fields = find_rule("s3://lfa/MTM1M3/forces/2026/11/20/a.ecsv", rules, "LSSTCam")
    assert rule.handler == "dataset"
    assert (fields["csc"], fields["day"], fields["name"]) == ("MTM1M3", "20", "a.ecsv")
    assert find_rule("/lfa/other.bin", rules, "LSSTCam") is None
