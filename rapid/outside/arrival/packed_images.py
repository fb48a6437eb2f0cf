"""Sample the pixels of an image that ``fpack`` has compressed, so that it is recognised as the raw that it was."""

import warnings
from collections.abc import Sequence
from typing import Any

import structlog

from rapid.image_files.byte_ranges import ByteRanges, ContentFile
from rapid.image_files.fits_header import Hdu
from rapid.outside.arrival.fingerprint import sample_pixels

log = structlog.get_logger()


class _WatchedRanges(ByteRanges):
    """A content that remembers a failure of its storage, which astropy would report as damage or ignore."""

    def __init__(self, data: Any) -> None:
        self._data, self.size = data, len(data)
        self.failure: Exception | None = None

    def fetch(self, offset: int, length: int) -> bytes:
        """Return a range."""
        try:
            return bytes(self._data[offset : offset + length])
        except Exception as error:
            self.failure = error
            raise


def sample_unpacked_pixels(data: Any, images: Sequence[Hdu], *, uri: str) -> list[bytes]:
    """Return the samples that `sample_pixels` took before the file was compressed; none if they are unknown.

    They are known for one image of integers in the default form of ``fpack``, in which each row is coded by itself.
    Tiles that cannot be decoded are logged. An error of the storage is raised, so that the raw is read again.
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

    watched = _WatchedRanges(data)
    try:
        with (
            warnings.catch_warnings(action="ignore"),
            fits.open(ContentFile(watched), do_not_scale_image_data=True) as hdus,
        ):
            return sample_pixels(read, [Hdu(0, {}, 0, height * row_bytes)])
    except Exception as error:  # noqa: BLE001 - astropy's errors have no common class, and the raw's job reports any damage
        if watched.failure is not None:
            raise watched.failure from None
        log.warning("a packed raw cannot be compared with plain ones", uri=uri, error=repr(error)[:300])
        return []
