"""A morning job lists the calibs that each CCD has tried, the results that were kept, and the acknowledged action."""

import json
import os
import sys

import httpx

from rapid.stores.results.store import open_results

DAY_OBS = 20261120
EXPOSURE = 2026112000011


def describe(result):
    trials = result.calib_trials
    return [result.detector, result.provenance.calibs, trials.candidates, trials.refused, trials.outvoted]


store = open_results(os.environ["RAPID_DATA"] + "/results.sqlite")
calibs = [describe(result) for result in store.results(EXPOSURE, run="prompt")]
kept = [[summary.exposure, summary.not_redone] for summary in store.summaries_not_redone("TinyCam2", day_obs=DAY_OBS)]
alert = httpx.get(f"{sys.argv[1]}api/alerts/1", timeout=200).json()
print(json.dumps({"calibs": calibs, "kept": kept, "action": alert["acknowledged_action"]}))
