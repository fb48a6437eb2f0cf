"""Translate the observatory's names of exposures, image types and pipelines in a request.

An unknown name is left for the request's schema to report.
"""

import re
from typing import Any

from rapid.definitions.exposure.identifier_parsing import parse_exposure_name

_BUILD_NAME = re.compile(r"cp(Bias|Dark|Flat|Ptc|Linearizer|Crosstalk|Defects)")
_VERIFICATION_NAME = re.compile(r"[vV]erify(Bias|Dark|Flat)|(BIAS|DARK|FLAT)")


def read_exposure_name(value: Any) -> Any:
    """Return the id for a name such as ``CC_O_20260614_000001``."""
    if not isinstance(value, str):
        return value
    return parse_exposure_name(value) or value


def read_image_type(value: Any) -> Any:
    """Return our image type for a value of IMGTYPE, such as ``BIAS`` or ``OBJECT``."""
    if not isinstance(value, str):
        return value
    return "science" if value.upper() in {"OBJECT", "SKYEXP"} else value.lower()


def read_pipeline_name(value: Any) -> Any:
    """Return the pipeline that verifies a type of exposure, for ``verifyBias`` or ``BIAS``."""
    if isinstance(value, str) and (match := _VERIFICATION_NAME.fullmatch(value)):
        return (match[1] or match[2]).lower()
    return value


def find_build(name: object) -> str | None:
    """Return the ``combine`` that does the work of a pipeline such as ``cpBias``; None for any other name."""
    if isinstance(name, str) and (match := _BUILD_NAME.fullmatch(name)):
        return f"build_{match[1].lower().replace('linearizer', 'linearity')}"
    return None


def read_work(document: Any) -> Any:
    """Return a request with our names in ``pipeline`` and ``combine``. To the observatory, a build is a pipeline."""
    if not isinstance(document, dict):
        return document
    if "control" in document and "select" not in document:
        others = {name: value for name, value in document.items() if name != "control"}
        return others | {"select": {"control": document["control"]}}

    pipeline = document.get("pipeline")
    combine = document.get("combine")
    if build := find_build(combine):
        return document | {"combine": build}
    if combine is None and (build := find_build(pipeline)):
        return document | {"pipeline": None, "combine": build}
    if pipeline is not None:
        return document | {"pipeline": read_pipeline_name(pipeline)}
    return document


def read_requirements(value: Any) -> Any:
    """Return limits by name with ``fwhm`` under its stored name, or as a list of entries if one has several fields.

    Examples
    --------
    >>> read_requirements({"fwhm": 0.8})
    {'image_quality': 0.8}
    >>> read_requirements({"n_stars": {"limit": 50, "bad_limit": 20}})
    [{'require': 'n_stars', 'limit': 50, 'bad_limit': 20}]
    """
    if not isinstance(value, dict):
        return value
    if not any(limit is None or isinstance(limit, dict) for limit in value.values()):
        return {"image_quality" if str(name).lower() == "fwhm" else name: limit for name, limit in value.items()}
    return [
        {"require": name} | (limit if isinstance(limit, dict) else {"limit": limit}) for name, limit in value.items()
    ]
