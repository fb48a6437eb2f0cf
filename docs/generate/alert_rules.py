"""List the packaged alert rules."""

from collections.abc import Iterator

import yaml

from docs.generate.markdown import format_block, format_code, format_text, join_blocks
from rapid.alerts.site_file import load_alerts


def render() -> str:
    """Return a section for each rule, with its definition as a site's file would have it."""
    return join_blocks(_describe_rules())


def _describe_rules() -> Iterator[str]:
    for rule in sorted(load_alerts(None).alerts, key=lambda rule: rule.name):
        fields = rule.model_dump(mode="json", exclude_unset=True, exclude={"description"})
        yield f"## {format_code(rule.name)}"
        yield f"{format_text(rule.description)} The severity is {format_code(rule.severity.value)}."
        definition = yaml.safe_dump(fields, sort_keys=False, default_flow_style=False, allow_unicode=True, width=100)
        yield format_block(definition.strip(), "yaml")
