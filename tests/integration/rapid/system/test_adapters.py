"""Another package connects a system in the same way as the adapters for the Rubin Observatory, which can be left out."""

import json
import os
import re
import shutil
import subprocess
import sys
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path

import httpx
import pytest
import redis

from rapid.coordination.publishing.store import get_status
from rapid.job_queue.client import JobQueue
from rapid.stores.results.store import open_results
from tests.support.night import adopt_small_camera, make_plan, take_all
from tests.support.paths import ROOT
from tests.support.records import make_summary
from tests.support.simple_verdicts import judge_metrics
from tests.support.valkey import serve_valkey
from tests.support.waiting import TIMEOUT_S, wait_until

EXAMPLE = "\n".join(re.findall(r"```python\n(.*?)```", (ROOT / "docs/howto/adapters.md").read_text(), re.DOTALL))
RAPID = (sys.executable, "-P", "-c", "from rapid.cli import main; main()")

OTHERS = """
import asyncio

from rapid.publish.destinations import DestinationStatus, Mirror
from rapid.system.adapters import Adapter, SettingsGroup

class Clash(Adapter):
    class Config(SettingsGroup):
        camera: str = "other"

class Failing(Adapter):
    duty = "grade_files"

    def make_destinations(self, context):
        raise KeyError("no login")

    async def run_in_publisher(self, context):
        raise KeyError("no login")

    def make_mirrors(self, context):
        return [BrokenMirror()]

class BrokenMirror(Mirror):
    name = "broken"
    status = property(lambda self: 1 / 0)

    async def run(self, *arguments):
        raise KeyError("no login")

    catch_up = drain = list_pending = run

class Undecided(Adapter):
    is_configured = property(lambda self: 1 / 0)

class Counting(Adapter):
    duty, is_guarded = "grade_files", False

    def make_mirrors(self, context):
        return [CountingMirror(context)]

class CountingMirror(Mirror):
    name, n_sent = "counting", 0

    def __init__(self, context):
        super().__init__()
        self.context = context

    @property
    def status(self):
        return DestinationStatus(name=self.name, n_sent=self.n_sent)

    async def run(self, stop):
        self.n_sent = len(self.context.results.nights(self.context.camera.name))
        self.ready.set()
        await stop.wait()

    async def catch_up(self):
        await asyncio.Event().wait()

    async def drain(self, timeout_s):
        return True

    async def list_pending(self):
        return []

def greet(name: str):
    "Greet somebody."
    print("Hello,", name)
"""


def install(folder: Path, entry_points: str, *, example: str = EXAMPLE) -> dict[str, str]:
    """Install a package, and return the environment in which it is found."""
    (folder / "grade_files.py").write_text(example)
    (folder / "others.py").write_text(OTHERS)
    (folder / "site-1.dist-info").mkdir()
    (folder / "site-1.dist-info/entry_points.txt").write_text(
        f"[rapid.adapters]\ngrade_files = grade_files:GradeFiles\n{entry_points}"
    )
    return os.environ | {"PYTHONPATH": str(folder), "RAPID_GRADES_FOLDER": str(folder / "grades")}


def run(environment: dict[str, str], *words: str) -> subprocess.CompletedProcess:
    return subprocess.run([*RAPID, *words], env=environment, capture_output=True, text=True, timeout=TIMEOUT_S)


@contextmanager
def publishing(folder: Path, environment: dict[str, str]):
    """Run a publish role on one stored summary, and yield the names of its destinations."""
    with closing(open_results(str(folder / "results.sqlite"))) as results:
        results.put_summary(make_summary(7, verdict=judge_metrics()))
    with serve_valkey(folder / "valkey") as valkey, JobQueue(valkey.url, "LSSTCam") as job_queue:
        words = "publish", "--camera", "LSSTCam", "--data", str(folder), "--redis", valkey.url
        with subprocess.Popen([*RAPID, *words], env=environment) as role:
            try:
                wait_until(lambda: job_queue.execute(get_status))
                yield [destination.name for destination in job_queue.execute(get_status).destinations]
            finally:
                role.terminate()


@pytest.mark.parametrize("shadow", [{}, {"RAPID_SHADOW": "true", "RAPID_DUTIES": "grade_files"}], ids=["live", "duty"])
def test_the_adapter_of_the_manual_publishes_beside_failing_ones(tmp_path, shadow):
    environment = (
        install(tmp_path, "failing = others:Failing\nundecided = others:Undecided\nmissing = nowhere:Adapter\n")
        | shadow
    )
    written = tmp_path / "grades" / "2026112000007.txt"
    with publishing(tmp_path, environment) as names:
        assert names == ["broken", "grade_files"]
        wait_until(lambda: written.exists() and written.read_text())
    assert written.read_text() == judge_metrics().judgement.value


@pytest.mark.parametrize(
    "declaration", ['duty = "grade_files"', "", "runs_in_shadow = True"], ids=["other duty", "no duty", "only reads"]
)
def test_shadow_mode_leaves_out_the_destinations_without_their_duty(tmp_path, declaration):
    environment = install(tmp_path, "", example=EXAMPLE.replace('duty = "grade_files"', declaration))
    with publishing(tmp_path, environment | {"RAPID_SHADOW": "true", "RAPID_DUTIES": "metrics,consdb"}) as names:
        assert names == []


