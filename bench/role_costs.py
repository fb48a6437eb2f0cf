"""Measure the CPU time of roles, pages and commands, with that of the servers. Other work matters little. Linux only."""

import contextlib
import resource
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator

import httpx
import psutil

from rapid.job_queue.valkey import free_port

RAPID = (sys.executable, "-m", "rapid")


def read_cpu_ms(processes: list[psutil.Process]) -> float:
    """Return the CPU time of our ended children, and of some running processes with their children."""
    ended = resource.getrusage(resource.RUSAGE_CHILDREN)
    total_s = ended.ru_utime + ended.ru_stime
    for process in (member for parent in processes for member in (parent, *parent.children())):
        with contextlib.suppress(OSError, psutil.NoSuchProcess):
            used = process.cpu_times()
            # clock_getcpuclockid(3), which counts nanoseconds instead of ticks
            total_s += time.clock_gettime(~process.pid << 3 | 2) + used.children_user + used.children_system
    return 1000 * total_s


def measure_cpu_ms(action: Callable[[], object], processes: list[psutil.Process]) -> float:
    """Return the CPU time of an action."""
    before = read_cpu_ms(processes)
    own_s = time.process_time()
    action()
    own_ms = 1000 * (time.process_time() - own_s)
    return own_ms + read_cpu_ms(processes) - before


@contextlib.contextmanager
def start_role(role: str, environment: dict[str, str]) -> Iterator[tuple[psutil.Process, httpx.Client]]:
    """Start a role, and wait until it is ready."""
    port = str(free_port())
    environment = environment | {"RAPID_PORT": port, "RAPID_METRICS_PORT": port, "RAPID_METRICS_HOST": "127.0.0.1"}
    process = psutil.Popen([*RAPID, role], env=environment, stdout=subprocess.DEVNULL)
    try:
        with httpx.Client(base_url=f"http://127.0.0.1:{port}", trust_env=False, timeout=300) as client:
            while process.poll() is None:
                with contextlib.suppress(httpx.TransportError):
                    if client.get("/readyz").is_success:
                        break
                threading.Event().wait(0.2)
            yield process, client
    finally:
        process.terminate()
        process.wait(120)
