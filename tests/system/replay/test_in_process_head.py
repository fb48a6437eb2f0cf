"""Replays whose head runs in the caller's process."""

import pytest

from rapid.errors import StoreError
from rapid.job_queue.valkey import free_port
from replay.playing.night import replay_night
from replay.playing.system import SystemOptions
from tests.support.replays.nights import make_night

BIAS = [{"kind": "bias", "n": 1}]


@pytest.mark.slow("starts the whole system twice")
def test_one_process_replays_two_nights(mini_camera, tmp_path, monkeypatch):
    for name in ("PUBLISH_RUBINTV", "RESULTS_URL", "PRODUCTS_URL"):
        monkeypatch.setenv(f"RAPID_{name}", str(tmp_path / "site" / name))
    for name in ("first", "second"):
        options = SystemOptions(n_workers=1, has_in_process_head=True, settings={"metrics_port": free_port()})
        replayed = replay_night(make_night(BIAS), tmp_path / name, options=options)
        assert [summary.is_complete for summary in replayed.summaries] == [True]

    assert not (tmp_path / "site").exists(), "the user's own stores and destinations are left alone"
    assert not list(tmp_path.rglob("visit_summary.*")), "no plots are made"


def test_a_replay_gives_the_error_of_a_head_that_cannot_start(mini_camera, tmp_path, monkeypatch):
    async def fail(*_, **__):
        raise OSError("no space left")

    monkeypatch.setattr("replay.playing.system.run_head", fail)
    with pytest.raises(StoreError, match="the head did not start: no space left"):
        replay_night(
            make_night(BIAS), tmp_path / "system", options=SystemOptions(n_workers=1, has_in_process_head=True)
        )
