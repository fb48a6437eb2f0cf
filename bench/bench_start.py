"""Measure how soon a starting head enqueues the newest exposure, with a night or a season of raws on disk.

    python bench/bench_start.py                    # 100,000 and 1,000,000 names, a folder an exposure
    python bench/bench_start.py --flat --names 100000

Every exposure has one real raw, and hard links to it stand for its other detectors. For each number of files it prints
the time until the head is the leader and until the newest exposure is enqueued, the CPU time used by then, the median and
maximum delay of five raws that arrive during the scan, the number of times it became the leader, and its memory.
"""

import argparse
import json
import os
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path
from typing import NamedTuple

import psutil

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from rapid.definitions.camera.store import load_camera
from rapid.job_queue.valkey import EmbeddedValkey
from tests.support.raws import make_raw, raw_name

N_DETECTORS = 189
N_NEW_RAWS = 5
TIMEOUT_S = 300.0


def write_exposure(folder: Path, seq_num: int, n_names: int) -> None:
    """Write one raw of an exposure, and links in place of the others."""
    folder.mkdir(parents=True, exist_ok=True)
    first = folder / raw_name(seq_num)
    hidden = folder / f".{first.name}"
    hidden.write_bytes(make_raw(seq_num, n_segments=16, width=4))
    hidden.rename(first)
    names = [
        detector.name
        for detector in load_camera("LSSTCam").detectors
        if detector.purpose.value == "SCIENCE" and detector.name != "R22_S11"
    ]
    for name in names[: n_names - 1]:
        os.link(first, folder / raw_name(seq_num, name))


class HeadLogReader:
    """Reads a head's log as it is written, and records when each exposure was enqueued."""

    def __init__(self, process: subprocess.Popen[bytes]) -> None:
        self.leader_times_s: list[float] = []
        self.enqueue_times_s: dict[int, float] = {}
        self._changed = threading.Condition()
        threading.Thread(target=self._read, args=(process.stderr,), daemon=True).start()

    def _read(self, lines) -> None:
        for line in lines:
            if not line.startswith(b"{"):
                continue
            entry = json.loads(line)
            with self._changed:
                if entry.get("event") == "head leads":
                    self.leader_times_s.append(time.monotonic())
                elif entry.get("event") == "exposure posted" and entry["n_queued"]:
                    self.enqueue_times_s.setdefault(entry["exposure_id"] % 100_000, time.monotonic())
                self._changed.notify_all()

    def wait_for(self, seq_num: int) -> float:
        """Return the monotonic time at which an exposure was enqueued. Exit if it gets no job in time."""
        with self._changed:
            if not self._changed.wait_for(lambda: seq_num in self.enqueue_times_s, TIMEOUT_S):
                sys.exit(f"The head has enqueued no job for exposure {seq_num} within {TIMEOUT_S:.0f} s.")
        return self.enqueue_times_s[seq_num]


class HeadStart(NamedTuple):
    """The costs of a head's start, and the row to print."""

    cpu_s: float
    memory_mb: float
    row: str


def measure(folder: Path, n_files: int, *, is_flat: bool) -> HeadStart:
    """Start a head on a folder with this number of files."""
    n_exposures = max(1, n_files // N_DETECTORS)
    raws = folder / "raws"

    def find_folder(seq_num: int) -> Path:
        return raws if is_flat else raws / "20261120" / f"MC_O_20261120_{seq_num:06d}"

    for seq_num in range(1, n_exposures + 1):
        write_exposure(find_folder(seq_num), seq_num, N_DETECTORS)
    with EmbeddedValkey(folder / "valkey") as valkey:
        settings = {
            "CAMERA": "LSSTCam",
            "RAWS": raws,
            "DATA": folder / "data",
            "REDIS_URL": valkey.url,
            "LOG_FORMAT": "json",
        }
        begin_s = time.monotonic()
        head = subprocess.Popen(
            [sys.executable, "-m", "rapid", "head"],
            env=os.environ | {f"RAPID_{name}": str(value) for name, value in settings.items()},
            stderr=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
        )
        log = HeadLogReader(head)
        try:
            until_newest_enqueued_s = log.wait_for(n_exposures) - begin_s
            cpu_times = psutil.Process(head.pid).cpu_times()
            new_raw_delays_s = []
            for seq_num in range(n_exposures + 1, n_exposures + 1 + N_NEW_RAWS):
                write_exposure(find_folder(seq_num), seq_num, 1)
                arrival_s = time.monotonic()
                new_raw_delays_s.append(log.wait_for(seq_num) - arrival_s)
            memory_mb = psutil.Process(head.pid).memory_info().rss / 1e6
        finally:
            head.terminate()
            head.wait(60)
    until_leader_s = log.leader_times_s[0] - begin_s if log.leader_times_s else float("inf")
    return HeadStart(
        cpu_times.user + cpu_times.system,
        memory_mb,
        f"{n_exposures * N_DETECTORS:9d} {'flat' if is_flat else 'by exposure':>12s} {until_leader_s:8.1f} {until_newest_enqueued_s:10.1f} "
        f"{cpu_times.user + cpu_times.system:7.1f} "
        f"{statistics.median(new_raw_delays_s):8.2f} {max(new_raw_delays_s):8.2f} {len(log.leader_times_s):6d} {memory_mb:7.0f}",
    )


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--names", type=int, nargs="+", default=[100_000, 1_000_000])
    parser.add_argument("--flat", action="store_true", help="all raws in one folder")
    arguments = parser.parse_args()
    print("    names       folders  leads_s  posted_s   cpu_s  fresh_s  worst_s  leads      MB")
    for n_names in arguments.names:
        with tempfile.TemporaryDirectory() as folder:
            print(measure(Path(folder), n_names, is_flat=arguments.flat).row, flush=True)


if __name__ == "__main__":
    main()
