"""Say how two raws relate. The numbering, the watchers, the head and the search for a raw all ask `compare_raws`."""

from enum import StrEnum

from rapid.definitions.exposure.detector_files import extract_file_name, split_uri
from rapid.definitions.exposure.starts import is_same_start
from rapid.outside.arrival.compressed_copies import compressed_uris, uncompressed_uri
from rapid.outside.arrival.fingerprint import Fingerprint, hash_uri, is_same_content
from rapid.outside.arrival.models import RawVersion
from rapid.stores.results.raw_contents import StoredRawVersion


class RawRelation(StrEnum):
    """How a raw relates to an earlier one of the same exposure id and detector."""

    NEW = "new"
    DUPLICATE = "duplicate"
    """The same image, which may have been copied, moved or compressed."""
    TOUCHED = "touched"
    """The same image in a file that was written again, for example with an astrometric solution."""
    HEADER_UPDATE = "header_update"
    """The same image in any file, with other header values on which the results depend."""
    REDATED = "redated"
    """A header update that has changed the start."""
    PROCESSED_COPY = "processed_copy"
    """The earlier raw after another program has calibrated, binned or cropped it, in its place or in another file."""
    ORIGINAL = "original"
    """The original raw, which arrived after a processed copy of it."""
    REPLACEMENT = "replacement"
    """Other pixels, which were written later: a retake, or another exposure if the id was only guessed."""
    SUPERSEDED = "superseded"
    """Other pixels in an older file, as an archive keeps them."""

    @property
    def has_same_pixels(self) -> bool:
        """Whether both have the same image."""
        return self in {RawRelation.DUPLICATE, RawRelation.TOUCHED, RawRelation.HEADER_UPDATE, RawRelation.REDATED}

    @property
    def is_overruled(self) -> bool:
        """Whether the earlier raw still counts, although the later one has other pixels."""
        return self in {RawRelation.PROCESSED_COPY, RawRelation.SUPERSEDED}

    @property
    def outdates_results(self) -> bool:
        """Whether the results of the earlier raw must be made again."""
        return self in {RawRelation.HEADER_UPDATE, RawRelation.REDATED, RawRelation.ORIGINAL, RawRelation.REPLACEMENT}


def compare_raws(current: RawVersion, previous: RawVersion | None) -> RawRelation:
    """Return the relation of a raw to an earlier one. Without fingerprints, the sizes and times of the files decide."""
    if previous is None:
        return RawRelation.NEW
    new, old = current.fingerprint, previous.fingerprint
    is_same_uri = is_same_file(current, previous)
    if is_compressed_copy(current, previous) or is_compressed_copy(previous, current):
        is_corrected = new and old and new.header_digest != old.header_digest
        return RawRelation.HEADER_UPDATE if is_corrected else RawRelation.DUPLICATE
    if new and old and new != old and (relation := _compare_fingerprints(new, old, is_same_uri=is_same_uri)):
        return relation

    has_same_size = current.size_bytes == previous.size_bytes
    is_unchanged = has_same_size and current.mtime_or_etag == previous.mtime_or_etag
    if is_unchanged and not (new and old):
        return RawRelation.DUPLICATE
    if is_same_content(current.fingerprint_text, previous.fingerprint_text):
        return RawRelation.TOUCHED if is_same_uri and not is_unchanged else RawRelation.DUPLICATE
    if is_same_uri:
        return RawRelation.REPLACEMENT
    if has_same_size and not (current.fingerprint_text and previous.fingerprint_text):
        return RawRelation.DUPLICATE  # Another upload of the same content has another ETag.
    return RawRelation.SUPERSEDED if _is_older(current, previous) else RawRelation.REPLACEMENT


def restore_version(stored: StoredRawVersion, similar_uri: str, *, default_uri: str = "") -> RawVersion:
    """Return a recorded raw. If only a digest of its URI is stored, that is compared with the forms of a similar one."""
    plain = uncompressed_uri(similar_uri)
    forms = (similar_uri, plain, *compressed_uris(plain))
    # A stored digest may include the fragments of the URI.
    candidates = (uri for uri in forms if stored.uri_digest in {hash_uri(split_uri(uri)[0]), hash_uri(uri)})
    uri = stored.uri or next(candidates, default_uri)
    return RawVersion(uri, stored.size_bytes, stored.version_tag, stored.fingerprint)


def is_same_file(current: RawVersion, previous: RawVersion) -> bool:
    """Return whether two raws have the same path or URL."""
    return split_uri(current.uri)[0] == split_uri(previous.uri)[0]


def _compare_fingerprints(new: Fingerprint, old: Fingerprint, *, is_same_uri: bool) -> RawRelation | None:
    """Classify a raw as a copy or a header update. Return None if two different fingerprints do not decide it."""
    has_same_start = is_same_start(new.start, old.start) or not (new.begin or old.begin)
    if new.digests & old.digests:
        has_same_ends = new.end_bytes_digest == old.end_bytes_digest
        if new.header_digest == old.header_digest:
            return RawRelation.DUPLICATE if has_same_ends else RawRelation.TOUCHED
        if has_same_start or has_same_ends:  # The same bytes give another start after the time zone is corrected.
            return RawRelation.HEADER_UPDATE
        return None if new.is_blank or old.is_blank else RawRelation.REDATED
    if is_same_uri and not has_same_start:
        return None

    if new.is_smaller_copy_of(old) or new.n_processing_indications > old.n_processing_indications:
        return RawRelation.PROCESSED_COPY
    if old.is_smaller_copy_of(new) or new.n_processing_indications < old.n_processing_indications:
        return None if is_same_uri else RawRelation.ORIGINAL  # In its place, it is a replacement like any other.
    return None


def is_compressed_copy(compressed: RawVersion, plain: RawVersion) -> bool:
    """Return whether a file is a compressed copy of another. ``fpack`` changes all bytes, but not the name or the start."""
    name, plain_name = extract_file_name(compressed.uri), extract_file_name(plain.uri)
    if name == plain_name or uncompressed_uri(name) != plain_name:
        return False

    copy, original = compressed.fingerprint, plain.fingerprint
    if copy and original:
        is_smaller = copy.is_smaller_copy_of(original) or original.is_smaller_copy_of(copy)
        if is_smaller or copy.n_processing_indications != original.n_processing_indications:
            return False
        if original.begin:
            return is_same_start(copy.start, original.start)
    is_beside = uncompressed_uri(compressed.uri) == plain.uri
    return is_beside and not _is_older(compressed, plain)


def _is_older(version: RawVersion, other: RawVersion) -> bool:
    return version.modified_ns is not None and other.modified_ns is not None and version.modified_ns < other.modified_ns
