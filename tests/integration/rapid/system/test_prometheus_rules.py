"""Prometheus itself evaluates the chart's rules: a healthy night fires none, and a fault fires only its own."""

import shutil
import subprocess

import pytest
import yaml

from tests.support.paths import ROOT
from tests.support.waiting import TIMEOUT_S

pytestmark = pytest.mark.skipif(not shutil.which("promtool"), reason="needs promtool: install Debian's prometheus")

SUMMARIES = 'rapid_arrival_to_gather_seconds_bucket{{pipeline="{}",le="{}"}}'
FINDING = 'rapid_finding_wait_seconds{{kind="{}",stage="{}",source="{}"}}'
CORRUPT_RAWS = 'rapid_raws_quarantined_total{code="raw_corrupt"}'
STEADY, GROWING, NONE = "1x40", "0+2x40", "0x40"


def count_summaries(pipeline: str, *, is_slow: bool) -> dict[str, str]:
    counts = {"30.0": NONE if is_slow else GROWING, "120.0": GROWING, "+Inf": GROWING}
    return {SUMMARIES.format(pipeline, limit): values for limit, values in counts.items()}


IDLE = {
    "rapid_board_up": STEADY,
    "rapid_board_has_leader": STEADY,
    'rapid_workers{state="busy"}': STEADY,
    'rapid_display_source_up{source="results store"}': STEADY,
    'rapid_raws_quarantined_total{code="raw_empty"}': STEADY,
}
HEALTHY = IDLE | count_summaries("quicklook", is_slow=False) | count_summaries("single_frame", is_slow=True)

NIGHTS = {
    "an idle day": (IDLE, None),
    "with the single-frame pipeline": (HEALTHY, None),
    "a long exposure": (IDLE | {"rapid_gathers_due": STEADY}, None),
    "a long backlog": (HEALTHY | {'rapid_queue_jobs{class="backlog",pool="science"}': "90000-100x40"}, None),
    "slow verdicts": (HEALTHY | count_summaries("quicklook", is_slow=True), "RapidSlowGather"),
    "a first burst": (HEALTHY | {CORRUPT_RAWS: "0x35 189x4"}, "RapidQuarantine"),
    "a failed scrape after an old burst": (HEALTHY | {CORRUPT_RAWS: "189x28 stale 189x10"}, None),
    "a full Redis": (IDLE | {"rapid_board_up": NONE}, "RapidBoardAway"),
    "no gather": (IDLE | {FINDING.format("no_gather", "gather", "gather"): "60x40"}, "RapidNoSummaries"),
    "an unknown cause": (IDLE | {FINDING.format("stopped", "enqueuing", "enqueuing"): "0+60x40"}, "RapidWorkStopped"),
    "a refused key": (
        IDLE
        | {FINDING.format("stopped", "listing", "raws"): "0+60x40", 'rapid_display_source_up{source="raws"}': NONE},
        "RapidStoreAway",
    ),
    "a failing receiver": (IDLE | {'rapid_display_source_up{source="alert receiver 1 (ntfy)"}': NONE}, None),
}


@pytest.mark.parametrize(("series", "expected"), NIGHTS.values(), ids=NIGHTS)
def test_the_rules_that_fire(tmp_path, series, expected):
    rules = yaml.safe_load((ROOT / "k8s/components/monitoring/alerts.yaml").read_text())
    (tmp_path / "rules.yaml").write_text(yaml.safe_dump(rules.get("spec", rules)))
    check = {
        "expr": 'count by (alertname) (ALERTS{alertstate="firing"})',
        "eval_time": "39m",
        "exp_samples": [{"labels": f'{{alertname="{expected}"}}', "value": 1}] if expected else [],
    }
    inputs = [{"series": name, "values": values} for name, values in series.items()]
    test = {"interval": "1m", "input_series": inputs, "promql_expr_test": [check]}
    (tmp_path / "test.yaml").write_text(yaml.safe_dump({"rule_files": ["rules.yaml"], "tests": [test]}))

    command = ["promtool", "test", "rules", "test.yaml"]
    result = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
    assert result.returncode == 0, result.stdout + result.stderr
