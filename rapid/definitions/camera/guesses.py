"""Find the guessed values in a camera's definition: the lines that are marked with the comment ``# ?``."""

import re
from dataclasses import dataclass

GUESS_MARKER = "# ?"
"""Marks a line of a definition whose value is not from the headers."""

WRITTEN_MARKER = "# Written from the header of"
"""Begins a definition that was made from raws."""


@dataclass(frozen=True)
class GuessedValue:
    """A value that the user should check.

    Attributes
    ----------
    line
        Number of its line in the file, from 1.
    key, value
        The setting as it is written. Both are empty for a comment line, and the value is empty for a commented-out key.
    question
        What the value means, or why it is doubtful.
    """

    line: int
    key: str
    value: str
    question: str


def find_guesses(text: str) -> list[GuessedValue]:
    r"""Return the guesses in the text of a definition. Deleting the mark from a line confirms its value.

    Examples
    --------
    >>> find_guesses("# Check the lines with # ? below.\nf_ratio: 5  # ? focal length / aperture\n")
    [GuessedValue(line=2, key='f_ratio', value='5', question='focal length / aperture')]
    """
    guesses = []
    for number, line in enumerate(text.splitlines(), 1):
        entry_text, marker, question = line.partition(GUESS_MARKER)
        setting = re.match(
            r"\s*(?P<commented_out># )?(?:- )?\{?(?P<key>\w+):\s*(?P<value>.*?)\s*(?:  #.*)?$", entry_text
        )
        if marker and setting:
            value = "" if setting["commented_out"] else setting["value"]
            guesses.append(GuessedValue(number, setting["key"], value, question.strip()))
        elif marker and not entry_text.strip():
            guesses.append(GuessedValue(number, "", "", question.strip()))
    return guesses
