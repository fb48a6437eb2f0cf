"""Each kernel is compiled once for all processes, and its compilation is reported."""

import fcntl
import os
import pwd
import signal
import subprocess
import sys
import tempfile

import numpy as np
import pytest
from numba import TypingError

from payloads.kernel import Compilation, kernel, store, watch_compilations

PROGRAM = """
import sys
import numpy as np
from payloads.kernel import kernel, watch_compilations

@kernel
def inner(value):
    return value + 1

@kernel
def outer(values):
    return inner(values[0])

def report(compilation):
    if compilation is not None:
        print("waiting" if compilation.is_in_other_process else "compiling", flush=True)
        if "stop" in sys.argv:
            sys.stdin.read()

with watch_compilations(report):
    assert outer(np.ones(2)) == 2
"""


@pytest.fixture
def cache(tmp_path, monkeypatch):
    """An empty kernel cache for this test alone."""
    monkeypatch.setattr(store, "cache_folders", lambda: (tmp_path,))
    return tmp_path


@pytest.fixture
def reports():
    """The progress reports made during the test."""
    received = []
    with watch_compilations(received.append):
        yield received


@pytest.fixture
def temporary_folder(tmp_path, monkeypatch):
    """The folder for temporary files; the caches are chosen again from the test's environment."""
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    store.cache_folders.cache_clear()
    yield tmp_path
    store.cache_folders.cache_clear()


def make_kernel():
    """Return a kernel that this process has not loaded yet."""

    @kernel
    def add_three(values, more=3):
        return values[0] + more

    return add_three


def start_program(cache, *arguments):
    environment = {**os.environ, "NUMBA_CACHE_DIR": str(cache)}
    return subprocess.Popen(
        [sys.executable, "-c", PROGRAM, *arguments],
        env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
    )  # fmt: skip


def test_a_kernel_is_compiled_once_and_then_loaded(cache, reports):
    assert make_kernel()(np.ones(1)) == 4.0
    name = f"{__name__}.make_kernel.<locals>.add_three"
    n_before = reports[0].n_compiled
    assert reports == [Compilation(name, n_before), None]
    assert make_kernel()(np.ones(1)) == 4.0
    assert len(reports) == 2
    assert make_kernel()(np.ones(1, dtype=np.float32)) == 4.0
    assert reports[2:] == [Compilation(name, n_before + 1), None]
    assert store.count_kernels() == 1


@pytest.mark.parametrize("suffix", ["nbi", "nbc"])
@pytest.mark.parametrize("damage", ["truncated", "emptied", "names a module that has moved"])
def test_a_kernel_with_an_unreadable_cache_file_is_compiled_again(cache, reports, suffix, damage):
    make_kernel()(np.ones(1))
    (path,) = cache.glob(f"add_three-*/*.{suffix}")
    path.write_bytes({"truncated": path.read_bytes()[:-100], "emptied": b""}.get(damage, b"cmoved_module\nname\n."))
    assert make_kernel()(np.ones(1)) == 4.0
    assert make_kernel()(np.ones(1)) == 4.0
    assert reports.count(None) == 2, "the repaired cache is used"


def test_a_read_only_cache_is_used_and_new_signatures_go_elsewhere(tmp_path, monkeypatch, reports):
    shipped, writable = tmp_path / "shipped", tmp_path / "writable"
    writable.mkdir()
    monkeypatch.setattr(store, "cache_folders", lambda: (shipped,))
    make_kernel()(np.ones(1))
    monkeypatch.setattr(store, "cache_folders", lambda: (shipped, writable))
    assert make_kernel()(np.ones(1)) == 4.0
    assert reports.count(None) == 1
    assert make_kernel()(np.ones(1, dtype=np.float32)) == 4.0
    assert [len(list(folder.glob("*/*.nbc"))) for folder in (shipped, writable)] == [1, 2]


def test_a_cache_that_cannot_be_written_is_followed_by_a_temporary_one(temporary_folder, monkeypatch):
    (temporary_folder / "file").touch()
    monkeypatch.setenv("NUMBA_CACHE_DIR", str(temporary_folder / "file"))
    assert [folder.parent for folder in store.cache_folders()] == [temporary_folder / "file", temporary_folder]
    assert make_kernel()(np.ones(1)) == 4.0
    assert store.count_kernels() == 1


def test_a_user_without_a_home_caches_kernels_in_the_temporary_folder(temporary_folder, monkeypatch):
    for name in ("HOME", "XDG_CACHE_HOME", "NUMBA_CACHE_DIR"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setattr(pwd, "getpwuid", {}.__getitem__)  # No user has an account.
    assert [folder.parent for folder in store.cache_folders()] == [temporary_folder]
    assert make_kernel()(np.ones(1)) == 4.0
    assert store.count_kernels() == 1


def test_a_kernel_runs_without_any_cache(monkeypatch):
    monkeypatch.setattr(store, "cache_folders", tuple)
    assert make_kernel()(np.ones(1)) == 4.0


def test_a_kernel_whose_lock_is_never_released_is_compiled_without_the_cache(cache, monkeypatch, reports):
    make_kernel()(np.ones(1))
    (folder,) = cache.iterdir()
    monkeypatch.setattr(store, "MAX_WAIT_S", 0.0)
    with (folder / store.LOCK_NAME).open() as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        assert make_kernel()(np.ones(1, dtype=np.float32)) == 4.0
    assert len(list(folder.glob("*.nbc"))) == 1
    assert reports[-1] is None


def test_a_called_kernel_is_compiled_as_a_part_of_its_caller(cache):
    inner = make_kernel()

    @kernel
    def outer(values):
        return inner(values) + inner(values, 1) + inner(values, more=len(values))

    assert outer(np.ones(1)) == 8.0
    assert store.count_kernels() == 1


def test_a_typing_error_is_reported_with_the_message_of_numba(cache):
    @kernel
    def wrong(values):
        return values.nothing

    with pytest.raises(TypingError, match="Unknown attribute 'nothing'"):
        wrong(np.ones(1))


@pytest.mark.slow("three interpreters load numba")
def test_only_one_of_several_processes_compiles(tmp_path):
    processes = [start_program(tmp_path) for _ in range(3)]
    lines = [line for process in processes for line in process.communicate(timeout=240)[0].split()]
    assert lines.count("compiling") == 1
    assert [process.returncode for process in processes] == [0, 0, 0]


@pytest.mark.slow("two interpreters load numba")
def test_a_waiting_process_compiles_if_the_other_is_killed(tmp_path):
    with start_program(tmp_path, "stop") as first:
        assert first.stdout.readline() == "compiling\n"
        second = start_program(tmp_path)
        assert second.stdout.readline() == "waiting\n"
        first.send_signal(signal.SIGKILL)
    with second:
        assert second.stdout.read().split()[-1] == "compiling"
    assert second.returncode == 0
