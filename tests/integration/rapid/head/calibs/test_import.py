"""`rapid calib import` on a real Butler repository, with files laid out as ``cp_pipe`` writes them."""

import asyncio
from contextlib import closing
from datetime import timedelta

import numpy as np
import pytest
from lsst.daf.butler import Butler
from prometheus_client import REGISTRY

from rapid.definitions.duties import READ_ONLY_BUTLER_VARIABLE
from rapid.job_queue.valkey import EmbeddedValkey
from rapid.rubin.butler.calib_import import CalibFollower
from rapid.stores.calibs.store import CalibStore
from rapid.stores.results.models import CalibState
from rapid.stores.results.store import open_results
from rapid.system.publish import run_publish
from rapid.system.settings import make_settings
from tests.support.head.imports import NIGHT, Observatory, make_span
from tests.support.night import adopt_small_camera
from tests.support.waiting import wait_until

IMPORTED_GAIN = 1.9


@pytest.fixture
def observatory(tmp_path, monkeypatch):
    monkeypatch.setattr("rapid.cli.stores.Stores.notify", lambda *_, **__: None)  # no display is running
    Butler.makeRepo(tmp_path / "repo")
    with Butler.from_config(tmp_path / "repo", writeable=True) as butler:
        yield Observatory(tmp_path, butler, adopt_small_camera(tmp_path, monkeypatch))


def test_the_calibs_that_a_pipeline_would_use_are_imported_in_our_units(observatory):
    amps = observatory.detector.amps
    gains = np.array([amp.gain for amp in amps])
    their_gains = IMPORTED_GAIN + 0.1 * np.arange(len(amps))
    electrons = {"LSST ISR UNITS": "electron"} | {
        f"LSST ISR GAIN {amp.name}": gain for amp, gain in zip(amps, their_gains, strict=True)
    }
    observatory.certify("bias", 2.0, **{"LSST ISR UNITS": "adu"})
    observatory.certify("bias", 50.0, collection="old", since="2026-11-10")
    observatory.certify("bias", 70.0, since="2026-10-01", until="2026-11-01")
    observatory.certify("dark", 0.6, since=None, DARKTIME=30.0, **electrons)
    observatory.certify("flat", 0.8, collection="old", **electrons)
    first = observatory.run_import()
    assert first.exit_code == 0, first.output
    assert observatory.levels("bias") == pytest.approx(2.0 * gains)
    assert observatory.levels("dark") == pytest.approx(0.02 * gains / their_gains)
    assert observatory.levels("flat") == pytest.approx(0.8 * gains / their_gains)
    assert len(first.stdout.splitlines()) == 3
    assert observatory.run_import().stdout == first.stdout, "a second import makes no new versions"


def test_a_repository_can_be_named_by_its_label(observatory, tmp_path, monkeypatch):
    (tmp_path / "index.yaml").write_text(f"Summit: {tmp_path / 'repo'}")
    monkeypatch.setenv("DAF_BUTLER_REPOSITORY_INDEX", str(tmp_path / "index.yaml"))
    observatory.certify("flat", 1.0)
    assert observatory.run_import(label="Summit").exit_code == 0
    assert observatory.levels("flat") is not None


def test_a_calib_of_another_shape_fails_alone(observatory):
    observatory.certify("bias", 2.0, shape=(7, 9))
    observatory.certify("flat", 1.0)
    result = observatory.run_import()
    assert result.exit_code == 1
    assert f"the bias of {observatory.detector.name} was not imported" in result.stderr
    assert observatory.levels("bias") is None
    assert observatory.levels("flat") is not None
    assert "has no collection missing" in str(observatory.run_import("--collection", "missing").exception)
    assert "has no such calib" in str(observatory.run_import("--kind", "dark").exception)


@pytest.fixture
def follow(observatory):
    """Yield a function that updates the imported calibs, and returns how many have changed."""
    with closing(open_results(str(observatory.folder / "results.sqlite"))) as results:
        store, camera = CalibStore(observatory.folder / "calibs", results), observatory.camera
        follower = CalibFollower(str(observatory.folder / "repo"), f"{camera.name}/calib", camera, store, results)
        yield lambda: len(follower.update(NIGHT))


