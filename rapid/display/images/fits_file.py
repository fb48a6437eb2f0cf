"""Send a detector's image as a FITS file with WCS and mask, for DS9, JS9 and Firefly."""

import asyncio
from collections.abc import AsyncIterator
from typing import Any

from rapid.display.images.image_cache import ImageCache
from rapid.display.images.models import VIEWER_MASK_PLANES, ImageTask
from rapid.display.images.wcs import TangentPlaneWcs

FITS_BLOCK_BYTES = 2880
CHUNK_PX = 1 << 16
"""Number of pixels sent at a time, which bounds the memory that a slow client can tie up."""


async def stream_fits(
    image_cache: ImageCache, task: ImageTask, tangent_plane_wcs: TangentPlaneWcs | None
) -> AsyncIterator[bytes]:
    """Yield the FITS file in chunks.

    The cached image is memory-mapped anew for each chunk. A mapping that stayed open for a slow client would keep the
    cache from freeing the image's disk space.
    """
    image = await image_cache.get(task)
    (height, width), metadata = image.pixels.shape, image.metadata
    del image
    size_cards, wcs_cards = (
        {"NAXIS": 2, "NAXIS1": width, "NAXIS2": height},
        _make_wcs_cards(tangent_plane_wcs) if tangent_plane_wcs else {},
    )
    image_cards = {"SIMPLE": True, "BITPIX": -32, **size_cards, "EXTEND": True, **metadata.cards, **wcs_cards}
    mask_cards = {
        "XTENSION": "IMAGE",
        "BITPIX": 8,
        **size_cards,
        "PCOUNT": 0,
        "GCOUNT": 1,
        "EXTNAME": "MASK",
        **wcs_cards,
    }
    mask_cards |= {f"BIT{bit}": name for bit, name in enumerate(VIEWER_MASK_PLANES)}

    async def read_chunk(start: int, *, is_mask: bool) -> bytes:
        cached, pixel_range = await image_cache.get(task), slice(start, start + CHUNK_PX)
        return (
            cached.mask.ravel()[pixel_range] if is_mask else cached.pixels.ravel()[pixel_range].astype(">f4")
        ).tobytes()

    for cards, pixel_bytes in ((image_cards, 4), (mask_cards, 1)):
        yield await asyncio.to_thread(_encode_header, cards)
        for start in range(0, width * height, CHUNK_PX):
            yield await read_chunk(start, is_mask=cards is mask_cards)
            await asyncio.sleep(0)  # Yield to the event loop even if the client is fast.
        yield bytes(-width * height * pixel_bytes % FITS_BLOCK_BYTES)


def _make_wcs_cards(wcs: TangentPlaneWcs) -> dict[str, Any]:
    cards: dict[str, Any] = {"RADESYS": "ICRS"}
    axes = (("RA---TAN", wcs.ra_deg, wcs.x0, wcs.east), ("DEC--TAN", wcs.dec_deg, wcs.y0, wcs.north))
    for axis, (axis_type, centre_deg, centre_px, (arcsec_per_x_px, arcsec_per_y_px)) in enumerate(axes, 1):
        cards |= {f"CTYPE{axis}": axis_type, f"CUNIT{axis}": "deg", f"CRVAL{axis}": centre_deg}
        cards |= {
            f"CRPIX{axis}": centre_px + 1,
            f"CD{axis}_1": arcsec_per_x_px / 3600,
            f"CD{axis}_2": arcsec_per_y_px / 3600,
        }
    return cards


def _encode_header(cards: dict[str, Any]) -> bytes:
    from astropy.io import fits  # Imported here to keep the display's startup fast.

    header = fits.Header()
    for key, value in cards.items():
        is_text = isinstance(value, str)
        header[key] = value.encode("unicode_escape").decode() if is_text else value
    return str(header.tostring()).encode()
