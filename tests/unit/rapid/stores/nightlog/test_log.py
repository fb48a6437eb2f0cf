"""The night log keeps every entry, marks retracted ones, and uses the newest flag."""

from datetime import UTC, datetime

import pytest

from rapid.errors import NotFoundError
from rapid.stores.nightlog.export import as_csv
from rapid.stores.nightlog.models import Flag, LogError, RetractedAlreadyError, collect_flags
from rapid.stores.nightlog.store import NightLog
from rapid.stores.results.store import open_results

NOW = datetime(2026, 11, 21, 3, 30, tzinfo=UTC)
DAY, EXPOSURE = 20261120, 2026112000012


@pytest.fixture
def log(tmp_path):
    results = open_results(str(tmp_path / "results.sqlite"))
    yield NightLog(results.engine)
    results.close()


def write_entry(log, text="", **fields):
    return log.write("LSSTCam", DAY, **({"author": "ann", "now": NOW, "text": text} | fields))


def test_an_entry_is_read_as_it_was_written(log):
    entry = write_entry(log, "satellite\r\ntrail\x07", exposure_id=EXPOSURE, flag=Flag.QUESTIONABLE)
    assert (entry.text, entry.flag, entry.seq_num, entry.created_at) == ("satellite\ntrail", Flag.QUESTIONABLE, 12, NOW)
    assert log.entries("LSSTCam", day_obs=DAY) == [entry]
    assert log.entries("LSSTCam", exposure_id=EXPOSURE) == [entry]
    assert log.entries("LATISS", day_obs=DAY) == []


def test_a_retracted_entry_stays_in_the_history(log):
    entry = write_entry(log, "wrong image", exposure_id=EXPOSURE)
    gone = log.retract("LSSTCam", entry.id, by="ben", now=NOW)
    assert (gone.retracted_by, gone.is_active) == ("ben", False)
    assert log.entries("LSSTCam", day_obs=DAY) == []
    assert log.entries("LSSTCam", day_obs=DAY, history=True) == [gone]


def test_the_second_of_two_retractions_is_refused(log):
    entry = write_entry(log, "x")
    log.retract("LSSTCam", entry.id, by="ben", now=NOW)
    with pytest.raises(RetractedAlreadyError, match="ben"):
        log.retract("LSSTCam", entry.id, by="cat", now=NOW)


def test_a_replacement_retracts_the_old_entry(log):
    old = write_entry(log, "cluods", exposure_id=EXPOSURE)
    new = write_entry(log, "clouds", exposure_id=EXPOSURE, replaces=old.id)
    assert log.entries("LSSTCam", day_obs=DAY) == [new]


def test_a_replacement_on_another_exposure_changes_nothing(log):
    old = write_entry(log, "clouds", exposure_id=EXPOSURE)
    with pytest.raises(LogError, match="another exposure"):
        write_entry(log, "clouds", exposure_id=EXPOSURE + 1, replaces=old.id)
    assert log.entries("LSSTCam", day_obs=DAY) == [old]


def test_a_missing_entry_cannot_be_retracted(log):
    with pytest.raises(NotFoundError):
        log.retract("LSSTCam", 7, by="ben", now=NOW)


@pytest.mark.parametrize(
    ("fields", "field"),
    [({"text": " \n"}, "text"), ({"text": "x" * 4001}, "text"), ({"flag": Flag.JUNK}, "flag")],
    ids=["says nothing", "too long", "flags a night"],
)
def test_an_invalid_entry_names_its_field(log, fields, field):
    with pytest.raises(LogError) as refused:
        write_entry(log, **fields)
    assert refused.value.field == field


def test_the_newest_active_flag_counts(log):
    first = write_entry(log, flag=Flag.JUNK, exposure_id=EXPOSURE)
    second = write_entry(log, flag=Flag.NONE, exposure_id=EXPOSURE)
    assert collect_flags([first, second]) == {}
    log.retract("LSSTCam", second.id, by="ben", now=NOW)
    assert collect_flags(log.entries("LSSTCam", day_obs=DAY)) == {EXPOSURE: Flag.JUNK}


def test_the_csv_contains_no_spreadsheet_formula(log):
    write_entry(log, '=HYPERLINK("x")')
    assert "'=HYPERLINK" in as_csv(log.entries("LSSTCam", day_obs=DAY))
