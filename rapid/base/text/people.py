"""Name the author of a change for a reader."""

UNNAMED_TOKEN = "token"  # noqa: S105 - the owner of a token without a name, not a secret


def name_person(author: str) -> str:
    """Return a recorded author without the note that they have used the shared token.

    Examples
    --------
    >>> name_person("ann (token)"), name_person("token")
    ('ann', 'an unnamed user')
    """
    return "an unnamed user" if author == UNNAMED_TOKEN else author.removesuffix(f" ({UNNAMED_TOKEN})")
