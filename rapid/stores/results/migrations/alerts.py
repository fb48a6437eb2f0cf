"""Convert the alerts of versions up to 0.9.0, which kept their newer fields in a column ``details``."""

from rapid.stores.results.migrations.progress import Document

RENAMED_DETAILS = {"actions": "orders", "acknowledged_actions": "acknowledged_orders"}
"""The keys under which version 0.9.0 stored the orders. Version 0.8.0 used the fields' own names."""

ALERT_FIELDS = ("resolution", "reopened_at", "raised_at", "first_key", "acknowledged_action", "acknowledged_orders")
PROBLEM_FIELDS = (
    "action",
    "orders",
    "title",
    "components",
    "last_met_at",
    "is_provisional",
    "is_recovering",
    "is_relapse",
)


def convert_alert(stored: Document, details: Document) -> Document:
    """Return an alert's document with its details. The action of a resolved alert is put into the past tense."""
    details = details | {name: details[key] for key, name in RENAMED_DETAILS.items() if key in details}
    alert = stored | {name: details[name] for name in ALERT_FIELDS if name in details}
    problem = stored["trouble"] | {name: details[name] for name in PROBLEM_FIELDS if name in details}
    if alert.get("over_at"):
        cause, _, action = problem["text"].partition(" Action: ")
        if not action and (action := problem.get("action", "")):
            cause = " ".join(cause.replace(action, "").split())
        text = f"{cause} The advice at the time was “{action}”" if action else cause
        problem |= {"text": text, "action": "", "orders": []}
    return alert | {"trouble": problem}
