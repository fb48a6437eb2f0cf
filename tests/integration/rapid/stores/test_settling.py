"""Whatever the history of a results store, its settled nights equal those of a single ordered run."""

import asyncio
import contextlib
import itertools
import json
import random
import re
from datetime import UTC, datetime
from pathlib import Path

import pytest
import sqlalchemy as sa
from typer.testing import CliRunner

from payloads.night.stacks import plan_stacks
from payloads.verdict.verdict import Judgement
from rapid.cli import app
from rapid.definitions.camera.store import load_camera
from rapid.gather.settling import background, night_pass
from rapid.gather.settling import settler as settling
from rapid.gather.settling.background import BackgroundSettler
from rapid.gather.settling.settler import Settler
from rapid.gather.verdict import add_verdict
from rapid.judging.hindsight import judge_whole_night, read_stored_hindsight
from rapid.reports.keepers import SettledNights
from rapid.stores.nightlog.models import Flag
from rapid.stores.nightlog.store import NightLog
from rapid.stores.products.store import open_products
from rapid.stores.results.due import DueStore, NightKey, SettlingStage
from rapid.stores.results.due_schema import mark_all_nights
from rapid.stores.results.raw_contents import EnqueuedRaws, EnqueuedRawStore
from rapid.stores.results.settling_lease import SettlingLease
from rapid.stores.results.sql import DamagedPageError
from rapid.stores.results.store import ResultsStore, open_results
from replay.checking.invariant_settling import find_unsettled_results
from tests.support.settling import settle
from tests.support.verdict.reference import make_summary_and_result
from tests.support.waiting import TIMEOUT_S

CAMERA, NOW = "LATISS", datetime(2026, 12, 1, tzinfo=UTC)
DAYS = FIRST, SECOND, THIRD = 20261101, 20261102, 20261103
DAMAGED = 20261020
NO_COORDINATES = {"ra_deg": None, "dec_deg": None}


@pytest.fixture
def local(tmp_path):
    """A store in SQLite, for what does not depend on the database."""
    with contextlib.closing(open_results(str(tmp_path / "data" / "results.sqlite"))) as store:
        yield store


@pytest.fixture
def products(tmp_path):
    return open_products(str(tmp_path / "products"))


def expose(results, day_obs, seq_num, *, fwhm=1.0, **options):
    summary, result = make_summary_and_result(seq_num, **{"object_name": "M 13"} | options)
    for record, ending in ((result, ""), (summary, "_median")):
        record.day_obs, record.exposure = day_obs, day_obs * 100_000 + seq_num
        record.metrics[f"psf_fwhm_arcsec{ending}"] = fwhm
    results.put_result(result)
    add_verdict(summary, results, [result])
    results.put_summary(summary)


def expose_backlog(results):
    """Process a night newest first. Its last two exposures are cloudy, which their first verdicts cannot know."""
    for seq_num in (5, 4, 3, 2, 1):
        expose(results, FIRST, seq_num, loss_mag=float(seq_num > 3))


def annotate(results, day_obs, seq_num, **fields):
    fields = fields or {"verdict": Judgement.BAD, "judged": Judgement.GOOD}
    exposure_id = day_obs * 100_000 + seq_num
    return NightLog(results.engine).write(
        CAMERA, day_obs, author="observer", now=NOW, exposure_id=exposure_id, **fields
    )


def read_exposures(results, days=DAYS):
    nights = SettledNights(results, load_camera(CAMERA))
    return [exposure for day_obs in days for exposure in nights.read_grades(day_obs).exposures]


def count_bad(results):
    return sum(exposure.grade is Judgement.BAD for exposure in read_exposures(results))


def read_outcome(results):
    """Return the two documents from which pages, exports and commands read, without the verdicts at the time."""
    hindsights = [read_stored_hindsight(results, NightKey(CAMERA, "prompt", day_obs)) for day_obs in DAYS]
    verdicts = {name: verdict for hindsight in hindsights for name, (_, verdict) in hindsight.revisions.items()}
    return verdicts, [exposure.model_dump(exclude={"grade_at_the_time"}) for exposure in read_exposures(results)]


