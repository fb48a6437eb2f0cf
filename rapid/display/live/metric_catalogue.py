"""Prepare the metrics of `rapid.definitions.metrics` for pages: titles, precision, colour scales and dashboard tiles."""

import math
from collections.abc import Mapping

from rapid.definitions.metrics import (
    MetricDescription,
    metric_catalogue,
    metric_name_in_summary,
    metric_table,
    unit_to_symbol,
)
from rapid.display.models import DashboardTileView, MetricView
from rapid.display.settings import Tolerance
from rapid.errors import ConfigurationError
from rapid.stores.results.models import Scalar


def quantities() -> list[MetricView]:
    """Return the title, unit and colour scale of every metric in the catalogue.

    The order matters: by default, pages colour the focal-plane map by the first metric that has been measured.
    """
    return [_make_metric_view(name, metric, metric.title) for name, metric in metric_catalogue().items()]


def get_unit_suffixes() -> dict[str, str]:
    """Return the units of metrics that are not in the catalogue, by the suffix of their names."""
    return {suffix: unit_to_symbol(unit) for suffix, unit in metric_table().units.items()}


def get_default_columns() -> list[str]:
    """Return the default columns of a night's table."""
    return [metric_name_in_summary(name) for name, metric in metric_catalogue().items() if metric.column]


def _make_metric_view(key: str, metric: MetricDescription, title: str) -> MetricView:
    return MetricView(
        key=key,
        title=title,
        unit=metric.symbol,
        decimals=metric.decimals or 0,
        description=metric.description,
        scale="sequential" if metric.around is None else "diverging",
        nominal=metric.around,
        range=metric.range,
        better=metric.report.better if metric.report is not None and metric.around is None else "",
    )


def make_dashboard_tiles(tolerances: Mapping[str, Tolerance]) -> dict[str, list[DashboardTileView]]:
    """Return the dashboard tiles for on-sky and calibration exposures, with the site's tolerances.

    Raises
    ------
    ConfigurationError
        Raised if a tolerance refers to an unknown tile.
    """
    tiles: dict[str, dict[str, DashboardTileView]] = {"sky": {}, "calibration": {}}
    secondary_metrics = []
    for name, metric in metric_catalogue().items():
        if (tile_spec := metric.tile) is None:
            continue
        if tile_spec.is_secondary:  # a secondary metric, shown in small type on another metric's tile
            secondary_metrics.append(
                (tile_spec, _make_metric_view(metric_name_in_summary(name), metric, tile_spec.title))
            )
            continue
        # Prefer the median over the detectors, and fall back to the metric itself.
        metric_keys = list(dict.fromkeys((metric_name_in_summary(name), name, f"{name}_median")))
        if (existing_tile := tiles[tile_spec.page].get(tile_spec.id)) is not None:
            existing_tile.keys.extend(metric_keys)
            continue
        tolerance = tolerances.get(tile_spec.id)
        limits = {} if tolerance is None else tolerance.model_dump(exclude={"reason"}) | {"why": tolerance.reason}
        tiles[tile_spec.page][tile_spec.id] = DashboardTileView(
            id=tile_spec.id,
            title=tile_spec.title or metric.title,
            unit=metric.symbol,
            decimals=metric.decimals or 0,
            keys=metric_keys,
            is_optional=tile_spec.is_optional,
            range=metric.range,
            needs=tile_spec.needs,
            **limits,
        )
    for tile_spec, quantity in secondary_metrics:
        if (tile := tiles[tile_spec.page].get(tile_spec.id)) is not None:
            tile.notes.append(quantity)
    known_ids = sorted(tile_id for page_tiles in tiles.values() for tile_id in page_tiles)
    for tile_id in tolerances:
        if tile_id not in known_ids:
            raise ConfigurationError(f"tolerances.{tile_id}", f"is not a tile (known: {', '.join(known_ids)})")
    return {page: list(page_tiles.values()) for page, page_tiles in tiles.items()}


def add_derived_metrics(metrics: Mapping[str, Scalar]) -> dict[str, Scalar]:
    """Return the metrics with the magnitude of the ellipticity added, computed from its components.

    Numbers that are not finite become `None`, because JSON cannot express them. Pages show a dash.
    """
    result: dict[str, Scalar] = {
        key: None if isinstance(value, float) and not math.isfinite(value) else value for key, value in metrics.items()
    }
    e1, e2 = result.get("psf_e1"), result.get("psf_e2")
    if "psf_e" not in result and isinstance(e1, int | float) and isinstance(e2, int | float):
        result["psf_e"] = math.hypot(e1, e2)
    return result
