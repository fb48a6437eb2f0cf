"""Read values from the image viewer as they appear to its user."""

import os
import re
from pathlib import Path

from astropy.coordinates import SkyCoord
from playwright.sync_api import Page, expect

NUMBER = r"[-+]?\d+(?:\.\d+)?"


def normalise_number_text(text: str) -> str:
    return text.replace("\u2212", "-").replace("\u202f", "")


def wait_until_drawn(page: Page) -> Page:
    """Wait until all visible tiles are drawn with their final levels."""
    page.evaluate("() => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))")
    expect(page.locator("#zoom-note")).to_contain_text(re.compile("full resolution|binned"))
    expect(page.locator("#mosaic")).to_have_attribute("aria-busy", "false")
    return page


def read_pixel_value(page: Page) -> tuple[int, int, dict[str, float]]:
    """Return the pixel below the pointer, and its exact value by unit."""
    expect(page.locator("#value")).to_have_text(re.compile(r"^(?!.*(mean|—)).*\d ADU"))
    readout = normalise_number_text(page.locator("#value").text_content())
    x, y = re.search(r"x (\d+) +y (\d+)", readout).groups()
    return (
        int(x),
        int(y),
        {unit: float(value) for value, unit in re.findall(rf"({NUMBER}) (e⁻|ADU|nJy)", readout)},
    )


def read_sky_position(page: Page) -> SkyCoord:
    """Return the sky position below the pointer."""
    return SkyCoord(
        re.search(r"\d\d:\S+ \S+", normalise_number_text(page.locator("#value").text_content()))[0],
        unit=("hour", "deg"),
    )


def read_card(page: Page, title: str) -> dict[str, list[float]]:
    """Wait for the card with a title, and return the numbers in each of its rows."""
    card = page.locator("#mosaic .card:visible")
    expect(card.locator("header b")).to_have_text(re.compile(f"^{title}"))
    rows = zip(card.locator("dt").all_inner_texts(), card.locator("dd").all_inner_texts(), strict=True)
    return {
        name: [float(item) for item in re.findall(rf"(?<![\w.]){NUMBER}", normalise_number_text(text))]
        for name, text in rows
    }


def find_viewer_centre(page: Page) -> tuple[float, float]:
    page.locator("#histogram").scroll_into_view_if_needed()
    box = page.locator("#mosaic").bounding_box()
    return box["x"] + box["width"] / 2, box["y"] + box["height"] / 2


def save_screenshot(page: Page, name: str) -> None:
    """Save a screenshot of the page, if the environment variable SCREENSHOTS names a folder."""
    if folder := os.environ.get("SCREENSHOTS"):
        wait_until_drawn(page).screenshot(path=Path(folder) / f"{name}.png")
