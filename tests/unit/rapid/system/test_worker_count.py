"""The default number of workers fits the cores and the memory."""

from types import SimpleNamespace

import pytest

from rapid.definitions.camera.store import load_camera
from rapid.system import worker_count


@pytest.mark.parametrize(
    ("available_gb", "limit", "expected"), [(64, "max", 8), (4, "max", 3), (64, "3000000000", 2), (0.5, "max", 1)]
)
def test_the_workers_fit_the_machine_and_the_container(tmp_path, monkeypatch, available_gb, limit, expected):
    (tmp_path / "system.slice/rapid.service").mkdir(parents=True)
    (tmp_path / "system.slice/memory.max").write_text(f"{limit}\n")
    (tmp_path / "own").write_text("0::/system.slice/rapid.service\n")
    monkeypatch.setattr(worker_count, "CONTROL_GROUPS", tmp_path)
    monkeypatch.setattr(worker_count, "OWN_CONTROL_GROUP", tmp_path / "own")
    monkeypatch.setattr("os.cpu_count", lambda: 8)
    monkeypatch.setattr("psutil.virtual_memory", lambda: SimpleNamespace(available=available_gb * 1e9))
    assert worker_count.count_default_workers(load_camera("LATISS")) == expected