def run_keep(tmp_path, **environment):
    command = ["night", "keep", "all", "--json", "--camera", CAMERA, "--data", str(tmp_path / "data")]
    return CliRunner().invoke(app, command, env=environment, catch_exceptions=False)


def damage_night(monkeypatch):
    """Make the summaries of the night `DAMAGED` unreadable, with the error of a damaged page."""
    read_summary = ResultsStore.latest_summary

    def read_unless_damaged(self, camera, exposure, **selection):
        if exposure // 100_000 == DAMAGED:
            raise DamagedPageError("results store: database disk image is malformed")
        return read_summary(self, camera, exposure, **selection)

    monkeypatch.setattr(ResultsStore, "latest_summary", read_unless_damaged)


def work_until_idle(gather):
    while gather._work(may_pause=False):
        pass


def serve_reader(gather, reader, day_obs, *, max_steps, meanwhile=lambda: None):
    """Let a gather take one step for each look of a reader, until that has its night."""
    assert gather.lead()
    turns, before = BackgroundSettler(gather, (), None), gather.store.list_due(CAMERA)
    for n_steps, _ in enumerate(reader.settle([day_obs])):
        assert n_steps < max_steps, "the reader is not served"
        turns._work(may_pause=False)
        meanwhile()

    last_id = max((marks.last_id for marks in before), default=0)
    left = [marks for marks in gather.store.list_due(CAMERA) if marks.stage.night.day_obs == day_obs]
    assert day_obs == DAMAGED or all(marks.first_id > last_id for marks in left)


@pytest.fixture
def single_steps(monkeypatch):
    """A slice is one step, and nobody pauses."""
    monkeypatch.setattr(settling, "SLICE_S", -1.0)
    monkeypatch.setattr(settling, "POLL_S", 0.0)
    monkeypatch.setattr(background, "REST_RATIO", 0.0)


@pytest.mark.usefixtures("single_steps")
@pytest.mark.parametrize("seed", range(2))
def test_any_history_serves_its_readers_and_ends_as_the_ordered_run(results, local, products, seed, monkeypatch):
    monkeypatch.setattr(night_pass, "N_EXPOSURES_PER_SAVE", 2)
    rng = random.Random(seed)
    events = []
    for day_obs in DAYS:
        for seq_num in range(1, 7):
            conditions = {"loss_mag": rng.choice([0, 0, 0.2, 1]) + rng.gauss(0, 0.01), "fwhm": rng.uniform(0.9, 1.3)}
            conditions |= {"n_seen": rng.randint(40, 60)} | (NO_COORDINATES if seed % 2 else {})
            events.append((expose, day_obs, seq_num, conditions))
    events += [(annotate, rng.choice(DAYS), n, fields) for n, fields in ((1, {}), (4, {}), (3, {"flag": Flag.JUNK}))]
    for store in (local, results):
        expose(store, DAMAGED, 1)
    damage_night(monkeypatch)
    for act, day_obs, seq_num, options in events:
        act(local, day_obs, seq_num, **options)
    list(Settler(local, products, load_camera(CAMERA)).settle(DAYS))

    reader = Settler(results, products, load_camera(CAMERA))
    rng.shuffle(events)
    gathers = [Settler(results, products, load_camera(CAMERA)) for _ in range(2)]
    for act, day_obs, seq_num, options in events:
        act(results, day_obs, seq_num, **options)
        for _ in range(rng.choice([0, 3, 10, 40])):
            gather = rng.choice(gathers)
            if gather.lead() and (due := gather.store.list_due(CAMERA)):
                gather.advance(rng.choice(due).stage)
        if rng.random() < 0.2:
            # Two passes of each stage, with one step for each exposure's features, and two for its hindsight.
            leader = next(gather for gather in gathers if gather.lead())
            serve_reader(leader, reader, rng.choice([DAMAGED, *DAYS]), max_steps=2 * (4 * 7 + 14))
        if rng.random() < 0.3:  # Both are killed, and the lease expires.
            gathers = [Settler(results, products, load_camera(CAMERA)) for _ in gathers]
            SettlingLease(results.engine, CAMERA).revoke()
    for gather in gathers:
        gather.release()
    list(reader.settle([DAMAGED, *DAYS]))

    assert results.due_nights(CAMERA) == list(reader.store.list_errors(CAMERA, "prompt")) == [DAMAGED]
    assert read_outcome(results) == read_outcome(local)


