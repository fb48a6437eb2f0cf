"""Set the conditions of alerts, and list the messages that follow."""

from datetime import UTC, datetime

from rapid.stores.alerts.models import AlertCondition
from rapid.stores.alerts.store import AlertStore

BAD = AlertCondition(
    key="exposures", rule="bad_exposure", severity="warning", text="Bad: 1.6″ <!here>", exposure_id=2025112000003
)
LAST = AlertCondition(key="last", rule="poor_exposures", severity="critical", text="The last one.")


def set_conditions(results, *conditions: AlertCondition) -> None:
    AlertStore(results.engine).reconcile("LSSTCam", conditions, now=datetime.now(UTC))


def list_statuses(web) -> list[tuple[int, str]]:
    return [(document["alert_id"], document["status"]) for document in web.documents]
