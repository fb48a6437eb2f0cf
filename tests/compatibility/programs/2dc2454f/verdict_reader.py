"""A morning job reads the stored verdicts, with their checks and causes."""

import json
import os

from rapid.stores.results.store import open_results

store = open_results(os.environ["RAPID_DATA"] + "/results.sqlite")
verdicts = {
    f"{summary.exposure} {summary.run} {summary.pipeline}": {
        "judgement": summary.verdict.judgement,
        "checks": [[check.requirement, check.value, check.limit, check.judgement] for check in summary.verdict.checks],
        "causes": [[cause.kind, cause.size, cause.cost, cause.is_mendable] for cause in summary.verdict.causes],
        "n_not_measured": len(summary.verdict.not_measured),
    }
    for summary in store.summaries("TinyCam2", day_obs=20261120)
    if summary.verdict
}
print(json.dumps(verdicts))
