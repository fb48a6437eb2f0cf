"""List the fields and values that a release accepts in the documents that old and new roles share.

Run it in a checkout of the release::

    python -m tests.compatibility.documents > tests/compatibility/documents_COMMIT.txt
"""

import textwrap
from collections.abc import Iterator
from pathlib import Path

from pydantic import BaseModel

from payloads.verdict.verdict import ExposureVerdict
from rapid.board.control.models import ControlDocument
from rapid.board.publishing.status import PublishStatus, SentRow
from rapid.board.requests.models import RequestChange, RequestRecord
from rapid.stores.results.models import DetectorResult, ExposureSummary
from tests.compatibility.offers import PREVIOUS_COMMIT

DOCUMENTS = (
    ControlDocument, DetectorResult, ExposureSummary, ExposureVerdict, PublishStatus, RequestChange, RequestRecord, SentRow
)  # fmt: skip


def list_types(document: type[BaseModel]) -> Iterator[tuple[str, set[str], dict]]:
    """Yield the name, the fields or values, and the JSON schema of a document and of each type inside it."""
    schema = document.model_json_schema()
    for name, part in {schema["title"]: schema, **schema.get("$defs", {})}.items():
        yield name, set(part.get("properties", ())) | set(map(str, part.get("enum", ()))), part


def read_accepted() -> dict[str, set[str]]:
    """Return the fields or values that the previous release accepts, by type. Types that accept any field are left out."""
    text = (Path(__file__).parent / f"documents_{PREVIOUS_COMMIT}.txt").read_text().replace("\n    ", " ")
    lines = [line.split() for line in text.splitlines() if not line.startswith("#")]
    return {name: set(words) for name, _, *words in lines}


if __name__ == "__main__":
    print(
        "# What this commit accepts in the documents that old and new roles share: the fields of each type, or its values."
    )
    strict_types = {
        f"{name} {'values' if 'enum' in schema else 'fields'} {' '.join(sorted(words))}"
        for document in DOCUMENTS
        for name, words, schema in list_types(document)
        if "enum" in schema or schema.get("additionalProperties") is False
    }
    for line in sorted(strict_types):
        print(textwrap.fill(line, 120, subsequent_indent="    "))
