"""The fork server runs commands like a new interpreter, and no process outlives a test run."""

import signal
import subprocess
import sys

import psutil
import pytest

from tests.support.fork_server import run_rapid
from tests.support.paths import ROOT
from tests.support.waiting import wait_until

INSPECT_SERVER = """
import sys, psutil
from rapid.base.runtime.line_process import serve_lines
serve_lines(lambda _: f"{'tests.support.preload' in sys.modules} {psutil.Process().parent().num_threads()}", niceness=0)
"""
"""A child that reports on its server, which ignores an ImportError and would only become slow."""

ASK_FROM_ANOTHER_FOLDER = """
import asyncio, os, sys
sys.path[0] = os.getcwd()
from rapid.base.runtime.line_process import request_once
from tests.support.fork_server import ForkedProcess, start_roles_with
os.chdir(sys.argv[1])
with start_roles_with(ForkedProcess):
    reply = asyncio.run(request_once("inspect_server", "", timeout_s=200))
assert reply.split() == [b"True", b"1"], reply
"""

INTERRUPTED_RUN = """
import sys
from pathlib import Path
from rapid.job_queue.valkey import EmbeddedValkey
from tests.support.leftovers import stop_leftovers

with stop_leftovers():
    print(EmbeddedValkey(Path(sys.argv[1])).start().pid, flush=True)
    sys.stdin.read()
"""


def test_the_fork_server_loads_everything_from_any_folder_and_has_no_threads(tmp_path):
    (tmp_path / "inspect_server.py").write_text(INSPECT_SERVER)
    subprocess.run([sys.executable, "-c", ASK_FROM_ANOTHER_FOLDER, tmp_path], cwd=ROOT, check=True)


@pytest.mark.parametrize("arguments", [["--version"], ["camera", "show", "NoSuchCam"], ["no-such-command"]])
def test_a_forked_command_answers_like_a_new_interpreter(arguments):
    forked = run_rapid(*arguments)
    started = subprocess.run([sys.executable, "-m", "rapid", *arguments], capture_output=True, text=True, check=False)
    assert (forked.returncode, forked.stdout, forked.stderr) == (started.returncode, started.stdout, started.stderr)


@pytest.mark.parametrize("stop", [signal.SIGINT, signal.SIGKILL], ids=["Ctrl-C", "killed"])
def test_a_server_does_not_outlive_an_interrupted_run(tmp_path, stop):
    command = [sys.executable, "-c", INTERRUPTED_RUN, str(tmp_path)]
    with subprocess.Popen(command, cwd=ROOT, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as run:
        server = psutil.Process(int(run.stdout.readline()))
        run.send_signal(stop)

    def has_ended():
        try:
            return server.status() == psutil.STATUS_ZOMBIE
        except psutil.NoSuchProcess:
            return True

    assert wait_until(has_ended, "the end of the server")
