"""The errors of Rapid Analysis, and which to raise when.

Every error has a stable ``code`` (safe for programs to compare), its facts as typed arguments, a message built from
them, and `retry`, which says whether a repetition can help.

* `RawError`: this raw cannot be processed. Its subclasses say what is wrong with it; `rapid.outside.arrival` turns every one
  of them into a quarantine record (invariant I1).
* `PayloadError`: science code failed on one detector. ``retry`` decides between another attempt and
  a dead letter.
* `FieldError`: a value is not valid; the base of errors that name the field and the reason.
* `ConfigurationError`: a setting, camera, pipeline or pattern is wrong. A person has to act.
* `NotFoundError`: there is no object with this name or id.
* `StoreError`: a store or server did not answer as it should. Usually worth a retry.
* `BadRecordError`: a store works, but refuses this one record because of its content. Set the record aside and continue;
  other records can be written. It is a `StoreError`, so catch it first.
* `RefusedError`: the caller is not, or no longer, entitled to do this (fencing, tokens, full queue).

Built-in exceptions keep their meaning for programming mistakes: `ValueError` for a bad argument of
a pure function, `TypeError` for a wrong type. Never raise bare `Exception` or `RuntimeError`.
"""

from enum import StrEnum
from typing import Any, ClassVar

MAX_MESSAGE, MAX_NAME = 8000, 500
"""Longest message and longest quoted name [characters]: errors go into logs, answers and stores."""


def _shortened(text: str, limit: int) -> str:
    """Return a text, without its middle if it is too long."""
    return text if len(text) <= limit else f"{text[: limit // 2]} ... {text[-limit // 2 :]}"


class Retry(StrEnum):
    """Whether a repetition of the failed action can help."""

    LATER = "later"
    """The cause may pass: try again a limited number of times."""

    NEVER = "never"
    """The same input always fails: set it aside with the reason."""

    WAIT = "wait"
    """A disk, file server or other system is away: try again with growing pauses, while the result is useful."""

    IGNORE = "ignore"
    """Nothing was lost; no action is needed."""


class RapidError(Exception):
    """Base of all errors raised on purpose.

    Parameters
    ----------
    message
        One sentence for a person.
    **facts
        JSON-compatible facts for programs and logs.
    """

    code: ClassVar[str] = "rapid_error"
    retry: ClassVar[Retry] = Retry.NEVER

    def __init__(self, message: str, **facts: Any) -> None:
        self.message = _shortened(str(message), MAX_MESSAGE)
        super().__init__(self.message)
        self.facts = facts

    def to_dict(self) -> dict[str, Any]:
        """Return code, message, retry policy and facts, ready for JSON."""
        return {"code": self.code, "message": self.message, "retry": self.retry.value, **self.facts}


class FieldError(RapidError):
    """A value is not valid.

    Attributes
    ----------
    field
        Name of the value.
    reason
        The mistake, without the name.
    """

    code = "bad_value"

    def __init__(self, field: str, reason: str, **facts: Any) -> None:
        field, reason = _shortened(str(field), MAX_NAME), _shortened(str(reason), MAX_MESSAGE)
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
    """A raw is shorter than its headers say."""

    code = "raw_truncated"


class CorruptRawError(RawError):
    """A raw's structure is inconsistent (bad header card, wrong table, impossible tile)."""

    code = "raw_corrupt"


class UnlikeCameraError(CorruptRawError):
    """A raw is complete, but its pixels or amps do not match the definition of its camera."""

    code = "raw_unlike_camera"


class WrongCameraError(RawError):
    """A raw is from another camera."""

    code = "raw_wrong_camera"


class HeaderError(RawError):
    """A needed header key is missing or has an impossible value."""

    code = "raw_bad_header"

    def __init__(self, field: str, reason: str, **facts: Any) -> None:
        super().__init__(f"header {field}: {reason}", field=field, **facts)
        self.field = field


class SharedBeginError(RawError):
    """Two raws of a camera that numbers exposures by time have the same start, and so the same exposure id."""

    code = "raw_same_begin"


class ProcessedCopyError(RawError):
    """A file is a processed copy of a raw that has arrived too."""

    code = "raw_processed_copy"


class SmallerCopyError(ProcessedCopyError):
    """A file has the start time of a raw that has arrived too, but fewer pixels."""

    code = "raw_smaller_copy"


class StackError(RawError):
    """A file is a stack or a master calibration, not an exposure."""

    code = "raw_stack"


OTHER_FILE_CODES = frozenset({WrongCameraError.code, ProcessedCopyError.code, SmallerCopyError.code, StackError.code})
"""Codes of files that are sound, but no raws of the camera. They are listed, and are not errors."""


class BadNameError(RawError):
    """A raw has a name that is not valid UTF-8, so it cannot be reported."""

    code = "raw_bad_name"


class UnreadableRawError(RawError):
    """A raw cannot be read for now, because of access rights, a disk or scarce resources; the file may be good."""

    code = "raw_unreadable"
    retry = Retry.LATER


class PayloadError(RapidError):
    """A payload failed in a way that will repeat."""

    code = "payload_failed"


class PayloadRetryError(PayloadError):
    """A payload failed for a reason that may pass (a calib does not exist yet, memory is scarce)."""

    code = "payload_failed_for_now"
    retry = Retry.LATER


class ConfigurationError(FieldError):
    """A setting, camera definition, pipeline or pattern is wrong."""

    code = "bad_configuration"


class NotFoundError(RapidError):
    """Something asked for by name or id does not exist."""

    code = "not_found"

    def __init__(self, kind: str, name: object, known: str = "", *, owner: str = "", advice: str = "") -> None:
        name = _shortened(str(name), MAX_NAME)
        hint = f" (known: {known})" if known else ""
        whose = f"{owner} has no {kind}" if owner else f"no {kind} named"
        super().__init__(f"{whose} {name!s}{hint}{advice and f'. {advice}'}", kind=kind, name=str(name))


class StoreError(RapidError):
    """A store or server failed to answer."""

    code = "store_failed"
    retry = Retry.LATER


class BadRecordError(StoreError):
    """A store always refuses a record with this content: a NUL, invalid Unicode, a name that is too long."""

    code = "bad_record"
    retry = Retry.NEVER


class RefusedError(RapidError):
    """The caller is not, or no longer, entitled to do this."""

    code = "refused"


class LeaseLostError(RefusedError):
    """The caller's lease on a job was given to another (invariant I3)."""

    code = "lease_lost"
