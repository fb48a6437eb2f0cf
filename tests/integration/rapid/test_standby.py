"""Children that are forked from a starting process behave like those that start a new interpreter."""

import os
import subprocess
import sys

import pytest

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has standbys")

CHILD = """
import os, sys
from pathlib import Path
from rapid.base.runtime.line_process import serve_lines

def handle(line):
    if line == "crash\\n":
        os._exit(3)
    files = [path.resolve().name for path in Path("/proc/self/fd").iterdir()]
    title = Path("/proc/self/cmdline").read_text().replace("\\0", " ").split()[0]
    return repr(("wave" in sys.modules, os.environ["GREETING"], "parent.txt" in files, title == "child"))

serve_lines(handle, niceness=0)
"""
PARENT = """
import asyncio, threading, wave
from rapid.base.runtime import standby
from rapid.base.runtime.line_process import ChildProcessFailedError, LineProcess

async def main():
    process = LineProcess("child", timeout_s=None, default_env={"GREETING": "hello"})
    print((await process.request("ask")).decode().strip())
    standby.release_standbys()
    try:
        await process.request("crash")
    except ChildProcessFailedError as error:
        print(error.message)
    print((await process.request("ask")).decode().strip())
    await process.end()

with open("parent.txt", "w"):
    standby.fork_standbys(2)
asyncio.run(main())
threading.Thread(target=threading.Event().wait, daemon=True).start()
print(standby.can_fork())
"""


@pytest.mark.skipif(not hasattr(os, "pidfd_open"), reason="this build of Python lacks pidfd_open, so nothing is forked")
def test_a_forked_child_shares_only_the_modules_and_is_replaced_after_a_crash(tmp_path):
    (tmp_path / "child.py").write_text(CHILD)
    environment = os.environ | {"PYTHONPATH": os.pathsep.join(filter(None, [".", os.environ.get("PYTHONPATH")]))}
    command = [sys.executable, "-c", PARENT]
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    assert done.stdout.splitlines() == [
        "(True, 'hello', False, True)",
        "the process ended with status 3",
        "(False, 'hello', False, False)",
        "False",
    ], done.stderr
