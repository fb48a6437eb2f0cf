"""One plane stands for a colour image or a cube, and only that is kept in memory."""

import gzip
import io

import fitsio
import numpy as np
import pytest
from astropy.io import fits
from scipy.ndimage import gaussian_filter

from payloads.raw.pixels import read_pixels
from payloads.raw.planes import count_planes, keep_measured_plane
from rapid.image_files.byte_ranges import FileRanges
from rapid.image_files.compressed_files import open_content
from rapid.image_files.fits_header import scan

N_PLANES, MIDDLE = 21, 10


def make_plane(seed: int, *, flux: float = 1.0, sigma_px: tuple[float, float] = (1.5, 1.5), sky: float = 300.0):
    stars = np.zeros((100, 120))
    stars[tuple(np.random.default_rng(0).integers(10, 90, (2, 15)))] = 30_000 * flux
    return np.random.default_rng(seed).poisson(sky + gaussian_filter(stars, sigma_px)).astype("u2")


def reduce(data) -> tuple[np.ndarray, dict[str, int]]:
    structure = scan(keep_measured_plane(scan(data)))
    return read_pixels(structure, structure.images[0]), count_planes(structure)


def to_fits(pixels: np.ndarray, **cards) -> bytes:
    fits.writeto(file := io.BytesIO(), pixels, fits.Header(cards))
    return file.getvalue()


@pytest.mark.parametrize("odd_planes", [{MIDDLE}, {0, 1, 2, 3, 4, 5}, set(range(N_PLANES)) - {MIDDLE}])
@pytest.mark.parametrize(
    "fault", [{"flux": 0.0}, {"flux": 0.5}, {"sigma_px": (3, 3)}, {"sigma_px": (1.5, 4)}, {"sky": 900}], ids=str
)
def test_a_cube_is_measured_on_a_plane_like_most_of_its_planes(odd_planes, fault):
    cube = np.stack([make_plane(plane, **fault if plane in odd_planes else {}) for plane in range(N_PLANES)])
    pixels, metrics = reduce(to_fits(cube))
    (chosen,) = (plane for plane in range(N_PLANES) if np.array_equal(cube[plane], pixels))
    assert (chosen in odd_planes) == (len(odd_planes) > N_PLANES / 2)
    assert metrics == {"n_planes": N_PLANES, "n_measured_planes": 9}


def test_three_planes_are_colours_unless_the_header_says_that_they_are_times():
    cube = np.stack([make_plane(0), make_plane(1, flux=0.2), make_plane(2)])
    pixels, metrics = reduce(to_fits(cube))
    assert (np.array_equal(pixels, cube[1]), metrics) == (True, {})
    pixels, metrics = reduce(to_fits(cube, CTYPE3="TIME"))
    assert (np.array_equal(pixels, cube[1]), metrics["n_measured_planes"]) == (False, 3)


@pytest.mark.parametrize("form", ["RICE", "GZIP", "one tile", "gzip", "ranges", "four axes"])
def test_the_same_plane_is_kept_however_a_cube_is_stored(tmp_path, form):
    cube = np.stack([make_plane(plane, flux=1 + plane % 7 / 10) for plane in range(12)])
    data = plain = to_fits(cube)
    path = tmp_path / "cube.fits"
    if form == "gzip":
        data = open_content(gzip.compress(plain), max_held_bytes=0)
    elif form == "ranges":
        path.write_bytes(plain)
        data = FileRanges(path.open("rb"))
    elif form == "four axes":
        data = to_fits(cube.reshape(3, 4, *cube.shape[1:]))
    else:
        options = {"compress": "RICE", "tile_dims": cube.shape} if form == "one tile" else {"compress": form}
        fitsio.write(path, cube, **options)
        data = path.read_bytes()
    np.testing.assert_equal(reduce(data), reduce(plain))
    assert len(keep_measured_plane(scan(data))) < len(plain) / 6


def test_all_amplifiers_of_a_cube_show_the_same_moment():
    cube = np.stack([make_plane(plane, flux=1 + plane / 10) for plane in range(5)])
    numbers = np.broadcast_to(np.array([9, 0, 1, 2, 3], "i2")[:, None, None], cube.shape)
    fits.HDUList([fits.PrimaryHDU(), fits.ImageHDU(cube), fits.ImageHDU(numbers, name="B")]).writeto(
        file := io.BytesIO()
    )
    structure = scan(keep_measured_plane(scan(file.getvalue())))
    first, second = (read_pixels(structure, hdu) for hdu in structure.images)
    assert (np.array_equal(first, cube[2]), set(second.ravel()), structure.images[1].name) == (True, {1}, "B")
