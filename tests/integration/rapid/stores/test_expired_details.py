"""The details of old sky results expire, and no grade changes."""

import json
import tempfile
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa
from typer.testing import CliRunner

from payloads.verdict.verdict import Judgement
from rapid.cli import app
from rapid.definitions.camera.store import load_camera
from rapid.gather.verdict import add_verdict
from rapid.reports.keepers import SettledNights
from rapid.stores.nightlog.models import Flag
from rapid.stores.nightlog.store import NightLog
from rapid.stores.products.store import open_products
from rapid.stores.results import schema
from rapid.stores.results.due_schema import mark_all_nights
from rapid.stores.results.features import FeatureStore
from rapid.stores.retention.cleanup import Cleanup
from rapid.stores.retention.models import FileCategory, RetentionPolicy
from tests.support.records import make_result
from tests.support.settling import settle
from tests.support.verdict.reference import N_STARS, make_summary_and_result

CAMERA = load_camera("LATISS")
NOW = datetime(2026, 12, 10, 18, tzinfo=UTC)
OLD, OLDEST_KEPT, TONIGHT = 20261109, 20261110, 20261210
POLICY = RetentionPolicy({FileCategory.DETAILS: 30})
AMPS = {amp.name: {"gain_electron_per_adu": 1.1, "read_noise_electron": 7.0} for amp in CAMERA.detectors[0].amps}


def expose(results, day_obs, seq_num, *, noise_e=26.0, **options):
    """Store an exposure of one field without a catalogue, and return its summary."""
    summary, result = make_summary_and_result(seq_num, **options)
    for record in (summary, result):
        record.day_obs, record.exposure = day_obs, day_obs * 100_000 + seq_num
    result.metrics["sky_noise_e"] = summary.metrics["sky_noise_e_median"] = noise_e
    result.amps, result.finished_at = AMPS, NOW - timedelta(days=20)
    results.put_result(result)
    add_verdict(summary, results, [result])
    results.put_summary(summary)
    return summary


def expose_old_night(results):
    """Store a clear exposure, the deepest one, and a cloudy one."""
    expose(results, OLD, 1, n_seen=N_STARS - 5)
    expose(results, OLD, 2, noise_e=25.0)
    expose(results, OLD, 3, n_seen=N_STARS - 10, loss_mag=1.5)


@pytest.fixture
def cleanup(results, tmp_path):
    return Cleanup(CAMERA, results, open_products(str(tmp_path / "products")), tmp_path / "calibs", POLICY)


def expire(cleanup, now=NOW):
    """Delete what has expired, and return the exposures."""
    batches = [batch for survey in cleanup.survey_all(now) for batch in survey.batches]
    return [int(file.name) for batch in batches for file in cleanup.delete(batch, now).deleted.files]


def read(results, day_obs, seq_num):
    (result,) = results.results(day_obs * 100_000 + seq_num)
    return result


def read_grades(results, day_obs):
    with tempfile.TemporaryDirectory() as folder:
        settle(results, open_products(folder))
    return [exposure.grade for exposure in SettledNights(results, CAMERA).read_grades(day_obs).exposures]


def test_only_the_amplifiers_and_areas_of_old_sky_results_are_removed(results, cleanup):
    expose_old_night(results)
    expose(results, OLDEST_KEPT, 1)
    old = {"camera": CAMERA.name, "day_obs": OLD, "amps": AMPS, "finished_at": NOW - timedelta(days=20)}
    results.put_result(make_result(4, 0, image_type="bias", **old))
    results.put_result(make_result(5, 0, run="campaign", **old))
    before = {key: read(results, *key) for key in [(OLD, 1), (OLD, 4), (OLD, 5), (OLDEST_KEPT, 1)]}

    assert expire(cleanup) == [OLD * 100_000 + seq_num for seq_num in (1, 2, 3)]
    before[OLD, 1] = before[OLD, 1].model_copy(update={"amps": {}, "areas": {}, "has_expired_details": True})
    assert {key: read(results, *key) for key in before} == before
    assert expire(cleanup) == []
    assert [len(record.files) for record in cleanup.history.read()] == [3]


