"""`make manifests`: write the Kustomize folders from the chart, which is the only definition of the objects.

A folder has the objects that its values add to the chart, and patches for the objects that they change.
"""

import subprocess
from functools import cache
from pathlib import Path
from typing import Any

import yaml

from rapid.config import list_former_variables, list_variables
from rapid.system.cluster.upgrade import FORMATS
from rapid.system.role_settings import get_settings_class

K8S = Path(__file__).parent
HEADER = "# Generated from k8s/chart by `make manifests`. Do not edit.\n"
SETTINGS = ("ConfigMap", "rapid-settings")
WORKLOADS = {"Deployment", "StatefulSet"}

OVERLAYS = {
    "small": ("../../base", ()),
    "single-node": ("../../base", ("single-node",)),
    "single-node-butler": ("../single-node", ("single-node", "single-node-butler")),
    "base-test-stand": ("../../base", ("single-node", "base-test-stand")),
    "summit": ("../../base", ("single-node", "summit")),
    "summit-science-pipelines": ("../summit", ("single-node", "summit", "summit-science-pipelines")),
}
"""For each overlay, the folder on which it builds, and the overlays whose ``values.yaml`` define it."""

NAMESPACES = {"base-test-stand": "rapid-test"}

COMPONENTS = {
    "valkey": ("", "valkey.enabled=true"),
    "valkey-tls": ("valkey.enabled=true,autoscaler=elastic,ingest.enabled=true", "valkey.tls=true"),
    "neighbours": ("valkey.enabled=true,valkey.tls=true", "neighbours.enabled=true"),
    "hpa": ("", "autoscaler=hpa"),
    "keda": ("", "autoscaler=keda"),
    "elastic": ("", "autoscaler=elastic"),
    "ingest": ("", "ingest.enabled=true"),
    "operator": ("", "operatorRoles=true"),
    "monitoring": ("", "monitoring=true"),
}
"""For each component, the values of the components that it patches, and its own."""

MONITORING_FILES = {("PrometheusRule", "rapid"), ("ConfigMap", "rapid-dashboard")}
"""The objects whose content `rapid cluster monitoring` writes, for both the chart and the component."""

Objects = dict[tuple[str, str], dict[str, Any]]


class _Dumper(yaml.SafeDumper):
    """Writes a text of several lines as a block."""

    def represent_scalar(self, tag: str, value: str, style: str | None = None) -> yaml.ScalarNode:
        return super().represent_scalar(tag, value, "|" if "\n" in value else style)


def dump(*documents: object) -> str:
    """Return documents as YAML."""
    return yaml.dump_all(documents, Dumper=_Dumper, sort_keys=False, default_flow_style=None, width=116)


def list_arguments(overlay: str) -> tuple[str, ...]:
    """Return the arguments with which Helm renders the objects of an overlay."""
    values = (f"--values={K8S / 'overlays' / name / 'values.yaml'}" for name in OVERLAYS[overlay][1])
    return (f"--namespace={NAMESPACES.get(overlay, 'rapid')}", *values)


BASE_ARGUMENTS = (*list_arguments("summit"), f"--values={K8S / 'base' / 'values.yaml'}")


@cache
def render(*arguments: str) -> Objects:
    """Return the chart's objects by kind and name, without the parts that Kustomize provides in its own way."""
    command = ["helm", "template", "rapid", str(K8S / "chart"), *arguments]
    text = subprocess.run(command, capture_output=True, text=True, check=True, timeout=60).stdout
    objects = {(item["kind"], item["metadata"]["name"]): item for item in yaml.load_all(text, yaml.CSafeLoader) if item}
    for item in objects.values():
        if item["kind"] in WORKLOADS:  # the name of the generated settings has their checksum
            metadata = item["spec"]["template"]["metadata"]
            metadata.get("annotations", {}).pop("checksum/settings", None)
            if metadata.get("annotations") == {}:
                del metadata["annotations"]
        if item["kind"] == "PersistentVolumeClaim":  # the annotations are for Helm and Argo CD
            del item["metadata"]["annotations"]
        for subject in item.get("subjects", []):
            del subject["namespace"]
    return objects


def find_changes(old: Any, new: Any, key: str = "") -> Any:
    """Return the strategic merge patch that turns a part of an object into another."""
    if isinstance(old, dict) and isinstance(new, dict):
        changes = {name: find_changes(old.get(name), part, name) for name, part in new.items() if old.get(name) != part}
        return changes | {name: None for name in old if name not in new}
    if key not in {"containers", "initContainers", "env", "volumes", "volumeMounts", "ports"} or old is None:
        return new
    # These lists are merged entry by entry.
    old_by_name = {entry["name"]: entry for entry in old}
    if removed := old_by_name.keys() - {entry["name"] for entry in new}:
        raise ValueError(f"{key}: a patch cannot remove {', '.join(removed)}")
    changed = [entry for entry in new if entry not in old]
    return [{"name": entry["name"]} | find_changes(old_by_name.get(entry["name"]), entry) for entry in changed]


