"""A Valkey server with the logins of the neighbouring systems."""

from collections.abc import Iterator

import pytest
import redis
import redis.asyncio
from typer.testing import CliRunner

from rapid.cli import app
from rapid.job_queue.valkey import free_port
from tests.support.failover import run_server
from tests.support.users import PASSWORDS

SHARED_PASSWORD = "the-password-that-the-summit-has"
CONTROL, READBACK = "RUBINTV_CONTROL_CHIP_SELECTION", "RUBINTV_CONTROL_CHIP_SELECTION_READBACK"
STATUS = "stream:CLUSTER_STATUS_SFM_SET_0"


@pytest.fixture(scope="module")
def port(tmp_path_factory) -> Iterator[int]:
    folder, port = tmp_path_factory.mktemp("neighbours"), free_port()
    for role, password in (PASSWORDS | {"neighbours": SHARED_PASSWORD}).items():
        (folder / role).write_text(password)
    users = folder / "users.acl"
    arguments = ["acl", "--camera", "LSSTCam", "--passwords", str(folder), "--neighbours", "--output", str(users)]
    assert CliRunner().invoke(app, arguments).exit_code == 0
    with run_server(folder / "server", "--port", port, "--aclfile", users, "--notify-keyspace-events", "K$"):
        yield port


@pytest.fixture
def admin(port) -> Iterator[redis.Redis]:
    """Yield the administrator's client, with an empty database and an empty log of refused commands."""
    with redis.Redis("127.0.0.1", port, username="rapid-admin", password=PASSWORDS["admin"]) as client:
        client.flushall()
        client.acl_log_reset()
        yield client
