"""Split a setting that names several folders or URLs."""

import re

from rapid.base.runtime.iterables import drop_repeats

_SEPARATOR = re.compile(r"\s*,\s*(?=/|[a-z][a-z0-9+]*://)")


def split_locations(text: str) -> list[str]:
    """Return the locations in a text. A comma separates them only before an absolute path or a URL.

    Examples
    --------
    >>> split_locations("s3://science/LSSTCam, s3://corners,/data/M31, M33")
    ['s3://science/LSSTCam', 's3://corners', '/data/M31, M33']
    """
    return drop_repeats(filter(None, _SEPARATOR.split(text)))
