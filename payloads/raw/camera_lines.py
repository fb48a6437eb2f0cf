"""Format the lines of a new camera's definition, and mark the guesses."""

import yaml

from rapid.definitions.camera.guesses import GUESS_MARKER as GUESS_MARKER


def to_flow_yaml(value: object) -> str:
    """Return a value as YAML in one line."""
    return (
        str(yaml.safe_dump(value, default_flow_style=True, sort_keys=False, width=100_000))
        .removesuffix("...\n")
        .strip()
    )


def format_value_line(key: str, from_header: float | None, guess: float, comment: str) -> str:
    """Return the YAML line ``key: value  # comment``, with the header's value, or else with a guess marked as such."""
    value = f"{key}: {guess if from_header is None else from_header:.7g}"
    return f"{value}  {GUESS_MARKER} {comment}" if from_header is None else f"{value}  # {comment}"
