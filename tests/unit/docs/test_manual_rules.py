"""The manual stays a short guide to today's product."""

import re

import pytest
from docs.generate import MARKER

from tests.support.paths import ROOT

DOCS = ROOT / "docs"
TEXT_BY_PAGE = {
    page: page.read_text(encoding="utf-8").partition(MARKER)[0] for page in (*DOCS.rglob("*.md"), *ROOT.glob("*.md"))
}
"""The hand-written part of each page."""

MAX_WORDS_OF_A_GUIDE = 1000


def test_every_picture_is_shown_and_exists():
    shown = {
        (page.parent / target).resolve()
        for page, text in TEXT_BY_PAGE.items()
        for target in re.findall(r"!\[[^\]]*\]\(([^)]+)\)", text)
    }
    stored = {path.resolve() for path in DOCS.rglob("*") if path.suffix in {".png", ".jpg", ".svg", ".webp", ".gif"}}
    assert shown == stored


def test_the_index_lists_every_page():
    listed = {DOCS / target for target in re.findall(r"\]\(([\w/]+\.md)\)", TEXT_BY_PAGE[DOCS / "index.md"])}
    assert set(DOCS.rglob("*.md")) - listed == {DOCS / "index.md"}


def find_history(text: str) -> list[str]:
    """Return the commit hashes and issue numbers in a text, outside commands."""
    text = re.sub(r"--beside \w+", "", text)  # the version with which a benchmark compares
    hashes = re.findall(r"(?<![\w.-])(?!\d+e\d+\b)(?=\d*[a-f])(?=[a-f]*\d)(?:[0-9a-f]{7,12}|[0-9a-f]{40})\b", text)
    return hashes + re.findall(r"(?i)\b(?:issues?|pull request) #?\d+|\(#\d+\)", text)


def test_no_page_names_a_commit_or_an_issue():
    assert {page.name: found for page, text in TEXT_BY_PAGE.items() if (found := find_history(text))} == {}


@pytest.mark.parametrize(
    ("text", "expected"),
    [("Since `2dc2454f`, see issue 12.", ["2dc2454f", "issue 12"]), ("2026112000012 was defaced in 1234567e8 s.", [])],
)
def test_history_is_told_from_numbers_and_words(text, expected):
    assert find_history(text) == expected


def test_a_guide_leaves_the_exceptions_to_the_reference():
    n_words = {page.name: len(re.findall(r"\S*\w\S*", TEXT_BY_PAGE[page])) for page in (DOCS / "howto").glob("*.md")}
    assert {name: n for name, n in n_words.items() if n > MAX_WORDS_OF_A_GUIDE} == {}


def find_numbers(text: str) -> set[str]:
    return set(re.findall(r"(?<![\w.])\d+(?:\.\d+)?", text))


def test_each_figure_of_the_readme_is_in_the_section_of_the_benchmarks_that_it_links():
    sections = re.findall(r"^## (.+)\n((?:(?!## ).*\n)+)", TEXT_BY_PAGE[DOCS / "reference/benchmarks.md"], re.MULTILINE)
    text_by_anchor = {title.lower().replace(" ", "-"): text for title, text in sections}
    table = TEXT_BY_PAGE[ROOT / "README.md"].partition("## Figures\n\n")[2].partition("\n\n")[0]
    rows = table.splitlines()[2:]
    assert rows
    for row in rows:
        anchor, result = re.fullmatch(r"\| \[.+\]\(docs/reference/benchmarks.md#(.+)\) \| (.+) \|", row).groups()
        assert find_numbers(result) - find_numbers(text_by_anchor[anchor]) == set(), row


def test_the_index_of_the_benchmarks_names_each_of_them():
    named = re.findall(r"^\| `(bench_\w+\.py)`", (ROOT / "bench/README.md").read_text(encoding="utf-8"), re.MULTILINE)
    assert sorted(named) == sorted(path.name for path in (ROOT / "bench").glob("bench_*.py"))


def test_the_architecture_names_folders_that_exist():
    paths = re.findall(r"`((?:rapid|payloads|replay|k8s)/[\w/.]*)`", TEXT_BY_PAGE[DOCS / "explanation/architecture.md"])
    assert len(paths) > 50
    assert [path for path in paths if not (ROOT / path).exists()] == []
