"""An open page follows a change that a command, or another browser, has made."""

from collections.abc import Callable
from datetime import date

import httpx
import numpy as np
import pytest
from playwright.sync_api import Page, expect
from pydantic import SecretStr
from typer.testing import CliRunner

from payloads.trend.models import AlarmState
from rapid.cli import app
from rapid.stores.trends.search import TrendSearch
from replay.simulated.trends import METRICS, list_channels, load_arrays, simulate
from tests.support.display.stage import TOKEN, Stage
from tests.support.stored_features import store_two_nights
from tests.support.waiting import TIMEOUT_S

pytestmark = pytest.mark.browser

OpenPage = Callable[..., Page]


@pytest.fixture
def url(stage: Stage, serve: Callable[..., str]) -> str:
    return serve(stage.settings.model_copy(update={"token": SecretStr(TOKEN)}))


def run(stage: Stage, *arguments: str) -> None:
    settings = {
        "RAPID_CAMERA": stage.camera.name,
        "RAPID_REDIS_URL": stage.settings.redis_url,
        "RAPID_RESULTS_URL": stage.settings.results_url,
    }
    result = CliRunner().invoke(app, arguments, env=settings, catch_exceptions=False)
    assert result.exit_code == 0, result.output


def test_the_baselines_follow_the_commands_that_forget_and_undo(open_page: OpenPage, stage: Stage, url: str) -> None:
    store_two_nights(stage.results, stage.camera.name)
    page = open_page(f"{url}/baselines")
    expect(page.locator("#fields")).to_contain_text("Vega")

    run(stage, "baselines", "forget", "--field", "Vega")
    expect(page.locator("#forgotten")).to_contain_text("Vega")
    run(stage, "baselines", "undo", "1")
    expect(page.locator("#forgotten")).to_contain_text("Restored by")


@pytest.mark.parametrize("door", ["command", "other browser"])
def test_an_acknowledged_trend_alarm_leaves_the_page(open_page: OpenPage, stage: Stage, url: str, door: str) -> None:
    metric = next(item for item in METRICS if item.name == "mean_e")
    channels = list_channels(stage.camera)
    values = simulate(metric, 60, len(channels), np.random.default_rng(1))
    values[40:, 5] += 1.0
    load_arrays(stage.results.engine, stage.camera.name, channels, [metric], lambda _: values, date(2026, 9, 1))
    search = TrendSearch(stage.results.engine)
    search.run(stage.camera.name)
    alarm, *others = search.alarms.alarms(stage.camera.name, state=AlarmState.OPEN)
    page = open_page(f"{url}/calibrations")
    expect(page.locator("#n-alarms")).to_have_text(f"{len(others) + 1} open")

    if door == "command":
        run(stage, "calib", "trend", "--acknowledge", str(alarm.id), "--reason", "new board")
    else:
        address, headers = f"{url}/api/trends/alarms/{alarm.id}/acknowledge", {"Authorization": f"Bearer {TOKEN}"}
        httpx.post(address, json={"reason": "new board"}, headers=headers, timeout=TIMEOUT_S).raise_for_status()
    expect(page.locator("#n-alarms")).to_have_text(f"{len(others)} open")


@pytest.mark.parametrize(("command", "is_stored"), [("discard", True), ("retry", False)])
def test_a_failed_job_leaves_the_page(
    open_page: OpenPage, stage: Stage, url: str, command: str, is_stored: bool
) -> None:
    job_id = stage.post(20, [4]).job_id(4)
    stage.fail(4, "bad column")
    if is_stored:
        (letter,) = stage.job_queue.dead_letters(1)
        place = {"camera": stage.camera.name, "exposure": letter.batch.exposure_id, "detector": 4}
        stage.results.put_failure(
            job_id=job_id, **place, pipeline="quicklook", attempts=1, error=letter.error, failed_at=stage.now
        )
    page = open_page(f"{url}/cluster")
    expect(page.locator("#n-failures")).to_have_text("1")

    run(stage, "jobs", command, job_id)
    expect(page.locator("#n-failures")).to_have_text("0")
