"""Convert the records of an exposure's raws. Versions 0.8.0 and 0.9.0 kept each new fact in a table of its own."""

from collections.abc import Mapping

from rapid.stores.results.migrations.progress import Document

FINGERPRINT_INDEX = 2


def _pad(values: list[object]) -> list[object]:
    """Return the size, the version tag, the fingerprint and the digest of the URI."""
    return [*values, "", ""][:4]


def list_raws_without_uri(stored: Document) -> list[str]:
    """Return the keys of the raws that have a fingerprint, but whose URI only their results have."""
    uris = stored.get("uris", {})
    return [key for key, values in stored["raws"].items() if _pad(values)[FINGERPRINT_INDEX] and key not in uris]


def convert_raws(stored: Document, result_uris: Mapping[str, str]) -> Document:
    """Return a record with one list for each raw. ``result_uris`` has the URIs that the exposure's results name."""
    uris = {key: result_uris.get(key) or "" for key in list_raws_without_uri(stored)} | stored.get("uris", {})
    raws = {}
    for key, values in stored["raws"].items():
        size_bytes, version_tag, fingerprint, uri_digest = _pad(values)
        if unpacked_digest := stored.get("unpacked", {}).get(key):
            fingerprint = f"{fingerprint}|{unpacked_digest}"
        # The third part of a fingerprint is the start.
        start = stored.get("starts", {}).get(key) or "".join(str(fingerprint).split("|")[2:3]) or None
        raws[key] = [size_bytes, version_tag, fingerprint, uri_digest, start, uris.get(key, "")]
    return {"pipelines": stored["pipelines"], "raws": raws}


def find_pixel_digest(raws: Document) -> str | None:
    """Return `rapid.stores.results.raw_contents.EnqueuedRaws.pixel_digest` of a converted record."""
    parts = raws["raws"][min(raws["raws"])][FINGERPRINT_INDEX].split("|") if raws["raws"] else []
    return ("".join(parts[6:]) or parts[0]) if len(parts) > 1 else None
