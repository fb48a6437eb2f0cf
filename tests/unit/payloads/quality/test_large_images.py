"""The shortcuts for images of many megapixels give the results of the general methods."""

import numpy as np
import pytest

from payloads.quality import background_mesh


@pytest.mark.parametrize("shape", [(1280, 1280), (1277, 1278)])
def test_averaged_samples_give_an_equally_precise_background(shape, monkeypatch):
    rng = np.random.default_rng(1)
    sky = 100.0 + 0.002 * np.mgrid[: shape[0], : shape[1]][1]
    image, not_sky = rng.normal(sky, 10.0).astype(np.float32), rng.random(shape) < 0.01
    image[not_sky] = 1e4
    usual = background_mesh.subtract_background(image, not_sky.view(np.uint8), cell=128, out=np.empty_like(image))
    monkeypatch.setattr(background_mesh, "MIN_AVERAGED_CELLS", 0)
    averaged = background_mesh.subtract_background(image, not_sky.view(np.uint8), cell=128, out=np.empty_like(image))
    assert (usual.stride, averaged.stride) == (2, 4)
    errors = [
        np.sqrt(np.mean((mesh.level_map - sky[:: mesh.stride, :: mesh.stride]) ** 2)) for mesh in (usual, averaged)
    ]
    assert errors[1] < 1.3 * errors[0]
    assert averaged.scatter == pytest.approx(usual.scatter, rel=0.05)
