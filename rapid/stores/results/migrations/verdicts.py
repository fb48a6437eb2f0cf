"""Convert the verdicts of versions up to 0.2.0.

Version 0.2.0 moved some fields into one extra entry of ``not_measured``. The releases before it encoded some fields in
English phrases. `convert_verdict` restores the fields of both forms, and leaves the sentences as they are.
"""

import json

from rapid.stores.results.migrations.progress import Document

PLAIN_VERDICT_MARK = '"is_learned"'
"""A key that only later verdicts have, if they have a check. A summary with this text needs no conversion."""

EXTENSION_LABEL = "details for newer releases"
"""The ``what`` field of the extra ``not_measured`` entry. Its ``why`` field holds the newer fields as JSON."""

ITEM_KEYS = {"causes": "text", "checks": "requirement", "not_measured": "why"}
"""For each list of a verdict, the field that identifies an item in the extra entry. The order may differ there."""

CODE_BY_EARLIER_LABEL = {
    "CCDs still to come": "pending_detectors",
    "light that arrives": "transparency",
    "focus": "focus",
    "image quality at the zenith": "image_quality",
}
KIND_LABEL, COST_LABEL, PLACE_LABEL = "kind of cause", "costs of this exposure's science", "where in the field"
"""The labels under which earlier releases stored a cause's kind, loss and position among its evidence."""
HARD_FAILURE_KINDS = frozenset(
    {"cover_closed", "no_stars", "wrong_field", "wrong_filter", "overexposed", "double_stars"}
)
ALWAYS_REPORTED_KINDS = frozenset({"streaks", "stray_light", "bright_sky", "read_out_failed"})


def convert_verdict_in(document: Document) -> Document:
    """Return a summary, or the answer for one exposure, with its verdict in today's form."""
    return document | {"verdict": convert_verdict(document["verdict"])} if document.get("verdict") else document


def convert_verdict(stored: Document) -> Document:
    """Return a verdict's JSON from the stored form of any release. Today's form is returned as it is."""
    lists = {name: stored.get(name, ()) for name in ITEM_KEYS}
    if not all(isinstance(items, list | tuple) and all(isinstance(i, dict) for i in items) for items in lists.values()):
        return stored
    unmeasured_entries = [
        unmeasured_entry
        for unmeasured_entry in lists["not_measured"]
        if unmeasured_entry.get("what") != EXTENSION_LABEL
    ]
    if len(unmeasured_entries) == len(lists["not_measured"]):
        return _convert_earlier_verdict(stored, lists["causes"], unmeasured_entries)
    extension = json.loads(
        next(
            unmeasured_entry["why"]
            for unmeasured_entry in lists["not_measured"]
            if unmeasured_entry.get("what") == EXTENSION_LABEL
        )
    )
    lists["not_measured"] = unmeasured_entries
    return stored | {name: _merge(lists[name], extension[name], key) for name, key in ITEM_KEYS.items()}


def _merge(items: list[Document], extras: list[Document], key: str) -> list[Document]:
    merged = []
    for item in items:
        index = next((index for index, extra in enumerate(extras) if extra[key] == item.get(key)), None)
        merged.append(item if index is None else item | extras.pop(index))
    return merged


def _convert_earlier_verdict(stored: Document, causes: list[Document], unmeasured_entries: list[Document]) -> Document:
    has_reason = bool(stored.get("reason"))
    return stored | {
        "causes": [
            cause
            if "is_significant" in cause
            else _convert_earlier_cause(cause, is_main_reason=has_reason and index == 0)
            for index, cause in enumerate(causes)
        ],
        "not_measured": [
            {"code": CODE_BY_EARLIER_LABEL.get(unmeasured_entry.get("what", ""), "")} | unmeasured_entry
            for unmeasured_entry in unmeasured_entries
        ],
    }


def _convert_earlier_cause(cause: Document, *, is_main_reason: bool) -> Document:
    """Convert a cause that an earlier release stored: move its kind, loss and position out of the evidence into fields."""
    evidence = cause.get("evidence")
    if not isinstance(evidence, list | tuple) or not all(isinstance(item, dict) for item in evidence):
        return cause
    by_name = {item.get("what"): item for item in evidence}
    kind = by_name[KIND_LABEL]["value"] if KIND_LABEL in by_name else cause.get("kind")
    cost = by_name[COST_LABEL]["value"] / 100 if COST_LABEL in by_name else None
    cost_error = (by_name.get(COST_LABEL, {}).get("error") or 0.0) / 100
    is_costly = cost is not None and (cost >= 0.07 or cost + 3 * cost_error >= 0.1)
    has_failed = kind in HARD_FAILURE_KINDS or (cost == 1.0 and not cause.get("unit"))
    return cause | {
        "kind": kind,
        "evidence": [item for item in evidence if item.get("what") != KIND_LABEL],
        "cost": cost,
        "cost_error": cost_error,
        "place": by_name.get(PLACE_LABEL, {}).get("value", ""),
        "is_significant": is_main_reason or is_costly or kind in ALWAYS_REPORTED_KINDS,
        "grade": "bad" if has_failed else None,
    }
