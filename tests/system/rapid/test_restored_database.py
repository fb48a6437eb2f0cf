"""After a backup of the database is restored, the head measures what it lacks, although Redis calls that done."""

import contextlib
import sqlite3
from pathlib import Path

import pytest

from rapid.stores.results.store import open_results_in
from rapid.system.supervisor import Supervisor
from tests.support.running_night import running_night


def copy_database(source: Path, target: Path) -> None:
    with contextlib.closing(sqlite3.connect(source)) as first, contextlib.closing(sqlite3.connect(target)) as second:
        first.backup(second)


@pytest.mark.slow("the roles start twice, or the head needs some seconds to notice the restoration")
@pytest.mark.parametrize("is_stopped", [True, False], ids=["while stopped", "while running"])
def test_the_exposures_after_the_backup_are_measured_again(tmp_path, monkeypatch, is_stopped):
    database, backup = tmp_path / "data/results.sqlite", tmp_path / "backup.sqlite"
    with running_night(tmp_path, monkeypatch) as night, open_results_in(tmp_path / "data") as results:
        copy_database(database, backup)
        later = [night.take(2), night.take(3)]

        def count_measured() -> int:
            summaries = (results.latest_summary("SmallCam9", exposure_id) for exposure_id in later)
            return sum(summary is not None and summary.n_finished == 1 for summary in summaries)

        night.wait("the later exposures", lambda: count_measured() == 2)
        if is_stopped:
            night.roles.stop()
        copy_database(backup, database)
        assert count_measured() == 0
        if is_stopped:
            night.roles = Supervisor(night.roles.settings, n_workers=1, pool_workers={})
            night.roles.start()
        night.wait("their new results", lambda: count_measured() == 2)
        assert [len(results.results(exposure_id, camera="SmallCam9")) for exposure_id in later] == [1, 1]
