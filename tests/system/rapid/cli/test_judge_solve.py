"""`rapid judge --solve` checks the pointing with Debian's astrometry.net, once for each field."""

import json
import os
import shutil

import pytest

from tests.support.fork_server import run_rapid
from tests.support.wide_field import (
    DEC_DEG,
    RA_DEG,
    STARS,
    make_wcs,
    needs_astrometry_net,
    read_tycho_stars,
    write_image,
)

pytestmark = [needs_astrometry_net, pytest.mark.slow("runs astrometry.net")]


def judge_three_images(folder, wcs, stars, *options, has_solver=True, header=()):
    """Return the main cause of three images whose headers are off by 30°, the number of the solver's runs, and the notes."""
    for name in ("raws", "bin"):
        (folder / name).mkdir(parents=True)
    for minute in range(3):
        keys = {"SECPIX": 20.0, "RA": RA_DEG, "DEC": DEC_DEG - 30.0, "DATE-OBS": f"2026-11-21T03:0{minute}:00"}
        write_image(folder / f"raws/{minute}.fits", wcs, stars, seed=minute, **keys | dict(header))
    runs, solver = folder / "runs", folder / "bin/solve-field"
    runs.touch()
    solver.write_text(f'#!/bin/sh\necho >> "{runs}"\nexec "{shutil.which("solve-field")}" "$@"\n')
    solver.chmod(0o755)
    path = f"{solver.parent}{os.pathsep}{os.environ['PATH']}" if has_solver else str(folder / "raws")
    environment = os.environ | {"PATH": path}
    done = run_rapid("judge", "raws", "--json", "--workers", "1", *options, cwd=folder, env=environment)
    assert done.returncode == 0, done.stderr
    return [row["cause"] or "" for row in json.loads(done.stdout)], len(runs.read_text()), done.stderr


def test_a_wrong_pointing_is_found_only_on_request(tmp_path):
    field = make_wcs(20.0, 37.0), read_tycho_stars(tmp_path)
    causes, n_runs, notes = judge_three_images(tmp_path / "solved", *field, "--solve")
    assert [cause.startswith("Pointing error: the field is offset by 1080") for cause in causes] == [True] * 3, causes
    assert "astrometry.net" not in notes
    assert n_runs == 1
    causes, n_runs, notes = judge_three_images(tmp_path / "unsolved", *field)
    assert not any("Pointing" in cause for cause in causes)
    assert n_runs == 0
    assert "astrometry.net" not in notes


def test_a_field_that_is_not_in_the_sky_is_tried_once(tmp_path):
    causes, n_runs, notes = judge_three_images(tmp_path, make_wcs(), STARS, "--solve")
    assert not any("Pointing" in cause for cause in causes)
    assert n_runs == 1
    assert "0.fits and 2 other exposures: astrometry.net did not identify the field" in notes


def test_a_missing_solver_is_named(tmp_path):
    _, _, notes = judge_three_images(tmp_path, make_wcs(), STARS, "--solve", has_solver=False)
    assert "solve-field is not on the PATH" in notes


def test_a_solution_in_the_header_needs_no_solver_and_no_note(tmp_path):
    wcs = make_wcs(20.0, 37.0)
    header = wcs | {"PLTSOLVD": True}
    _, n_runs, notes = judge_three_images(tmp_path, wcs, read_tycho_stars(tmp_path), "--solve", header=header)
    assert n_runs == 0
    assert "astrometry.net" not in notes
