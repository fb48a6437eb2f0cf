"""Find the slips of typing that YAML reads as something else: a ``#`` in a value, a decimal comma, a missing space."""

import re
from collections.abc import Iterator, Sequence

import yaml

_SECRET_KEY = re.compile(r".*(token|passw|secret|authorization|[_-]key$|apikey|pagerduty).*", re.IGNORECASE)
_MISSING_SPACE = re.compile(r"\s*(- +)?(?P<key>[A-Za-z_]\w*):(?!//)[^\s:]")


def describe_missing_space(line: str) -> str | None:
    """Return the advice for a line such as ``port:8080``; None for any other. The value, which may be secret, is omitted.

    Examples
    --------
    >>> describe_missing_space("port:8080"), describe_missing_space("http://host")
    ('port: needs a space after the colon', None)
    """
    match = _MISSING_SPACE.match(line)
    return f"{match['key']}: needs a space after the colon" if match else None


def find_slips(mapping: yaml.MappingNode, lines: Sequence[str]) -> Iterator[tuple[yaml.Node, str]]:
    """Yield the node and the description of each slip among the entries of one mapping."""
    previous: tuple[yaml.Node, yaml.Node] | None = None
    for key, value in mapping.value:
        if not isinstance(key, yaml.ScalarNode):
            continue
        if isinstance(value, yaml.ScalarNode) and not value.style:
            problem = _check_comment(key, value, lines)
            if mapping.flow_style and not value.value and not key.style:
                problem = _check_decimal_comma(previous, key) or describe_missing_space(key.value) or problem
            if problem:
                yield key, problem
        previous = key, value


def _check_decimal_comma(previous: tuple[yaml.Node, yaml.Node] | None, key: yaml.Node) -> str | None:
    """Describe a key without a value that is really the second half of a number, as in ``{min: 3,5}``."""
    if previous is None or not re.fullmatch(r"[-+]?[\d.]+,\d[\d.e+-]*", number := f"{previous[1].value},{key.value}"):
        return None
    forms = [number.replace(".", "").replace(",", ".")] if "." not in key.value else []
    forms += [number.replace(",", "")] if re.fullmatch(r"[-+]?[1-9]\d{0,2},\d{3}(\.\d+)?", number) else []
    return (
        f"{previous[0].value}: the comma in {number} ends the value; write {' or '.join(forms) or 'it without a comma'}"
    )


def _check_comment(key: yaml.Node, value: yaml.Node, lines: Sequence[str]) -> str | None:
    """Describe a comment that was probably meant as the value or as its end."""
    end = value.end_mark if value.value else key.end_mark
    rest = lines[end.line][end.column :] if end.line < len(lines) else ""
    match = re.fullmatch(r"\s*:?(?P<gap>\s+)#(?P<comment>.*)", rest) if "#" in rest else None
    if match is None:
        return None
    is_secret, is_attached = _SECRET_KEY.fullmatch(key.value) is not None, match["comment"][:1].strip() != ""
    if not value.value:
        is_slip = is_secret or is_attached
    else:
        is_number_in_text = value.tag.endswith(":str") and match["gap"] == " " and match["comment"][:1].isdigit()
        is_cut_password = "://" in value.value and re.match(r"\S*@", match["comment"]) is not None
        is_slip = is_attached and (is_secret or is_number_in_text or is_cut_password)
    if not is_slip:
        return None
    advice = "put a space after the # if it is a comment" if value.value else "write null for no value"
    return f"{key.value}: the # starts a comment; put the whole value in quotes, or {advice}"
