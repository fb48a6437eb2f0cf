"""A log that cannot be written does not stop a role."""

import json
import subprocess
import sys

import pytest

from tests.support.waiting import TIMEOUT_S

pytestmark = pytest.mark.slow("starts new interpreters")

FULL_DISK_SCRIPT = """
import resource, sys
import structlog
from rapid.system.logs import configure_logs
configure_logs()
log = structlog.get_logger()
log.info("before")
limits = resource.getrlimit(resource.RLIMIT_FSIZE)
resource.setrlimit(resource.RLIMIT_FSIZE, (0, limits[1]))
log.info("while the disk is full")
resource.setrlimit(resource.RLIMIT_FSIZE, limits)
log.info("after")
"""


def test_a_role_whose_log_is_on_a_full_disk_continues_and_logs_again_when_there_is_room(tmp_path):
    with (tmp_path / "role.log").open("w") as log:
        ended = subprocess.run([sys.executable, "-c", FULL_DISK_SCRIPT], stderr=log, timeout=TIMEOUT_S, check=False)
    text = (tmp_path / "role.log").read_text()
    assert ended.returncode == 0, text
    assert '"event": "before"' in text
    assert '"event": "after"' in text


BLOCKED_PIPE_SCRIPT = """
import sys
import structlog
from rapid.system.logs import configure_logs
configure_logs()
log = structlog.get_logger()
for n in range(5000):
    log.info("nobody reads", n=n, padding="x" * 100)
print("went on", flush=True)
sys.stdin.read()
"""


def test_a_role_whose_log_is_blocked_continues_and_keeps_the_newest_lines():
    pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
    with subprocess.Popen([sys.executable, "-c", BLOCKED_PIPE_SCRIPT], text=True, **pipes) as role:
        try:
            assert role.stdout.readline() == "went on\n"
            numbers = [json.loads(role.stderr.readline())["n"]]
            while numbers[-1] < 4999:
                numbers.append(json.loads(role.stderr.readline())["n"])
        finally:
            role.kill()
    assert numbers == sorted(set(numbers))
    assert len(numbers) < 5000
