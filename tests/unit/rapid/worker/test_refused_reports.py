"""Reporting a finished job is retried while its lease lasts, if Redis refuses it."""

from types import SimpleNamespace

import pytest

from rapid.errors import BadRecordError, StoreError
from rapid.worker.role import _retry_while_leased


def make_failing_function(n: int, error: StoreError):
    """Return a function that fails a given number of times, and the record of its calls."""
    calls = []

    async def tell() -> str:
        calls.append(len(calls))
        if len(calls) <= n:
            raise error
        return "done"

    return tell, calls


async def test_a_report_that_is_refused_is_sent_again():
    tell, calls = make_failing_function(2, StoreError("Authentication required"))
    assert await _retry_while_leased(SimpleNamespace(lease_ms=10_000), tell) == "done"
    assert len(calls) == 3


@pytest.mark.parametrize(("error", "most"), [(StoreError("out of memory"), 20), (BadRecordError("no such number"), 1)])
async def test_it_ends_with_the_lease_or_at_once_if_nothing_can_help(error, most):
    tell, calls = make_failing_function(1000, error)
    with pytest.raises(type(error)):
        await _retry_while_leased(SimpleNamespace(lease_ms=400), tell)
    assert len(calls) in range(1, most + 1)