def test_the_imported_calibs_follow_the_chain_and_only_new_ones_are_read(observatory, follow, monkeypatch):
    gains = np.array([amp.gain for amp in observatory.detector.amps])
    chain = f"{observatory.camera.name}/calib"
    observatory.certify("bias", 1.0, collection="old", since="2026-11-10")
    observatory.certify("dark", 1.0, shape=(7, 9))
    assert follow() == 1
    observatory.certify("bias", 2.0, since="2026-11-05")  # it leads the chain, although it starts earlier
    assert (follow(), observatory.levels("bias")) == (2, pytest.approx(2.0 * gains))

    monkeypatch.setattr("rapid.rubin.butler.calib_import.read_image", None)
    assert follow() == 0
    observatory.butler.collections.redefine_chain(chain, ["old"])
    assert (follow(), observatory.levels("bias")) == (1, pytest.approx(gains))
    observatory.butler.collections.redefine_chain(chain, [])
    assert (follow(), observatory.levels("bias")) == (0, pytest.approx(gains))


@pytest.mark.parametrize("is_imported_by_hand", [False, True])
def test_a_calib_without_a_successor_is_withdrawn_unless_a_person_imported_it(observatory, follow, is_imported_by_hand):
    observatory.certify("bias", 1.0, collection="old")
    if is_imported_by_hand:
        assert observatory.run_import().exit_code == 0
    observatory.certify("flat", 1.0)
    follow()
    observatory.butler.collections.redefine_chain(f"{observatory.camera.name}/calib", ["new"])
    follow()
    assert (observatory.levels("bias") is not None) == is_imported_by_hand


@pytest.mark.parametrize("state", [CalibState.REJECTED, CalibState.WITHDRAWN])
def test_a_calib_that_a_person_has_rejected_stays_out_and_its_predecessor_serves(observatory, follow, state):
    observatory.certify("bias", 1.0, collection="old")
    assert observatory.run_import().exit_code == 0
    assert follow() == 0
    earlier_levels = observatory.levels("bias")
    observatory.certify("bias", 2.0, since="2026-11-15")
    assert follow() == 1
    with closing(open_results(str(observatory.folder / "results.sqlite"))) as results:
        newest, _ = results.calibs(observatory.camera.name)
        reason = "the Butler repository no longer selects it"  # The import's own words must not make it its own.
        results.set_calib_state(newest.camera, newest.calib_id, state, author="ann", reason=reason)
    assert (follow(), observatory.levels("bias")) == (0, earlier_levels)


def test_defects_are_imported_as_a_mask(observatory, follow):
    observatory.certify("defects", 0)
    assert follow() == 1
    with closing(open_results(str(observatory.folder / "results.sqlite"))) as results:
        (record,) = results.calibs(observatory.camera.name, kind="defects")
        mask = CalibStore(observatory.folder / "calibs", results).load(record).image != 0
    assert (mask.sum(), mask[2:32, 5].all(), mask[9:11, 40:43].all()) == (36, True, True)


@pytest.mark.parametrize(("level", "expected"), [(0.7, 0.7), (30_000.0, 1.0)], ids=["vignetted", "not normalised"])
def test_a_flat_keeps_its_level_relative_to_the_focal_plane(observatory, follow, level, expected):
    observatory.certify("flat", level, **{"LSST ISR UNITS": "electron"})
    follow()
    np.testing.assert_allclose(observatory.levels("flat"), expected, rtol=1e-5)


def test_a_validity_is_extended_and_shortened_with_that_in_the_repository(observatory, follow):
    ref, registry = observatory.certify("bias", 1.0, until="2026-11-25"), observatory.butler.registry
    follow()
    for until, is_valid in ((None, True), ("2026-11-23", False)):
        registry.decertify("new", "bias", make_span(None, None))
        registry.certify("new", [ref], make_span("2026-11-01", until))
        assert (follow(), follow()) == (1, 0)
        assert (observatory.levels("bias", NIGHT + timedelta(days=9)) is not None) is is_valid


