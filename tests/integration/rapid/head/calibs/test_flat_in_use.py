"""Every reader names the flat that exposures get, although an unconfirmed one is stored as rejected."""

import json
from datetime import UTC, datetime, timedelta

import pytest
from typer.testing import CliRunner

from rapid.cli import app
from rapid.coordination.requests.selection import AffectedExposures
from rapid.display.api.calibrations.verification_views import make_master_views
from rapid.head.requests.redo_plan import NotBadError, find_replacement_calibs, prepare_redo
from rapid.reports.report import night_report
from rapid.stores.calibs.store import CalibCache
from rapid.stores.exclusions.bad_exposures import BadExposureStore
from rapid.stores.retention.calibs import CalibUsage
from rapid.worker.messages import Preload
from rapid.worker.preloads import PreloadedVisits
from tests.support.head.lab import DETECTOR
from tests.support.head.weeks import CAMERAS, ChangingCamera

MIDNIGHT = datetime.fromisoformat("2026-11-22T03:00:00")


def mount_twice(make) -> ChangingCamera:
    camera = ChangingCamera(make(definition=CAMERAS["small telescope"]))
    camera.build("bias", n=3)
    camera.old = camera.build("flat", n=3)
    camera.lab.day = 1
    camera.mount_anew()
    camera.new = camera.build("flat", n=3)
    assert camera.new.status == "unconfirmed"
    return camera


@pytest.fixture(scope="module")
def shared(make) -> ChangingCamera:
    return mount_twice(make)


@pytest.fixture
def camera(make) -> ChangingCamera:
    return mount_twice(make)


def choose(camera, **options) -> str:
    return camera.lab.worker.calibs.choose(
        "LabCam", DETECTOR, "flat", at=MIDNIGHT, physical_filter="r_57", **options
    ).calib_id


def run(camera, *words: str) -> str:
    done = CliRunner().invoke(app, ["calib", *words, "--camera", "LabCam", "--data", str(camera.lab.folder)])
    assert done.exit_code == 0, (done.output, done.exception)
    return done.stdout


def test_the_store_the_page_and_the_preloader_name_it(shared):
    lab, flat_id = shared.lab, shared.new.calib_id
    assert choose(shared) == flat_id
    assert lab.results.calibs_in_force("LabCam", DETECTOR, MIDNIGHT)[0]["flat", "r_57"].calib_id == flat_id

    flats = lab.results.calibs("LabCam", kind="flat", state=None)
    views = make_master_views(flats, {}, camera=lab.camera, now=MIDNIGHT.replace(tzinfo=UTC))
    assert [view.detectors[0].calib_id for view in views if view.is_in_force] == [flat_id]

    cache = CalibCache(lab.worker.calibs, lab.results)
    preloads = PreloadedVisits(lab.results, cache, list)
    for step in range(2):
        preloads.run_step(Preload(group_id="a", camera="LabCam", detector=DETECTOR, begin=MIDNIGHT, step=step))
    assert [cache.prepare(flat) for flat in (shared.new, shared.old)] == [False, True]


def test_nobody_is_told_that_it_is_rejected(shared):
    flat_id = shared.new.calib_id
    listed = json.loads(run(shared, "list", "--kind", "flat", "--json"))
    assert [(one["calib_id"], one["status"]) for one in listed if one["is_in_force"]] == [(flat_id, "unconfirmed")]
    assert "in use" in next(line for line in run(shared, "list").splitlines() if flat_id in line)
    assert flat_id not in run(shared, "list", "--state", "rejected")
    for words in (["list"], ["show", flat_id], ["affected", "--exposure", str(shared.new.inputs[0])]):
        assert "rejected" not in run(shared, *words)

    report = night_report(shared.lab.camera, shared.lab.results, 20261121)
    assert [row.status for row in report.calibrations if row.subject == "master"] == ["unconfirmed"]
    assert not any("master" in warning for warning in report.list_warnings())


def test_the_cleanup_keeps_it(shared):
    later = datetime.now(UTC) + timedelta(days=400)
    assert CalibUsage(shared.lab.results.engine).find_superseded("LabCam", keep=timedelta(days=30), now=later) == {}


def test_it_grades_single_flats_unless_its_series_is_only_repeated(camera):
    def take_flat():
        result = camera.lab.process(camera.take_series("flat", n=1)[0])
        return result.provenance.calibs["flat"], result.metrics["verify_outcome"] == "pass"

    assert take_flat() == (camera.old.calib_id, False)
    camera.lab.day = 2
    assert take_flat() == (camera.new.calib_id, True)


def test_a_redo_withdraws_it_with_a_bad_input(camera):
    lab, bad_input, before = camera.lab, camera.new.inputs[0], datetime.now(UTC)
    BadExposureStore(lab.results.engine).exclude("LabCam", [bad_input], reason="dew", author="pat", now=before)
    plan = prepare_redo(lab.results, lab.camera, AffectedExposures(exposure=bad_input), author="pat")
    assert find_replacement_calibs(lab.results, lab.camera, plan.affected) == {camera.new.calib_id: camera.old.calib_id}
    assert (choose(camera), choose(camera, as_of=before)) == (camera.old.calib_id, camera.new.calib_id)


@pytest.mark.parametrize("bad", ["new", "old"])
def test_a_redo_replaces_it_or_takes_it_as_the_replacement(camera, bad):
    lab = camera.lab
    bad_flat, other = (camera.new, camera.old) if bad == "new" else (camera.old, camera.new)
    with pytest.raises(NotBadError, match=f"still {bad_flat.status}"):
        prepare_redo(lab.results, lab.camera, AffectedExposures(calib=bad_flat.calib_id), author="pat")

    selection = AffectedExposures(calib=bad_flat.calib_id, replacement=other.calib_id)
    prepare_redo(lab.results, lab.camera, selection, author="pat")
    in_force, _ = lab.results.calibs_in_force("LabCam", DETECTOR, bad_flat.moment)
    assert (in_force["flat", "r_57"].replaces, in_force["flat", "r_57"].sha256) == (bad_flat.calib_id, other.sha256)
