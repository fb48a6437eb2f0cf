"""Read processing requests from JSON.

The result is always a valid `RequestSpec`, or a `BadRequestError` with the field.
"""

import json
from collections.abc import Mapping
from typing import Any

from pydantic import ValidationError

from rapid.base.text.error_wording import describe_error
from rapid.base.text.json_text import describe_json_error, load_json, reject_repeated_keys
from rapid.base.text.unknown_fields import describe_unknown_field
from rapid.coordination.requests.models import RequestSpec
from rapid.errors import BadRequestError

MAX_BYTES = 256 * 1024
"""Maximum size of a request: ten times that of a thousand exposure ids with every setting of every pipeline step."""

MAX_QUOTED_LENGTH = 60
"""Maximum number of characters of an invalid value that a message quotes."""


def _reject_constant(name: str) -> Any:
    raise ValueError(f"{name} is not a JSON number")


def read_json(text: str | bytes, *, what: str = "request") -> Any:
    """Read a JSON document. ``what`` is the field name for error messages.

    Raises
    ------
    BadRequestError
        Raised for a text that is too long, not UTF-8, not JSON, or nested too deeply.
    """
    if len(text) > MAX_BYTES:
        raise BadRequestError(what, f"is larger than {MAX_BYTES} bytes")
    try:
        document = load_json(text, parse_constant=_reject_constant, object_pairs_hook=reject_repeated_keys)
        # Half of a surrogate pair is valid JSON, but cannot be stored as text.
        json.dumps(document, ensure_ascii=False).encode()
    except UnicodeEncodeError as error:
        raise BadRequestError(what, "has text that is not Unicode") from error
    except UnicodeDecodeError as error:
        raise BadRequestError(what, f"is not UTF-8: {error.reason} at byte {error.start}") from error
    except json.JSONDecodeError as error:
        raise BadRequestError(what, f"is not JSON: {error.msg}, line {error.lineno}, column {error.colno}") from error
    except ValueError as error:
        raise BadRequestError(what, describe_json_error(error)) from error
    return document


def read_spec(document: Any) -> RequestSpec:
    """Check a document against the schema.

    Raises
    ------
    BadRequestError
        Raised for the first field that is not valid.
    """
    if not isinstance(document, Mapping):
        raise BadRequestError("request", "must be a JSON object")
    try:
        return RequestSpec.model_validate(document)
    except ValidationError as error:
        raise _convert_validation_error(error) from error
    except RecursionError as error:
        raise BadRequestError("request", "is nested too deeply") from error


def _convert_validation_error(error: ValidationError) -> BadRequestError:
    # A union reports the errors of every branch. Prefer the deepest one, and among those a validator's own error.
    deepest_error = max(
        error.errors(include_url=False),
        key=lambda detail: (len(_strip_union_branches(detail["loc"])), detail["type"] == "value_error"),
    )
    path = _strip_union_branches(deepest_error["loc"])
    reason = deepest_error["msg"].removeprefix("Value error, ")
    value = deepest_error.get("input")
    if deepest_error["type"] == "extra_forbidden":
        return BadRequestError(".".join(path)[:200], describe_unknown_field(deepest_error["loc"], RequestSpec))
    # Validators that check several fields put the field's name at the start of the message: "run: prompt is ...".
    field, colon, reason_without_field = reason.partition(": ")
    if deepest_error["type"] == "value_error" and colon and field.replace(".", "").replace("_", "").isalnum():
        path, reason = [*path, field], reason_without_field
    elif deepest_error["type"] != "value_error":
        reason = describe_error(deepest_error)
    elif isinstance(value, str | int | float) and not isinstance(value, bool):
        quoted = str(value)[:MAX_QUOTED_LENGTH]
        reason += f", not {quoted!r}" if isinstance(value, str) else f", not {quoted}"
    return BadRequestError(".".join(path)[:200] or "request", reason)


def _strip_union_branches(loc: tuple[int | str, ...]) -> list[str]:
    """Return the path of a value, without the names of a union's branches."""
    return [str(part) for part in loc if not _is_union_branch(part)]


def _is_union_branch(part: int | str) -> bool:
    return isinstance(part, str) and (
        any(character in part for character in "[(-")
        or part in {"", "entries", "ExposureRange", "int", "str", "constrained-str", "function-before"}
    )
