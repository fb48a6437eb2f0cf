"""The exceptions of Rapid Analysis, and when to raise which.

Every error has a stable ``code`` that programs may compare, a message for people, structured details (the attribute
``facts``), and a `retry` policy, which says whether another attempt can succeed.

* `RawError`: a raw cannot be processed. The subclass says what is wrong with
  it. `rapid.outside.arrival` records every such file as quarantined, so that no file is dropped silently.
* `PayloadError`: a payload failed on one detector. ``retry`` decides whether the job is retried or marked as failed.
* `FieldError`: a value is invalid. This is the base class of errors that name a field and a reason.
* `ConfigurationError`: a setting, camera, pipeline or CCD selection pattern is wrong. A person has to correct it.
* `NotFoundError`: there is no object with this name or id.
* `StoreError`: a store or server did not respond properly. This is usually transient.
* `BadRecordError`: a store works, but rejects one record because of its content. Report that record and continue with
  the others. It is a subclass of `StoreError`, so catch it first.
* `RefusedError`: the caller is not allowed to do this (a head process that is no longer the leader, a wrong access
  token, a full queue).

Built-in exceptions keep their meaning for programming mistakes: `ValueError` for a bad argument of
a pure function, `TypeError` for a wrong type. Never raise bare `Exception` or `RuntimeError`.
"""

from enum import StrEnum
from typing import Any, ClassVar

import rapid.redaction

__all__ = [
    "BadNameError",
    "BadRecordError",
    "BadRequestError",
    "ConfigurationError",
    "CorruptRawError",
    "EmptyRawError",
    "FieldError",
    "HeaderError",
    "NotFitsError",
    "NotFoundError",
    "PayloadError",
    "PayloadRetryError",
    "ProcessedCopyError",
    "RapidError",
    "RawError",
    "RefusedError",
    "Retry",
    "SmallerCopyError",
    "StackedImageError",
    "StoreError",
    "TruncatedRawError",
    "UndatedRawError",
    "UnlikeCameraError",
    "UnreadableRawError",
    "WrongCameraError",
]

MAX_MESSAGE, MAX_NAME = 8000, 500
"""Maximum length of a message and of a quoted name [characters]. Errors go into logs, responses and stores."""


def _make_printable(text: str, limit: int) -> str:
    """Return the text without known secrets, and with its middle removed if it is longer than the limit."""
    text = rapid.redaction.hide_known_secrets(text)
    return text if len(text) <= limit else f"{text[: limit // 2]} ... {text[-limit // 2 :]}"


class Retry(StrEnum):
    """The retry policy of an error: whether another attempt can succeed."""

    LATER = "later"
    """The error is transient: retry a limited number of times."""

    NEVER = "never"
    """The same input always fails: record the failure with its reason, and do not retry."""

    WAIT = "wait"
    """A disk, file server or other system is unavailable: retry with backoff for as long as the result is useful."""

    IGNORE = "ignore"
    """Nothing was lost; no action is needed."""


class Store(StrEnum):
    """The stores that the work needs. An error names the one that has failed in its detail ``store``."""

    REDIS = "board"
    RESULTS = "results store"
    RAWS = "raws"
    PRODUCTS = "products store"
    CALIBS = "calibs"


class RapidError(Exception):
    """Base class of all errors that Rapid Analysis raises deliberately.

    Parameters
    ----------
    message
        One sentence for a person.
    **facts
        Details for programs and logs. The values must be serializable as JSON.
    """

    code: ClassVar[str] = "rapid_error"
    retry: ClassVar[Retry] = Retry.NEVER

    def __init__(self, message: str, **facts: Any) -> None:
        self.message = _make_printable(str(message), MAX_MESSAGE)
        super().__init__(self.message)
        self.facts = facts

    def to_dict(self) -> dict[str, Any]:
        """Return the code, message, retry policy and details as a dictionary that is serializable as JSON."""
        return {"code": self.code, "message": self.message, "retry": self.retry.value, **self.facts}


class FieldError(RapidError):
    """A value is not valid.

    Attributes
    ----------
    field
        Name of the invalid field.
    reason
        What is wrong with the value, without the field's name.
    """

    code = "bad_value"

    def __init__(self, field: str, reason: str, **facts: Any) -> None:
        field, reason = _make_printable(str(field), MAX_NAME), _make_printable(str(reason), MAX_MESSAGE)
        super().__init__(f"{field}: {reason}" if field else reason, field=field, **facts)
        self.field = field
        self.reason = reason


class BadRequestError(FieldError):
    """A request is not valid; ``field`` names the wrong field."""

    code = "bad_request"


class RawError(RapidError):
    """A raw cannot be processed and must be quarantined."""

    code = "raw_unusable"


class EmptyRawError(RawError):
    """A raw is empty."""

    code = "raw_empty"


class NotFitsError(RawError):
    """A file is not FITS."""

    code = "raw_not_fits"


class TruncatedRawError(RawError):
    """A raw is shorter than its headers specify."""

    code = "raw_truncated"


