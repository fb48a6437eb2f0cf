"""The mosaics of a large focal plane, whose finest tiles are drawn on request."""

import io
from types import SimpleNamespace

import cv2
import numpy as np
import pytest
from astropy.io import fits

from payloads.array_pool import ArrayPool
from payloads.focal_plane.binned_images import subtract_sky
from payloads.focal_plane.mosaic import draw_mosaic
from payloads.focal_plane.pyramid import TILE_PX, Pyramid, draw_pyramid
from payloads.focal_plane.stretch import MIN_LEVEL
from payloads.row_strips import RowStrips
from rapid.definitions.camera.store import load_camera
from rapid.display.images.pyramids import Pyramids
from rapid.errors import NotFoundError
from rapid.gather.mosaics import add_mosaics
from rapid.gather.summary_maker import SummaryMaker
from rapid.job_queue.models import BatchKey, GatherJob
from rapid.stores.products.naming import detector_key, summary_key
from rapid.stores.products.store import open_products
from rapid.stores.results.models import DetectorState, DetectorStatus, GatherReason
from rapid.stores.results.store import open_results
from tests.support.records import make_result, make_summary

CAMERA = load_camera("LSSTCam")


def make_summary_with_mosaics(products, images, pool=None, **changes):
    """Store binned images as workers do, and return their summary with its mosaics."""
    summary, actual = make_summary(1).model_copy(update=changes), []
    folder = summary_key(summary).rpartition("/")[0]
    for number, image in images.items():
        key, file = f"{folder}/{CAMERA.by_id[number].name}.binned.fits", io.BytesIO()
        fits.writeto(file, image)
        products.put(key, file.getvalue())
        metrics = {"zero_point_mag": 28.0 + 0.001 * number}
        actual.append(SimpleNamespace(detector=number, metrics=metrics, products={"binned": key}))
    add_mosaics(summary, actual, products, pool)
    return summary


