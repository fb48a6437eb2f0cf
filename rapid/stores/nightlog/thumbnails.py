"""Make thumbnails of mosaics for the timeline of a night's report."""

import base64
from collections.abc import Iterable
from typing import TYPE_CHECKING

import numpy as np

from payloads.night.story import Chapter
from rapid.base.runtime.lazy_modules import lazy_module
from rapid.errors import NotFoundError, RapidError
from rapid.stores.products.store import ProductsStore

if TYPE_CHECKING:
    import cv2
else:
    cv2 = lazy_module("cv2")

SIDE_PX = 160
"""Length of the longer side. Clouds and trails are still visible, and thirty thumbnails add 200 kB to a report."""

MAX_THUMBNAILS = 30
"""Maximum number of thumbnails in a report, which may be mailed."""


def thumbnail(products: ProductsStore, key: str) -> bytes:
    """Return a small JPEG version of the image product with this key.

    Raises
    ------
    NotFoundError
        Raised if there is no such image, or if it cannot be read.
    """
    data = np.frombuffer(products.get(key), np.uint8)
    image = cv2.imdecode(data, cv2.IMREAD_REDUCED_GRAYSCALE_4) if data.size else None
    if image is None:
        raise NotFoundError("picture", key)
    scale = min(SIDE_PX / max(image.shape), 1.0)
    small = cv2.resize(image, None, fx=scale, fy=scale, interpolation=cv2.INTER_AREA) if scale < 1.0 else image
    return bytes(cv2.imencode(".jpg", small, [cv2.IMWRITE_JPEG_QUALITY, 80])[1])


def make_thumbnails(story: Iterable[Chapter], products: ProductsStore) -> dict[int, str]:
    """Return thumbnails for the night's timeline as ``data:`` URLs, by exposure id; missing images are left out."""
    product_keys = {picture.exposure_id: picture.product for chapter in story for picture in chapter.pictures}
    thumbnails = {}
    for exposure_id, key in list(product_keys.items())[:MAX_THUMBNAILS]:
        try:
            thumbnails[exposure_id] = f"data:image/jpeg;base64,{base64.b64encode(thumbnail(products, key)).decode()}"
        except RapidError:
            continue  # deleted, or its store is unavailable; the report is valid without it
    return thumbnails
