"""Run `rapid up` for a simulated day."""

import contextlib
import shutil
import signal

from tests.support.fork_server import RAPID, ForkedProcess
from tests.support.waiting import wait_until

TIMEOUT_S = 1200


@contextlib.contextmanager
def run_system(folder, *options):
    """Watch a new folder ``raws``, which is removed at the end."""
    (folder / "raws").mkdir()
    log = folder / "up.log"
    with log.open("w") as output:
        command = [*RAPID, "up", "raws", "--port", "0", "--workers", "1", "--redis", "", *options]
        system = ForkedProcess(command, cwd=folder, stdout=output, stderr=output)
    try:
        wait_until(lambda: "Ctrl-C" in log.read_text(), log.read_text)
        yield
    finally:
        system.send_signal(signal.SIGINT)
        system.wait(120)
        shutil.rmtree(folder / "raws")
