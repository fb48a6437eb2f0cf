"""Make thumbnails of mosaics for a night's periods with problems and for the report's contact sheet."""

import base64

import numpy as np

from payloads.night.contact_sheet import list_pictured
from payloads.night.digest import NightDigest
from rapid.base.runtime.lazy_opencv import cv2
from rapid.errors import NotFoundError, RapidError, StoreError
from rapid.stores.products.store import ProductsStore

SIDE_PX = 160
"""Length of the longer side on the display. A report has twice as much, for paper and for dense screens."""

MAX_FULLY_DECODED_BYTES = 1_000_000
"""Size from which a mosaic is decoded at a quarter of its resolution, which is faster and still more than enough."""

SKY_GREY_LEVEL, MIN_GREY_RANGE = 28, 96
"""The sky is made nearly black, as observers expect. Without stars, the contrast grows only so far."""


def thumbnail(products: ProductsStore, key: str, *, side_px: int = SIDE_PX) -> bytes:
    """Return a small JPEG version of the image product with this key.

    Raises
    ------
    NotFoundError
        Raised if there is no such image, or if it cannot be read.
    """
    data = np.frombuffer(products.get(key), np.uint8)
    mode = cv2.IMREAD_GRAYSCALE if data.size < MAX_FULLY_DECODED_BYTES else cv2.IMREAD_REDUCED_GRAYSCALE_4
    image = cv2.imdecode(data, mode) if data.size else None
    if image is None:
        raise NotFoundError("picture", key)
    scale = min(side_px / max(image.shape), 1.0)
    size = max(round(scale * image.shape[1]), 1), max(round(scale * image.shape[0]), 1)
    small = np.asarray(cv2.resize(image, size, interpolation=cv2.INTER_AREA), np.float32)
    sky = float(np.median(small))
    gain = (255 - SKY_GREY_LEVEL) / max(float(small.max()) - sky, MIN_GREY_RANGE)
    grey_levels = np.clip(SKY_GREY_LEVEL + gain * (small - sky), 0, 255).astype(np.uint8)
    return bytes(cv2.imencode(".jpg", grey_levels, [cv2.IMWRITE_JPEG_QUALITY, 75])[1])


def make_thumbnails(digest: NightDigest, products: ProductsStore) -> dict[int, str]:
    """Return the thumbnails of a contact sheet as ``data:`` URLs, by exposure id; missing images are left out."""
    thumbnails = {}
    for exposure in list_pictured(digest):
        if exposure.picture is None:
            continue
        try:
            jpeg = thumbnail(products, exposure.picture, side_px=2 * SIDE_PX)
        except StoreError:
            break  # every further picture would wait as long, and the report is valid without them
        except RapidError:
            continue  # it was deleted, or is damaged
        thumbnails[exposure.exposure_id] = f"data:image/jpeg;base64,{base64.b64encode(jpeg).decode()}"
    return thumbnails
