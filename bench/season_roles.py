"""Play nights through the real head, gather, publisher and display, on Valkey and PostgreSQL with the chart's limits."""

import asyncio
import os
import shutil
import subprocess
from collections import Counter
from collections.abc import Iterable
from contextlib import ExitStack, chdir, closing, suppress
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from statistics import median

import psutil
import redis
import yaml
from kubernetes.utils import parse_quantity
from role_costs import RAPID, measure_cpu_ms, read_cpu_ms, start_role
from season_stores import measure_bytes
from sky_raws import CAMERA_NAME, DAY_OBS
from slow_bucket import BUCKET
from stand_ins import TIMEOUT_S, Recording, Summit
from whole_system import list_processes

from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.gather.settling.settler import Settler
from rapid.job_queue.models import PROMPT
from rapid.job_queue.valkey import EmbeddedValkey
from rapid.stores.products.store import open_products
from rapid.stores.results.due import NightKey
from rapid.stores.results.due_schema import DueWork
from rapid.stores.results.store import open_results
from rapid.system.settings import make_settings
from rapid.system.supervisor import Supervisor
from replay.simulated.job_costs import BUILT_IN_COSTS
from replay.simulated.plan import PlannedExposure
from tests.season.nights import SUMMIT_VALUES, read_summit_limit
from tests.support.postgres import server_process

ROLES = ("head", "gather", "publish", "display")
ARRIVAL_S = 2.0
N_KEPT_RAWS = 50
"""Number of exposures whose raws stay in the watched folder."""


@dataclass
class PlayedNight:
    """The state after each exposure of a night.

    Attributes
    ----------
    delays_s
        Time from the last raw until the verdict was on the display.
    cpu_s, memory_mb
        By role, with its children. The CPU time is that since the start.
    sizes
        As `season_stores.measure_bytes` returns them.
    """

    delays_s: list[float] = field(default_factory=list)
    cpu_s: list[Counter[str]] = field(default_factory=list)
    memory_mb: list[Counter[str]] = field(default_factory=list)
    sizes: list[Counter[str]] = field(default_factory=list)

    def measure_costs(self, part: slice) -> dict[str, float]:
        """Return the medians over a part of the exposures."""
        numbers = range(1, len(self.delays_s))[part]
        costs = {"delay of the verdict [s]": median(self.delays_s[number] for number in numbers)}
        for role in (*ROLES, "PostgreSQL"):
            steps_s = (self.cpu_s[number][role] - self.cpu_s[number - 1][role] for number in numbers)
            costs[f"{role}: a visit [core-s]"] = median(steps_s)
        for role in ROLES:
            costs[f"{role}: memory [MB]"] = median(self.memory_mb[number][role] for number in numbers)
        return costs

    def measure_growth(self, first: int, last: int) -> dict[str, float]:
        """Return what each exposure after the one at ``first``, up to that at ``last``, has added to the stores."""
        return {name: (size - self.sizes[first][name]) / (last - first) for name, size in self.sizes[last].items()}


def read_memory_limits_mb() -> dict[str, float]:
    """Return the memory limits of the roles at the summit."""
    limits = {}
    for path in (SUMMIT_VALUES.with_name("values.yaml"), SUMMIT_VALUES):
        for role, values in yaml.safe_load(path.read_text())["roles"].items():
            if limit := values["resources"].get("limits", {}).get("memory"):
                limits[role] = float(parse_quantity(limit)) / 1e6
    return limits


