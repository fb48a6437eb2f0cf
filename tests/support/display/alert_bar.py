"""Raise alerts on a stage."""

from datetime import UTC, datetime

from rapid.job_queue.models import EventKind
from rapid.stores.alerts.models import AlertCondition, Severity
from rapid.stores.alerts.store import AlertStore
from tests.support.display.stage import DAY_OBS, Stage

BAD = AlertCondition(
    key="exposures",
    rule="poor_exposures",
    severity=Severity.SERIOUS,
    text="3 exposures in a row are not good. <b>",
    exposure_id=DAY_OBS * 100_000 + 13,
    exposures=(DAY_OBS * 100_000 + 13,),
)


def raise_alerts(stage: Stage, *troubles: AlertCondition) -> None:
    for item in AlertStore(stage.results.engine).reconcile(
        stage.camera.name, troubles, now=datetime.now(UTC), day_obs=DAY_OBS
    ):
        stage.job_queue.publish(EventKind.ALERT_CHANGED, data=item.to_event(item.status))
