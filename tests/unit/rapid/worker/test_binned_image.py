"""The binned image of a detector as a FITS file: any reader gets its pixels and the whole provenance."""

import io
import json
from types import SimpleNamespace

import numpy as np
import pytest
from astropy.io import fits

from payloads.focal_plane.binned_images import read_binned
from rapid.worker.product_writer import write_binned_fits
from tests.support.records import make_result


@pytest.mark.parametrize("dtype", [np.float32, np.float64])
def test_pixels_and_provenance_come_back(dtype):
    image = np.random.default_rng(1).normal(900, 5, (51, 64)).astype(dtype)
    result = make_result()
    result.provenance.calibs = {f"kind{n}": f"it's calib {n} of a long & odd name" for n in range(9)}
    data = write_binned_fits(SimpleNamespace(frame=SimpleNamespace(binned=image, unit="electron"), result=result))
    assert len(data) % 2880 == 0
    with fits.open(io.BytesIO(data)) as hdus:
        hdus.verify("exception")
        header = hdus[0].header
        np.testing.assert_array_equal(hdus[0].data, image.astype(np.float32))
    assert (header["EXPID"], header["DETNAME"]) == (result.exposure, result.detector_name)
    assert (header["BUNIT"], header["BINNING"]) == ("electron", 8)
    assert json.loads(header["CALIBS"]) == result.provenance.calibs
    assert header["RAWSHA"] == result.provenance.raw_sha256
    np.testing.assert_array_equal(read_binned(data), image.astype(np.float32))
