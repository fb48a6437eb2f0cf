"""The processes' reports about unavailable stores (databases and disks), for the display and `rapid status`.

A process repeats its report while the outage lasts, so the report of a process that has died expires by itself.
"""

import json
from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from rapid.board.dispatch.redis_operation import Command, RedisOperation, decode_pairs, to_json

REPORT_TTL_S = 10
"""Time for which a report is valid. Processes repeat it three times within this time."""


@dataclass(frozen=True, slots=True)
class UnavailableStore:
    """An unavailable store, the processes that report it, and the reason that one of them gives."""

    name: str
    processes: tuple[str, ...]
    reason: str

    @property
    def text(self) -> str:
        """The reason, with the processes that report it."""
        more_suffix = f" and {len(self.processes) - 1} more" if len(self.processes) > 1 else ""
        return f"{self.reason} (seen by {self.processes[0]}{more_suffix})"


def report_unavailable_stores(
    prefix: str, process: str, reasons: Mapping[str, str], *, ttl_s: int = REPORT_TTL_S
) -> RedisOperation[None]:
    """Replace a process's report with ``reasons``, which are keyed by store name. An empty mapping withdraws it.

    A command that cannot repeat its report gives a longer ``ttl_s``.
    """
    key = f"{prefix}silent_stores"
    if not reasons:
        yield Command(("HDEL", key, process))
        return
    now_s, _ = yield Command(("TIME",))
    yield Command(("HSET", key, process, to_json({"at_s": int(now_s), "reasons": reasons, "ttl_s": ttl_s})))
    # The key lives as long as its longest report. GT alone would not give a new key an expiry.
    yield Command(("EXPIRE", key, ttl_s, "NX"))
    yield Command(("EXPIRE", key, ttl_s, "GT"))


def read_unavailable_stores(prefix: str) -> RedisOperation[list[UnavailableStore]]:
    """Return the stores that some process currently reports as unavailable."""
    keys_and_values = yield Command(("HGETALL", f"{prefix}silent_stores"))
    if not keys_and_values:
        return []
    now_s, _ = yield Command(("TIME",))
    reports: Iterable[tuple[bytes, bytes]] = sorted(decode_pairs(keys_and_values).items())
    by_store: dict[str, dict[str, str]] = {}
    for process, text in reports:
        report = json.loads(text)
        if abs(int(now_s) - report["at_s"]) <= report.get("ttl_s", REPORT_TTL_S):
            for name, reason in report["reasons"].items():
                by_store.setdefault(name, {})[process.decode()] = reason
    return [UnavailableStore(name, tuple(reasons), next(iter(reasons.values()))) for name, reasons in by_store.items()]
