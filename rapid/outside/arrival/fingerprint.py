"""Fingerprint a raw file from samples of its bytes, to distinguish new pixels, a header update and a processed copy."""

import math
import zlib
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from hashlib import blake2b

from rapid.definitions.exposure.models import ExposureInfo
from rapid.definitions.exposure.starts import is_same_start
from rapid.image_files.fits_header import Hdu

N_PIXEL_SAMPLES = 16
SAMPLE_BYTES = 8 * 1024
"""Size of one sample [bytes]. Whole files take too long to read, and noise makes every sample differ between exposures."""

MAX_BLANK_BITS = 1.0
"""Information in each pixel up to which an image has no noise [bit]. Noise of half a count has more."""

BLANK = "blank"

_RESULT_AFFECTING_FIELDS = {
    "image_type", "physical_filter", "exposure_time_s", "object_name", "program", "begin", "readout_mode", "requirements",
}  # fmt: skip
"""The fields of `ExposureInfo` on which results depend. If a header update changes one, the results are out of date."""


@dataclass(frozen=True)
class Fingerprint:
    """Digests and counts that distinguish different files with the same exposure id and detector.

    Attributes
    ----------
    pixel_digest
        Digest of samples of the pixels. Editing the header does not change it.
    n_processing_indications
        Number of indications that another program has processed the file; see
        `rapid.definitions.exposure.processed_files.count_processing_indications`.
    begin
        Start of the exposure in ISO format; empty if it is unknown.
    header_digest
        Digest of the header values on which the results depend.
    end_bytes_digest
        Digest of the file's first and last bytes. Some stored raws have only this digest, so it is needed to recognise
        the raws that they processed.
    n_pixels
        Number of pixels in the file's images; 0 if it is unknown.
    unpacked_digest
        The ``pixel_digest`` that the raw had before ``fpack``, if that is known; `BLANK` for an image without noise.
    """

    pixel_digest: str
    n_processing_indications: int
    begin: str
    header_digest: str
    end_bytes_digest: str = field(default="", compare=False)
    n_pixels: int = field(default=0, compare=False)
    unpacked_digest: str = field(default="", compare=False)

    @classmethod
    def from_samples(
        cls,
        samples: Sequence[bytes],
        info: ExposureInfo,
        n_processing_indications: int,
        *,
        end_bytes: bytes,
        images: Sequence[Hdu],
        unpacked_samples: Sequence[bytes],
    ) -> "Fingerprint":
        """Return the fingerprint of a raw."""
        n_pixels = sum(math.prod(image.axis_lengths) for image in images)
        bits_per_pixel = 8 * sum(image.data_length for image in images) / max(n_pixels, 1)
        information = (bits_per_pixel * len(zlib.compress(sample)) / max(len(sample), 1) for sample in samples)
        is_blank = bool(images) and all(bits < MAX_BLANK_BITS for bits in information)
        return cls(
            _hash_samples(samples),
            n_processing_indications,
            info.begin.isoformat() if info.begin else "",
            blake2b(info.model_dump_json(include=_RESULT_AFFECTING_FIELDS).encode(), digest_size=4).hexdigest(),
            hash_end_bytes(end_bytes),
            n_pixels,
            BLANK if is_blank else _hash_samples(unpacked_samples),
        )

    @classmethod
    def from_text(cls, text: str) -> "Fingerprint | None":
        """Parse the output of `to_text`. Return None for other text, such as an S3 object's tag or a single digest."""
        parts = text.split("|")
        if len(parts) not in {4, 5, 6, 7}:
            return None
        pixels, n_indications, begin, header, end_bytes, n_pixels, unpacked = [*parts, "", "", ""][:7]
        return cls(pixels, int(n_indications), begin, header, end_bytes, int(n_pixels or 0), unpacked)

    @property
    def start(self) -> datetime | None:
        """The start of the exposure."""
        return datetime.fromisoformat(self.begin) if self.begin else None

    @property
    def is_blank(self) -> bool:
        """Whether the image has no noise, as when it is saturated. Other exposures can then have the same pixels."""
        return self.unpacked_digest == BLANK

    @property
    def digests(self) -> set[str]:
        """The digests of the pixels. Two raws that share one have the same image."""
        return {self.pixel_digest, self.unpacked_digest} - {"", BLANK}

    def is_smaller_copy_of(self, other: "Fingerprint") -> bool:
        """Return whether this is a binned or cropped copy: same start time, equally processed, but with fewer pixels."""
        is_equally_processed = self.n_processing_indications == other.n_processing_indications
        return is_same_start(self.start, other.start) and is_equally_processed and 0 < self.n_pixels < other.n_pixels

    def to_text(self) -> str:
        """Return the fingerprint as it is stored."""
        return "|".join(map(str, vars(self).values())).removesuffix("|")


def is_same_content(fingerprint_text: str, other_text: str) -> bool:
    """Return whether two stored fingerprints show the same content. Either may be a single digest."""
    first, second = Fingerprint.from_text(fingerprint_text), Fingerprint.from_text(other_text)
    if first is not None and second is not None:
        return first == second
    digest = first.end_bytes_digest if first else fingerprint_text
    return digest != "" and digest == (second.end_bytes_digest if second else other_text)


def sample_pixels(read: Callable[[slice], bytes], images: Sequence[Hdu]) -> list[bytes]:
    """Return evenly spaced samples of the stored pixels of a file's images, from the first byte to the last."""
    samples = []
    sampled_images = (
        images if len(images) <= N_PIXEL_SAMPLES else [*images[: -1 : len(images) // N_PIXEL_SAMPLES + 1], images[-1]]
    )
    for image in sampled_images:
        n_samples, length = N_PIXEL_SAMPLES // len(sampled_images) or 1, min(SAMPLE_BYTES, image.data_length)
        for number in range(n_samples):
            fraction = number / (n_samples - 1) if n_samples > 1 else 1.0
            start = image.data_offset + round(fraction * (image.data_length - length))
            samples.append(read(slice(start, start + length)))
    return samples


def has_unwritten_pixels(samples: Sequence[bytes], image: Hdu) -> bool:
    """Return whether a file seems to have been given its full length before its pixels were written.

    A sample of only zero bytes cannot be real data in a compressed image. Nor can it in an unsigned image, where BZERO
    makes a stored zero mean half the range. Other images may have a zero border or a sky clipped to zero, so they count
    as unwritten only if the last two samples are both zero.
    """
    are_zero = [bool(sample) and not sample.strip(b"\0") for sample in samples]
    if image.is_compressed_image or image.header.get("BZERO"):
        return any(are_zero)
    return all(are_zero[-2:])


def is_unsigned(image: Hdu) -> bool:
    """Return whether an image stores unsigned integers as FITS prescribes, so that zero bytes mean half of the range."""
    return image.header.get("BZERO") in {2**15, 2**31}


def _hash_samples(samples: Sequence[bytes]) -> str:
    return blake2b(b"".join(samples), digest_size=12).hexdigest() if samples else ""


def hash_end_bytes(end_bytes: bytes) -> str:
    """Return the digest of a file's first and last bytes."""
    return blake2b(end_bytes, digest_size=16).hexdigest()


def hash_uri(uri: str) -> str:
    """Return the short digest under which the URI of an enqueued raw is stored."""
    return blake2b(uri.encode(errors="surrogateescape"), digest_size=4).hexdigest()
