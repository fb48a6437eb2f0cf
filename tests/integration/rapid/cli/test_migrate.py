"""`rapid migrate`, and roles that wait for it."""

import asyncio
import shutil
from pathlib import Path

import pytest
from typer.testing import CliRunner

from rapid.cli import app
from rapid.errors import StoreError
from rapid.stores.results.engine import needs_migration
from rapid.system.settings import make_settings
from rapid.system.starting import open_results_with_retries
from tests.compatibility.archives import unpack
from tests.support.valkey import serve_valkey


@pytest.fixture
def old_store(tmp_path: Path) -> str:
    return str(shutil.copy(unpack("e761e73") / "data/results.sqlite", tmp_path))


def migrate(results_url: str, *options: str, **variables: str):
    settings = {"RAPID_CAMERA": "LSSTCam", "RAPID_RESULTS_URL": results_url, **variables}
    return CliRunner().invoke(app, ["migrate", *options], env=settings)


def test_a_role_leaves_the_migration_to_the_command(old_store):
    settings = make_settings(camera="LSSTCam", results_url=old_store, migrate_at_start=False)

    async def open_once() -> None:
        stop = asyncio.Event()
        stop.set()
        (await open_results_with_retries(settings, stop)).close()

    with pytest.raises(StoreError, match="waiting for `rapid migrate`"):
        asyncio.run(open_once())
    assert needs_migration(old_store)

    result = migrate(old_store)
    assert result.exit_code == 0, result.output
    asyncio.run(open_once())


def test_a_misspelt_store_is_not_created(tmp_path):
    assert migrate(str(tmp_path / "reslts.sqlite")).exit_code != 0
    assert not list(tmp_path.iterdir())


def test_kubernetes_is_needed_only_if_a_format_has_changed(old_store, tmp_path, monkeypatch):
    monkeypatch.setattr("kubernetes.config.kube_config.KUBE_CONFIG_DEFAULT_LOCATION", str(tmp_path / "none"))
    monkeypatch.delenv("KUBERNETES_SERVICE_HOST", raising=False)
    with serve_valkey(tmp_path / "valkey") as valkey:
        refused = migrate(old_store, "--stop-pods", RAPID_REDIS_URL=valkey.url)
        assert "there is no Kubernetes cluster" in refused.output + str(refused.exception)
        assert needs_migration(old_store)

        first_start = migrate(str(tmp_path / "new.sqlite"), "--stop-pods", RAPID_REDIS_URL=valkey.url)
        assert first_start.exit_code == 0, first_start.output