def play_night(folder: Path, url: str, recording: Recording, exposures: Iterable[PlannedExposure]) -> PlayedNight:
    """Start the roles in a folder, and send exposures through them without idle time."""
    raws = folder / BUCKET
    raws.mkdir(parents=True, exist_ok=True)
    # No timeout makes a provisional summary, so that a slow machine does the same work.
    timeouts = {"gather_timeout_s": TIMEOUT_S, "regather_timeout_s": TIMEOUT_S, "deadline_s": TIMEOUT_S}
    stores = {"data": folder / "data", "results_url": url, "publish_rubintv": str(folder / "rubintv")}
    settings = make_settings(camera=CAMERA_NAME, raws=str(raws), port=0, build_calibs=False, **stores, **timeouts)
    night = PlayedNight()

    def sample() -> None:
        cpu_s, memory_mb = Counter(PostgreSQL=read_server_cpu_s(url)), Counter[str]()
        for label, process in list_processes(supervisor):
            with suppress(psutil.NoSuchProcess):
                cpu_s[label.split()[0]] += sum(process.cpu_times()[:4])
                memory_mb[label.split()[0]] += process.memory_info().rss / 1e6
        night.cpu_s.append(cpu_s)
        night.memory_mb.append(memory_mb)
        night.sizes.append(measure_bytes(results.engine, Path(settings.products)))
        for old in sorted(raws.glob("*/*"))[:-N_KEPT_RAWS]:
            shutil.rmtree(old)

    with ExitStack() as stack:
        results = stack.enter_context(closing(open_results(url)))
        supervisor = Supervisor(settings, n_workers=0, pool_workers={})
        stack.callback(supervisor.stop)
        with chdir(folder):  # so that the roles find the source through PYTHONPATH
            supervisor.start()
        with redis.Redis.from_url(supervisor.redis_url) as client:
            client.config_set("maxmemory", read_summit_limit())

        summit = Summit(supervisor, recording, results, BUILT_IN_COSTS["quicklook"].core_s, on_idle=sample)
        schedule = ((exposure, ARRIVAL_S) for exposure in exposures)
        timelines = asyncio.run(summit.run(schedule, len(recording.camera.science_ids)))
    night.delays_s = [timeline["verdict displayed"][0] for timeline in timelines]
    return night


def read_server_cpu_s(url: str) -> float:
    """Return the CPU time of PostgreSQL so far."""
    server = server_process(url)
    return (read_cpu_ms([server]) - read_cpu_ms([])) / 1000


def settle_night(folder: Path, url: str) -> None:
    """Judge the played night with hindsight, as the gather does between exposures."""
    with closing(open_results(url)) as results:
        settler = Settler(results, open_products(str(folder / "data/products")), load_camera(CAMERA_NAME))
        settler.store.mark([NightKey(CAMERA_NAME, PROMPT, DAY_OBS)], DueWork.HINDSIGHT)
        list(settler.settle([DAY_OBS]))


def measure_starts_and_pages(folder: Path, url: str, exposure_id: int) -> dict[str, float]:
    """Return the CPU time of each role's start, of pages at their first call, and of commands, with the database's."""
    day_obs = exposure_id_to_day_obs(exposure_id)
    pages = {
        "Now": "/now",
        "Night": f"/api/nights/{day_obs}",
        "an exposure": f"/api/exposures/{exposure_id}",
        "night report": f"/api/nights/{day_obs}/report",
        "Calibrations": f"/api/calibrations/nights/{day_obs}",
        "Cluster": "/api/cluster",
        "list of nights": "/api/nights",
        "list of trends": "/api/trends/metrics",
    }
    costs, servers = {}, [server_process(url)]
    costs["hindsight of the night [core-s]"] = measure_cpu_ms(partial(settle_night, folder, url), servers)
    with EmbeddedValkey(folder / "data/valkey") as valkey:
        settings = {"CAMERA": CAMERA_NAME, "RESULTS_URL": url, "REDIS_URL": valkey.url, "DATA": folder / "data"}
        settings |= {"RAWS": folder / BUCKET, "PUBLISH_RUBINTV": folder / "rubintv", "LOG_LEVEL": "ERROR"}
        environment = os.environ | {f"RAPID_{name}": str(value) for name, value in settings.items()}
        for role in ROLES:
            before_ms = read_cpu_ms(servers)
            with start_role(role, environment) as (process, client):
                costs[f"{role}: start [core-s]"] = read_cpu_ms([process, *servers]) - before_ms
                for name, path in pages.items() if role == "display" else ():
                    get = partial(lambda path: client.get(path).raise_for_status(), path)
                    costs[f"page: {name} [core-s]"] = measure_cpu_ms(get, [process, *servers])

        run = partial(subprocess.run, [*RAPID, "status"], env=environment, stdout=subprocess.DEVNULL, check=True)
        costs["rapid status [core-s]"] = measure_cpu_ms(run, servers)
    return {name: cost_ms / 1000 for name, cost_ms in costs.items()}
