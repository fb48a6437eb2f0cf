"""The data of earlier releases opens completely: results, products, calibs, templates, recordings, night log and job queue."""

import json
import shutil
from collections.abc import Iterator
from contextlib import closing
from dataclasses import dataclass
from datetime import datetime
from typing import Any

import httpx
import numpy as np
import pytest
import redis
from astropy.io import fits
from typer.testing import CliRunner

from payloads.astrometry.catalogue import ReferenceCatalogue
from payloads.astrometry.projections import Pointing, pixels_to_field_angle, unproject
from payloads.difference.store import TemplateStore
from payloads.difference.tiles import find_tile
from payloads.keep.calibrated import read_calibrated
from rapid.client.tables import RapidData
from rapid.definitions.camera.store import load_camera
from rapid.stores.calibs.store import CalibStore
from rapid.stores.results.features import FeatureStore
from rapid.stores.results.models import ExposureSummary
from replay.cli import replay_app
from tests.compatibility.archives import COMMITS, unpack
from tests.compatibility.read_folder import (
    DAY_OBS,
    SKY,
    find_lost,
    open_copy,
    read_commands,
    read_display,
    run_command,
    wait_until_ready,
)
from tests.support.fork_server import ForkedProcess
from tests.support.installation import CAMERA, Installation
from tests.support.older_results import open_migrated
from tests.support.waiting import TIMEOUT_S, wait_until

MIRRORED_COMMITS = ("e761e73", "2e0fdabf")
"""These commits stored mirrored sky positions."""

CHANGED_BY_HINDSIGHT = {
    "4b31ace8": [
        f" /api/nights/{DAY_OBS} exposures 2 checks effective_time value",
        f" /api/nights/{DAY_OBS}/report corrected 0 checks 3 value",
        f" rapid night report {DAY_OBS} --json corrected 0 checks 3 value",
    ],
    "ca0dc442": [f" /api/nights/{DAY_OBS} exposures 2 headline actions"],
    "3799aab7": [
        f" {row} {part} actions"
        for row in (f"/api/exposures/{SKY} row", *(f"/api/nights/{DAY_OBS} exposures {index}" for index in (1, 2)))
        for part in ("current", "headline")
    ],
}
"""The night's first exposure of the sky had nothing to be compared with at the time. The table and the overrides now compare it.

With hindsight, a loss of a tenth of the effective time also gets no action, and neither does twilight on a Good exposure.
"""

CURRENT_COMMITS = {"3799aab7"}
"""The releases that draw movies on demand, and whose job queue has today's format."""

FIRST_LATER = DAY_OBS * 100_000 + 12
VERDICT_WORDS = ("judgement", "reason", "advice")


@dataclass
class Opened:
    """The folder, with today's system running on it."""

    commit: str
    system: Installation
    url: str
    """The URL of the display."""

    kept: dict[str, Any]
    """The responses that the folder's own release gave."""

    answers: dict[str, Any]
    """The responses of the current release, before any new raw arrived."""

    def take(self, exposure_id: int) -> None:
        """Let the raws of a later exposure arrive, and wait until it is processed."""
        (raws,) = self.system.folder.glob(f"later/raws/*/*_{exposure_id % 100_000:06d}")
        shutil.copytree(raws, self.system.folder / f"raws/{DAY_OBS}" / raws.name)
        run_command(self.system, f"request submit -e {exposure_id} --wait --timeout 120")

    def count_finished(self, exposure_id: int) -> int:
        """Return the number of finished jobs of an exposure, in every run."""
        results = open_migrated(str(self.system.folder / "data/results.sqlite"))
        try:
            return len(results.results(exposure_id))
        finally:
            results.close()

    def when_finished(self) -> dict[str, datetime]:
        """Return when each job of the night was finished."""
        results = open_migrated(str(self.system.folder / "data/results.sqlite"))
        try:
            exposures = range(DAY_OBS * 100_000 + 1, FIRST_LATER)
            found = [result for exposure in exposures for result in results.results(exposure)]
        finally:
            results.close()
        return {f"{result.exposure} {result.pipeline} {result.detector}": result.finished_at for result in found}


@pytest.fixture(scope="module", params=COMMITS)
def opened(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Opened]:
    system = open_copy(unpack(request.param), tmp_path_factory.mktemp("old") / "night")
    with system.running(popen=ForkedProcess) as display:
        wait_until_ready(display)
        kept = json.loads((unpack(request.param) / "answers.json").read_text())
        kept.pop("/system", None)  # This route has been removed.
        if request.param in CURRENT_COMMITS:
            del kept[f"/api/nights/{DAY_OBS}/movie"]  # It was drawn on demand and not archived; tests draw no plots.
        yield Opened(request.param, system, display, kept, read_display(display))


