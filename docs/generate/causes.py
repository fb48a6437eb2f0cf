"""List the causes that a verdict can report."""

import inspect
import re
from collections.abc import Iterator

from docs.generate.markdown import format_code, format_table, format_text, join_blocks
from payloads.verdict.causes import CauseKind
from payloads.verdict.models import Cause, Evidence
from payloads.verdict.rules import RULES

VALUES = {"{move": "`value` in µm", "{position": "`value` in mm or steps", "{side": "`direction`", "{names": "`names`"}
"""The fields of an action that has each placeholder."""


def render() -> str:
    """Return a section for each cause, in alphabetical order."""
    return join_blocks(block for cause in sorted(CauseKind) for block in _describe(cause))


def _describe(cause: CauseKind) -> Iterator[str]:
    spec = cause.spec
    yield f"## {format_code(cause.value)}"
    yield f"**{format_text(spec.title)}.** {format_text(spec.meaning)}"
    if cause in RULES:
        summary = (inspect.getdoc(RULES[cause]) or "").partition("\n\n")[0]
        yield format_text(re.sub(r"^Find\b", "The rule finds", summary))
    sentences = ["The observer can correct it."] * spec.is_actionable
    sentences += ["It is reported however small its loss is."] * spec.is_always_reported
    if spec.explains:
        sentences.append(f"It can explain a missed limit on {', '.join(map(format_code, spec.explains))}.")
    if cause is CauseKind.SITE_LIMIT:
        sentences.append("Its action has the code `site_limit.METRIC` and a `direction`.")
    yield " ".join(sentences)
    rows = (
        (
            _format_template(message.text),
            _format_template(message.action),
            _format_code(cause, variant),
            _format_grade(message.grade),
        )
        for variant, message in spec.messages.items()
    )
    yield format_table(("Message", "Action", "Code, value and unit", "Best possible grade"), rows)


def _format_code(cause: CauseKind, variant: str) -> str:
    message = cause.spec.messages[variant]
    example = Cause(kind=cause, variant=variant, text="", advice=message.action, evidence=[Evidence(what="", value=0)])
    if (action := example.action) is None:
        return ""
    parts = [text for placeholder, text in VALUES.items() if placeholder in message.action]
    return ", ".join([format_code(action.code), *parts, *["`can_wait`"] * action.can_wait])


def _format_template(template: str) -> str:
    return format_text(re.sub(r":[^{}]*\}", "}", template))


def _format_grade(grade: str | None) -> str:
    return (grade or "").replace("_", " ").capitalize()
