"""The processed night and the display that all tests of the image viewer share."""

from contextlib import closing

import httpx
import pytest
from playwright.sync_api import expect

from rapid.display.settings import DisplaySettings
from rapid.system.camera import load_and_register_camera
from tests.support.display.stage import Stage, serve_display
from tests.support.valkey import serve_valkey
from tests.support.viewer import simulated_night as sky
from tests.support.viewer.helpers import CCD_API_PATH, SITE_SETTINGS
from tests.support.viewer.page_reading import (
    find_viewer_centre,
    wait_until_drawn,
)
from tests.support.viewer.simulated_night import FIELD, STAR


@pytest.fixture(scope="package")
def night(tmp_path_factory):
    folder = tmp_path_factory.mktemp("viewer")
    (folder / "OneCcd.yaml").write_text(sky.CAMERA)
    with pytest.MonkeyPatch.context() as patch, serve_valkey(folder / "valkey") as server:
        patch.setenv("RAPID_CAMERA_PATH", str(folder))
        with closing(Stage(load_and_register_camera("OneCcd"), server.url, folder)) as stage:
            yield sky.ViewerNight(stage, folder)


@pytest.fixture(scope="package")
def address(night):
    with serve_display(DisplaySettings(**night.settings.model_dump() | SITE_SETTINGS)) as url:
        httpx.get(
            f"{url}{CCD_API_PATH}/image", timeout=300
        ).raise_for_status()  # on a busy machine its process starts slowly
        yield url


@pytest.fixture
def open_viewer(address, open_page):
    """Open an exposure with a pixel in the middle of the picture, and the mouse on it."""

    def open_at(pixel=STAR, *, zoom=4, exposure_id=FIELD, more="", **options):
        view = f"{pixel[0] - (sky.WIDTH - 1) / 2},{(sky.HEIGHT - 1) / 2 - pixel[1]},{zoom}"
        page = wait_until_drawn(open_page(f"{address}/exposure/{exposure_id}#view={view}{more}", **options))
        expect(page.locator("#histogram")).to_be_in_viewport()
        if not options.get("has_touch"):
            page.mouse.move(*find_viewer_centre(page))
        return page

    return open_at
