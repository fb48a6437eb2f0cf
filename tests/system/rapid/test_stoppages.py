"""Whatever stops the work, one alert names the cause, it ends by itself, and no raw is lost. All times are the real ones."""

import contextlib
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
import redis

from rapid.base.runtime.plugins import list_entry_points
from tests.support.alerts.services import serve_web
from tests.support.postgres import serve_postgres
from tests.support.running_night import RunningNight, read_status, running_night
from tests.support.silent_disk import mounted, suspended
from tests.support.site_plugins import install_site_package
from tests.support.system.stoppages import STOPPAGE_RULES, failing_postgresql, with_file

pytestmark = [pytest.mark.slow("an alert follows a stoppage after a minute"), pytest.mark.timeout(900)]

CAMERA_RULES = {"no_image", "missing_exposure", "absent_detectors"}


class Site:
    """The services of a night, each of which can be made to fail."""

    def __init__(self, folder: Path, stack: contextlib.ExitStack, monkeypatch) -> None:
        self.folder, self._stack, self._monkeypatch = folder, stack, monkeypatch
        self.night: RunningNight
        self.settings: dict[str, object] = {}
        self.file_server = 0

    def prepare(self, part: str, fault: str) -> None:
        if part == "postgresql":
            self.settings["results_url"] = self._stack.enter_context(serve_postgres())
        elif part in {"step", "destination"}:
            group = "rapid.gather_steps" if part == "step" else "rapid.destinations"
            install_site_package(self.folder / "site", self._monkeypatch, group)
            self._stack.callback(list_entry_points.cache_clear)
        elif part in {"products", "sqlite", "raws"}:
            disk = self.folder / "disk"
            if fault == "hangs":
                files = self.folder / ("raws" if part == "raws" else "files")
                self.file_server = self._stack.enter_context(mounted(files, disk))
            elif part != "raws":
                self._stack.enter_context(small_disk(disk))
            locations = {"products": ("products_url", disk / "products"), "sqlite": ("results_url", disk / "db.sqlite")}
            if part != "raws" or fault == "hangs":
                name, path = locations.get(part, ("raws", disk))
                self.settings[name] = str(path)

    def fail(self, part: str, fault: str) -> contextlib.AbstractContextManager:
        if part == "redis":
            return failing_redis(self.night, fault)
        if part == "postgresql":
            return failing_postgresql(str(self.settings["results_url"]), fault)
        if part in {"step", "destination"}:
            return with_file(self.folder / "site" / f"{part}.fault", fault)
        if fault == "hangs":
            return suspended(self.file_server)
        return moved_raws(self.night) if part == "raws" else failing_disk(self.folder / "disk", fault)


@contextlib.contextmanager
def small_disk(mount: Path) -> Iterator[None]:
    mount.mkdir()
    if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64m", "tmpfs", mount], check=False).returncode:
        pytest.skip("needs the permission to mount a file system")
    try:
        yield
    finally:
        subprocess.run(["umount", "--lazy", mount], check=True)


@contextlib.contextmanager
def failing_disk(mount: Path, fault: str) -> Iterator[None]:
    if fault == "full":
        with contextlib.suppress(OSError):
            (mount / "filler").write_bytes(bytes(shutil.disk_usage(mount).total))
        yield
        (mount / "filler").unlink()
    elif fault == "read_only":
        subprocess.run(["mount", "-o", "remount,ro", mount], check=True)
        yield
        subprocess.run(["mount", "-o", "remount,rw", mount], check=True)
    else:
        (mount / "products").rename(mount / "away")
        with with_file(mount / "products", "A file is in its place."):
            yield
        (mount / "away").rename(mount / "products")


@contextlib.contextmanager
def moved_raws(night: RunningNight) -> Iterator[None]:
    """The camera goes on writing, but the head's folder is gone."""
    watched = night.raws
    night.raws = watched.rename(watched.with_name("away"))
    yield
    night.raws = night.raws.rename(watched)


