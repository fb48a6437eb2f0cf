"""Write lines of a new camera's definition, and mark the guesses."""

import yaml

from rapid.definitions.camera.guesses import QUESTION as QUESTION


def flow(value: object) -> str:
    """Return a value as YAML in one line."""
    return (
        str(yaml.safe_dump(value, default_flow_style=True, sort_keys=False, width=100_000))
        .removesuffix("...\n")
        .strip()
    )


def value_line(key: str, told: float | None, guess: float, meaning: str) -> str:
    """Return the line of a number from the headers, or of a guess if they lack it."""
    value = f"{key}: {guess if told is None else told:.7g}"
    return f"{value}  {QUESTION} {meaning}" if told is None else f"{value}  # {meaning}"
