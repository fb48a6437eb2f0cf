"""The lines of a spectrograph are recognised if they are curved or in a narrow window, and a slit is no spectrum."""

import numpy as np
import pytest

from payloads.quality.spectra import looks_like_spectrum


def add_noise(light):
    return np.random.default_rng(1).normal(light + 100.0, 5.0).astype(np.float32)


@pytest.mark.parametrize(("height", "curvature_px"), [(255, 8.0), (69, 0.0)], ids=["curved", "narrow window"])
def test_an_arc_is_a_spectrum(height, curvature_px):
    y, x = np.mgrid[-1 : 1 : height * 1j, :765]
    lines = sum(np.exp(-0.5 * ((x - at - curvature_px * y**2) / 1.5) ** 2) for at in range(60, 700, 73))
    assert looks_like_spectrum(add_noise(2000.0 * lines * (np.abs(y) < 0.8)))


@pytest.mark.parametrize(("contrast", "is_spectrum"), [(-0.5, False), (0.5, True)], ids=["slit", "trace"])
def test_one_line_on_a_lit_field_is_a_spectrum_only_if_it_is_bright(contrast, is_spectrum):
    y, x = np.mgrid[-1:1:500j, :500]
    line = np.exp(-0.5 * ((x - 250) / 3.0) ** 2) * (1.0 - 0.6 * y**2)
    assert looks_like_spectrum(add_noise(2000.0 * (1.0 + contrast * line))) is is_spectrum


@pytest.mark.parametrize("sigma_px", [4.0, 5.0, 6.0])
def test_a_wide_star_in_a_narrow_window_is_no_spectrum(sigma_px):
    y, x = np.mgrid[:64, :521]
    star = np.exp(-0.5 * ((x - 200) ** 2 + (y - 30) ** 2) / sigma_px**2)
    assert not looks_like_spectrum(add_noise(5000.0 * star))


@pytest.mark.parametrize(("shape", "is_spectrum"), [((64, 521), False), ((521, 64), True)], ids=["across", "along"])
def test_one_line_in_a_narrow_window_is_a_spectrum_only_if_it_runs_along_it(shape, is_spectrum):
    y, x = np.mgrid[-1 : 1 : shape[0] * 1j, : shape[1]]
    line = np.exp(-0.5 * ((x - 40) / 2.0) ** 2) * (1.0 - 0.6 * y**2)
    assert looks_like_spectrum(add_noise(2000.0 * line)) is is_spectrum
