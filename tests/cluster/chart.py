"""Our chart, rendered by the real Helm."""

import json
import re
import shutil
import subprocess
from functools import lru_cache
from typing import Any

import pytest
import yaml

from tests.cluster.manifests import K8S

CHART = K8S / "chart"
SUMMIT = (
    f"--values={CHART / 'values-summit.yaml'}",
    "--set=global.host=summit.example,global.vaultSecretsPath=secret/phalanx/summit",
)
"""The arguments with which Argo CD renders the chart at the summit."""

LATISS = (f"--values={CHART / 'values-summit-latiss.yaml'}", SUMMIT[1], "--namespace=rapid-latiss")
LATISS_AS_GUEST = (*LATISS, "--set=valkey.host=rapid")
"""Likewise for LATISS: alone, and with the Valkey of LSSTCam's release."""

VAULT = {name: f"the-value-of-{name}" for name in yaml.safe_load((CHART / "secrets.yaml").read_text())}
VAULT["efd-password"] = 'with "quotes" and \\'
"""Entries of Vault for the tests."""

needs_helm = pytest.mark.skipif(not shutil.which("helm"), reason="helm is missing; make test installs conda-forge's")


def helm(*arguments: str) -> "subprocess.CompletedProcess[str]":
    return subprocess.run(["helm", *arguments], capture_output=True, text=True, check=False, timeout=60)


@lru_cache(maxsize=16)
def render_chart(*arguments: str) -> tuple[dict[str, Any], ...]:
    """Return the objects that `helm template` makes, by default in the namespace ``rapid``."""
    process = helm("template", "rapid", str(CHART), "--namespace=rapid", *arguments)
    assert process.returncode == 0, process.stderr
    return tuple(item for item in yaml.load_all(process.stdout, yaml.CSafeLoader) if item)


def read_pooler_parameters() -> dict[str, str]:
    """Return the settings that CloudNativePG gives each PgBouncer of the summit."""
    (pgbouncer,) = (item["spec"]["pgbouncer"] for item in render_chart(*SUMMIT) if item["kind"] == "Pooler")
    return {"pool_mode": pgbouncer["poolMode"], **pgbouncer["parameters"]}


def read_script_url() -> str:
    """Return the URL that the manual gives to the summit's scripts, with their password from `VAULT`."""
    manual = (K8S.parent / "docs/howto/summit.md").read_text()
    (url,) = re.findall(r'"(redis://rapid-script:.*?)"', manual)
    return url.format(password=VAULT["valkey-script-password"])


def make_secrets(objects, vault: dict[str, str] = VAULT) -> dict[str, dict[str, str]]:
    """Return the secrets of our namespace, as the Vault Secrets Operator fills their templates."""

    def fill(template: str) -> str:
        expression = r'{% index \.Secrets "([^"]+)"( \| toJson)? %}'
        return re.sub(expression, lambda match: (json.dumps if match[2] else str)(vault[match[1]]), template)

    return {
        item["metadata"]["name"]: {key: fill(text) for key, text in item["spec"].get("templates", {}).items()}
        for item in objects
        if item["kind"] == "VaultSecret" and "namespace" not in item["metadata"]
    }
