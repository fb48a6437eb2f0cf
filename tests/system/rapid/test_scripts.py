"""A script gets the verdict that the observer sees, and can move a focuser on its word."""

import json
import random
import runpy
from datetime import UTC, datetime, timedelta

import httpx
import pytest
import redis

from payloads.verdict.verdict import Verdict
from rapid.client import RapidClient
from rapid.system.running_system import read_running_settings
from tests.support.manual.newcomer import Newcomer
from tests.support.manual.pages import ROOT, read_blocks

pytestmark = [pytest.mark.slow("starts the whole system"), pytest.mark.timeout(1200)]

EXAMPLES = ROOT / "docs" / "examples"
SimulatedTelescope = runpy.run_path(str(EXAMPLES / "simulated_telescope.py"))["SimulatedTelescope"]

FIRST_NIGHT = datetime(2025, 1, 1, 22, tzinfo=UTC)
TOKEN = "a-token-for-this-test-only"


class Observatory:
    """A running system for the simulated telescope."""

    def __init__(self, user, system, raws):
        self.user, self.raws, self.display = user, raws, system.display
        self.redis_url = read_running_settings(user.folder / "rapid-data")["redis_url"]
        self.client = RapidClient(self.redis_url, "LoopCam")
        self._http = httpx.Client(base_url=f"{self.display}api/", timeout=60, trust_env=False)
        self._n_nights = 0

    def make_telescope(self, **fields):
        """Return a telescope in a night that is too far from the others to learn its focus from them."""
        self._n_nights += 1
        return SimulatedTelescope(self.raws, clock=FIRST_NIGHT + timedelta(days=20 * self._n_nights), **fields)

    def get(self, route):
        return self._http.get(route).raise_for_status().json()

    def post(self, route, document):
        self._http.post(route, json=document, headers={"Authorization": f"Bearer {TOKEN}"}).raise_for_status()

    def close(self):
        self.client.close()
        self._http.close()

    def ask_without_our_package(self, request):
        with redis.Redis.from_url(self.redis_url, socket_timeout=90) as plain:
            ticket = plain.xadd("rapid:{LoopCam}:requests", {"request": json.dumps(request)}).decode()
            key = f"rapid:{{LoopCam}}:answer:{ticket}"
            return json.loads(plain.blmove(key, key, 60))["answer"]


@pytest.fixture(scope="module")
def observatory(tmp_path_factory):
    home = tmp_path_factory.mktemp("scripts")
    user = Newcomer(home, is_forking=True)
    user.variables["RAPID_TOKEN"] = TOKEN
    raws = home / "raws"
    raws.mkdir()
    SimulatedTelescope(raws, clock=FIRST_NIGHT).expose()
    with user.running(f"rapid up {raws} --workers 1") as system:
        started = Observatory(user, system, raws)
        yield started
        started.close()


@pytest.fixture
def close_focus_loop(tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(EXAMPLES)
    (block,) = (block for block in read_blocks(ROOT / "docs/tutorials/focus_loop.md") if "def close" in block.text)
    (tmp_path / "script.py").write_text(block.text)
    return runpy.run_path(str(tmp_path / "script.py"))["close_focus_loop"]


@pytest.mark.parametrize("seed", range(20))
def test_the_tutorial_closes_the_focus_loop(observatory, close_focus_loop, seed):
    rng = random.Random(seed)
    best = rng.uniform(4000, 8000)
    start = round(best + rng.choice([-1, 1]) * rng.uniform(150, 400))
    telescope = observatory.make_telescope(best_position=best, position=start)
    moves = []

    def move(position):
        if seed % 2:
            telescope.expose()  # It was under way, and shows the position before the move.
        moves.append(position)
        telescope.move(position)

    found = close_focus_loop(observatory.client, move, telescope.expose, start=start, step=100)

    assert found == pytest.approx(best, abs=25)
    assert [position for position in moves if (position - start) % 100] in ([found], [])


def describe(grade, cause, actions):
    return str(grade), cause and str(cause), [(action["code"], action["value"]) for action in actions]


def describe_verdict(verdict):
    return describe(verdict.judgement, verdict.main_cause, [action.model_dump() for action in verdict.actions])


@pytest.mark.parametrize("seed", range(3))
def test_everybody_gets_the_same_verdict_whatever_others_ask_for(observatory, seed):
    rng = random.Random(seed)
    client = observatory.client
    telescope = observatory.make_telescope(position=5950)
    limits = [{"require": "image_quality", "limit": 0.5}]
    seen, corrected = {}, set()

    for index in range(10):
        telescope.best_position = 5950 + (rng.choice([0, 500]) if index > 5 else 0) + 500 * (index == 5)
        verdict = client.next_verdict(telescope.expose(), timeout_s=120)
        seen[verdict.exposure_id] = describe_verdict(verdict)

        earlier = rng.choice(list(seen))
        meddling = rng.choice(["campaign", "trial", "repeat", "grade"])
        if meddling == "campaign":
            observatory.user.type(f"rapid campaign start run{seed}x{index} --night {earlier // 100_000} --wait")
        elif meddling == "trial":
            (tried,) = client.request(exposures=earlier, requirements=limits, reuse=False).wait(120).exposures
            assert tried.verdict.judgement == "bad"
        elif meddling == "repeat":
            (repeated,) = client.request(exposures=earlier, reuse=False).wait(120).exposures
            assert describe_verdict(repeated.verdict) == seen[earlier]
        else:
            observatory.post("log", {"exposure_id": earlier, "verdict": "bad"})
            corrected.add(earlier)

    assert {grade for grade, _, _ in seen.values()} >= {"good", "bad"}
    for exposure, expected in seen.items():
        verdict = client.next_verdict(exposure, timeout_s=60)
        (answer,) = client.request(exposures=exposure).wait(120).exposures
        (plain,) = observatory.ask_without_our_package({"select": {"exposures": [exposure]}})["exposures"]
        looked_up = observatory.ask_without_our_package({"select": {"verdict": exposure}})
        headline = observatory.get(f"exposures/{exposure}")["row"]["headline"]

        assert describe_verdict(verdict) == describe_verdict(answer.verdict) == expected
        plain_verdict = Verdict.model_validate(plain["verdict"])
        assert describe(plain_verdict.judgement, plain_verdict.main_cause, plain["actions"]) == expected
        assert looked_up["actions"] == plain["actions"]
        assert verdict.current_grade == answer.current_grade == plain["current_grade"]
        if exposure in corrected:
            assert verdict.current_grade == "bad"
        else:
            assert verdict.current_grade == headline["mark"]
            assert describe(headline["mark"], headline["cause"], headline["actions"]) == expected
    assert not any(record.is_look_up for record in client.recent())
