"""Test files share code only through ``tests/support``, so that each of them can be changed or deleted alone."""

import re
from pathlib import Path

ROOT = Path(__file__).parents[2]
IMPORT_FROM_TIER = re.compile(r"^\s*(?:from|import) (tests\.(?:unit|integration|system)\b[\w.]*)", re.MULTILINE)


def test_nothing_is_imported_from_another_file_in_the_tiers_of_tests():
    files = [file.relative_to(ROOT) for folder in ("tests", "bench", "docs") for file in (ROOT / folder).rglob("*.py")]
    imports = [
        f"{file}: {module}"
        for file in files
        for module in IMPORT_FROM_TIER.findall((ROOT / file).read_text("utf-8"))
        if module != ".".join(file.with_suffix("").parts)  # A child process may import the file that starts it.
    ]
    assert imports == []
