"""The processes' reports about work that waits or fails, and what the job queue itself shows of that.

A process repeats its report while it has one, so the report of a process that has died expires by itself.
"""

import json
from collections.abc import Sequence
from dataclasses import asdict, dataclass, replace

from rapid.base.runtime.progress import StageReport
from rapid.job_queue.library import call_function
from rapid.job_queue.models import JobQueueStatus
from rapid.job_queue.redis_operation import Command, RedisOperation, decode_pairs, to_json
from rapid.job_queue.replies import decode_status

REPORT_TTL_S = 10
"""Time for which a report is valid. Processes repeat it three times within this time."""

OVERDUE_MS = 60_000
"""Time after which a summary that no gather has claimed is overdue [ms]. A restart takes less."""

RECEIVER_PREFIX = "alert receiver"
"""How the source of a report about a receiver of alerts begins."""

_KEY = "silent_stores"
_CHECK_FIELD = "check of writes"


@dataclass(frozen=True)
class WorkState:
    """What Redis has about the work of all processes. Summaries are overdue only while no gather is running."""

    status: JobQueueStatus
    reports: Sequence[StageReport]
    n_overdue_summaries: int


def put_reports(
    prefix: str, process: str, reports: Sequence[StageReport], *, ttl_s: int = REPORT_TTL_S
) -> RedisOperation[None]:
    """Replace the reports of a process. A command that cannot repeat them gives a longer ``ttl_s``."""
    key = prefix + _KEY
    if not reports:
        yield Command(("HDEL", key, process))
        return
    now_s, _ = yield Command(("TIME",))
    reasons = {report.source: report.error for report in reports if report.source}  # for readers of the documented key
    document = {"at_s": int(now_s), "ttl_s": ttl_s, "reasons": reasons, "stages": list(map(asdict, reports))}
    yield Command(("HSET", key, process, to_json(document)))
    # The key lives as long as its longest report. GT alone would not give a new key an expiry.
    yield Command(("EXPIRE", key, ttl_s, "NX"))
    yield Command(("EXPIRE", key, ttl_s, "GT"))


def check_writes(prefix: str) -> RedisOperation[None]:
    """Fail if Redis refuses reports, as when its memory or its disk is full. Their absence then means nothing."""
    yield Command(("HSET", prefix + _KEY, _CHECK_FIELD, to_json({"at_s": 0, "reasons": {}})))
    yield Command(("HDEL", prefix + _KEY, _CHECK_FIELD))


def read_reports(prefix: str) -> RedisOperation[list[StageReport]]:
    """Return the present reports of all processes."""
    keys_and_values = yield Command(("HGETALL", prefix + _KEY))
    if not keys_and_values:
        return []
    now_s, _ = yield Command(("TIME",))
    reports = []
    for process, text in sorted(decode_pairs(keys_and_values).items()):
        document = json.loads(text)
        if abs(int(now_s) - document["at_s"]) > document.get("ttl_s", REPORT_TTL_S):
            continue
        stages = [StageReport(**fields) for fields in document.get("stages", ())]
        reports += [replace(report, process=process.decode()) for report in stages]
    return reports


def read_work(prefix: str) -> RedisOperation[WorkState]:
    """Return the state of the work."""
    status = decode_status((yield call_function("status", prefix)))
    n_overdue = 0
    if status.gathers_due and not status.gathers_running:
        n_overdue = yield Command(("ZCOUNT", f"{prefix}gathers", "-inf", status.now_ms - OVERDUE_MS))
    return WorkState(status, (yield from read_reports(prefix)), int(n_overdue))
