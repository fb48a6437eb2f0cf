"""The ways in which a job ends, or waits, without its raw."""

from typing import Any

from rapid.errors import RapidError, Retry, Store, StoreError


class RawUnavailableError(RapidError):
    """The store or the whole folder of a raw cannot be read. The job waits for it."""

    retry = Retry.WAIT

    def __init__(self, cause: RapidError, uri: str) -> None:
        super().__init__(cause.message, raw_uri=uri, **({"store": Store.RAWS} if isinstance(cause, StoreError) else {}))
        self._cause_code = cause.code

    def to_dict(self) -> dict[str, Any]:
        """Return the fields of the error, with the code of its cause."""
        return {**super().to_dict(), "code": self._cause_code}


class RawMissingError(RapidError):
    """A raw is not found. If the error has the fact ``raw_uri``, the job is repeated when that raw returns."""

    def __init__(self, message: str = "its raw is gone", **facts: Any) -> None:
        super().__init__(message, **facts)


class RawGoneError(RawMissingError):
    """The stored result stays, so the job need neither wait nor fail."""

    code = "gone"
    retry = Retry.IGNORE


class RawRemovedError(RawMissingError):
    """There is no result, so the job fails. It is retried first, because a new file may not be visible on each host yet."""

    code = "raw_removed"
    retry = Retry.LATER
