"""A stand-in for an application of Argo CD, which renders a chart without looking at the cluster, and applies it.

The rules are those of Argo CD's source: ``pruneObject`` in ``pkg/sync/sync_context.go`` of its engine, and
``shouldBeDeleted`` in ``controller/appcontroller.go``.
"""

from typing import Any

import yaml

from tests.cluster.chart import helm
from tests.cluster.control_plane import ControlPlane

SYNC_OPTIONS = "argocd.argoproj.io/sync-options"


class Application:
    """An application in the namespace ``rapid`` that is synchronised with pruning."""

    def __init__(self, plane: ControlPlane) -> None:
        self._kubectl = plane.kubectl
        self._annotations: dict[str, dict[str, Any]] = {}

    def sync(self, chart: str, image: str) -> None:
        """Apply a chart, and prune the objects that it no longer has."""
        text = helm("template", "rapid", chart, "--namespace=rapid", f"--set=image={image}").stdout
        self._kubectl("apply", "-f", "-", text=text)
        wanted = {
            f"{item['kind']}/{item['metadata']['name']}": item["metadata"].get("annotations") or {}
            for item in yaml.load_all(text, yaml.CSafeLoader)
            if item
        }
        self._annotations |= wanted
        self._remove([name for name in self._annotations.keys() - wanted if not self._has_option(name, "Prune=false")])

    def delete(self) -> None:
        """Delete the application with its objects."""
        self._remove(
            [
                name
                for name, annotations in self._annotations.items()
                if not self._has_option(name, "Delete=false") and annotations.get("helm.sh/resource-policy") != "keep"
            ]
        )

    def _has_option(self, name: str, option: str) -> bool:
        return option in self._annotations[name].get(SYNC_OPTIONS, "").split(",")

    def _remove(self, names: list[str]) -> None:
        if names:
            self._kubectl("delete", "--wait=false", *names)
        for name in names:
            del self._annotations[name]
