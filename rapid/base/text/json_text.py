"""Parse untrusted JSON with limits on size, number of values and nesting, and prepare documents for writing."""

import json
import math
from collections.abc import Iterator, Mapping
from typing import Any

MAX_BYTES = 4 << 20
"""Maximum size of a document. The largest real one is an S3 bucket notification with a thousand records of 4 kB."""

MAX_VALUES = 200_000
"""Maximum number of values. The largest notification has 40,000, and each takes about 100 bytes of memory."""

MAX_DEPTH = 64
"""Maximum nesting depth. It is far more than any message has, but cannot exhaust the stack of recursive code."""


class JsonLimitError(ValueError):
    """A document exceeds a limit, which the message names."""


def load_json(text: bytes | str, *, scale: int = 1, **options: Any) -> Any:
    """Parse a document like `json.loads`, within the limits. ``scale`` multiplies `MAX_BYTES` and `MAX_VALUES`.

    Raises
    ------
    ValueError
        Raised if the text is not JSON. The subclass `JsonLimitError` is raised if it exceeds a limit.

    Examples
    --------
    >>> load_json("[" * 65 + "]" * 65)
    Traceback (most recent call last):
    rapid.base.text.json_text.JsonLimitError: is nested too deeply: at most 64 levels
    """
    if len(text) > scale * MAX_BYTES:
        raise JsonLimitError(f"is larger than {scale * MAX_BYTES} bytes")
    if isinstance(text, bytes):
        text = text.decode(json.detect_encoding(text), "surrogatepass")
    # Count the delimiters first, before parsing allocates memory. Delimiters inside strings count too, because a
    # string may itself contain JSON that is parsed later.
    if sum(map(text.count, ",[{")) > scale * MAX_VALUES:
        raise JsonLimitError(f"has more than {scale * MAX_VALUES} values")
    too_deep_error = JsonLimitError(f"is nested too deeply: at most {MAX_DEPTH} levels")
    try:
        document = json.loads(text, **options)
    except RecursionError:
        raise too_deep_error from None
    nodes_at_depth = [document]
    for _ in range(MAX_DEPTH + 1):
        containers = [
            node.values() if isinstance(node, dict) else node
            for node in nodes_at_depth
            if isinstance(node, dict | list)
        ]
        if not containers:
            return document
        nodes_at_depth = [value for container in containers for value in container]
    raise too_deep_error


def describe_json_error(error: ValueError) -> str:
    """Describe why `load_json` refused a text, as a phrase such as "is not JSON" that can follow the text's name."""
    return str(error) if isinstance(error, JsonLimitError) else f"is not JSON: {str(error)[:200]}"


def reject_repeated_keys(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    """Build a JSON object and refuse repeated keys, of which Python would silently keep the last."""
    fields: dict[str, Any] = {}
    for name, value in pairs:
        if name in fields:
            raise ValueError(f"{name} is given twice")
        fields[name] = value
    return fields


def replace_non_finite(value: Any) -> Any:
    """Return a JSON document with None for every number that is not finite."""
    if isinstance(value, float):
        return value if math.isfinite(value) else None
    if isinstance(value, Mapping):
        return {key: replace_non_finite(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [replace_non_finite(item) for item in value]
    return value


def replace_numpy_values(value: Any) -> Any:
    """Return a document in which numpy's numbers and arrays, and columns of tables, are Python's numbers and lists.

    Examples
    --------
    >>> import numpy as np
    >>> replace_numpy_values({"n": np.int64(3), "detectors": [np.arange(2)]})
    {'n': 3, 'detectors': [[0, 1]]}
    """
    if isinstance(value, Mapping):
        return {key: replace_numpy_values(item) for key, item in value.items()}
    if isinstance(value, list | tuple | set | frozenset | Iterator):
        return [replace_numpy_values(item) for item in value]
    return value.tolist() if hasattr(value, "tolist") else value


def encode_json(document: Any) -> bytes:
    """Return a document as the content of a file or the body of a message."""
    return json.dumps(document).encode()
