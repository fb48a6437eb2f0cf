"""Read the facts that releases up to 0.5.0 stored only in the sentences of a calib. These forms never change."""

import re
from collections.abc import Mapping
from typing import Any

IMPORT_NOTE = "imported from "

_FORMS = {
    "butler_dataset": ("note", re.compile(f"{IMPORT_NOTE}(?:.*, dataset )?(.+)")),
    "replaces": ("note", re.compile(r".* in place of (.+)")),
    "bad_input": ("state_reason", re.compile(r"built with (.+), which is bad")),
}


def read_facts_from_notes(document: Mapping[str, Any]) -> dict[str, str]:
    """Return the fields that the document of a calib lacks, as far as its sentences have them.

    Examples
    --------
    >>> read_facts_from_notes({"note": "bias-2 in place of bias-1"})
    {'replaces': 'bias-1'}
    """
    facts = {}
    for field, (source, form) in _FORMS.items():
        if field not in document and (match := form.fullmatch(str(document.get(source)))):
            facts[field] = match[1]
    return facts
