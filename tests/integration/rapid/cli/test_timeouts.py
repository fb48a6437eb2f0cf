"""A command that has stopped waiting for a store ends normally."""

import subprocess
import sys
from types import SimpleNamespace

import pytest

from rapid.cli.status import last_hour as status_last_hour
from rapid.coordination.verdicts.reader import QueueNews

PROGRAM = """
import contextlib, sys, threading, time
from pydantic import BaseModel, field_validator
from rapid import cli
from rapid.cli import timeouts
from rapid.errors import StoreError

is_decoding = threading.Event()

class Row(BaseModel):
    number: int

    @field_validator("number")
    @classmethod
    def check(cls, number):
        is_decoding.set()
        while True:
            time.sleep(0.001)

class SlowToFinalise:
    def __del__(self, sleep=time.sleep):
        sleep(0.2)

def command():
    with contextlib.suppress(TimeoutError):
        timeouts.call_with_timeout(Row.model_validate_json, '{"number": 1}')
    is_decoding.wait()
    print("done")
    exec(sys.argv[1])

sys.slow, cli.app, timeouts.STORE_TIMEOUT_S = SlowToFinalise(), command, 0.01
cli.main()
"""


@pytest.mark.parametrize(
    ("ending", "status"), [("sys.exit(0)", 0), ("sys.exit(2)", 2), ("raise StoreError('it failed')", 1)]
)
def test_a_read_that_is_still_decoding_does_not_abort_the_command(ending, status):
    command = [sys.executable, "-c", PROGRAM, ending]
    finished = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
    assert (finished.returncode, finished.stdout) == (status, "done\n"), finished.stderr


def test_the_status_says_that_it_has_not_read_the_last_hour(monkeypatch):
    def time_out(*_):
        raise TimeoutError

    monkeypatch.setattr(status_last_hour, "call_with_timeout", time_out)
    recent = status_last_hour.read_recent_results(SimpleNamespace(), "LSSTCam", 2026112000001, QueueNews(None), {})
    assert recent.last_hour == "not read within 10 s."
