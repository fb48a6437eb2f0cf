"""Convert the calibs of earlier releases.

Versions up to 0.5.0 stored some facts only in sentences, and those up to 0.9.0 stored an unconfirmed calib as rejected.
"""

import re

from rapid.stores.results.migrations.progress import Document

SENTENCES = {
    "butler_dataset": ("note", re.compile("imported from (?:.*, dataset )?(.+)")),
    "replaces": ("note", re.compile(r".* in place of (.+)")),
    "bad_input": ("state_reason", re.compile(r"built with (.+), which is bad")),
}
"""For each field, the field with the sentence that has its value, and the form of that sentence."""


def convert_calib(stored: Document) -> Document:
    """Return the document of a calib in today's form.

    Examples
    --------
    >>> convert_calib({"note": "bias-2 in place of bias-1"})["replaces"]
    'bias-1'
    """
    calib = dict(stored)
    for field, (source, form) in SENTENCES.items():
        if field not in stored and (match := form.fullmatch(str(stored.get(source)))):
            calib[field] = match[1]
    if (stored.get("admission") or {}).get("standing") == "unconfirmed":
        calib["state"] = "unconfirmed"
    return calib


def is_unconfirmed_event(calib: Document, *, author: str, reason: str) -> bool:
    """Return whether an event with the state ``rejected`` has only left a calib with an admission unconfirmed."""
    is_still_rejected = (calib["state"], calib.get("state_reason", "")) == ("rejected", reason)
    return author == "policy" and not is_still_rejected
