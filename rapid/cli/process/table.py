"""Format the result of `rapid process` as a table of titled numbers with units."""

from collections.abc import Mapping
from typing import Any

from rapid.base.runtime.mappings import drop_none
from rapid.base.text.plain_text import one_line
from rapid.base.text.plurals import pluralize
from rapid.definitions.metrics import describe, metric_catalogue
from rapid.definitions.pipeline.store import packaged_pipeline_registry

EXTRA_KEY_METRICS = ("psf_hfr_arcsec", "n_stars")
"""Metrics that the short table includes although the display does not show them prominently."""


def _is_key_metric(name: str) -> bool:
    metric = metric_catalogue().get(name)
    return name in EXTRA_KEY_METRICS or (metric is not None and bool(metric.column or metric.tile or metric.report))


def _format_value(name: str, value: object) -> str:
    if not isinstance(value, float):
        return one_line(value)
    decimals = describe(name).decimals or 0
    would_round_to_zero = 0 < abs(value) < 10**-decimals
    return f"{value:.2g}" if would_round_to_zero else f"{value:.{decimals}f}"


def format_result(document: Mapping[str, Any], *, verbose: bool) -> str:
    """Return the heading and the measured numbers of one raw's result.

    The short form has only the key metrics, which the display and the reports show prominently. However, it has all
    metrics if the pipeline is not a built-in one, or if it has no key metric. The verbose form has all, with their names.
    """
    order = {name: index for index, name in enumerate(metric_catalogue())}
    metrics = drop_none(document["metrics"])
    names = sorted(metrics, key=lambda name: order.get(name, len(order)))
    if not verbose and any(
        pipeline.name == document["pipeline"] for pipeline in packaged_pipeline_registry().pipelines
    ):
        names = list(filter(_is_key_metric, names)) or names
    rows = [(describe(name), _format_value(name, metrics[name]), name) for name in names]
    width = max((len(metric.title) for metric, _, _ in rows), default=0)
    lines = [
        one_line(document["file"]),
        (
            f"  Exposure {document['exposure']}, CCD {document['detector_name']}, {document['image_type']}; "
            f"pipeline {document['pipeline']} took {document['timings']['total_s']:.2f} s"
        ),
        f"  Corrections applied: {', '.join(document['provenance']['applied']).replace('_', ' ') or 'none'}",
        *(
            f"  {metric.title:{width}}  {value:>10} {metric.symbol:8} {name if verbose else ''}".rstrip()
            for metric, value, name in rows
        ),
    ]
    if len(names) < len(metrics):
        lines.append(f"  --verbose shows {pluralize(len(metrics) - len(names), 'more number')}.")
    return "\n".join(lines)
