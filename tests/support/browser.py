"""Chromium for the tests of the pages, and a recorder of each page's errors and requests."""

import re
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from urllib.parse import urlsplit

from playwright.sync_api import Browser, Page, Route, sync_playwright

from tests.support.waiting import wait_until

CHROMIUM_PROGRAMS = ("chromium-headless-shell", "chromium", "chromium-browser", "google-chrome")
"""The first is the headless build, in which a page takes a third of the CPU time."""

CHROMIUM_FLAGS = (
    "--no-sandbox",
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    # Containers have a /dev/shm of 64 MB, which a page with large canvases fills.
    "--disable-dev-shm-usage",
)

TEST_FLAGS = (
    # A request to any other host fails at once, and `PageRecorder` notes it.
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
    # Passing frames to another process costs a tenth of a page's CPU time.
    "--in-process-gpu",
)
"""Further flags for tests. Benchmarks and screenshots do without them."""


class NoBrowserError(AssertionError):
    """This machine has no Chromium: the pages would go untested."""


def find_chromium() -> str:
    """Return the path of the browser.

    Raises
    ------
    NoBrowserError
        If there is none. Tests of the pages then fail instead of being skipped.
    """
    found = next((path for name in CHROMIUM_PROGRAMS if (path := shutil.which(name))), None)
    if found is None:
        raise NoBrowserError("no Chromium found; on Debian: apt-get install -y chromium fonts-dejavu-core")
    return found


@contextmanager
def open_browser(*flags: str) -> Iterator[Browser]:
    """Run a headless browser, with further command-line flags, until the block ends."""
    path = find_chromium()
    with sync_playwright() as driver:
        browser = driver.chromium.launch(executable_path=path, headless=True, args=[*CHROMIUM_FLAGS, *flags])
        try:
            yield browser
        finally:
            browser.close()


def wait_for_story(page: Page) -> None:
    """Wait until *Night* has its story. It loads last, and moves the table down."""
    page.locator("#story .digest").wait_for(state="attached")


class HeldRequest:
    """Holds back a page's requests for a URL, so that a test can see the page without the response."""

    def __init__(self, page: Page, url: str | re.Pattern[str]) -> None:
        self._page = page
        self._routes: list[Route] = []
        page.route(url, self._hold)

    def wait(self) -> Route:
        """Wait for the first request."""
        return wait_until(self._poll, "the page has made the request")[0]

    def is_made(self) -> bool:
        """Return whether the first request has come."""
        return bool(self._poll())

    def release(self) -> None:
        """Wait for the first request, and let it through."""
        self.wait().continue_()

    def _hold(self, route: Route) -> None:
        self._routes.append(route)

    def _poll(self) -> list[Route]:
        self._page.title()  # Playwright runs handlers only during a call to the browser.
        return self._routes


class PageRecorder:
    """Records a page's errors and the hosts of its failed requests.

    With `TEST_FLAGS`, these include all other hosts that it tries. Listening to every request would cost much more.
    """

    def __init__(self, page: Page) -> None:
        self.errors: list[str] = []
        self.hosts: set[str] = set()
        page.on("console", self._console)
        page.on("pageerror", lambda error: self.errors.append(f"uncaught: {error}"))
        page.on("requestfailed", self._request)

    def _console(self, message) -> None:
        if message.type in {"error", "warning"}:
            self.errors.append(message.text)

    def _request(self, request) -> None:
        parts = urlsplit(request.url)
        if parts.scheme in {"http", "https", "ws", "wss"}:
            self.hosts.add(parts.hostname or "")