def test_the_display_and_the_commands_give_the_recorded_responses(opened):
    lost = find_lost(opened.kept, opened.answers | read_commands(opened.system), "")
    assert [line.partition(":")[0] for line in lost] == CHANGED_BY_HINDSIGHT.get(opened.commit, [])


def test_a_metric_without_values_keeps_its_columns_and_its_unit(opened):
    header = httpx.get(f"{opened.url}api/nights/{DAY_OBS}/csv", timeout=TIMEOUT_S).text.partition("\n")[0].split(",")
    assert {"zero_point_mag_median", "zero_point_mag_scatter"} <= set(header)
    assert "calibration_note_median" not in header
    column = RapidData(opened.url).exposure(DAY_OBS * 100_000 + 10)["zero_point_mag"]
    assert (column.unit, column.dtype, list(column.mask)) == ("mag", np.float64, [True, True])


def test_the_system_continues_without_repeating_work(opened):
    before = opened.when_finished()
    assert len(before) == 28
    with redis.Redis.from_url(opened.system.environment["RAPID_REDIS_URL"]) as job_queue:

        def count_jobs() -> int:
            return int(job_queue.hget("rapid:{TinyCam2}:counters", "finished"))

        # A rebuilt job queue counts from zero. A request that was faster than the head has jobs of its own.
        n_earlier = count_jobs() if opened.commit in CURRENT_COMMITS else 0
        opened.take(FIRST_LATER)
        wait_until(
            lambda: count_jobs() - n_earlier == opened.count_finished(FIRST_LATER),
            lambda: f"{count_jobs()} jobs have finished, {n_earlier} of them earlier",
        )
        job_queue.flushall()
    # Without the job queue, only the results store shows what has been processed.
    opened.take(FIRST_LATER + 1)
    assert opened.when_finished() == before


def test_the_sky_is_no_longer_mirrored(opened):
    exposure, detector = DAY_OBS * 100_000 + 10, 94
    camera = load_camera(str(opened.system.folder / f"cameras/{CAMERA}.yaml"))
    stars = RapidData(opened.url).stars(exposure, detector)
    angles = pixels_to_field_angle(camera, camera.by_id[detector], stars["x"], stars["y"])
    sky = unproject(Pointing(60.0, -30.0, 0.0, -1).to_plane(*angles), centre_ra_deg=60.0, centre_dec_deg=-30.0)
    np.testing.assert_allclose((stars["ra_deg"], stars["dec_deg"]), sky, atol=1e-6)
    if opened.commit not in MIRRORED_COMMITS:
        assert not any(tile["is_mirrored"] for tile in json.loads(run_command(opened.system, "template list --json")))
        return
    # The templates have wrong sky positions, so new ones are made from the same exposures.
    assert "3 of them have a mirrored sky" in run_command(opened.system, "template list")
    run_command(opened.system, f"template build -e {exposure}-{exposure + 1} --min-exposures 2")
    tiles = json.loads(run_command(opened.system, "template list --json"))
    made = [tile for tile in tiles if not tile["is_mirrored"]]
    assert {tile["tile"] for tile in made} == {find_tile(*place).name for place in zip(*sky, strict=True)}


@pytest.mark.parametrize("folder", COMMITS[1:])
def test_it_is_known_whether_a_learnt_catalogue_is_mirrored(folder):
    catalogue = ReferenceCatalogue(unpack(folder) / "catalogue")
    assert len(catalogue.stars_around(60.0, -30.0, 0.5, "r")) > 0
    camera = load_camera(str(unpack(folder) / f"cameras/{CAMERA}.yaml"))
    assert catalogue.metadata.is_mirrored_for(camera) == (folder in MIRRORED_COMMITS)


@pytest.mark.parametrize("folder", COMMITS)
def test_calibs_and_calibrated_images_have_their_pixels(folder, tmp_path):
    shutil.copytree(unpack(folder) / "data", tmp_path / "data")
    results = open_migrated(str(tmp_path / "data/results.sqlite"))
    store = CalibStore(tmp_path / "data/calibs", results)
    records = results.calibs(CAMERA)
    assert len(records) == 6
    for record in records:
        path = tmp_path / "data/calibs" / record.path
        # These files have the pixels that the release which wrote the calib applied to its images.
        applied = {name: np.load(path.with_suffix(f".{name}.npy")) for name in ("image", "variance")}
        for copy in path.parent.glob("*.npy"):
            copy.unlink()
        calib = store.load(record)
        np.testing.assert_array_equal(calib.image, applied["image"], strict=True)
        np.testing.assert_array_equal(calib.variance, applied["variance"], strict=True)
        with fits.open(path) as hdus:
            np.testing.assert_array_equal(calib.image, hdus[0].data)
    results.close()
    kept = sorted(tmp_path.rglob("*.calibrated.fits.fz"))
    assert len(kept) == 6
    for path in kept:
        image = read_calibrated(path.read_bytes()).image
        assert np.isfinite(image).mean() > 0.9


