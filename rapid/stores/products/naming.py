"""Keys of products. They are deterministic, so a job that runs twice overwrites its products and adds no duplicates.

``{camera}/{day_obs}/{seq_num:06d}/{run}/{pipeline}/{detector_name}.{kind}.{extension}`` for a detector,
``.../{kind}.v{version}.{extension}`` for a version of the focal-plane summary.
"""

import re
from datetime import datetime
from typing import NamedTuple, Protocol

from rapid.base.runtime.atomic_files import TEMPORARY_PREFIX
from rapid.definitions.exposure.ids import make_exposure_id

MAX_KEY_BYTES = 1000
"""S3 allows 1024 bytes; the store's own prefix takes some of them."""

MAX_KEY_PART_BYTES = 200
"""File systems allow 255 bytes in a name; the temporary file's suffix takes some of them."""

PRODUCT_HASH = "md5"
"""The checksum by which a product is recognised again. Buckets list it as the ETag, so they need no download for it."""

_TEMPORARY_NAME = re.compile(re.escape(TEMPORARY_PREFIX) + r"([0-9a-f]{16}|[a-z0-9_]{8})")
"""The temporary names that `rapid.base.runtime.atomic_files` makes, and those of `tempfile`."""
_VALID_KEY_PART = re.compile(r"[A-Za-z0-9_~+=@-][A-Za-z0-9_.~+=@-]*")
_UNSAFE_CHARACTERS = re.compile(r"[^A-Za-z0-9_~+=@-]+")


class DetectorKeyFields(Protocol):
    """The parts of a detector's key, as in `rapid.stores.results.models.DetectorResult`."""

    camera: str
    exposure: int
    day_obs: int
    seq_num: int
    run: str
    pipeline: str
    detector_name: str


class SummaryKeyFields(Protocol):
    """The parts of a summary's key, as in `rapid.stores.results.models.ExposureSummary`."""

    camera: str
    exposure: int
    day_obs: int
    seq_num: int
    run: str
    pipeline: str
    version: int


class StoredFile(NamedTuple):
    """A file in a store, with the time of its last change in UTC.

    Attributes
    ----------
    key
        Its path below the store's root. A user's file may have any name, so this need not be a valid key.
    revision
        A text that changes whenever the file is written or replaced.
    """

    key: str
    size_bytes: int
    modified_at: datetime
    revision: str = ""
    is_link: bool = False

    @property
    def is_temporary(self) -> bool:
        """Whether it has the name of one of our unfinished writes."""
        return is_safe_key(self.key.rpartition("/")[0]) and _TEMPORARY_NAME.fullmatch(self.name) is not None

    @property
    def name(self) -> str:
        """The last part of the key."""
        return self.key.rpartition("/")[2]


def is_safe_key(key: str) -> bool:
    r"""Whether a key is valid both in a directory and in a bucket.

    Single slashes separate the parts. No part starts with a dot, so that a key cannot name a parent folder or a
    temporary file.

    Examples
    --------
    >>> is_safe_key("LSSTCam/20251115/000226/prompt/quicklook/R22_S11.binned.fits")
    True
    >>> [is_safe_key(key) for key in ("../etc/passwd", "/etc/passwd", "a//b", "a/.b", "a\x00", "")]
    [False, False, False, False, False, False]
    """
    if not key or len(key.encode("utf-8", "replace")) > MAX_KEY_BYTES:
        return False
    return all(
        len(part) <= MAX_KEY_PART_BYTES and _VALID_KEY_PART.fullmatch(part) is not None for part in key.split("/")
    )


def check_key(key: str) -> str:
    """Return a key that is safe.

    Raises
    ------
    ValueError
        Raised if it is not (see `is_safe_key`).
    """
    if not is_safe_key(key):
        raise ValueError(f"not a product key: {key!r}")
    return key


def sanitise_key_part(text: str) -> str:
    """Return a text, such as a filter's name, as a part of a key.

    Examples
    --------
    >>> sanitise_key_part("SDSSr_65mm~empty"), sanitise_key_part("BG40 65mm/1"), sanitise_key_part("")
    ('SDSSr_65mm~empty', 'BG40-65mm-1', 'none')
    """
    return _UNSAFE_CHARACTERS.sub("-", text) or "none"


def exposure_prefix(camera: str, exposure: int, day_obs: int, seq_num: int) -> str:
    """Return the folder of an exposure's products.

    Exposures from different controllers (the systems that command the camera) can have the same day and sequence number.
    If the id does not follow from those two alone, it is appended to the folder's name.

    Examples
    --------
    >>> exposure_prefix("LSSTCam", 2025111500226, 20251115, 226)
    'LSSTCam/20251115/000226'
    >>> exposure_prefix("LSSTCam", 7024032100720, 20240321, 720)
    'LSSTCam/20240321/000720-7024032100720'
    """
    folder_name = f"{seq_num:06d}"
    if exposure != make_exposure_id(day_obs, seq_num):
        folder_name = f"{folder_name}-{exposure}"
    return f"{camera}/{day_obs}/{folder_name}"


def detector_prefix(exposure_folder: str, run: str, pipeline: str, detector_name: str) -> str:
    """Return the start of the keys of all products of one job.

    Examples
    --------
    >>> detector_prefix("LSSTCam/20251115/000226", "prompt", "quicklook", "R22_S11")
    'LSSTCam/20251115/000226/prompt/quicklook/R22_S11.'
    """
    return f"{exposure_folder}/{run}/{pipeline}/{detector_name}."


def detector_key(result: DetectorKeyFields, *, kind: str, extension: str) -> str:
    """Return the key of a detector's product.

    Raises
    ------
    ValueError
        Raised if a part, such as the kind, has characters that are not allowed in keys.
    """
    folder = exposure_prefix(result.camera, result.exposure, result.day_obs, result.seq_num)
    return check_key(f"{detector_prefix(folder, result.run, result.pipeline, result.detector_name)}{kind}.{extension}")


def sibling_detector_key(key: str, detector_name: str, *, kind: str, extension: str) -> str:
    """Return the key of a detector's product, from that of any product of the same exposure, run and pipeline."""
    return f"{key.rpartition('/')[0]}/{detector_name}.{kind}.{extension}"


def summary_key(summary: SummaryKeyFields, *, kind: str = "summary", extension: str = "json") -> str:
    """Return the key of a product of one version of a summary: ``summary.v1.json``, ``mosaic.v2.jpg``.

    Raises
    ------
    ValueError
        Raised if a part has characters that are not allowed in keys.
    """
    prefix = exposure_prefix(summary.camera, summary.exposure, summary.day_obs, summary.seq_num)
    return check_key(f"{prefix}/{summary.run}/{summary.pipeline}/{kind}.v{summary.version}.{extension}")


def night_key(camera: str, day_obs: int, *, run: str, kind: str, extension: str) -> str:
    """Return the key of a product of a whole night, which is rewritten as the night continues.

    Examples
    --------
    >>> night_key("LSSTCam", 20251115, run="prompt", kind="movie", extension="mp4")
    'LSSTCam/20251115/night/prompt/movie.mp4'

    Raises
    ------
    ValueError
        Raised if a part has characters that are not allowed in keys.
    """
    return check_key(f"{camera}/{day_obs}/night/{run}/{kind}.{extension}")
