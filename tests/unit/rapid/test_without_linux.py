"""What replaces the calls that only Linux has, or that another system may refuse."""

import resource
import subprocess
import sys

import psutil

from rapid.system.running_system import RUNNING_FILE, read_running_settings, write_running_settings
from replay.playing.processes import fill_disk
from tests.support.waiting import TIMEOUT_S, wait_until


def test_a_running_system_is_found_only_while_its_process_exists(tmp_path):
    with write_running_settings(tmp_path, {"raws": "/raws"}):
        assert read_running_settings(tmp_path) == {"raws": "/raws"}
        path = tmp_path / RUNNING_FILE
        path.write_text(path.read_text().replace(f'"pid": {psutil.Process().pid}', '"pid": 99999999'))
        assert read_running_settings(tmp_path) == {}


def test_a_role_is_frozen_where_its_disk_cannot_be_filled(monkeypatch):
    monkeypatch.delattr(resource, "prlimit", raising=False)
    with psutil.Popen([sys.executable, "-c", "input()"], stdin=subprocess.PIPE, start_new_session=True) as role:
        try:
            fill_disk(role.pid, TIMEOUT_S).cancel()
            assert wait_until(lambda: role.status() == psutil.STATUS_STOPPED)
        finally:
            role.kill()
