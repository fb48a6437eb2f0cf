"""The public interfaces of earlier releases still exist: commands, routes, settings, keys, entry points and Python names."""

import contextlib
import io
import subprocess
import sys
from datetime import datetime

import numpy as np
import pytest
import typer
from astropy.io import fits

import replay.cli
from rapid.stores.calibs.store import CalibMetadata, read_table, write_calib
from rapid.stores.results.store import open_results
from rapid.stores.trends.store import TrendStore
from tests.compatibility.offer import find_breaks, read_line
from tests.compatibility.offers import compare


@pytest.mark.slow("a process imports every module that there was")
def test_nothing_that_was_offered_is_gone():
    # It runs in its own process, because importing every module would affect later tests.
    found = subprocess.run(
        [sys.executable, "-m", "tests.compatibility.offers", "check"], capture_output=True, text=True
    )
    assert found.returncode == 0, f"gone or changed:\n{found.stdout}{found.stderr[-3000:]}"


@pytest.mark.parametrize(
    ("old", "new", "why"),
    [
        ("f(a, b=)", "f(a, b=, c=, *, d=)", []),
        ("f(a, b=)", "f(a=, b=)", []),
        ("f(a, *, b)", "f(...)", []),
        ("f(a, b=)", "f(a)", ["b is gone"]),
        ("f(a, b=)", "f(a, b)", ["b has to be given"]),
        ("f(a)", "f(a, b)", ["b has to be given"]),
        ("f(a, b)", "f(b, a)", ["the order was a, b"]),
        ("f(a, b)", "f(a, *, b)", ["the order was a, b"]),
        ("f(a, ...)", "f(a)", ["not everything is taken"]),
        ("C has x y", "C has y z", ["x is gone"]),
        ("P needs run", "P needs name run", ["name has to be given"]),
        ("P needs name run", "P needs run", []),
    ],
)
def test_a_change_is_breaking_if_existing_code_would_fail(old, new, why):
    assert list(find_breaks(read_line(old)[1], read_line(new)[1])) == why


def test_a_lost_interface_is_reported_with_its_full_name():
    kept = ["Board.claim(pools)", "Board.post(spec)", "Board has prefix"]
    assert list(compare("module rapid.board", kept, ["Board.claim(pools, limit)", "Board has name"])) == [
        "rapid.board.Board.claim: limit has to be given",
        "rapid.board.Board.post: is gone",
        "rapid.board.Board has: prefix is gone",
    ]


def test_the_table_of_a_calib_is_read_from_a_file_that_astropy_has_opened():
    metadata = CalibMetadata("bias", "LSSTCam", 94, datetime.fromisoformat("2026-11-20"), table={"C00": {"gain": 1.5}})
    with fits.open(io.BytesIO(write_calib(facts=metadata, image=np.zeros((4, 4), np.float32)))) as hdus:
        assert read_table(hdus=hdus) == {"C00": {"gain": 1.5}}


def test_another_program_can_register_the_replay_commands():
    app = typer.Typer()
    replay.cli.register(app)
    assert set(typer.main.get_group(app).commands) == {"replay", "demo"}


def test_arrays_that_a_program_puts_into_the_trends_replace_earlier_ones(tmp_path):
    with contextlib.closing(open_results(str(tmp_path / "results.sqlite"))) as results:
        for packed in (b"first", b"second"):
            TrendStore(results.engine).put_arrays([(1, packed)], 2026112000099, day_obs=20261120)
        with results.engine.connect() as connection:
            assert connection.exec_driver_sql("SELECT packed FROM trend_values").scalars().all() == [b"second"]
