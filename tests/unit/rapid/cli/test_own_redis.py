"""A command that is given a data folder uses no Redis but that folder's, or the one that the user names."""

import socket

import pytest
from typer.testing import CliRunner

from rapid.cli import app


@pytest.mark.parametrize("command", ["status", "control get", "control set pattern=all"])
def test_no_connection_is_tried_if_no_system_runs_on_the_folder(command, tmp_path, monkeypatch):
    addresses = []
    monkeypatch.setattr(socket.socket, "connect", lambda _socket, address: addresses.append(address))
    arguments = [*command.split(), "--data", str(tmp_path), "--camera", "LATISS"]
    result = CliRunner().invoke(app, arguments, env={"RAPID_REDIS_URL": None})
    assert f"no system runs on the data folder {tmp_path}" in str(result.exception)
    assert addresses == []
