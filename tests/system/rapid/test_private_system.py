"""With default settings, only the owner of `rapid up` gets at its data, its Redis and its display."""

import os
import stat
import subprocess
from urllib.parse import urlsplit

import httpx
import psutil
import pytest
import redis

from rapid.client import RapidClient
from rapid.job_queue.valkey import free_port, server_binary
from rapid.system.private_data import close_data_folder
from tests.support.environment import make_clean_environment
from tests.support.fork_server import run_rapid
from tests.support.installation import open_installation
from tests.support.waiting import TIMEOUT_S, wait_until

NOBODY = 65534


@pytest.fixture(scope="module")
def system(tmp_path_factory):
    """`rapid up` on a data folder that was open to everybody; with the URLs of its display and its Redis."""
    installation = open_installation(tmp_path_factory.mktemp("site"), "LATISS")
    data = installation.folder / "data"
    data.mkdir()
    data.chmod(0o755)
    with installation.running() as display_url:
        yield data, display_url, installation.environment["RAPID_REDIS_URL"]


def test_redis_needs_the_password_of_the_printed_url(system):
    _, _, redis_url = system
    with redis.Redis("127.0.0.1", urlsplit(redis_url).port) as stranger, pytest.raises(redis.AuthenticationError):
        stranger.dbsize()
    with RapidClient(redis_url, "LATISS") as client:
        assert client.request(exposures=[2026112000001]).ticket


def test_the_password_is_in_no_log_command_line_or_output(system):
    data, display_url, redis_url = system
    password = urlsplit(redis_url).password
    holders = {file.name for file in data.rglob("*") if file.is_file() and password.encode() in file.read_bytes()}
    assert holders == {"valkey_password", "running.json"}
    assert {stat.S_IMODE((data / name).stat().st_mode) for name in holders} == {0o600}
    children = psutil.Process().children(recursive=True)
    assert not [process for process in children if password in " ".join(process.as_dict(["cmdline"])["cmdline"] or ())]
    for command in ("status", "config"):
        done = run_rapid(command, env=make_clean_environment() | {"RAPID_DATA": str(data)})
        assert done.returncode == 0
        assert password not in done.stdout + done.stderr
    assert password not in httpx.get(f"{display_url}api/now", trust_env=False, timeout=TIMEOUT_S).text


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can act as another account")
def test_another_account_cannot_read_the_data_folder(system):
    data, _, _ = system
    data.parent.chmod(0o755)

    def can_list(name: str) -> bool:  # The working directory spares it the private folders above.
        command = ["/bin/ls", name]
        options = {"user": NOBODY, "group": NOBODY, "extra_groups": [], "capture_output": True}
        return subprocess.run(command, cwd=data.parent, check=False, **options).returncode == 0

    assert [can_list(name) for name in ("raws", "data", "data/results.sqlite", "data/logs")] == [True, *[False] * 3]


@pytest.mark.parametrize("path", ["", "api/now", "api/nights", "api/events", "metrics"])
def test_the_display_answers_only_to_local_names(system, path):
    _, display_url, _ = system

    def get_status(host: str) -> int:
        options = {"headers": {"Host": host}, "trust_env": False, "timeout": TIMEOUT_S}
        with httpx.stream("GET", display_url + path, **options) as response:
            return response.status_code

    assert [get_status(host) for host in ("localhost:8080", "127.0.0.1", "[::1]:80")] == [200] * 3
    assert [get_status(host) for host in ("other.example", "localhost.example:8080")] == [403] * 2


@pytest.mark.parametrize(("mode", "expected"), [(0o777, 0o700), (0o750, 0o700), (0o2775, 0o2770), (0o700, 0o700)])
def test_only_a_folder_that_is_shared_on_purpose_stays_open_to_its_group(tmp_path, mode, expected):
    tmp_path.chmod(mode)
    assert close_data_folder(tmp_path) == (mode != expected)
    assert stat.S_IMODE(tmp_path.stat().st_mode) == expected


@pytest.mark.slow("a read-only server is given ten seconds to become the primary")
@pytest.mark.parametrize("cause", ["Redis 7 or later", "read-only replica"])
def test_a_redis_that_cannot_hold_the_job_queue_ends_the_command(tmp_path, cause):
    port = free_port()
    options = ["--rename-command", "FUNCTION", ""] if "7" in cause else ["--replicaof", "127.0.0.1", str(free_port())]
    command = [server_binary(), "--port", str(port), "--bind", "127.0.0.1", "--save", "", *options]
    with subprocess.Popen(command, cwd=tmp_path, stdout=subprocess.PIPE, text=True) as server:
        try:
            wait_until(lambda: "Ready to accept" in server.stdout.readline())
            places = (tmp_path, "--data", tmp_path / "data", "--redis", f"redis://127.0.0.1:{port}/0")
            done = run_rapid("up", *places, "--camera", "LATISS", "--port", "0", timeout=TIMEOUT_S)
        finally:
            server.terminate()
    assert (done.returncode, cause in done.stderr, "Traceback" in done.stderr) == (1, True, False)
