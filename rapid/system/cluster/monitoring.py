"""Alert rules and a Grafana dashboard for the metrics of the roles, from the tables in ``monitoring.yaml``."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml

from rapid.base.text.site_files import read_yaml

DASHBOARD_UID = "rapid-analysis"


@dataclass(frozen=True)
class PrometheusRule:
    """A Prometheus alerting rule: its condition, its duration and the advice for operators."""

    name: str
    expression: str
    for_: str
    severity: str
    summary: str
    what_to_do: str


@dataclass(frozen=True)
class Panel:
    """One panel of the dashboard: a title, a unit and its series."""

    title: str
    unit: str
    series: tuple[tuple[str, str], ...]
    kind: str = "timeseries"


def _make_panel(
    title: str,
    unit: str,
    kind: str = "timeseries",
    series: Mapping[str, str] | None = None,
    histogram: str = "",
    by: Sequence[str] = (),
) -> Panel:
    """Return a panel that shows either the given series, or the median and 99th percentile of a histogram."""
    targets = tuple((expression, legend) for legend, expression in (series or {}).items())
    return Panel(title, unit, targets or _make_quantile_series(histogram, *by), kind)


def _make_quantile_series(metric: str, *by: str) -> tuple[tuple[str, str], ...]:
    labels = ", ".join(("le", *by))
    legend = " ".join(f"{{{{{name}}}}}" for name in by)
    return tuple(
        (
            f"histogram_quantile({quantile}, sum by ({labels}) (rate({metric}_bucket[5m])))",
            f"{legend} p{quantile * 100:.0f}".strip(),
        )
        for quantile in (0.5, 0.99)
    )


_MONITORING_CONFIG = read_yaml(Path(__file__).with_name("monitoring.yaml"))
ALERTS = tuple(PrometheusRule(for_=row.pop("for"), **row) for row in _MONITORING_CONFIG["alerts"])
PANELS = tuple(_make_panel(**row) for row in _MONITORING_CONFIG["panels"])


def alert_rules(alerts: Iterable[PrometheusRule] = ALERTS) -> dict[str, Any]:
    """Return the alerting rules as a Kubernetes manifest of the kind ``PrometheusRule``."""
    return {
        "apiVersion": "monitoring.coreos.com/v1",
        "kind": "PrometheusRule",
        "metadata": {"name": "rapid"},
        "spec": {
            "groups": [
                {
                    "name": "rapid",
                    "rules": [
                        {
                            "alert": alert.name,
                            "expr": alert.expression,
                            "for": alert.for_,
                            "labels": {"severity": alert.severity},
                            "annotations": {"summary": alert.summary, "description": alert.what_to_do},
                        }
                        for alert in alerts
                    ],
                }
            ]
        },
    }


def alert_rules_yaml() -> str:
    """Return the alerting rules as the text of ``k8s/components/monitoring/alerts.yaml``."""
    header = "# Made by `rapid cluster monitoring`; change rapid/system/cluster/monitoring.yaml instead.\n"
    return header + yaml.safe_dump(alert_rules(), sort_keys=False, width=160)


def dashboard(panels: Iterable[Panel] = PANELS) -> dict[str, Any]:
    """Return a Grafana dashboard with two panels per row. The user selects the Prometheus data source on the page."""
    source = {"type": "prometheus", "uid": "${source}"}
    return {
        "uid": DASHBOARD_UID,
        "title": "Rapid Analysis",
        "schemaVersion": 39,
        "refresh": "10s",
        "time": {"from": "now-6h", "to": "now"},
        "templating": {
            "list": [{"name": "source", "type": "datasource", "query": "prometheus", "label": "Prometheus"}]
        },
        "panels": [
            {
                "id": number + 1,
                "title": panel.title,
                "type": panel.kind,
                "datasource": source,
                "gridPos": {"x": 12 * (number % 2), "y": 8 * (number // 2), "w": 12, "h": 8},
                "fieldConfig": {"defaults": {"unit": panel.unit}, "overrides": []},
                "targets": [
                    {"refId": chr(ord("A") + index), "expr": expression, "legendFormat": legend, "datasource": source}
                    for index, (expression, legend) in enumerate(panel.series)
                ],
            }
            for number, panel in enumerate(panels)
        ],
    }
