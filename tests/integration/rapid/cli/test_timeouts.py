"""A command that has stopped waiting for a store ends normally."""

import subprocess
import sys

PROGRAM = """
import contextlib, sys, threading, time
from pydantic import BaseModel, field_validator
from rapid import cli
from rapid.cli import timeouts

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
    sys.exit(0)

sys.slow, cli.app, timeouts.STORE_TIMEOUT_S = SlowToFinalise(), command, 0.01
cli.main()
"""


def test_a_read_that_is_still_decoding_does_not_abort_the_command():
    finished = subprocess.run([sys.executable, "-c", PROGRAM], capture_output=True, text=True, timeout=120, check=False)
    assert (finished.returncode, finished.stdout) == (0, "done\n"), finished.stderr
