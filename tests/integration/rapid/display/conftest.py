"""Fixtures for the display's tests: a real Valkey and results store, a running display, and a browser."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from playwright.sync_api import Browser, Page, expect
from pydantic import SecretStr

from rapid.definitions.camera.store import load_camera
from rapid.display.settings import DisplaySettings
from rapid.job_queue.valkey import EmbeddedValkey
from tests.support.browser import TEST_FLAGS, PageRecorder, open_browser
from tests.support.display.stage import TOKEN, Stage, open_stage, serve_display, wait_until_caught_up
from tests.support.slow_network import slow_down
from tests.support.valkey import flush, serve_valkey
from tests.support.waiting import TIMEOUT_S


@pytest.fixture(scope="session")
def valkey(tmp_path_factory: pytest.TempPathFactory) -> Iterator[EmbeddedValkey]:
    with serve_valkey(tmp_path_factory.mktemp("valkey")) as server:
        yield server


@pytest.fixture(scope="package")
def browser() -> Iterator[Browser]:
    """A browser for this package only, because no asyncio test can run in a thread that has a Playwright driver."""
    # The timeout is long, because a page may be slow while other tests run in parallel.
    expect.set_options(timeout=1000 * TIMEOUT_S)
    with open_browser(*TEST_FLAGS) as browser:
        yield browser


@pytest.fixture
def make_stage(valkey: EmbeddedValkey, tmp_path: Path) -> Iterator[Callable[[str], Stage]]:
    """Return a factory of stages, each with an empty job queue and empty stores."""
    flush(valkey)
    stages: list[Stage] = []

    def make(camera: str = "LSSTComCam") -> Stage:
        folder = tmp_path / f"stage{len(stages)}"
        folder.mkdir()
        stages.append(Stage(load_camera(camera), valkey.url, folder))
        return stages[-1]

    yield make
    for stage in stages:
        stage.close()


@pytest.fixture
def stage(make_stage: Callable[[str], Stage]) -> Stage:
    return make_stage("LSSTComCam")


@pytest.fixture
def serve(make_stage: Callable[[str], Stage]) -> Iterator[Callable[..., str]]:
    """Return a function that starts a display. Displays stop after the pages have closed."""
    with ExitStack() as running:
        yield lambda settings, **options: running.enter_context(serve_display(settings, **options))


@pytest.fixture
def url(stage: Stage, serve: Callable[[DisplaySettings], str]) -> str:
    """The URL of a running display for the stage."""
    return serve(stage.settings)


@pytest.fixture(scope="package")
def empty_display(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """The URL of a display with an empty job queue and store, shared by all tests that change nothing."""
    with open_stage(tmp_path_factory.mktemp("empty")) as stage, serve_display(stage.settings) as url:
        yield url


@pytest.fixture(scope="module")
def shared_stage(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Stage]:
    """The stage of `shared_url`. A module fills it by overriding this fixture."""
    with open_stage(tmp_path_factory.mktemp("shared")) as stage:
        yield stage


@pytest.fixture(scope="module")
def shared_url(shared_stage: Stage) -> Iterator[str]:
    """The URL of one display with a token, for all tests of a module that change nothing."""
    with serve_display(shared_stage.settings.model_copy(update={"token": SecretStr(TOKEN)})) as url:
        yield url


@pytest.fixture
def open_page(browser: Browser, serve: object, request: pytest.FixtureRequest) -> Iterator[Callable[..., Page]]:
    """Return a function that opens a page. At teardown, check for console errors and requests to other hosts.

    If the test has the display of the fixture ``url``, a page opens only when that display has read all events so far.
    """
    opened: list[tuple[Page, PageRecorder, bool]] = []

    def make(address: str, *, may_complain: bool = False, width: int = 1600, height: int = 900, **options) -> Page:
        if "url" in request.fixturenames:
            wait_until_caught_up(request.getfixturevalue("url"), request.getfixturevalue("stage"))
        page = browser.new_page(viewport={"width": width, "height": height}, **options)
        page.set_default_timeout(1000 * TIMEOUT_S)
        slow_down(page, request.node.nodeid)
        if "#token=" in address:  # The user has already given a name.
            page.add_init_script("sessionStorage.setItem('rapid.name', 'ann')")
        opened.append((page, PageRecorder(page), may_complain))
        page.goto(address, wait_until="domcontentloaded")
        return page

    yield make
    for page, recorder, may_complain in opened:
        page.close()
        assert recorder.hosts <= {"127.0.0.1"}, f"the page talked to {recorder.hosts}"
        assert may_complain or not recorder.errors, recorder.errors
