"""Sample the pixels of an image that ``fpack`` has compressed, so that it is recognised as the raw that it was."""

import warnings
from collections.abc import Sequence
from typing import Any

from rapid.definitions.exposure.byte_ranges import ContentFile
from rapid.definitions.exposure.fits_header import Hdu
from rapid.outside.arrival.fingerprint import sample_pixels


def sample_unpacked_pixels(data: Any, images: Sequence[Hdu]) -> list[bytes]:
    """Return the samples that `sample_pixels` took before the file was compressed; none if they are unknown.

    They are known for one image of integers in the default form of ``fpack``, in which each row is coded by itself.
    """
    if len(images) != 1 or not images[0].is_compressed_image:
        return []
    image, header = images[0], images[0].header
    is_default = header["ZCMPTYPE"] == "RICE_1" and header.get("ZTILE2", 1) == 1 and len(image.axis_lengths) == 2
    if not is_default or header.get("ZBITPIX") not in {8, 16, 32}:
        return []

    from astropy.io import fits  # deferred, because it loads numpy

    width, height = image.axis_lengths
    row_bytes = width * header["ZBITPIX"] // 8

    def read(byte_range: slice) -> bytes:
        first_row, offset = divmod(byte_range.start, row_bytes)
        rows = hdus[image.index].section[first_row : (byte_range.stop - 1) // row_bytes + 1]
        content: bytes = rows.astype(rows.dtype.newbyteorder(">")).tobytes()
        return content[offset : offset + byte_range.stop - byte_range.start]

    try:
        with (
            warnings.catch_warnings(action="ignore"),
            fits.open(ContentFile(data), do_not_scale_image_data=True) as hdus,
        ):
            return sample_pixels(read, [Hdu(0, {}, 0, height * row_bytes)])
    except Exception:  # noqa: BLE001 - astropy's errors have no common class, and the raw's job reports any damage
        return []
