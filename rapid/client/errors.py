"""The error of a client that has waited in vain."""

from rapid.errors import RapidError


class NoAnswerError(RapidError, TimeoutError):
    """A request did not end within the time limit; it continues."""

    code = "no_answer_yet"
