"""Temporary folders that killed processes have left."""

import subprocess
import sys

from rapid.base.runtime.scratch import make_scratch_folder

KILLED = """
import os
from rapid.base.runtime.scratch import make_scratch_folder
with make_scratch_folder("job-"):
    os.kill(os.getpid(), 9)
"""


def test_only_the_folder_of_a_killed_process_is_removed(tmp_path, monkeypatch):
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    monkeypatch.setattr("tempfile.tempdir", None)
    (foreign := tmp_path / "job-notes").mkdir()
    with make_scratch_folder("job-") as running:
        subprocess.run([sys.executable, "-c", KILLED], check=False)
        assert len(list(tmp_path.iterdir())) == 3
        with make_scratch_folder("job-") as new:
            assert set(tmp_path.iterdir()) == {foreign, running, new}
    assert list(tmp_path.iterdir()) == [foreign]