def test_the_grades_stay_when_the_night_is_settled_again(results, cleanup):
    expose_old_night(results)
    expose(results, OLDEST_KEPT, 1, loss_mag=1.5)
    grades = [read_grades(results, day_obs) for day_obs in (OLD, OLDEST_KEPT)]
    features = FeatureStore(results.engine).night(CAMERA.name, OLD)
    assert grades == [[Judgement.GOOD, Judgement.GOOD, Judgement.BAD], [Judgement.BAD]]

    expire(cleanup)
    with results.engine.begin() as connection:
        mark_all_nights(connection)
    assert [read_grades(results, day_obs) for day_obs in (OLD, OLDEST_KEPT)] == grades
    assert FeatureStore(results.engine).night(CAMERA.name, OLD) == features


def test_a_field_keeps_one_reference_by_which_cloud_is_found_later(results, cleanup):
    expose_old_night(results)
    expose(results, OLD, 4, n_seen=N_STARS - 20, exposure_time_s=300.0, loss_mag=3.0)
    expire(cleanup)
    assert [bool(read(results, OLD, seq_num).areas) for seq_num in (1, 2, 3, 4)] == [False, True, False, False]

    # By its exposure time, the last of the old exposures would be preferred.
    verdict = expose(results, TONIGHT, 1, exposure_time_s=300.0, loss_mag=1.5).verdict
    assert verdict.judgement is Judgement.BAD, verdict.text


def test_a_reference_expires_once_a_deeper_one_has(results, cleanup):
    expose(results, OLD, 1, n_seen=N_STARS - 5)
    expose(results, OLDEST_KEPT, 1)
    expire(cleanup)
    assert read(results, OLD, 1).areas

    expire(cleanup, NOW + timedelta(days=1))
    assert [bool(read(results, day_obs, 1).areas) for day_obs in (OLD, OLDEST_KEPT)] == [False, True]


def test_an_exposure_that_observers_have_flagged_is_not_kept_as_the_reference(results, cleanup):
    expose_old_night(results)
    NightLog(results.engine).write(
        CAMERA.name, OLD, author="observer", now=NOW, exposure_id=OLD * 100_000 + 2, flag=Flag.JUNK
    )
    expire(cleanup)
    assert [bool(read(results, OLD, seq_num).areas) for seq_num in (1, 2, 3)] == [True, False, False]


def test_a_result_that_is_made_again_has_its_details(results, cleanup):
    expose_old_night(results)
    again = read(results, OLD, 1).model_copy(update={"finished_at": NOW})
    (batch,) = cleanup.survey_details(OLD, NOW).batches
    results.put_result(again)
    assert len(cleanup.delete(batch, NOW).deleted.files) == 2
    assert read(results, OLD, 1) == again

    assert expire(cleanup, NOW + timedelta(days=1)) == [again.exposure]
    results.put_result(again)
    assert read(results, OLD, 1) == again


def test_a_damaged_row_is_left_alone(results, cleanup):
    expose_old_night(results)
    table = schema.detector_result
    with results.engine.begin() as connection:
        connection.execute(table.update().where(table.c.seq_num == 1).values(document=["damaged"]))
    assert expire(cleanup) == [OLD * 100_000 + 2, OLD * 100_000 + 3]
    with results.engine.connect() as connection:
        assert connection.scalar(sa.select(table.c.document).where(table.c.seq_num == 1)) == ["damaged"]


def test_the_command_deletes_details_only_with_their_period(results, results_url, tmp_path):
    expose(results, 20251109, 1, n_seen=N_STARS - 5)
    expose(results, 20251109, 2)
    environment = {"RAPID_CAMERA": CAMERA.name, "RAPID_DATA": str(tmp_path), "RAPID_RESULTS_URL": results_url}

    def count_deleted(*options):
        command = ["cleanup", "--delete", "--json", "--keep-pictures-days", "0", "--keep-star-lists-days", "0"]
        outcome = CliRunner().invoke(app, [*command, *options], env=environment, catch_exceptions=False)
        return json.loads(outcome.stdout)["details"]["n_files"]

    with results.engine.begin() as connection:
        connection.execute(schema.detector_result.update().values(finished_at=None))
    assert count_deleted() == 0
    assert read(results, 20251109, 1).amps == AMPS
    assert count_deleted("--keep-details-days", "30") == 2
    assert read(results, 20251109, 1).amps == {}
