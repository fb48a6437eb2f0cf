"""Read how much of its memory limit Redis uses."""

import re
from typing import NamedTuple

from rapid.base.text.byte_sizes import format_size
from rapid.job_queue.redis_operation import Command, RedisOperation

MAX_USUAL_FRACTION = 0.75
"""Fraction of the limit above which it needs attention. At the summit, the rest holds a week of answers and a backlog."""


class RedisMemory(NamedTuple):
    """The memory that counts towards ``maxmemory``, and that limit, which is 0 if there is none."""

    used_bytes: int
    limit_bytes: int

    @property
    def is_nearly_full(self) -> bool:
        """Whether it needs attention."""
        return 0 < MAX_USUAL_FRACTION * self.limit_bytes < self.used_bytes

    def describe(self) -> str:
        """Return a warning about a nearly full server."""
        return (
            f"Redis will refuse all work when it is full, and uses {format_size(self.used_bytes)} of "
            f"{format_size(self.limit_bytes)}. Raise its maxmemory, or let workers finish the backlog."
        )


def read_memory() -> RedisOperation[RedisMemory]:
    """Return the server's memory. A full server still answers this."""
    reply = yield Command(("INFO", "memory"))
    fields = {name: int(value) for name, value in re.findall(r"^(\w+):(\d+)\r?$", reply.decode(), re.MULTILINE)}
    used_bytes = fields["used_memory"] - fields.get("mem_not_counted_for_evict", 0)
    return RedisMemory(used_bytes, fields.get("maxmemory", 0))
