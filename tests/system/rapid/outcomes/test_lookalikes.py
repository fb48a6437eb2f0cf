"""Healthy situations that resemble a stoppage raise no alert."""

import time

import pytest

from tests.support.system.situations import list_told, pause, play

pytestmark = [pytest.mark.slow("an alert follows a stoppage after a minute"), pytest.mark.timeout(900)]

WATCHED_S = 90.0
"""Time for which a healthy system must stay silent, which is longer than any stoppage takes to be told."""

LOOKALIKES = [
    "no exposures",
    "payload long",
    "a moving backlog",
    "restarted worker-a worker-b",
    "restarted gather-a",
    "restarted head-a",
    "restarted publish",
    "killed worker-a",
    "a short outage of the database",
    "a short outage of the products",
    "ConsDB fails briefly",
]


@pytest.mark.parametrize("situation", LOOKALIKES)
def test_a_healthy_system_stays_silent(tmp_path, monkeypatch, situation):
    with play(situation, tmp_path, monkeypatch) as fleet:
        end_s = time.monotonic() + WATCHED_S
        while time.monotonic() < end_s:
            assert not [finding.text for finding in fleet.list_findings() if finding.is_lasting]
            pause(2)
        assert not list_told(fleet)
