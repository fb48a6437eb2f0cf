"""A script of the scheduler reads the actions and the causes of verdicts, and the revisions of the raws behind them."""

import json
import os

from rapid.client import RapidClient
from rapid.stores.results.store import open_results

DAY_OBS = 20261120
EXPOSURE = 2026112000011


def describe(verdict):
    actions = [[action.code, action.value, action.unit] for action in verdict.actions]
    return [verdict.judgement, verdict.main_cause, [cause.action_code for cause in verdict.causes_to_correct], actions]


store = open_results(os.environ["RAPID_DATA"] + "/results.sqlite")
summaries = store.summaries("TinyCam2", day_obs=DAY_OBS)
stored = [[summary.exposure, *describe(summary.verdict)] for summary in summaries if summary.verdict]
raws = [[result.raw_revision, result.has_expired_details] for result in store.results(EXPOSURE, run="prompt")]

with RapidClient(os.environ["RAPID_REDIS_URL"], "TinyCam2") as rapid:
    verdict = rapid.next_verdict(EXPOSURE, timeout_s=200)
print(json.dumps({"stored": stored, "raws": raws, "newest": [*describe(verdict), verdict.kept_note]}))
