"""Settings and browser actions that several tests of the image viewer use."""

import io

import numpy as np
from PIL import Image

from tests.support.viewer import simulated_night as sky
from tests.support.viewer.page_reading import (
    find_viewer_centre,
    wait_until_drawn,
)
from tests.support.viewer.simulated_night import FIELD

TOKEN = "a-token-of-some-length"
CCD_API_PATH = f"/api/exposures/{FIELD}/detectors/{sky.DETECTOR}"
SITE_SETTINGS = {
    "token": TOKEN,
    "viewer_links": {"Atlas": "https://atlas.example/?at={ra_deg},{dec_deg}&file={fits_url}"},
    "viewer_copies": {"pixel": "go: {ccd: {detector_name}, x: {x}}"},
}


def drag(page, key, start, end):
    """Drag between two offsets from the middle with a key held."""
    x, y = find_viewer_centre(page)
    page.keyboard.down(key)
    page.mouse.move(x + start[0], y + start[1])
    page.mouse.down()
    page.mouse.move(x + end[0], y + end[1], steps=3)
    page.mouse.up()
    page.keyboard.up(key)


def read_colours(page, half=60):
    """Return the colours around the middle of the picture."""
    x, y = find_viewer_centre(wait_until_drawn(page))
    shot = page.screenshot(clip={"x": x - half, "y": y - half, "width": 2 * half, "height": 2 * half})
    return np.asarray(Image.open(io.BytesIO(shot)).convert("RGB"), float)


def true_offset(start, end):
    start_position, end_position = (sky.make_true_wcs(FIELD).pixel_to_world(*pixel) for pixel in (start, end))
    return [angle.arcsec for angle in start_position.spherical_offsets_to(end_position)]