@pytest.mark.usefixtures("single_steps")
@pytest.mark.parametrize("day_obs", [FIRST, SECOND], ids=["an earlier night", "tonight"])
def test_a_reader_is_served_while_its_field_recurs_faster_than_a_pass(local, products, day_obs):
    for seq_num in (1, 2, 3):
        expose(local, FIRST, seq_num)
        expose(local, SECOND, seq_num)
    steps = itertools.count(40)

    def observe():
        seq_num, phase = divmod(next(steps), 10)
        if phase == 0:
            expose(local, SECOND, seq_num, loss_mag=-0.001 * seq_num)

    gather, reader = (Settler(local, products, load_camera(CAMERA)) for _ in range(2))
    serve_reader(gather, reader, day_obs, max_steps=100, meanwhile=observe)
    assert len(read_stored_hindsight(local, NightKey(CAMERA, "prompt", day_obs)).revisions) >= 3


@pytest.mark.parametrize("header", [{}, NO_COORDINATES], ids=["by coordinates", "by name"])
def test_after_an_upgrade_a_reader_waits_only_for_the_nights_of_its_fields(local, products, header):
    for day_obs, field in ((FIRST, 1), (SECOND, 2), (THIRD, 1)):
        expose(local, day_obs, 1, field=field, **{"ra_deg": 10.0 * field, "object_name": f"M {field}"} | header)
    settle(local)
    with local.engine.begin() as connection:
        connection.execute(sa.text("UPDATE exposure_features SET system = exposure"))  # not yet tied to each other
        mark_all_nights(connection)

    reader = Settler(local, products, load_camera(CAMERA))
    list(reader.settle([THIRD]))
    left = [(marks.stage.night.day_obs, marks.stage.is_hindsight) for marks in reader.store.list_due(CAMERA)]
    assert left == [(FIRST, True), (SECOND, False)]


@pytest.mark.usefixtures("single_steps")
@pytest.mark.parametrize("occasion", ["a page", "the end of observing", "a new gather"])
def test_an_earlier_night_of_a_field_is_judged_again_only_on_occasion(local, products, monkeypatch, occasion):
    settler = Settler(local, products, load_camera(CAMERA))
    gather = BackgroundSettler(settler, (), None)
    for day_obs, loss_mag in ((FIRST, 1.0), (SECOND, 0.0)):
        for seq_num in (1, 2, 3):
            expose(local, day_obs, seq_num, loss_mag=loss_mag)
        work_until_idle(gather)
    assert count_bad(local) == 0

    if occasion == "a page":
        list(Settler(local, products, load_camera(CAMERA)).settle([FIRST], waits=False))
    elif occasion == "a new gather":
        gather = BackgroundSettler(settler, (), None)
    else:
        monkeypatch.setattr(background, "QUIET_S", 0.0)
        expose(local, SECOND, 4)
    work_until_idle(gather)
    assert count_bad(local) == 3


def test_the_invariant_of_the_replay_finds_a_night_whose_features_were_not_renewed(local):
    expose_backlog(local)
    with local.engine.begin() as connection:
        connection.execute(sa.text("UPDATE night_due SET work = 'hindsight'"))
    settle(local)
    exposures = local.exposures_of_night(CAMERA, FIRST)
    assert any(
        "an ordered run gives 'Bad. Cloud" in problem for problem in find_unsettled_results(local, CAMERA, exposures)
    )

    annotate(local, FIRST, 1, flag=Flag.JUNK)
    settle(local)
    assert list(find_unsettled_results(local, CAMERA, exposures)) == []


