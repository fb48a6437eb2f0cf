"""Check a page's accessibility with axe."""

import importlib.util
from pathlib import Path

from playwright.sync_api import Page


def axe_source() -> str:
    spec = importlib.util.find_spec("axe_playwright_python")
    assert spec is not None, "the test extra is not installed"
    return (Path(str(spec.origin)).parent / "axe.min.js").read_text(encoding="utf-8")


def violations(page: Page, *, rules: list[str] | None = None) -> list[str]:
    actual = page.evaluate(
        "rules => axe.run(document, {resultTypes: ['violations'], ...(rules && {runOnly: {type: 'rule', values: rules}})})",
        rules,
    )
    return [
        f"{item['id']} ({item['impact']}): {item['help']}: {node['html'][:200]} {node.get('failureSummary', '')[-200:]}"
        for item in actual["violations"]
        for node in item["nodes"][:3]
    ]
