"""One gather or head is odd, and leaves the work to the other."""

import psycopg
import pytest

from tests.support.postgres import serve_postgres
from tests.support.system.trials import ODD_WAYS, check_exposure, check_odd_process, check_warning, start_all

pytestmark = [pytest.mark.slow("starts eight roles, and a warning takes half a minute"), pytest.mark.timeout(900)]

WAYS = [way for way in ODD_WAYS if way[0].startswith("gather")]


@pytest.mark.parametrize(("odd", "way", "reason"), WAYS, ids=[way for _, way, _ in WAYS])
def test_an_odd_gather_spoils_nothing_and_is_named(fleet, closed_port, odd, way, reason):
    check_odd_process(fleet, closed_port, odd, way, reason, is_pinned=False)


def test_a_leader_without_its_database_leaves_the_lead_to_the_standby(fleet):
    with serve_postgres() as url:
        with psycopg.connect(url, autocommit=True) as connection:
            connection.execute("CREATE ROLE odd LOGIN SUPERUSER")
            fleet.environment["RAPID_RESULTS_URL"] = url
            start_all(fleet, "head-c", {"RAPID_RESULTS_URL": url.replace("//rapid", "//odd")})
            check_exposure(fleet)
            assert fleet.job_queue.status().leader == "head-c"

            connection.execute("ALTER ROLE odd NOLOGIN")
            connection.execute("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'odd'")
        check_exposure(fleet)
        assert fleet.job_queue.status().leader == "head-a"
        check_warning(fleet, "head-c", "not permitted to log in")


def test_a_leader_with_an_empty_mount_leaves_the_lead_to_the_standby(fleet):
    # The path is the same in all processes, but leads into each one's working folder.
    fleet.environment["RAPID_RAWS"] = "/proc/self/cwd/raws"
    (fleet.folder / "other machine/raws").mkdir(parents=True)
    fleet.folders["head-c"] = fleet.folder / "other machine"
    start_all(fleet)
    check_exposure(fleet)
    check_warning(fleet, "head-c", "which another machine sees")
