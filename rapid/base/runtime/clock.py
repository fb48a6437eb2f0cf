"""The one clock of a system: that of its Redis server.

Times that one process stores and another compares must come from `utc_now`. A process learns how far its machine's clock
is off whenever it reads the server's time. Without a server, it uses its own clock.
"""

from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

TOLERANCE_S = 1.0
"""A smaller error is not corrected, so that times do not jitter with the delays of the network."""


@dataclass
class Clock:
    """The difference between the server's clock and that of this machine."""

    offset_s: float = 0.0

    def learn(self, server_s: float, *, asked_s: float) -> None:
        """Take note of a time that the server has just given. ``asked_s`` is this machine's time before the question."""
        least_s, greatest_s = server_s - datetime.now(UTC).timestamp(), server_s - asked_s
        if least_s - TOLERANCE_S <= 0 <= greatest_s + TOLERANCE_S and greatest_s - least_s < TOLERANCE_S:
            self.offset_s = 0.0
        elif not least_s - TOLERANCE_S <= self.offset_s <= greatest_s + TOLERANCE_S:
            self.offset_s = (least_s + greatest_s) / 2


CLOCK = Clock()


def utc_now() -> datetime:
    """Return the system's time, with its zone."""
    return datetime.now(UTC) + timedelta(seconds=CLOCK.offset_s)
