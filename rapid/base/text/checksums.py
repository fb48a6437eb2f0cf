"""Compute the checksums that identify raws, files and definitions."""

import hashlib


def sha256_hex(content: bytes | str) -> str:
    """Return the SHA-256 checksum as 64 hexadecimal digits. A text is encoded as UTF-8.

    Examples
    --------
    >>> sha256_hex("abc")[:8], sha256_hex(b"abc")[:8]
    ('ba7816bf', 'ba7816bf')
    """
    return hashlib.sha256(content.encode() if isinstance(content, str) else content).hexdigest()
