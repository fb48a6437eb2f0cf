"""Read files that the staff of an observatory write or save: YAML, JSON and lists.

Ambiguous files are refused, with file and line in the message: a repeated key, or YAML aliases that expand without bound.

This module returns texts, numbers, lists and mappings; callers interpret the values.
"""

import json
import re
import zlib
from pathlib import Path
from typing import Any

import yaml

from rapid.base.text.former_keys import FileKind, rename_former_keys
from rapid.base.text.json_text import reject_repeated_keys
from rapid.base.text.pasted_text import (
    CURLY_QUOTES,
    decode,
    normalize_text,
)
from rapid.base.text.typed_values import find_misreading
from rapid.base.text.yaml_slips import describe_missing_space
from rapid.base.text.yaml_text import AmbiguousYamlError, compose_yaml, find_node_line
from rapid.errors import ConfigurationError

MAX_BYTES = 16 * 1024 * 1024
"""Maximum size of a file. The largest packaged one, with LSSTCam's amplifier parameters, is a hundredth of this."""


def list_yaml_files(folder: Path) -> list[Path]:
    """Return the YAML files (.yaml and .yml) of a folder, by name."""
    return sorted(path for path in folder.glob("*.*") if is_yaml_name(path.name))


def is_yaml_name(name: str) -> bool:
    """Return whether a file name has a YAML extension, ignoring case."""
    return name.lower().endswith((".yaml", ".yml"))


def read_text(path: Path, *, field: str | None = None, max_bytes: int = MAX_BYTES) -> str:
    """Return the text of a file, which may be gzipped.

    Parameters
    ----------
    field
        The setting or argument that named the file, for error messages. By default the path itself is used.

    Raises
    ------
    ConfigurationError
        Raised if the file is missing, too long or not a text.
    """
    try:
        with path.open("rb") as file:
            data = file.read(max_bytes + 1)
        if data.startswith(b"\x1f\x8b"):
            import gzip

            with gzip.open(path) as compressed:
                data = compressed.read(max_bytes + 1)
    except (OSError, EOFError, zlib.error) as error:
        raise make_file_error(path, field, f"cannot be read: {getattr(error, 'strerror', None) or error}") from None
    if len(data) > max_bytes:
        raise make_file_error(path, field, f"is too long: it has more than {max_bytes} bytes")
    try:
        return decode(data)
    except ValueError as error:
        raise make_file_error(path, field, f"cannot be read: {error}") from None


def read_yaml(
    path: Path,
    *,
    model: Any = Any,
    kind: FileKind | None = None,
    field: str | None = None,
    max_bytes: int = MAX_BYTES,
    is_secret: bool = False,
) -> Any:
    """Return the document of a YAML or JSON file; None if it has only comments.

    Parameters
    ----------
    model
        The type with which the caller will validate the document. Values that it would misread are refused here.
    kind
        The kind of the file, if it may have former keys.
    is_secret
        Whether the file contains secrets. Error messages then quote only its keys.

    Raises
    ------
    ConfigurationError
        Raised if the file is empty, cannot be read, is not YAML or is ambiguous; the message names file and line.
    """
    text = read_text(path, field=field, max_bytes=max_bytes)
    if not text.strip():
        raise make_file_error(path, field, "is empty")
    lines = text.splitlines()
    try:
        document, root = compose_yaml(text)
    except yaml.YAMLError as error:
        raise make_file_error(path, field, _describe_yaml_error(error, lines, is_secret=is_secret)) from None
    if root is not None and isinstance(document, str) and (reason := describe_missing_space(document)):
        raise make_file_error(path, field, f"line {root.start_mark.line + 1}: {reason}")
    if kind is not None:
        rename_former_keys(document, kind)
    if misreading := find_misreading(model, document, root):
        line = find_node_line(root, misreading.location) or 1
        raise make_file_error(path, field, f"line {line}: {misreading.field}: {misreading.reason}")
    return document


def _describe_yaml_error(error: yaml.YAMLError, lines: list[str], *, is_secret: bool) -> str:
    position, is_ambiguous_yaml = getattr(error, "problem_mark", None), isinstance(error, AmbiguousYamlError)
    reason = getattr(error, "problem", None) or str(error).partition("\n")[0]
    reason = reason if is_ambiguous_yaml or not is_secret else "cannot be understood"
    if position is None:
        return f"cannot be read: it is not YAML: {reason}"
    index = min(position.line, max(0, len(lines) - 1))  # libyaml may report the line after the last.
    if re.match(r" *\t", lines[index]):
        reason = "a tab indents it; use spaces"
    elif not is_ambiguous_yaml:
        # The parser notices a missing space only in the next line that is not empty or a comment.
        filled = [number for number in range(index + 1) if lines[number].strip()[:1] not in {"", "#"}]
        slips = ((number, describe_missing_space(lines[number])) for number in filled[-2:])
        index, reason = next(((number, slip) for number, slip in slips if slip), (index, reason))
    return f"cannot be read: it is not YAML in line {index + 1}: {reason}"


def read_json(path: Path, *, field: str | None = None) -> Any:
    """Return the document of a JSON file.

    Raises
    ------
    ConfigurationError
        Raised if the file cannot be read or is not JSON; the message names file and line.
    """
    text = read_text(path, field=field)
    if not text.strip():
        raise make_file_error(path, field, "is empty")
    try:
        return parse_json(text)
    except ValueError as error:
        raise make_file_error(path, field, f"is not JSON: {error}") from None


def parse_json(text: str) -> Any:
    """Return the document of a JSON text, read by the same rules as files.

    Raises
    ------
    ValueError
        Raised if the text is not JSON, or has a repeated key; the message names the line.

    Examples
    --------
    >>> parse_json('{"a": [1, 2,]}')
    Traceback (most recent call last):
    ValueError: line 1: a comma after the last item
    """
    text = normalize_text(text)
    try:
        return json.loads(text, object_pairs_hook=reject_repeated_keys)
    except RecursionError:
        raise ValueError("it is nested too deeply") from None
    except json.JSONDecodeError as error:
        before, after, reason = text[: error.pos].rstrip(), text[error.pos :].lstrip(), error.msg
        if re.match(r",\s*[]}]", before[-1:] + after) or re.match(r",\s*[]}]", after):
            reason = "a comma after the last item"
        elif after.startswith(("//", "/*", "#")):
            reason = "JSON has no comments"
        elif after.startswith((*CURLY_QUOTES, "'")):
            reason = f'{after[0]} is not a valid quote; use "'
        raise ValueError(f"line {error.lineno}: {reason}") from None


def read_word_list(path: Path, *, field: str | None = None) -> list[str]:
    """Return the words of a list, separated by commas, semicolons, spaces or lines; # starts a comment.

    Raises
    ------
    ConfigurationError
        Raised if the file cannot be read, or has no words.
    """
    lines = normalize_text(read_text(path, field=field)).splitlines()
    words = [word for line in lines for word in re.split(r"[,;\s]+", line.partition("#")[0]) if word]
    if not words:
        raise make_file_error(path, field, "is empty")
    return words


def make_file_error(path: Path, field: str | None, reason: str) -> ConfigurationError:
    """Return the error for a file, which names the setting or argument if there is one."""
    if field is None:
        return ConfigurationError(str(path), reason)
    return ConfigurationError(field, f"{path} {reason}", file=str(path))