@pytest.mark.parametrize("successor", [{"since": "2026-11-21T04:00:00"}, {"collection": "old", "since": "2026-11-10"}])
def test_a_successor_is_there_when_its_time_comes_and_not_before(observatory, follow, successor):
    gains = np.array([amp.gain for amp in observatory.detector.amps])
    observatory.certify("bias", 1.0, until="2026-11-21T04:00:00")
    observatory.certify("bias", 2.0, **successor)
    assert (follow(), follow()) == (2, 0)
    assert observatory.levels("bias", NIGHT + timedelta(minutes=59)) == pytest.approx(gains)
    assert observatory.levels("bias", NIGHT + timedelta(minutes=60)) == pytest.approx(2.0 * gains)


async def test_the_publish_role_imports_calibs_in_shadow_mode(observatory, monkeypatch):
    monkeypatch.setenv(READ_ONLY_BUTLER_VARIABLE, "")  # shadow mode sets it
    observatory.certify("flat", 1.0, since="2020-01-01")
    places = {"data": observatory.folder, "import_calibs": str(observatory.folder / "repo")}
    stop = asyncio.Event()
    with EmbeddedValkey(observatory.folder / "valkey") as valkey:
        settings = make_settings(camera=observatory.camera.name, shadow=True, redis_url=valkey.url, **places)
        role = asyncio.create_task(run_publish(settings, stop))
        await asyncio.to_thread(wait_until, lambda: role.done() or observatory.levels("flat"))
        stop.set()
        await role
    assert observatory.levels("flat") is not None


async def test_a_failed_import_is_counted_and_the_publish_role_goes_on(observatory):
    def count_failures():
        return REGISTRY.get_sample_value("rapid_calib_import_failures_total") or 0

    n_earlier = count_failures()
    places = {"data": observatory.folder, "import_calibs": str(observatory.folder / "missing")}
    stop = asyncio.Event()
    with EmbeddedValkey(observatory.folder / "valkey") as valkey:
        settings = make_settings(camera=observatory.camera.name, redis_url=valkey.url, **places)
        role = asyncio.create_task(run_publish(settings, stop))
        await asyncio.to_thread(wait_until, lambda: role.done() or count_failures() > n_earlier)
        assert not role.done()
        stop.set()
        await role


@pytest.mark.parametrize(
    ("first", "second"),
    [
        (("2026-11-01", None), ("2026-11-01", "2026-11-15")),
        (("2026-11-01", "2026-11-15"), ("2026-11-01", None)),
        (("2026-11-10", "2026-11-25"), ("2026-11-01", None)),
        (("2026-11-01", "2026-11-25"), ("2026-11-25", None)),
    ],
)
def test_a_calib_that_is_certified_in_two_collections_serves_for_both_validities(observatory, follow, first, second):
    ref = observatory.certify("bias", 1.0, since=first[0], until=first[1])
    observatory.butler.registry.certify("old", [ref], make_span(*second))
    assert [follow() for _ in range(3)] == [1, 0, 0]
    assert observatory.levels("bias") is not None
    assert observatory.levels("bias", NIGHT + timedelta(days=30)) is not None


def test_a_second_certification_neither_fills_a_gap_nor_hides_a_calib_that_leads_the_chain(observatory, follow):
    bias = observatory.certify("bias", 1.0, until="2026-11-15")
    observatory.butler.registry.certify("old", [bias], make_span("2026-11-25", None))
    flat = observatory.certify("flat", 0.5, until="2026-11-15", **{"LSST ISR UNITS": "electron"})
    observatory.certify("flat", 0.9, since="2026-11-15", **{"LSST ISR UNITS": "electron"})
    observatory.butler.registry.certify("old", [flat], make_span("2026-11-01", None))
    assert (follow(), follow(), observatory.levels("bias")) == (1, 0, None)
    np.testing.assert_allclose(observatory.levels("flat"), 0.9, rtol=1e-5)
