"""The raws from which a camera is inferred."""

import io
from pathlib import Path

import numpy as np
import pytest
from astropy.io import fits

from payloads.raw.camera_samples import choose_samples
from rapid.image_files.fits_header import scan


def make_sample(name, side, **cards):
    fits.writeto(file := io.BytesIO(), np.zeros((side, side), np.uint16), fits.Header(cards))
    return Path(name), scan(file.getvalue())


@pytest.mark.parametrize("order", [1, -1])
def test_of_two_equally_common_sizes_the_one_with_the_optics_describes_the_camera(order):
    files = [make_sample("bare", 50), make_sample("complete", 40, XPIXSZ=5.0, FOCALLEN=1200.0)][::order]
    samples, others = choose_samples(files)
    assert ([path.name for path, _ in samples], others) == (["complete"], [Path("bare")])