@contextlib.contextmanager
def failing_redis(night: RunningNight, fault: str) -> Iterator[None]:
    if fault == "hangs":
        with suspended(night.roles.processes()["valkey"]):
            yield
        return
    name, value = {"full": ("maxmemory", 1), "read_only": ("min-replicas-to-write", 1), "refuses": ("maxclients", 1)}[
        fault
    ]
    with redis.Redis.from_url(night.roles.redis_url, single_connection_client=True) as client:
        before = client.config_get(name)[name]
        client.config_set(name, value)
        if fault == "refuses":
            client.client_kill_filter(_type="normal")
        yield
        client.config_set(name, before)


ROWS = [
    ("redis", "refuses", "system_down", "Redis fails"),
    ("redis", "hangs", "system_down", "no answer"),
    ("redis", "full", "system_down", "memory is full"),
    ("redis", "read_only", "system_down", "replicas"),
    ("postgresql", "refuses", "system_down", "not permitted to log in"),
    ("postgresql", "hangs", "system_down", "results store"),
    ("postgresql", "read_only", "system_down", "read-only"),
    ("sqlite", "full", "system_down", "full"),
    ("raws", "refuses", "stopped_work", "is gone"),
    ("raws", "hangs", "stopped_work", "raws: no answer"),
    ("products", "refuses", "stuck_jobs", "Not a directory"),
    ("products", "hangs", "stuck_jobs", "products store: no answer"),
    ("products", "full", "stuck_jobs", "No space left"),
    ("products", "read_only", "stuck_jobs", "Read-only"),
    ("step", "hangs", "failing_service", "gather step rings"),
    ("destination", "hangs", "failing_service", "destination archive"),
]


@pytest.mark.parametrize(("part", "fault", "rule", "cause"), ROWS, ids=[f"{row[0]}-{row[1]}" for row in ROWS])
def test_a_stoppage_has_one_alert_and_ends_by_itself(tmp_path, monkeypatch, part, fault, rule, cause):
    with contextlib.ExitStack() as stack:
        site, receiver = Site(tmp_path, stack, monkeypatch), stack.enter_context(serve_web())
        site.prepare(part, fault)
        (tmp_path / "alerts.yaml").write_text(f"receivers: [{{webhook: '{receiver.url}'}}]")
        settings = site.settings | {"alerts": tmp_path / "alerts.yaml"}
        site.night = night = stack.enter_context(running_night(tmp_path, monkeypatch, **settings))

        def list_messages(status: str) -> list[dict]:
            rules = STOPPAGE_RULES | CAMERA_RULES
            return [one for one in receiver.documents if one["status"] == status and one["rule"] in rules]

        with site.fail(part, fault):
            exposure_ids = [night.take(2)]
            if part == "step":  # It fails once for each exposure, which still gets its summary.
                for seq_num in (3, 4):
                    night.wait_for_summary(exposure_ids[-1])
                    exposure_ids.append(night.take(seq_num))
            night.wait("the alert", lambda: list_messages("trigger"))
            assert "Nothing needs" not in read_status("--camera", "SmallCam9", "--redis", night.roles.redis_url)
            assert night.get("healthz").status_code == 200
            assert night.http.get(f"http://127.0.0.1:{night.port}/readyz?check_stores=false").status_code == 200

        for exposure_id in (*exposure_ids, night.take(5)):
            night.wait_for_summary(exposure_id)
        if part == "step":  # It is tried again after a pause.
            seq_nums = iter(range(6, 1000))
            night.wait(
                "the step", lambda: night.wait_for_summary(night.take(next(seq_nums))) or list_messages("resolve")
            )
        night.wait("the end of the alert", lambda: list_messages("resolve"))

        alert, *earlier = {message["alert_id"]: message for message in reversed(list_messages("trigger"))}.values()
        assert not earlier, [(message["rule"], message["text"]) for message in (*earlier, alert)]
        assert (alert["rule"], cause in alert["text"]) == (rule, True), alert["text"]
        assert night.get("api/failures").json() == {"failures": []}
