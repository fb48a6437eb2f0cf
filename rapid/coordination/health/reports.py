"""What each process reports of itself: its errors, the outcome of its checks, and its definitions.

A process repeats its report, so the report of a process that has died expires by itself.
"""

from collections.abc import Sequence
from datetime import UTC, datetime

from pydantic import Field, ValidationError

from rapid.base.runtime.clock import CLOCK
from rapid.base.runtime.progress import StageReport
from rapid.definitions.pipeline.code import Code
from rapid.documents import Model
from rapid.job_queue.redis_operation import Command, RedisOperation, decode_pairs, to_json

REPORT_TTL_S = 10
"""Default time for which a report is valid."""

RECEIVER_PREFIX = "alert receiver"
"""How the source of a report about a receiver of alerts begins."""

LAST_PUBLISHER, ROLLOUT = "last publisher", "rollout"
"""The roles of reports that outlast their writers. They say that a publisher is expected, and that a group of workers
has been given another image."""

ROLLOUT_TTL_S = 7 * 86_400

_KEY = "silent_stores"
_CHECK_FIELD = "check of writes"


class DependencyCheck(Model):
    """An unbroken series of successes or failures of one thing that a process needs, such as a store."""

    error: str = Field(default="", description="The last error; empty for successes.")
    first_s: float = Field(description="Time from the first of them until the report.")
    last_s: float = Field(description="Time from the last of them until the report.")


class ProcessReport(Model):
    """The report of one process."""

    process: str = ""
    role: str = ""
    host: str = ""
    stages: list[StageReport] = Field(default_factory=list, description="The operations that fail or last.")
    checks: dict[str, DependencyCheck] = Field(default_factory=dict)
    definitions: dict[str, str] = Field(
        default_factory=dict, description="The version or checksum of what decides its results."
    )
    code: dict[str, Code] = Field(default_factory=dict, description="The code of each stage that it runs.")
    witnesses: dict[str, str] = Field(default_factory=dict, description="A file that it sees in each of its folders.")
    at_s: float = Field(default=0.0, description="Redis time of writing.")
    clock_error_s: float = Field(default=0.0, description="By how much its machine's clock is ahead of that of Redis.")
    ttl_s: int = REPORT_TTL_S
    age_s: float = Field(default=0.0, exclude=True)

    @property
    def title(self) -> str:
        """Its name and host, for messages."""
        return f"{self.process} on {self.host}" if self.host else self.process


def put_report(prefix: str, report: ProcessReport) -> RedisOperation[None]:
    """Replace the report of a process."""
    key, now_s = prefix + _KEY, (yield from _read_time_s())
    document = report.model_dump(mode="json") | {"at_s": now_s}
    yield Command(("HSET", key, report.process, to_json(document)))
    # The key lives as long as its longest report. GT alone would not give a new key an expiry.
    yield Command(("EXPIRE", key, report.ttl_s, "NX"))
    yield Command(("EXPIRE", key, report.ttl_s, "GT"))


def put_reports(
    prefix: str, process: str, reports: Sequence[StageReport], *, ttl_s: int = REPORT_TTL_S
) -> RedisOperation[None]:
    """Replace the errors of a command, which cannot repeat them and so gives a longer ``ttl_s``."""
    yield from put_report(prefix, ProcessReport(process=process, stages=list(reports), ttl_s=ttl_s))


def announce_rollout(prefix: str, group: str) -> RedisOperation[None]:
    """Record that the workers whose names begin with that of a group differ from the head on purpose."""
    yield from put_report(prefix, ProcessReport(process=f"{ROLLOUT} {group}", role=ROLLOUT, ttl_s=ROLLOUT_TTL_S))


def delete_reports(prefix: str, *processes: str) -> RedisOperation[None]:
    """Delete the reports of some processes."""
    yield Command(("HDEL", prefix + _KEY, *processes))


def check_writes(prefix: str) -> RedisOperation[None]:
    """Fail if Redis refuses reports, as when its memory or its disk is full. Their absence then means nothing."""
    yield Command(("HSET", prefix + _KEY, _CHECK_FIELD, to_json({"at_s": 0, "reasons": {}})))
    yield from delete_reports(prefix, _CHECK_FIELD)


def read_reports(prefix: str, *, deletes_expired: bool = False) -> RedisOperation[list[ProcessReport]]:
    """Return the present reports of all processes."""
    keys_and_values = yield Command(("HGETALL", prefix + _KEY))
    now_s = yield from _read_time_s()

    reports, expired = [], []
    for process, text in sorted(decode_pairs(keys_and_values).items()):
        try:
            report = ProcessReport.model_validate_json(text)
        except ValidationError:
            continue
        report.process, report.age_s = process.decode(), now_s - report.at_s
        if abs(report.age_s) <= report.ttl_s:
            reports.append(report)
        else:
            expired.append(report.process)

    if expired and deletes_expired:
        yield from delete_reports(prefix, *expired)
    return reports


def read_present_code(prefix: str) -> RedisOperation[dict[str, list[Code]]]:
    """Return the distinct codes that the living workers and gathers run, by stage."""
    by_stage: dict[str, list[Code]] = {}
    for report in (yield from read_reports(prefix)):
        for stage, code in report.code.items():
            if code not in by_stage.setdefault(stage, []):
                by_stage[stage].append(code)
    return by_stage


def _read_time_s() -> RedisOperation[float]:
    asked_s = datetime.now(UTC).timestamp()
    seconds, microseconds = yield Command(("TIME",))
    server_s = int(seconds) + int(microseconds) / 1e6
    CLOCK.learn(server_s, asked_s=asked_s)
    return server_s