def make_folder(kustomization: dict[str, Any], old: Objects, new: Objects) -> dict[str, str]:
    """Return the files of a folder that turns the old objects into the new ones, by name."""
    if removed := old.keys() - new.keys():
        raise ValueError(f"a folder cannot remove {removed}")
    added = [item for key, item in new.items() if key not in old and key not in {SETTINGS, *MONITORING_FILES}]
    patches = []
    for (kind, name), item in new.items():
        if (kind, name) == SETTINGS or old.get((kind, name), item) == item:
            continue
        patch = {"apiVersion": item["apiVersion"], "kind": kind, "metadata": {"name": name}}
        patches.append(
            {"target": {"kind": kind, "name": name}, "patch": dump(patch | find_changes(old[kind, name], item))}
        )
    if SETTINGS in old and (settings := find_changes(old[SETTINGS]["data"], new[SETTINGS]["data"])):
        literals = [f"{name}={value}" for name, value in settings.items()]
        kustomization["configMapGenerator"] = [{"name": SETTINGS[1], "behavior": "merge", "literals": literals}]
    if added:
        kustomization["resources"] = [*kustomization.get("resources", []), "objects.yaml"]
    if patches:
        kustomization["patches"] = patches
    return {"kustomization.yaml": dump(kustomization)} | ({"objects.yaml": dump(*added)} if added else {})


def make_base() -> dict[str, str]:
    """Return the files of the base."""
    objects = render(*BASE_ARGUMENTS)
    kustomization = {
        "apiVersion": "kustomize.config.k8s.io/v1beta1",
        "kind": "Kustomization",
        "labels": [{"pairs": {"app.kubernetes.io/name": "rapid", "app.kubernetes.io/part-of": "rapid"}}],
        "configMapGenerator": [{"name": SETTINGS[1], "envs": ["settings.env"]}],
    }
    settings = "".join(f"{name}={value}\n" for name, value in objects[SETTINGS]["data"].items())
    return make_folder(kustomization, {}, objects) | {"settings.env": settings}


def make_component(name: str) -> dict[str, str]:
    """Return the files of a component."""
    needed, own = COMPONENTS[name]
    before = (*BASE_ARGUMENTS, f"--set={needed}") if needed else BASE_ARGUMENTS
    kustomization: dict[str, Any] = {"apiVersion": "kustomize.config.k8s.io/v1alpha1", "kind": "Component"}
    if name == "monitoring":
        options = {"labels": {"grafana_dashboard": "1"}, "disableNameSuffixHash": True}
        dashboard = {"name": "rapid-dashboard", "files": ["rapid.json=dashboard.json"], "options": options}
        kustomization |= {"resources": ["alerts.yaml"], "configMapGenerator": [dashboard]}
    return make_folder(kustomization, render(*before), render(*before, f"--set={own}"))


def make_overlay(name: str) -> dict[str, str]:
    """Return the files of an overlay."""
    parent = OVERLAYS[name][0]
    old = render(*(BASE_ARGUMENTS if parent.endswith("base") else list_arguments(Path(parent).name)))
    new = render(*list_arguments(name))
    kustomization = {
        "apiVersion": "kustomize.config.k8s.io/v1beta1",
        "kind": "Kustomization",
        "namespace": NAMESPACES.get(name, "rapid"),
        "resources": [parent],
    }
    if new.keys() - old.keys() >= MONITORING_FILES:
        kustomization["components"] = ["../../components/monitoring"]
        old = render(*BASE_ARGUMENTS, "--set=monitoring=true")
    return make_folder(kustomization, old, new)


def make_setting_names() -> str:
    """Return the variables of all settings, by which the chart recognises a misspelt one."""
    names = {name.removesuffix("_FILE") for name in list_variables(get_settings_class())}
    return "".join(f"{name}\n" for name in sorted(names))


def make_chart_files() -> dict[Path, str]:
    """Return what the chart takes from the code."""
    folder = K8S / "chart" / "files"
    return {
        folder / "settings.txt": make_setting_names(),
        folder / "former-settings.yaml": yaml.safe_dump(list_former_variables()),
        folder / "formats.txt": f"{FORMATS}\n",
    }


def make_files() -> dict[Path, str]:
    """Return the content of all generated files."""
    folders = {"base": make_base()}
    folders |= {f"components/{name}": make_component(name) for name in COMPONENTS}
    folders |= {f"overlays/{name}": make_overlay(name) for name in OVERLAYS}
    texts = {K8S / folder / name: HEADER + text for folder, files in folders.items() for name, text in files.items()}
    return texts | make_chart_files()


if __name__ == "__main__":
    for make in (make_chart_files, make_files):  # Helm reads the chart's own files.
        for path, content in make().items():
            path.write_text(content, encoding="utf-8")
