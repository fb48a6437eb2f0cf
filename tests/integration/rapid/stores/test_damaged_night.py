"""A night whose rows in a SQLite file are damaged fails alone."""

import contextlib

import pytest

from rapid.definitions.camera.store import load_camera
from rapid.errors import StoreError
from rapid.reports.handover import read_handover
from rapid.stores.results.store import open_results
from tests.support.records import WHEN, make_summary

PAGE_BYTES = 4096


def test_the_handover_of_the_next_night_is_made(tmp_path):
    path, tonight = tmp_path / "results.sqlite", make_summary(day_obs=20261121)
    with contextlib.closing(open_results(str(path))) as results:
        results.put_summary(make_summary(info={"comment": "Z" * 4 * PAGE_BYTES}))
        results.put_summary(tonight)

    content = bytearray(path.read_bytes())
    start = content.index(b"Z" * (PAGE_BYTES - 4)) // PAGE_BYTES * PAGE_BYTES
    content[start : start + PAGE_BYTES] = bytes(PAGE_BYTES)
    path.write_bytes(content)

    with contextlib.closing(open_results(str(path))) as results:
        with pytest.raises(StoreError, match="malformed"):
            results.summaries("LSSTCam", day_obs=20261120)
        handover = read_handover(results, load_camera("LSSTCam"), 20261121, summaries=[tonight], alerts=[], now=WHEN)
    assert handover.stops == []
