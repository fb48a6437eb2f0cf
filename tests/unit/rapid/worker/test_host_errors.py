"""Errors of the host make a job wait, and other errors count as an attempt."""

import errno
from types import SimpleNamespace

import pytest

from rapid.base.runtime.scratch import prefer_scratch_folder
from rapid.errors import BadRecordError, PayloadError, PayloadRetryError, StoreError
from rapid.worker.job_errors import describe_error


@pytest.mark.parametrize(
    ("error", "retry"),
    [
        (StoreError("the results store is away"), "wait"),
        (OSError(errno.ENOSPC, "no space left on device"), "wait"),
        (OSError(errno.EMFILE, "too many open files"), "wait"),
        (PermissionError(errno.EACCES, "a table that only its owner may read"), "wait"),
        (FileNotFoundError(errno.ENOENT, "a table that is missing"), "later"),
        (MemoryError(), "later"),
        (PayloadRetryError("no result to add to yet"), "later"),
        (BadRecordError("the database cannot hold this"), "never"),
        (PayloadError("no stars"), "never"),
        (ZeroDivisionError(), "never"),
    ],
)
def test_a_fault_of_the_host_costs_a_job_no_attempt(error, retry):
    assert describe_error(error)["retry"] == retry


def test_a_full_scratch_folder_is_named_with_its_remedy(tmp_path, monkeypatch):
    monkeypatch.delenv("TMPDIR", raising=False)
    monkeypatch.setattr("rapid.base.runtime.scratch._candidates", [])
    prefer_scratch_folder(tmp_path)
    for filename in tmp_path, None:
        message = describe_error(OSError(errno.ENOSPC, "No space left on device", filename))["message"]
        assert "set TMPDIR" in message
        assert (f"device in {tmp_path};" if filename else "probably in") in message


def test_the_guess_of_a_full_folder_does_not_change_while_its_disk_fills(tmp_path, monkeypatch):
    monkeypatch.delenv("TMPDIR", raising=False)
    monkeypatch.setattr("rapid.base.runtime.scratch._candidates", [tmp_path])
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path.parent))
    free_bytes = iter(range(1000, 0, -1))
    monkeypatch.setattr("shutil.disk_usage", lambda _: SimpleNamespace(free=next(free_bytes)))

    message = describe_error(OSError(errno.ENOSPC, "No space left on device"))["message"]

    assert f"probably in {tmp_path};" in message
