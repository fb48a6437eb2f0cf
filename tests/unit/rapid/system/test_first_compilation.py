"""The first run on a machine reports how many kernels are compiled."""

import asyncio
import itertools

import pytest

from rapid.system import first_compilation


@pytest.mark.parametrize("n_cores", [1, pytest.param(2, marks=pytest.mark.slow("starts a second compiler"))])
def test_the_progress_is_reported_while_kernels_are_added(monkeypatch, n_cores):
    counts = itertools.chain([0, 0, 0], itertools.repeat(7))
    monkeypatch.setattr(first_compilation.store, "count_kernels", lambda **_: next(counts))
    monkeypatch.setattr(first_compilation.os, "cpu_count", lambda: n_cores)
    monkeypatch.setattr(first_compilation, "REPORT_INTERVAL_S", 0.001)

    async def wait_for_note() -> str:
        notes = asyncio.Queue()
        async with first_compilation.assist_first_compilation(notes.put_nowait):
            return await notes.get()

    assert asyncio.run(wait_for_note()).startswith("Compiling kernels: 7 of about 16 done")