def test_a_pass_that_has_lost_its_lease_stores_no_hindsight(results, products):
    expose(results, FIRST, 1)
    night = NightKey(CAMERA, "prompt", FIRST)
    stalled, other = (Settler(results, products, load_camera(CAMERA)) for _ in range(2))
    assert (stalled.lead(), other.lead()) == (True, False)
    stalled.advance(SettlingStage(night, is_hindsight=True), must_pause=lambda: True)

    with results.engine.begin() as connection:
        connection.execute(sa.text("UPDATE settling_lease SET renewed_s = renewed_s - 60"))
    assert other.lead()
    while stalled.begun:
        stalled.advance(SettlingStage(night, is_hindsight=True))
    assert read_stored_hindsight(results, night) is None
    assert not stalled.lead()


async def test_a_new_gather_announces_the_revised_verdicts_while_a_command_waits(local, products):
    expose_backlog(local)
    announced, stop = asyncio.Queue(), asyncio.Event()
    settler = Settler(local, products, load_camera(CAMERA))
    assert settler.lead()
    gather = asyncio.create_task(BackgroundSettler(settler, (), announced.put).run(stop))
    try:
        async with asyncio.timeout(TIMEOUT_S):
            await asyncio.to_thread(settle, local)
    finally:
        stop.set()
        await gather
    revised = [announced.get_nowait() for _ in range(announced.qsize())]
    assert [summary.seq_num for summary in revised if summary.verdict.main_cause == "clouds"] == [4, 5]


@pytest.mark.parametrize("hazy_day", [FIRST, THIRD])
@pytest.mark.parametrize("days_without_coordinates", [(), (FIRST,), (SECOND,), DAYS])
def test_a_hazy_night_has_its_weight_wherever_it_is(local, hazy_day, days_without_coordinates):
    for day_obs in DAYS:
        for seq_num in (1, 2, 3):
            header = NO_COORDINATES | {"object_name": "m13"} if day_obs in days_without_coordinates else {}
            expose(local, day_obs, seq_num, loss_mag=0.5 * (day_obs == hazy_day), **header)
        settle(local)
    expected = [10**-0.4 if day_obs == hazy_day else 1.0 for day_obs in DAYS for _ in range(3)]
    assert list(plan_stacks(read_exposures(local)).weights.values()) == pytest.approx(expected, abs=0.01)


def test_an_earlier_night_changes_the_hindsight_but_not_what_observers_saw(local):
    for seq_num in (1, 2, 3):
        expose(local, SECOND, seq_num, loss_mag=1.0)
    settle(local)
    seen = local.summaries(CAMERA)
    for seq_num in (1, 2, 3):
        expose(local, FIRST, seq_num)
    settle(local)
    assert count_bad(local) == 3
    assert local.summaries(CAMERA, day_obs=SECOND) == seen


def test_an_override_renews_only_the_nights_that_depend_on_it(local):
    days = range(FIRST, FIRST + 14)
    for field, day_obs in enumerate(days):
        for seq_num in (1, 2):
            expose(local, day_obs, seq_num, field=field, ra_deg=10.0 * field + 1, fwhm=1.0 + 0.02 * seq_num)
    settle(local)
    before = DueStore(local.engine).read_revisions(CAMERA, "prompt")
    annotate(local, SECOND, 1)
    settle(local)

    after = DueStore(local.engine).read_revisions(CAMERA, "prompt")
    assert [day_obs for day_obs in days if after[day_obs] == before[day_obs]] == [days[-1]]
    for day_obs in days:
        assert read_stored_hindsight(local, NightKey(CAMERA, "prompt", day_obs)) == judge_whole_night(
            local, CAMERA, day_obs
        )


