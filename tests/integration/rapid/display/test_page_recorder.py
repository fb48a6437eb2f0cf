"""The check that no page of the display contacts another host."""

import pytest

from tests.support.browser import PageRecorder


@pytest.mark.browser
def test_a_request_to_another_host_fails_and_is_recorded(browser, empty_display):
    with browser.new_page() as page:
        recorder = PageRecorder(page)
        with page.expect_event("requestfailed"):
            page.set_content(f'<img src="{empty_display.replace("127.0.0.1", "localhost")}/readyz">')
    assert recorder.hosts == {"localhost"}