@pytest.mark.parametrize(
    ("changes", "scale"),
    [
        pytest.param({}, 16, id="whole"),
        pytest.param({"metrics": {"measured_fraction": 0.25}}, 32, id="in part"),
        pytest.param({"detectors": {93: DetectorStatus(state=DetectorState.RUNNING)}}, 32, id="CCDs to come"),
        pytest.param({"detectors": {93: DetectorStatus(state=DetectorState.FAILED)}}, 16, id="a CCD failed"),
    ],
)
def test_a_mosaic_has_no_dark_stripes_and_a_coarse_one_offers_all_scales_on_request(tmp_path, changes, scale):
    image = np.random.default_rng(1).normal(900.0, 4.0, (500, 512)).astype(np.float32)
    if "metrics" in changes:
        image = RowStrips.of(CAMERA.by_id[94], 0.25).spread_binned(image[:128])
    products = open_products(str(tmp_path))
    summary = make_summary_with_mosaics(products, {94: image}, **changes)
    for kind in ("mosaic", "mosaic_calibrated"):
        key, pyramids = summary.products[f"{kind}_tiles"], Pyramids(products, CAMERA)
        assert Pyramid(products.get(key)).info.levels[0].scale == scale
        assert [level.scale for level in pyramids.info(key).levels] == [8, 16, 32, 64, 128]
        assert pyramids.tile(key, 16, 3, 3) is not None
        picture = cv2.imdecode(np.frombuffer(products.get(summary.products[kind]), np.uint8), cv2.IMREAD_GRAYSCALE)
        assert len(picture) == pytest.approx(63_360 / scale, abs=30)
        middle = slice(len(picture) // 2 - 1600 // scale, len(picture) // 2 + 1600 // scale)
        assert picture[middle, middle].mean(axis=1).min() > MIN_LEVEL + 30


@pytest.mark.slow("draws every tile of a mosaic")
@pytest.mark.parametrize("kind", ["mosaic", "mosaic_calibrated"])
def test_tiles_drawn_on_request_are_those_of_the_whole_mosaic(tmp_path, kind):
    random = np.random.default_rng(2)
    images = {
        item.id: random.normal(900.0 + item.id, 4.0, (item.height // 8, item.width // 8)).astype(np.float32)
        for item in map(CAMERA.by_id.get, (0, 93, 94, 97, 116, 188, 189, 191))
    }
    products = open_products(str(tmp_path))
    key = make_summary_with_mosaics(products, images).products[f"{kind}_tiles"]
    pyramids = Pyramids(products, CAMERA)
    info = pyramids.info(key)
    if kind == "mosaic_calibrated":
        images = {number: subtract_sky(image, factor=info.factors[number]) for number, image in images.items()}
    whole = Pyramid(draw_pyramid(CAMERA, draw_mosaic(CAMERA, images, info.stretch), info.stretch).tiles)
    assert info.levels == whole.info.levels
    positions = list(np.ndindex(info.levels[0].columns, info.levels[0].rows))
    tiles = [pyramids.tile(key, 8, *position) for position in positions]
    assert tiles == [whole.tile(8, *position) for position in positions]
    assert sum(tile is not None for tile in tiles) > len(images)
    with pytest.raises(NotFoundError):
        pyramids.tile(key, 8, info.levels[0].columns, 0)


def test_a_damaged_or_removed_binned_image_is_left_out_of_a_tile(tmp_path):
    products = open_products(str(tmp_path))
    image = np.full((500, 512), 900.0, np.float32)
    key = make_summary_with_mosaics(products, {93: image, 94: image}).products["mosaic_tiles"]
    pyramids = Pyramids(products, CAMERA)
    middle = pyramids.info(key).levels[0].width // 2 // TILE_PX
    assert pyramids.tile(key, 8, middle, middle) is not None
    item, other = (item for item in products.list() if item.endswith(".binned.fits"))
    products.put(item, b"SIMPLE")
    products.delete(other)
    assert pyramids.tile(key, 8, middle, middle) is None


def test_reused_buffers_leave_no_trace_of_the_previous_summary(tmp_path):
    products, pool = open_products(str(tmp_path)), ArrayPool()
    item, other = np.random.default_rng(3).normal(900.0, 4.0, (2, 500, 512)).astype(np.float32)
    alone = products.get(make_summary_with_mosaics(products, {94: item}).products["mosaic_calibrated"])
    make_summary_with_mosaics(products, {93: other, 94: other}, pool)
    assert products.get(make_summary_with_mosaics(products, {94: item}, pool).products["mosaic_calibrated"]) == alone


def test_the_verdict_of_a_large_focal_plane_is_stored_before_its_mosaics(tmp_path):
    numbers = frozenset(range(90, 99))
    products, results = open_products(str(tmp_path / "products")), open_results(str(tmp_path / "results.sqlite"))
    fits.writeto(file := io.BytesIO(), np.random.default_rng(1).normal(900.0, 4.0, (500, 512)).astype(np.float32))
    result = make_result(1, 94)
    result.products["binned"] = detector_key(result, kind="binned", extension="fits")
    products.put(result.products["binned"], file.getvalue())
    results.put_result(result)
    job = GatherJob(
        batch=BatchKey(exposure_id=result.exposure, pipeline=result.pipeline), camera="LSSTCam", image_type="science",
        reason=GatherReason.COMPLETE, version=1, token=1, lease_ms=60_000, expected=numbers, finished=numbers,
        detectors=dict.fromkeys(numbers, DetectorStatus(state=DetectorState.FINISHED)), posted_ms=0, due_ms=0,
    )  # fmt: skip
    maker = SummaryMaker(results, products, steps=(), requirements=None)
    first = results.same_summary(maker.make_summary(job))
    assert (first.verdict is not None, first.is_mosaic_pending, first.products) == (True, True, {})
    keys = maker.draw_pending_mosaics(first)
    final = results.same_summary(first)
    assert {"mosaic", "mosaic_calibrated_tiles"} <= keys.keys()
    assert (final.products, final.is_mosaic_pending, final.verdict) == (keys, False, first.verdict)
    assert keys["mosaic"].encode() in products.get(summary_key(final, kind="summary", extension="json"))
    results.close()
