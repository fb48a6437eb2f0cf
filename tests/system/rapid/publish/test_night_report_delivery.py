"""A publish role, as a process, delivers the report of a night that observers have ended."""

from datetime import UTC, datetime, timedelta

from rapid.stores.alerts.night_state import NightState, NightStateChange, NightStateStore
from tests.support.alerts.services import serve_web
from tests.support.reports.digest import CLOUDS, expose
from tests.support.system.roles import Roles
from tests.support.waiting import wait_until


def test_the_report_arrives_once_although_the_role_is_restarted(roles: Roles):
    now, alerts = datetime.now(UTC), roles.folder / "alerts.yaml"
    for summary in (expose(1), expose(2), expose(3, CLOUDS)):
        roles.results.put_summary(summary.model_copy(update={"gathered_at": now - timedelta(minutes=1)}))
    NightStateStore(roles.results.engine).put("LSSTCam", NightStateChange(state=NightState.ENDED, by="ann", at=now))
    with serve_web() as first, serve_web() as second:
        # The second receiver is new after the restart. Its report shows that the new process has looked for due ones.
        for receivers in ([first], [first, second]):
            alerts.write_text(
                "receivers:\n" + "".join(f"- {{webhook: '{web.url}', report: only}}\n" for web in receivers)
            )
            roles.start("publish", "publish", camera="LSSTCam", alerts=alerts)
            wait_until(lambda web=receivers[-1]: web.documents, (roles.folder / "publish.log").read_text)
            assert roles.stop("publish") == 0
    (document,), (_,) = first.documents, second.documents
    assert (document["status"], document["subject"]) == ("report", "LSSTCam, night of 2026-11-20: a mixed night")
    assert "2 of 3 exposures were Good and 1 Bad" in document["html"]