def test_an_unfinished_night_of_an_earlier_version_is_repaired_silently(results, products):
    expose_backlog(results)
    with results.engine.begin() as connection:
        connection.execute(sa.text("DELETE FROM night_due"))
        connection.execute(sa.text("UPDATE exposure_features SET summary_version = NULL, target = NULL"))
        mark_all_nights(connection)
    seen = results.summaries(CAMERA), results.night_stamp(CAMERA, day_obs=FIRST)

    settle(results, products)
    assert count_bad(results) == 2
    assert (results.summaries(CAMERA), results.night_stamp(CAMERA, day_obs=FIRST)) == seen


def test_a_night_that_fails_stays_due_and_stops_no_other(local, tmp_path, monkeypatch):
    def fail_in_first_night(results, camera, day_obs, *others, **options):
        if day_obs == FIRST:
            raise ValueError("an unforeseen value")
        return apply_grades(results, camera, day_obs, *others, **options)

    apply_grades = night_pass.apply_grades
    monkeypatch.setattr(night_pass, "apply_grades", fail_in_first_night)
    for day_obs in DAYS:
        expose(local, day_obs, 1)
    assert "may be incomplete, and are not stored: ValueError" in run_keep(tmp_path).stderr
    assert local.due_nights(CAMERA) == [FIRST]


@pytest.mark.parametrize("table", ["exposure_summary", "detector_result", "exposure_features"])
def test_a_damaged_page_in_an_earlier_night_of_the_field_does_not_stop_tonight(local, products, table):
    for seq_num in (1, 2):
        expose(local, FIRST, seq_num)
    with local.engine.begin() as connection:
        padded = f"UPDATE {table} SET document = document || :blanks WHERE exposure % 10 = 1"  # noqa: S608 - a constant
        connection.execute(sa.text(padded), {"blanks": " " * 14_000})
    local.close()
    path = Path(local.engine.url.database)
    path.write_bytes(re.sub(rb"(?s)\0... {4092}", bytes(4096), path.read_bytes()))
    with pytest.raises(DamagedPageError):
        local._fetch(sa.select(sa.column("document")).select_from(sa.table(table)))

    expose(local, SECOND, 1, loss_mag=1.0)
    list(Settler(local, products, load_camera(CAMERA)).settle([SECOND]))
    assert SECOND not in local.due_nights(CAMERA)
    assert [exposure.grade for exposure in read_exposures(local, [SECOND])] == [Judgement.BAD]


@pytest.mark.parametrize("table", ["exposure_summary", "detector_result", "exposure_features", "night_baselines"])
def test_bytes_that_are_no_text_in_an_earlier_night_of_the_field_do_not_stop_tonight(local, products, table):
    expose(local, FIRST, 1)
    with local.engine.begin() as connection:
        connection.execute(sa.text(f"UPDATE {table} SET document = CAST(x'fffe80' AS TEXT)"))  # noqa: S608 - a constant

    expose(local, SECOND, 1)
    list(Settler(local, products, load_camera(CAMERA)).settle([SECOND]))
    assert SECOND not in local.due_nights(CAMERA)
    assert [exposure.grade for exposure in read_exposures(local, [SECOND])] == [Judgement.GOOD]


def test_a_command_on_read_only_data_settles_a_copy(local, tmp_path):
    expose_backlog(local)
    kept = run_keep(tmp_path, RAPID_RESULTS_URL=f"sqlite:///file:{local.engine.url.database}?mode=ro&uri=true")
    assert len(json.loads(kept.stdout)) == 3
    assert local.due_nights(CAMERA) == [FIRST]
    assert not list((tmp_path / "data").rglob("*.json"))


def test_the_list_of_keepers_warns_of_unprocessed_exposures(local, tmp_path):
    expose(local, FIRST, 1)
    for seq_num in (1, 2, 3):
        EnqueuedRawStore(local.engine).put(CAMERA, FIRST * 100_000 + seq_num, EnqueuedRaws(frozenset({"quicklook"})))
    assert "may still change: 2 exposures not processed yet" in run_keep(tmp_path).stderr
