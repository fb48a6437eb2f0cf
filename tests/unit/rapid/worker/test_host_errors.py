"""Errors of the host make a job wait, and other errors count as an attempt."""

import errno

import pytest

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
