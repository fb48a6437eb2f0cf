"""A shift report lists the night's alerts, when they were acknowledged, and the verdicts that observers overrode."""

import json
import subprocess
import sys

import httpx

DAY_OBS = "20261120"
ALERT_FIELDS = ("rule", "severity", "exposure_id", "exposures", "quantity", "limits")
OVERRIDE_FIELDS = ("exposure_id", "judged", "verdict", "is_corrected", "author", "text")


def rapid(*arguments):
    command = [sys.executable, "-m", "rapid", *arguments, "--json"]
    return json.loads(subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout)


def describe(alert):
    return [alert["id"], alert["begun_at"], alert["seen_at"], {name: alert["trouble"][name] for name in ALERT_FIELDS}]


alerts = [describe(alert) for alert in rapid("alerts", "list", DAY_OBS) if alert["id"] == 1]
details = httpx.get(f"{sys.argv[1]}api/alerts/1", timeout=200).json()
readings = [[reading["exposure_id"], reading["value"]] for reading in details["trouble"]["readings"]]
overrides = [{name: row[name] for name in OVERRIDE_FIELDS} for row in rapid("night", "verdicts", DAY_OBS)]
print(json.dumps({"alerts": alerts, "details": describe(details), "readings": readings, "overrides": overrides}))
