"""Put colour filters in front of the pixels of a simulated sensor, in the pattern RGGB."""

import numpy as np
from numpy.typing import NDArray

from replay.simulated.moving_stars import DrawStars

Colour = tuple[float, float, float]
"""The light in a red, a green and a blue pixel, relative to that without a filter."""

STAR_COLOURS: tuple[Colour, ...] = ((0.45, 1.0, 0.85), (0.7, 1.0, 0.55), (1.0, 0.9, 0.3))
"""A hot, a solar and a cool star."""
ORANGE_SKY: Colour = (1.3, 1.0, 0.35)
BLUE_PANEL: Colour = (0.4, 1.0, 0.8)


def filter_light(image: NDArray[np.float32], colour: Colour) -> None:
    """Multiply each pixel by the transmission of its filter."""
    red, green, blue = colour
    for (row, column), transmission in zip(np.ndindex(2, 2), (red, green, green, blue), strict=True):
        image[row::2, column::2] *= np.float32(transmission)


def colour_stars(draw_stars: DrawStars) -> DrawStars:
    """Return a function that draws each star in one of the colours. Its position in the catalogue decides which."""

    def draw(
        image: NDArray[np.float32], x: NDArray[np.float64], y: NDArray[np.float64], flux_e: NDArray[np.float64]
    ) -> None:
        for index, colour in enumerate(STAR_COLOURS):
            light, chosen = np.zeros_like(image), slice(index, None, len(STAR_COLOURS))
            draw_stars(light, x[chosen].copy(), y[chosen].copy(), flux_e[chosen].copy())
            filter_light(light, colour)
            image += light

    return draw


def make_even_light(shape: tuple[int, int], level_e: float, *, is_sky: bool) -> NDArray[np.float32]:
    """Return the light of a city's sky or of a flat panel, whose green pixels have a level."""
    light = np.full(shape, level_e, dtype=np.float32)
    filter_light(light, ORANGE_SKY if is_sky else BLUE_PANEL)
    return light
