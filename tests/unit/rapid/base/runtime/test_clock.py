"""A process learns the error of its clock from the server's time."""

from datetime import UTC, datetime

import pytest

from rapid.base.runtime.clock import Clock


@pytest.mark.parametrize(
    ("known_s", "error_s", "delay_s", "learned_s"),
    [(0, 0.2, 0, 0), (0, 7200, 0, 7200), (7200, 0, 0, 0), (0, -30, 60, 0), (-600, -630, 60, -600)],
    ids=["a small error", "a wrong clock", "a corrected clock", "a late reply", "a late reply to a wrong clock"],
)
def test_only_what_no_delay_explains_changes_the_offset(known_s, error_s, delay_s, learned_s):
    clock, now_s = Clock(known_s), datetime.now(UTC).timestamp()
    clock.learn(now_s + error_s, asked_s=now_s - delay_s)
    assert clock.offset_s == pytest.approx(learned_s, abs=5)
