"""The children of a template behave like those that start a new interpreter."""

import os
import signal
from contextlib import closing

import psutil
import pytest

from rapid.base.runtime.standby import ModuleCommand
from rapid.base.runtime.template import Template
from tests.support.waiting import TIMEOUT_S

pytestmark = pytest.mark.skipif(not hasattr(os, "pidfd_open"), reason="this system cannot watch a forked process")

TEMPLATE = "import wave\nfrom rapid.base.runtime.template import serve_parent\nserve_parent()"
CHILD = """
import importlib.util, os, signal, sys
print("wave" in sys.modules, os.path.basename(os.getcwd()), importlib.util.find_spec("warm") is None, flush=True)
sys.exit(3) if sys.argv[1] == "exit" else signal.pause()
"""


@pytest.fixture
def template(tmp_path, monkeypatch):
    for folder, module, text in (("first", "warm", TEMPLATE), ("second", "child", CHILD)):
        (tmp_path / folder).mkdir()
        (tmp_path / folder / f"{module}.py").write_text(text)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path / "first"))
    with closing(Template("warm")) as started:
        monkeypatch.setenv("PYTHONPATH", str(tmp_path / "second"))
        monkeypatch.chdir(tmp_path / "second")
        yield started


def start_child(template, argument):
    """Return a running child, and the line that it has printed."""
    child, (read_end, write_end) = template.fork(), os.pipe()
    with os.fdopen(read_end) as output:
        child.start(ModuleCommand("child", [argument], dict(os.environ)), {1: write_end})
        os.close(write_end)
        return child, output.readline().split()


def test_a_child_has_the_modules_of_the_template_and_the_present_surroundings_of_the_parent(template):
    child, words = start_child(template, "exit")
    assert (words, child.wait(TIMEOUT_S)) == (["True", "second", "True"], 3)


def test_each_child_reports_its_own_end(template):
    (first, _), (second, _) = (start_child(template, "wait") for _ in range(2))
    first.terminate()
    assert (first.wait(TIMEOUT_S), second.poll()) == (-signal.SIGTERM, None)
    second.kill()
    assert second.wait(TIMEOUT_S) == -signal.SIGKILL


def test_a_killed_template_forks_nothing_and_leaves_no_child_unwatched(template):
    child, _ = start_child(template, "wait")
    psutil.Process(child.pid).parent().kill()
    assert (child.wait(TIMEOUT_S), template.fork()) == (-signal.SIGKILL, None)


def test_a_template_that_cannot_start_forks_nothing():
    assert Template("no_such_module").fork() is None