class UnwrittenRawError(TruncatedRawError):
    """A raw was given its full length, but some of its pixels have not been written."""


class CorruptRawError(RawError):
    """A raw's structure is inconsistent (bad header card, wrong table, impossible compression tile)."""

    code = "raw_corrupt"


class UnlikeCameraError(CorruptRawError):
    """A raw is complete, but its pixels or amplifiers do not match the definition of its camera."""

    code = "raw_unlike_camera"


class ChangedAmplifiersError(UnlikeCameraError):
    """A raw has all pixels of its detector, but from another number of amplifiers than the camera's definition."""

    code = "raw_changed_amplifiers"


class WrongCameraError(RawError):
    """A raw is from another camera."""

    code = "raw_wrong_camera"


class HeaderError(RawError):
    """A needed header key is missing or has an impossible value."""

    code = "raw_bad_header"

    def __init__(self, field: str, reason: str, **facts: Any) -> None:
        super().__init__(f"header {field}: {reason}", field=field, **facts)
        self.field = field


class UndatedRawError(HeaderError):
    """A header has no start time, and nothing else from which the exposure's id follows.

    Attributes
    ----------
    camera
        Name of the raw's camera.
    day_obs
        The observing day, if the header has a date without a time.
    """

    def __init__(self, camera: str, day_obs: int | None) -> None:
        super().__init__(
            "DATE-OBS",
            "it has no date and time since 1990. Such raws can be numbered only if they are in a folder and each file has "
            "a whole exposure. Let the camera write DATE-OBS, or name another key with `headers: {begin: KEY}` in the "
            f"definition of {camera}",
        )
        self.camera = camera
        self.day_obs = day_obs


class SharedBeginError(RawError):
    """Two raws have the same start time, and so the same exposure id, on a camera whose ids derive from that time."""

    code = "raw_same_begin"


class ProcessedCopyError(RawError):
    """A file is a processed copy of a raw that has also arrived."""

    code = "raw_processed_copy"


class SmallerCopyError(ProcessedCopyError):
    """A file has the same start time as a raw that has also arrived, but fewer pixels, like a cropped or binned copy."""

    code = "raw_smaller_copy"


class StackedImageError(RawError):
    """A file is a coadded (stacked) image or a master calibration, not a single exposure."""

    code = "raw_stack"


class UnsupportedFormatError(RawError):
    """A file is named like a camera's image in a format that is not read."""

    code = "raw_unsupported_format"

    def __init__(self, path: str) -> None:
        super().__init__(f"files that end in .{path.rpartition('.')[2].lower()} are not read; save FITS or XISF")


NOT_A_RAW_CODES = frozenset(
    error.code
    for error in (WrongCameraError, ProcessedCopyError, SmallerCopyError, StackedImageError, UnsupportedFormatError)
)
"""Codes of files that are intact but are not raws of the camera. They are listed as quarantined, but are not errors."""


class BadNameError(RawError):
    """A raw has a name that is not valid UTF-8, so it cannot be reported."""

    code = "raw_bad_name"


class MisnamedRawError(RawError):
    """A raw was enqueued by its name, but its header is that of another exposure or detector."""

    code = "raw_misnamed"


class UnreadableRawError(RawError):
    """A raw cannot be read at present (permissions, a disk error, exhausted resources). The file may be intact."""

    code = "raw_unreadable"
    retry = Retry.LATER


class PayloadError(RapidError):
    """A payload failed permanently: a retry would fail in the same way."""

    code = "payload_failed"


class PayloadRetryError(PayloadError):
    """A payload failed with a transient error, such as a master calibration that does not exist yet or a lack of memory."""

    code = "payload_failed_for_now"
    retry = Retry.LATER


class ConfigurationError(FieldError):
    """A setting, camera definition, pipeline or CCD selection pattern is wrong."""

    code = "bad_configuration"


class NotFoundError(RapidError):
    """There is no object with the requested name or id.

    The message lists ``known``, the valid names, says that ``owner`` lacks the object, and ends with ``advice``.
    """

    code = "not_found"

    def __init__(self, kind: str, name: object, known: str = "", *, owner: str = "", advice: str = "") -> None:
        name = _make_printable(str(name), MAX_NAME)
        hint = f" (known: {known})" if known else ""
        prefix = f"there is no {kind}" if name.isdecimal() else f"no {kind} named"
        prefix = f"{owner} has no {kind}" if owner else prefix
        super().__init__(f"{prefix} {name!s}{hint}{advice and f'. {advice}'}", kind=kind, name=str(name))


class StoreError(RapidError):
    """A store or server did not respond properly."""

    code = "store_failed"
    retry = Retry.LATER


class BadRecordError(StoreError):
    """A store permanently rejects a record because of its content: a NUL, invalid Unicode, or an overlong name."""

    code = "bad_record"
    retry = Retry.NEVER


class RefusedError(RapidError):
    """The caller is not, or is no longer, allowed to do this."""

    code = "refused"


class LeaseLostError(RefusedError):
    """The caller's lease (its temporary claim) on a job was given to another worker, so its result must be dropped."""

    code = "lease_lost"
