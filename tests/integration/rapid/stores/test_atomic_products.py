"""A product is either complete or absent, whatever happens to its writer."""

import os
import signal
import subprocess
import sys

import pytest

from rapid.stores.products.directory import DirectoryStore
from tests.support.waiting import TIMEOUT_S

KILLED_BEFORE_NAMING = """
import os, signal, sys
from pathlib import Path
from rapid.stores.products.directory import DirectoryStore

Path.replace = lambda *_: os.kill(os.getpid(), signal.SIGKILL)
DirectoryStore(Path(sys.argv[1])).put("a/b.fits", b"x" * 3_000_000)
"""


@pytest.fixture
def store(tmp_path):
    return DirectoryStore(tmp_path / "products")


def test_a_product_is_written_and_replaced_and_nothing_else_is_left(store):
    store.put("a/b.fits", b"first")
    store.put("a/b.fits", b"second, longer")
    assert store.get("a/b.fits") == b"second, longer"
    assert [path.name for path in (store.root / "a").iterdir()] == ["b.fits"]


def test_the_permissions_of_a_product_follow_the_umask(store):
    before = os.umask(0o027)
    try:
        store.put("a/b.fits", b"data")
    finally:
        os.umask(before)
    assert (store.root / "a/b.fits").stat().st_mode & 0o777 == 0o640


def test_a_writer_killed_before_the_end_leaves_only_a_file_that_the_cleanup_deletes(tmp_path):
    ended = subprocess.run([sys.executable, "-c", KILLED_BEFORE_NAMING, str(tmp_path)], check=False, timeout=TIMEOUT_S)
    assert ended.returncode == -signal.SIGKILL
    assert [file.is_temporary for file in DirectoryStore(tmp_path).list_files("a")] == [True]