@pytest.mark.parametrize(
    "folder",
    [
        *COMMITS[1:],
        "4b31ace8/small",
        "4b31ace8/imported",
        *(f"{commit}/{name}" for commit in COMMITS[5:] for name in ("small", "imported", "mosaic")),
        *(f"{commit}/{name}" for commit in COMMITS[6:] for name in ("calibs", "spectrum")),
        "1ca9a94a/late_master/waiting",
        "1ca9a94a/late_master/expired",
        *(
            f"{commit}/{name}"
            for commit in COMMITS[8:]
            for name in ("unconfirmed_flat", "kept_results", "shadow_outputs", "job_queue")
        ),
    ],
)
def test_stored_verdicts_keep_their_grades_and_sentences(folder, tmp_path):
    commit, _, subfolder = folder.partition("/")
    with (
        closing(
            open_migrated(str(shutil.copy(unpack(commit) / subfolder / "data/results.sqlite", tmp_path)))
        ) as results,
        results.engine.connect() as connection,
    ):
        documents = connection.exec_driver_sql("SELECT document FROM exposure_summary").scalars().all()
    judged = [document for document in documents if json.loads(document)["verdict"]]
    assert judged
    for document in judged:
        stored, verdict = json.loads(document)["verdict"], ExposureSummary.model_validate_json(document).verdict
        assert [getattr(verdict, name) for name in VERDICT_WORDS] == [stored[name] for name in VERDICT_WORDS]
        assert [cause.text for cause in verdict.causes] == [cause["text"] for cause in stored["causes"]]


@pytest.mark.parametrize("folder", COMMITS[3:])
def test_stored_features_and_baselines_are_read(folder, tmp_path):
    with closing(open_migrated(str(shutil.copy(unpack(folder) / "data/results.sqlite", tmp_path)))) as results:
        store = FeatureStore(results.engine)
        first, last = store.night(CAMERA, DAY_OBS)
        summary = results.latest_summary(CAMERA, last.exposure_id, pipeline="quicklook")
        assert (first.exposure_id % 100_000, last.exposure_id % 100_000) == (10, 11)
        assert last.background.level_e == pytest.approx(summary.metrics["sky_level_e_median"], rel=0.05)
        # The night's log takes both exposures out of the baselines. Without it, the night counts.
        next_night = summary.model_copy(update={"day_obs": DAY_OBS + 1})
        assert not store.history(next_night, last).nights
        with results.engine.begin() as connection:
            connection.exec_driver_sql("DELETE FROM night_log")
        history = FeatureStore(results.engine).history(next_night, last)
        assert [night.day_obs for night in history.nights] == [DAY_OBS]


@pytest.mark.parametrize("folder", COMMITS)
def test_templates_have_their_pixels(folder):
    store = TemplateStore(unpack(folder) / "templates")
    records = store.records()
    assert len(records) == len(list((unpack(folder) / "templates").rglob("*.fits"))) >= 3
    for record in records:
        template = store.get(record.tile, record.band)
        assert template.exposures == (DAY_OBS * 100_000 + 10, DAY_OBS * 100_000 + 11)
        assert template.image.any()
        assert len(template.stars) > 0


@pytest.mark.parametrize(
    ("commit", "name"), [("e761e73", "recording_v1"), *((commit, "recording") for commit in COMMITS)]
)
def test_recordings_of_every_version_are_read(commit, name):
    night = str(unpack(commit) / name)
    done = CliRunner().invoke(replay_app, ["check", night, night, "--orchestration-only"], catch_exceptions=False)
    assert done.exit_code == 0, done.output


@pytest.mark.parametrize(
    ("new", "why"),
    [
        ({"n": 2, "detectors": [{"id": 7}, {"id": 94, "fwhm": 0.8000000001}], "more": 1}, []),
        ({"n": 2, "detectors": [{"id": 94, "fwhm": 0.9}]}, [" detectors 0 fwhm: was 0.8, is 0.9"]),
        ({"n": 2, "detectors": []}, [" detectors: were 1, are 0"]),
        ({"detectors": [{"id": 94, "fwhm": 0.8}]}, [" n: was 2, is None"]),
        (404, [": was {'n': 2, 'detectors': [{'id': 94, 'fwhm': 0.8}]}, is 404"]),
    ],
)
def test_a_lost_part_of_a_response_is_reported(new, why):
    assert list(find_lost({"n": 2, "detectors": [{"id": 94, "fwhm": 0.8}]}, new, "")) == why
