"""Every command and every Python example of the manual works as it is typed, on one shared observatory."""

import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.fork_server import ForkedProcess
from tests.support.manual.observatory import Observatory
from tests.support.manual.pages import (
    PAGES,
    SHELL,
    Block,
    leads_elsewhere,
    names_other_server,
    read_blocks,
    split_commands,
)

WAIT_S = 240.0  # a campaign, on a machine that is busy
SERVICE = re.compile(r"rapid (?:up|head|worker|gather|display|ingest --|publish (?!.*--(?:status|night)))")
"""Commands that run until they are stopped: tests/system/rapid starts them."""

ANSWERS = re.compile(
    r"has no (trend of|build of calib|exposure exclusion \d|exclusion rule \d)|there is no (alarm|exclusion) \d|nothing was sent"
    r"|no publish role|no failed job|(other value|missing metric) "
    r"|does not pass through a minimum|no raw has stars with a position"
)
"""Right answers with a status other than 0: of an installation that is a minute old, of a comparison of runs that differ, and of
images with pixels of 3 arcsec."""

RUN = {page: [block for block in read_blocks(page) if block.language in SHELL and block.runs] for page in PAGES}
WITH_COMMANDS = [
    page for page, blocks in RUN.items() if blocks and page.name != "README.md" and page.parent.name != "tutorials"
]
"""The README and the tutorials set up systems of their own, which `tests.system.docs.test_tutorials` follows."""

PYTHON = [block for page in PAGES for block in read_blocks(page) if block.language == "python"]


@pytest.fixture(scope="module")
def observatory(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Observatory]:
    here = Observatory(tmp_path_factory.mktemp("observatory"))
    with here.running(popen=ForkedProcess) as display:
        here.settle(display)
        yield here


@pytest.mark.slow("a page has up to thirty commands, each a process, and some wait for a campaign")
@pytest.mark.parametrize("page", WITH_COMMANDS, ids=[page.name for page in WITH_COMMANDS])
def test_commands_work_as_typed(observatory, page: Path):
    failed = []
    for block in RUN[page]:
        observatory.begin_session()
        failed += [f"{page.name}:{line}: {told}" for line, told in _failures(observatory, block)]
    assert not failed, "\n".join(failed)


def _failures(observatory: Observatory, block: Block) -> Iterator[tuple[int, str]]:
    for line, command in split_commands(block):
        if SERVICE.search(command):
            continue
        try:
            done = observatory.run(observatory.here(command), timeout_s=WAIT_S)
        except (ValueError, subprocess.TimeoutExpired) as error:
            yield line, f"{command}\n  {error}"
            continue
        said = done.stdout + done.stderr
        if done.returncode and not ANSWERS.search(said):
            yield line, f"{command}\n  status {done.returncode}: {said.strip()[-600:]}"


def compile_part(text: str, name: str) -> None:
    """Compile what may be a part of a dictionary."""
    try:
        compile(text, name, "exec")
    except SyntaxError:
        compile(f"{{{text}}}", name, "eval")


@pytest.mark.parametrize("block", PYTHON, ids=[block.name for block in PYTHON])
def test_python_runs(observatory, block: Block, monkeypatch):
    text = observatory.here(block.text)
    if not block.runs:
        compile_part(text, block.name)
        return
    code = compile(text, block.name, "exec")
    servers = (observatory.display, observatory.environment["RAPID_REDIS_URL"])
    assert names_other_server(text, servers=servers) is None, "mark the block with 'elsewhere'"
    monkeypatch.chdir(observatory.desk)
    monkeypatch.syspath_prepend(str(observatory.desk))
    exec(code, {"__name__": "__main__"})  # noqa: S102 - the manual's own example


def test_no_line_is_run_that_leads_beyond_the_test():
    ours = ("http://127.0.0.1:8080", "redis://127.0.0.1:6379/0")
    for line in (
        "git clone https://example.org/x", "make demo", "rapid status; pip install x", "ID=$(wget x)", "rapid cluster status",
        "curl http://head:9100/next_visits", "rapid publish --rubintv s3://rubintv --night 20261120",
        "RAPID_TELEMETRY='{\"url\": \"http://influx:8086\"}' rapid status",
    ):  # fmt: skip
        assert leads_elsewhere(line, servers=ours), line
    for line in (
        "curl -d '{\"a\": 1}' http://127.0.0.1:8080/api/requests",
        "ID=$(redis-cli XADD a '*' b c)",
        "rapid status",
    ):
        assert leads_elsewhere(line, servers=ours) is None, line
