"""The examples and statements of the manual agree with the code."""

import re
from pathlib import Path

import numpy as np

from payloads.plugin import Frame
from rapid.definitions.metrics import load_metrics
from rapid.definitions.pipeline.store import PACKAGED, load_pipeline_registry
from rapid.worker.registry import check_pipelines
from tests.support.paths import ROOT

DOCS = ROOT / "docs"


def find_code_blocks(page: str, language: str) -> list[str]:
    return [part.split("```")[0] for part in (DOCS / page).read_text().split(f"```{language}\n")[1:]]


def test_the_way_of_a_raw_names_functions_that_are_there():
    root, way = (
        DOCS.parent,
        (DOCS / "explanation/architecture.md").read_text().split("## One raw, step by step")[1].split("\n## ")[0],
    )
    named, missing = [], []
    for step in re.split(r"\n\d\. ", way)[1:]:
        folder = root / re.search(r"`([\w/]+/)`", step)[1]
        for name, source_path in re.findall(r"`([\w.]+)`\s+\(`([\w/]+\.(?:py|lua))`\)", step):
            file = next(path for path in (folder / source_path, root / source_path) if path.exists())
            words = name.split(".")
            if not all(re.search(rf'(def|class|Register\.\w+\(\s*") ?{word}\b', file.read_text()) for word in words):
                missing.append(f"{name} in {source_path}")
            named.append(name)
    assert missing == []
    assert len(named) > 20


def test_the_example_payload_of_the_manual_runs_unchanged():
    namespace: dict[str, object] = {}
    exec(find_code_blocks("tutorials/write_a_payload.md", "python")[0], namespace)  # noqa: S102 - the guide's own example
    payload_class = namespace["SkyBrightness"]
    payload = payload_class(payload_class.Config(percentile=25))
    frame = Frame(raw=None, info=None, header={}, camera=None, detector=None)
    frame.image = np.arange(100, dtype=np.float32).reshape(10, 10)
    payload.run(frame)
    assert frame.metrics == {"sky_percentile_e": 24.75}


def find_yaml(text: str) -> str:
    """Return the YAML block of the page on payloads that contains a text."""
    (block,) = [block for block in find_code_blocks("howto/payloads.md", "yaml") if text in block]
    return block


def test_the_pipeline_of_pipeline_tasks_is_valid_and_its_payload_agrees(tmp_path):
    (tmp_path / "statistics.yaml").write_text(find_yaml("lsst_pipeline"))
    book = load_pipeline_registry([tmp_path])
    assert book.names == ("statistics",)
    check_pipelines(book)


def test_the_afterburner_of_the_guide_is_valid_and_its_payload_agrees(tmp_path):
    (tmp_path / "site.yaml").write_text(find_yaml("afterburner:"))
    book = load_pipeline_registry([tmp_path, PACKAGED])
    after = book.get("quicklook_after")
    assert after is not None
    assert [step.payload for step in after.steps] == ["isr", "encircled_energy"]
    check_pipelines(book)


def find_heading_anchors(page: Path) -> set[str]:
    """Return the anchors of a page, as GitHub makes them of its headings."""
    headings = re.findall(r"^#+ (.*)$", page.read_text(), re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


def test_links_between_pages_lead_somewhere():
    for page in [*DOCS.rglob("*.md"), *DOCS.parent.glob("*.md")]:
        for part in page.read_text().split("](")[1:]:
            target, _, heading = part.split(")")[0].partition("#")
            if "://" in target:
                continue
            other = page.parent / target if target else page
            assert other.exists(), f"{page.name}: {target}"
            assert not heading or heading in find_heading_anchors(other), f"{page.name}: {target}#{heading}"


def test_the_example_metric_of_the_manual_is_valid(tmp_path):
    (tmp_path / "site.yaml").write_text(find_yaml("cloud_flux_adu"))
    metric_definition = load_metrics(tmp_path).describe("cloud_flux_adu")
    assert (metric_definition.title, metric_definition.unit, metric_definition.column) == (
        "Cloud brightness",
        "adu",
        True,
    )
