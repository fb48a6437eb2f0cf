"""Decide what an exposure is for, and to which series it belongs. Grades, alerts, calibs, pairs and requests ask here.

The functions take the stored metadata of an exposure, so they also serve imported and past nights.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cache, lru_cache
from pathlib import Path
from typing import Any

from rapid.base.runtime.mappings import get_text
from rapid.definitions.camera.purposes import Labels, Purpose, PurposeRule, match_purpose

_STEP_SUFFIX = re.compile(r"(#\d+)+$")
"""What Rubin's scripts append to their group for each flat, pair or iteration."""


@cache
def load_packaged_rules() -> tuple[PurposeRule, ...]:
    """Return the packaged table of purposes."""
    import yaml  # imported late, so that the client and the help texts load no YAML parser

    rows = yaml.safe_load(Path(__file__).with_name("purposes.yaml").read_text(encoding="utf-8"))
    return tuple(map(PurposeRule.model_validate, rows))


def read_labels(image_type: str, info: Mapping[str, Any]) -> Labels:
    """Return the values of an exposure that the rules look at."""
    camera, reason, program, group_id = (get_text(info, name) for name in ("camera", "reason", "program", "group_id"))
    return Labels(camera, image_type, reason, program, group_id)


def find_purpose(image_type: str, info: Mapping[str, Any]) -> Purpose:
    """Return what an exposure is for.

    Examples
    --------
    >>> [find_purpose("flat", {"reason": reason}).value for reason in ("daily_flat", "daily_ptc", "CBP_focus_sweep")]
    ['calibration', 'transfer_curve', 'test']
    """
    if (declared := info.get("declared_purpose")) in tuple(Purpose):
        return Purpose(str(declared))
    return _look_up_purpose(read_labels(image_type, info))


@lru_cache(maxsize=4096)
def _look_up_purpose(labels: Labels) -> Purpose:
    return match_purpose(load_packaged_rules(), labels) or Purpose.SCIENCE


@dataclass(frozen=True)
class ExposureSeries:
    """The exposures that were taken to be used together, such as the flats of a master or the halves of a pair.

    Attributes
    ----------
    name
        Their GROUPID. For flats, which each have their own, it is that of their script.
    script
        The GROUPID of the script that takes them. It may take other series in between.
    size
        Their number, if the header announces it. A MAXINDEX of 1 does not: it counts the images of one command, and
        Rubin's scripts send a command for each image.
    """

    name: str
    script: str
    size: int | None


def find_series(image_type: str, info: Mapping[str, Any]) -> ExposureSeries | None:
    """Return the series of an exposure; None if its header has no group.

    Examples
    --------
    >>> find_series("flat", {"group_id": "daily_000#3", "group_size": 1})
    ExposureSeries(name='daily_000', script='daily_000', size=None)
    """
    group_id = info.get("group_id")
    if not group_id or not isinstance(group_id, str):
        return None
    script = _STEP_SUFFIX.sub("", group_id)

    size = info.get("group_size")
    if isinstance(size, int) and size > 1:
        return ExposureSeries(group_id, script, size)
    return ExposureSeries(script if image_type == "flat" else group_id, script, None)
