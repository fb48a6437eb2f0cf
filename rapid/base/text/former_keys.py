"""The keys that users' YAML files may still have, with their current names.

A document is converted after it has been parsed, so the models know only the current keys. No file is rewritten.
"""

from collections.abc import Sequence
from typing import Any, Literal

FileKind = Literal["settings", "alerts", "requirements", "metrics", "scaling policies", "fault"]

FORMER_KEYS: dict[FileKind, dict[str, str | None]] = {
    "settings": {
        "analysis_s": "analysis_timeout_s",
        "board_memory_s": "queue_retention_s",
        "compare_s": "compare_timeout_s",
        "image_s": "image_timeout_s",
        "images_kept": "max_cached_images",
        "lead_ttl_s": "leader_lease_s",
        "plot_task_s": "plot_timeout_s",
        "publish_report_s": "publish_report_interval_s",
        "publish_spool_mb": None,
        "wavefront_fit_s": "wavefront_budget_s",
        "tolerances.*.why": "reason",
    },
    "alerts": {
        "tell": "receivers",
        "receivers.*.least": "min_severity",
        "alerts.*.alert": "severity",
        "alerts.*.cooldown": "cooldown_s",
        "alerts.*.over_after_s": "expire_after_s",
        "alerts.*.pause_s": "cooldown_s",
        "alerts.*.sentence": "message",
        "alerts.*.summary": "formula",
        "alerts.*.telemetry.take": "statistic",
        "alerts.*.text": "action",
        "alerts.*.trouble": "group",
    },
    "requirements": {"requirements.*.least_px": "min_px"},
    "metrics": {"metrics.*.tile.is_note": "is_secondary"},
    "scaling policies": {
        "*.calm": "scale_down_after",
        "*.fill": "cadence_fraction",
        "*.largest_step": "max_step",
        "*.least": "min_workers",
        "*.most": "max_workers",
    },
    "fault": {"does": "behaviour", "given_away": "until_reassigned", "mended_after_s": "replaced_after_s"},
}
"""For each kind of document, the current name of each former key, or None if the key is dropped.

A former key is given by its path, in which ``*`` stands for every item of a list or mapping. The rows apply in order.
"""


def rename_former_keys(document: Any, kind: FileKind) -> None:
    """Give the keys of a document their current names, in place.

    A former key stays if the current one is given too, so that the document is refused instead of losing a value.

    Examples
    --------
    >>> policies = [{"least": 2, "pools": ["default"]}]
    >>> rename_former_keys(policies, "scaling policies")
    >>> policies
    [{'pools': ['default'], 'min_workers': 2}]
    """
    for path, current in FORMER_KEYS[kind].items():
        *parents, former = path.split(".")
        for mapping in _find_mappings(document, parents):
            if former in mapping and current is None:
                del mapping[former]
            elif former in mapping and current not in mapping:
                mapping[current] = mapping.pop(former)


def list_spellings(key: str) -> list[str]:
    """Return the names under which a key may be written in a file, the current one first."""
    paths = (path for keys in FORMER_KEYS.values() for path, current in keys.items() if current == key)
    return [key, *(path.rpartition(".")[2] for path in paths)]


def _find_mappings(value: Any, path: Sequence[str]) -> list[dict[Any, Any]]:
    """Return the mappings at a path. Parts of another shape are left to the validation."""
    if not path:
        return [value] if isinstance(value, dict) else []
    if isinstance(value, dict):
        children = list(value.values()) if path[0] == "*" else [value.get(path[0])]
    else:
        children = value if isinstance(value, list) and path[0] == "*" else []
    return [mapping for child in children for mapping in _find_mappings(child, path[1:])]
