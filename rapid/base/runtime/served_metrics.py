"""The Prometheus metrics that this process serves at ``/metrics``."""

from collections.abc import Callable
from typing import Any, TypeVar, cast

from prometheus_client import REGISTRY, CollectorRegistry

MetricsT = TypeVar("MetricsT")

_instances: dict[Callable[[CollectorRegistry], Any], Any] = {}


def get_served_metrics(metrics_class: Callable[[CollectorRegistry], MetricsT]) -> MetricsT:
    """Return the instance of a class of metrics that is registered in the default registry.

    A name can be registered only once, so a role that runs again in the same process continues with the same metrics.
    """
    if metrics_class not in _instances:
        _instances[metrics_class] = metrics_class(REGISTRY)
    return cast("MetricsT", _instances[metrics_class])
