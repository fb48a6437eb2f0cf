"""Source detection by flood fill, compared with sep and with a pure-Python reference."""

import numpy as np
import pytest
import sep
from scipy.ndimage import convolve, label

from payloads.quality.detect import MIN_CONTRAST, MIN_PROMINENCE_SIGMA, SMOOTHING_FILTER, detect

KERNEL = np.outer(SMOOTHING_FILTER, SMOOTHING_FILTER)


def make_field(*, n_stars: int, size: int, seed: int, sigma: float = 1.2) -> np.ndarray:
    """Return round stars on noise of 1."""
    rng = np.random.default_rng(seed)
    rows, columns = np.mgrid[:size, :size]
    image = rng.normal(0.0, 1.0, (size, size))
    for x, y, peak in zip(*rng.uniform(3, size - 4, (2, n_stars)), 10 ** rng.uniform(1.5, 4, n_stars), strict=True):
        image += peak * np.exp(-0.5 * ((columns - x) ** 2 + (rows - y) ** 2) / sigma**2)
    return image.astype(np.float32)


def find_sources_pixel_by_pixel(image: np.ndarray, threshold: float) -> list[frozenset[tuple[int, int]]]:
    """Return the pixels of every source: the flood, pixel by pixel, with sets."""
    smooth = convolve(image.astype(np.float64), KERNEL, mode="constant")
    groups, _ = label(smooth > threshold, structure=np.ones((3, 3)))
    sources: dict[tuple[int, int], set[tuple[int, int]]] = {}
    for number in range(1, groups.max() + 1):
        inside = [tuple(pixel_index) for pixel_index in np.argwhere(groups == number).tolist()]
        need = max(
            MIN_PROMINENCE_SIGMA * KERNEL.max(), MIN_CONTRAST * sum(smooth[pixel_index] for pixel_index in inside)
        )
        source_of: dict[tuple[int, int], tuple[int, int]] = {}
        lakes: list[set[tuple[int, int]]] = []
        for pixel_index in sorted(inside, key=lambda pixel_index: -smooth[pixel_index]):
            y, x = pixel_index
            near = [(y + dy, x + dx) for dy in (-1, 0, 1) for dx in (-1, 0, 1) if (y + dy, x + dx) in source_of]
            source_of[pixel_index] = source_of[max(near, key=lambda other: smooth[other])] if near else pixel_index
            touched = [lake for lake in lakes if lake & set(near)]
            lakes = [lake for lake in lakes if lake not in touched]
            standing = {id(lake): sum(smooth[other] - smooth[pixel_index] for other in lake) for lake in touched}
            touched.sort(key=lambda lake: -standing[id(lake)])
            for lesser in touched[1:]:
                if standing[id(lesser)] < need:
                    shore = next(other for other in near if other in touched[0])
                    for other in lesser:
                        source_of[other] = source_of[shore]
                    source_of[pixel_index] = source_of[shore]
            lakes.append({pixel_index}.union(*touched))
        for pixel_index, source in source_of.items():
            sources.setdefault(source, set()).add(pixel_index)
    return [frozenset(pixels) for pixels in sources.values()]


@pytest.mark.parametrize("seed", [1, 2, 3])
def test_isolated_stars_agree_with_sep(seed):
    image = make_field(n_stars=60, size=400, seed=seed)
    ours = detect(image, np.zeros(image.shape, bool), noise=1.0, threshold_sigma=5.0)
    seps = sep.extract(image, 5.0, err=1.0, minarea=1, clean=False)
    lonely = np.flatnonzero(~ours.is_blended)
    assert len(lonely) >= 40
    for pixel_index in lonely:
        other = seps[np.argmin(np.hypot(seps["x"] - ours.x[pixel_index], seps["y"] - ours.y[pixel_index]))]
        assert (other["x"], other["y"]) == pytest.approx((ours.x[pixel_index], ours.y[pixel_index]), abs=1e-4)
        assert other["flux"] == pytest.approx(ours.flux[pixel_index], rel=1e-4)
        assert (other["a"], other["b"]) == pytest.approx((ours.major[pixel_index], ours.minor[pixel_index]), rel=1e-3)
        assert other["npix"] == ours.n_pixels[pixel_index]


@pytest.mark.parametrize(("n_stars", "seed"), [(12, 1), (40, 2), (80, 3), (80, 4)])
def test_deblending_agrees_with_plain_python(n_stars, seed):
    image = make_field(n_stars=n_stars, size=72, seed=seed)
    ours = detect(image, np.zeros(image.shape, bool), noise=1.0, threshold_sigma=5.0)
    plain = find_sources_pixel_by_pixel(image, 5.0)
    sizes = sorted(len(pixels) for pixels in plain)
    fluxes = sorted(sum(float(image[pixel_index]) for pixel_index in pixels) for pixels in plain)
    assert ours.is_blended.any()
    assert abs(len(ours.x) - len(plain)) <= 1, "levels are compared to one part in 128"
    if len(ours.x) == len(plain):
        assert np.median(np.abs(np.sort(ours.n_pixels) - sizes)) <= 1
        assert np.sort(ours.flux) == pytest.approx(fluxes, rel=0.05)


def test_two_stars_are_deblended_but_a_noise_peak_is_not():
    rows, columns = np.mgrid[:60, :60]
    first, second = (np.exp(-0.5 * ((columns - x) ** 2 + (rows - 30) ** 2) / 4.0) for x in (25, 33))
    nothing = np.zeros((60, 60), bool)
    both = detect((2000 * first + 500 * second).astype(np.float32), nothing, noise=1.0, threshold_sigma=5.0)
    assert sorted(np.rint(both.x)) == [25, 33]
    assert both.is_blended.all()
    bump = (2000 * first).astype(np.float32)
    bump[30, 31] += 8.0
    alone = detect(bump, nothing, noise=1.0, threshold_sigma=5.0)
    assert len(alone.x) == 1
    assert not alone.is_blended.any()


def test_an_image_may_be_empty_bright_all_over_or_masked():
    noise = np.random.default_rng(1).normal(0, 1, (50, 70)).astype(np.float32)
    nothing = np.zeros(noise.shape, bool)
    assert len(detect(noise, nothing, noise=1.0, threshold_sigma=5.0).x) == 0
    bright = detect(noise + 1000, nothing, noise=1.0, threshold_sigma=5.0)
    assert bright.n_pixels.sum() == noise.size
    assert bright.is_blended.all()
    assert len(detect(noise + 1000, ~nothing, noise=1.0, threshold_sigma=5.0).x) == 0
