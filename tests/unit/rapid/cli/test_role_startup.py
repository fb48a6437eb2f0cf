"""A role starts without garbage collection and without rich, and both are available afterwards."""

import gc
import subprocess
import sys
from types import SimpleNamespace

import pytest

from rapid.worker.child import work
from rapid.worker.messages import ChildReply

pytestmark = pytest.mark.slow("starts new interpreters")

ROLE_SCRIPT = """
import asyncio, gc, sys
from rapid.cli import roles
from rapid.base.runtime.process_start import begin_startup
begin_startup()
from rapid.system import run

async def role(settings):
    print(gc.isenabled(), "rich" in sys.modules)
    await asyncio.sleep(0.1)
    print(gc.isenabled(), "rich" in sys.modules)

roles.STARTUP_DURATION_S, run.run_head = 0.05, role
roles.head()
"""
ERROR_SCRIPT = """
from rapid.base.runtime.process_start import begin_startup
begin_startup()
import structlog
from rapid.system.logs import configure_logs
configure_logs(format_="text")
try:
    1 / 0
except ZeroDivisionError:
    structlog.get_logger().exception("it broke")
"""


def test_a_role_collects_garbage_once_it_has_started() -> None:
    process = subprocess.run([sys.executable, "-c", ROLE_SCRIPT], capture_output=True, text=True, check=True)
    assert process.stdout.splitlines() == ["False False", "True False"]


def test_a_payload_process_collects_garbage_from_its_first_job_on() -> None:
    gc.disable()
    states = []
    work(
        SimpleNamespace(greeting=ChildReply(ready=True)),
        [],
        lambda response: states.append((response.ready, gc.isenabled())),
    )
    assert states == [(True, True)]


def test_logs_as_text_still_frame_the_traceback_of_an_error() -> None:
    process = subprocess.run([sys.executable, "-c", ERROR_SCRIPT], capture_output=True, text=True, check=True)
    assert "─ Traceback (most recent call last) ─" in process.stderr
