"""Convert the errors of Redis and its client to those of `rapid.errors`, and recognise the transient ones.

Errors are recognised by redis-py's exception class or, if they have none, by the code at the start of their message.
"""

import re

from redis.exceptions import (
    AskError,
    AuthenticationError,
    AuthorizationError,
    ClusterDownError,
    DataError,
    NoPermissionError,
    OutOfMemoryError,
    ReadOnlyError,
    RedisError,
    ResponseError,
    TryAgainError,
)
from redis.exceptions import ConnectionError as RedisConnectionError
from redis.exceptions import TimeoutError as RedisTimeoutError

from rapid.errors import BadRecordError, LeaseLostError, NotFoundError, RefusedError, Store, StoreError

FAILOVER_ERRORS = (RedisConnectionError, RedisTimeoutError, ReadOnlyError, ClusterDownError)
"""Errors of a server that is down, starting, demoted or partitioned, so that another one may have taken over."""

TRANSIENT_ERRORS = (*FAILOVER_ERRORS, TryAgainError, OutOfMemoryError, AskError)
"""Errors after which the server may work again in a moment.

`AskError` occurs while a cluster migrates the job queue to another node, key by key. Until the migration ends, a
function would see only some of the keys on either node.
"""

TRANSIENT_CODES = {"BUSY", "MISCONF", "NOREPLICAS", "UNBLOCKED"}
"""Codes of transient errors without a class: a running script, a full disk, no replica to write to, and a blocking
command that ended because the server became a replica."""

OTHER_FORMAT = "RAPID format "
"""The start of the error of our Lua functions on a job queue of another format, which a head may be about to rebuild."""

AUTH_ERRORS = (AuthenticationError, AuthorizationError, NoPermissionError)
"""Authentication and permission errors. They are reported at once, because a person must act."""

_UNKNOWN_FUNCTION_COMMAND = re.compile(r"unknown command .(FUNCTION|FCALL)", re.IGNORECASE)


def is_transient_redis_error(error: RedisError) -> bool:
    """Return whether the same command may succeed in a moment."""
    if isinstance(error, AUTH_ERRORS):
        return False
    text = str(error)
    return (
        isinstance(error, TRANSIENT_ERRORS)
        or text.partition(" ")[0] in TRANSIENT_CODES
        or text.startswith(OTHER_FORMAT)
    )


def is_function_missing(error: RedisError) -> bool:
    """Return whether the server lacks the job queue's functions. There is no error code for this."""
    return isinstance(error, ResponseError) and "Function not found" in str(error)


def is_not_permitted(error: StoreError) -> bool:
    """Return whether the Redis user lacks the permission for a command."""
    return error.facts.get("error") == NoPermissionError.__name__


def is_read_only(error: StoreError) -> bool:
    """Return whether the server is a replica, which refuses writes."""
    return error.facts.get("error") == ReadOnlyError.__name__


def as_rapid_error(error: RedisError | UnicodeError) -> Exception:
    """Return the error of `rapid.errors` that corresponds to a Redis error."""
    text = str(error)
    if isinstance(error, DataError | UnicodeError):
        return BadRecordError(f"Redis cannot store this value: {text}", error=type(error).__name__)
    if text.startswith(OTHER_FORMAT):
        return StoreError(f"Redis: {text.removeprefix(OTHER_FORMAT)}", error="format", store=Store.REDIS)
    if text.startswith("RAPID "):  # an error of our Lua functions: "RAPID code detail"
        _, code, detail = text.split(" ", 2)
        if code == "lease_lost":
            return LeaseLostError(f"the lease on {detail} was given to another process", what=detail)
        if code == "not_found":
            return NotFoundError("failed job", detail)
        if code == "expired":
            return RefusedError(f"{detail}: its batch has expired from the job queue", reason=code)
        return RefusedError(detail, reason=code)
    if isinstance(error, OutOfMemoryError):
        text = f"its memory is full ({text.rstrip('.')})"
    elif isinstance(error, ReadOnlyError):
        text = f"it is a read-only replica; give the address of the primary ({text.rstrip('.')})"
    elif _UNKNOWN_FUNCTION_COMMAND.match(text):
        text = "it has no functions, which the job queue needs; use Valkey, or Redis 7 or later with FUNCTION and FCALL"
    elif text.startswith("MISCONF"):
        text = f"it cannot write to its disk ({text.rstrip('.')})"
    return StoreError(f"Redis: {text}", error=type(error).__name__, store=Store.REDIS)
