"""Describe the regular expression of a field in words, for people who do not read regular expressions."""

import re

_CHARACTER_RANGES = (
    ("A-Za-z", "letters"),
    ("a-zA-Z", "letters"),
    (r"\w", "letters, digits, _"),
    ("A-Z", "capital letters"),
    ("a-z", "small letters"),
    ("0-9", "digits"),
)
_CLASS = r"\[[^]^][^]]*\]|\\w"
_NAME = re.compile(rf"\^(?P<first>{_CLASS})??(?P<rest>{_CLASS})(?P<count>[*+]|\{{\d+(,\d+)?\}})?\$")


def describe_pattern(pattern: str) -> str | None:
    """Return the form of the texts that match a pattern; None if it is not of a usual kind.

    Examples
    --------
    >>> describe_pattern("^[A-Za-z][A-Za-z0-9_-]*$")
    'only letters, digits, _, -, and begin with one of the letters'
    >>> describe_pattern("^[A-Z]{2}$"), describe_pattern("^(json|text)$")
    ('only capital letters, 2 in all', 'json or text')
    """
    if "https?://" in pattern:
        return "a URL that begins with http:// or https://"
    if match := re.fullmatch(r"\^\(([\w|]+)\)\$", pattern):
        *others, last = match[1].split("|")
        return f"{', '.join(others)} or {last}"
    if (match := _NAME.fullmatch(pattern)) is None:
        return None
    count = (match["count"] or "{1}").strip("{}").replace(",", " to ")
    text = f"only {_describe_class(match['rest'])}"
    if match["first"]:
        return f"{text}, and begin with one of the {_describe_class(match['first'])}"
    return text if count in {"*", "+"} else f"{text}, {count} in all"


def _describe_class(characters: str) -> str:
    rest, words = characters.strip("[]"), []
    for character_range, name in _CHARACTER_RANGES:
        if character_range in rest:
            rest = rest.replace(character_range, "")
            words.append(name)
    return ", ".join([*words, *rest.replace("\\", "")])