def test_a_mirror_and_a_destination_work_without_the_guard(tmp_path):
    example = EXAMPLE.replace('duty = "grade_files"', 'duty, is_guarded = "grade_files", False')
    with publishing(tmp_path, install(tmp_path, "counting = others:Counting\n", example=example)) as names:
        assert names == ["counting", "grade_files"]
        wait_until((tmp_path / "grades" / "2026112000007.txt").exists)


def test_the_source_and_the_list_of_requests_of_the_manual(tmp_path, monkeypatch):
    entries = "[rapid.sources]\nmarked = grade_files:MarkedRaws\n[rapid.request_lists]\nagain = grade_files:LISTS\n"
    adopt_small_camera(tmp_path, monkeypatch, only="R22_S11")
    environment, raws = install(tmp_path, entries), tmp_path / "raws"
    plan = make_plan([{"kind": "science", "n": 2, "physical_filter": "r_57"}])
    _, marked = take_all(plan, raws)
    (raws / "damaged.fits").write_text("no image")
    (raws / "damaged.fits.done").touch()

    with (
        serve_valkey(tmp_path / "valkey") as valkey,
        redis.Redis.from_url(valkey.url) as script,
        closing(open_results(str(tmp_path / "results.sqlite"))) as results,
        ExitStack() as roles,
    ):
        environment |= {"RAPID_CAMERA": "SmallCam9", "RAPID_DATA": str(tmp_path), "RAPID_REDIS_URL": valkey.url}
        environment |= {"RAPID_RAWS": f"marked:{raws}"}
        for role in ("head", "gather", "worker"):
            roles.callback(roles.enter_context(subprocess.Popen([*RAPID, role], env=environment)).terminate)
        wait_until(lambda: results.quarantined("SmallCam9"))
        for raw in raws.rglob("*_000002_*.fits"):
            Path(f"{raw}.done").touch()
        wait_until(lambda: results.latest_summary("SmallCam9", marked))

        script.rpush("SmallCam9-again", marked)
        answer = json.loads(wait_until(lambda: script.lpop(f"SmallCam9-again:{marked}")))
        assert answer["state"] == "done"
        script.rpush("SmallCam9-again", "last")
        assert b"is not an exposure id" in wait_until(lambda: script.lpop("SmallCam9-again:last"))
        assert results.exposures_of_night("SmallCam9", plan.day_obs) == {marked}


def test_its_settings_and_options_are_those_of_the_system(tmp_path):
    environment = install(tmp_path, "clash = others:Clash\n")
    shown = run(environment, "config", "--json")
    values = {setting["name"]: setting["value"] for setting in json.loads(shown.stdout)}
    assert (values["RAPID_GRADES_FOLDER"], values["RAPID_CAMERA"]) == (str(tmp_path / "grades"), "LSSTCam")
    assert "adapter clash: its Config declares camera, which exists already" in shown.stderr
    assert "--grades FOLDER" in run(environment, "up", "--help").stdout


def test_a_package_adds_commands_and_one_that_is_broken_fails_alone(tmp_path):
    commands = "[rapid.commands]\ngreet = others:greet\nsinks.greet = others:greet\nsinks.broken = nowhere:run\n"
    environment = install(tmp_path, commands)
    assert (
        run(environment, "greet", "Vega").stdout == run(environment, "sinks", "greet", "Vega").stdout == "Hello, Vega\n"
    )
    assert re.search(r"greet +Greet somebody", run(environment, "--help-all").stdout)
    assert "cannot import nowhere:run" in run(environment, "sinks", "broken").stderr


def test_the_command_and_the_route_of_the_manual(tmp_path):
    entries = "[rapid.commands]\ngrades = grade_files:list_grades\n[rapid.routes]\ngrades = grade_files:make_routes\n"
    environment = install(tmp_path, f"{entries}broken = others:greet_nobody\n")
    (tmp_path / "grades").mkdir()
    (tmp_path / "grades" / "1.txt").touch()
    assert run(environment, "grades").stdout == f"{tmp_path / 'grades' / '1.txt'}\n"
    with serve_valkey(tmp_path / "valkey") as valkey:
        words = "display", "--camera", "LSSTCam", "--data", str(tmp_path), "--redis", valkey.url, "--port", "0"
        with subprocess.Popen([*RAPID, *words], env=environment, stdout=subprocess.PIPE, text=True) as display:
            try:
                url = display.stdout.readline().strip()
                assert httpx.get(f"{url}api/grades/nights", timeout=TIMEOUT_S, trust_env=False).json() == 0
            finally:
                display.terminate()


@pytest.mark.slow("It plays the small demo with roles that start cold.")
def test_the_small_demo_runs_without_the_adapters_of_the_rubin_observatory(tmp_path):
    shutil.copytree(ROOT / "rapid", tmp_path / "source" / "rapid", ignore=shutil.ignore_patterns("rubin"))
    environment = os.environ | {"PYTHONPATH": str(tmp_path / "source")}
    settings = run(environment, "config", "--json")
    assert (settings.stderr, "RAPID_PUBLISH_CONSDB" in settings.stdout) == ("", False)
    words = "demo", "--small", "--exit", "--port", "0"
    demo = subprocess.run([*RAPID, *words], env=environment, cwd=tmp_path, capture_output=True, text=True, timeout=900)
    assert demo.returncode == 0, demo.stdout + demo.stderr
