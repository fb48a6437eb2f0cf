"""Measure how many raws per second are ingested into a Butler repository, and how soon they are announced.

The ingest role takes raws in batches as they arrive. The peer calls ``insertDimensionData`` and ``ingest`` for one file at
a time. Both read the same files, into separate repositories, one after the other.

Run: python bench/bench_ingest.py [N_DETECTORS] [N_EXPOSURES] [N_PEER]
"""

import asyncio
import json
import statistics
import sys
import tempfile
import time
from contextlib import closing
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1]))

from rapid.definitions.camera.store import load_camera
from rapid.ingest import store
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.valkey import EmbeddedValkey
from rapid.outside.arrival.decide import SettleTimes
from rapid.outside.arrival.directory import DirectorySource
from rapid.outside.arrival.inspect_raw import inspect_raw
from rapid.rubin.butler import records
from rapid.rubin.butler.repository import RepositorySettings, day_span, exposure_span, open_repository
from rapid.rubin.butler.uris import to_butler
from rapid.rubin.ingest.butler_writer import ButlerWriter
from rapid.rubin.ingest.role import IngestBatchSettings, Ingester
from tests.support.raws import make_raw, raw_name

CAMERA = load_camera("LSSTCam")
RUN = "LSSTCam/raw/all"
TIMEOUT_S = 600.0


def write_raws(folder: Path, seq_num: int, names: list[str]) -> dict[int, float]:
    """Write an exposure's raws; return when each was complete, by detector [s, monotonic]."""
    done = {}
    for name in names:
        path = folder / raw_name(seq_num, name)
        temporary = path.with_name(f".{path.name}")
        temporary.write_bytes(make_raw(seq_num, *name.split("_")))
        temporary.rename(path)
        done[CAMERA.by_name[name].id] = time.monotonic()
    return done


async def ingest_by_role(root: Path, names: list[str], n_exposures: int, url: str) -> dict[str, float]:
    raws = root / "raws"
    raws.mkdir()
    settings = RepositorySettings(str(root / "role"))
    async with AsyncJobQueue(url, "LSSTCam") as job_queue:
        await job_queue.load_lua_functions()
        source = DirectorySource(raws, camera=CAMERA, settle_times=SettleTimes(0.1, 0.3, 1.0))
        writer = ButlerWriter(CAMERA, lambda: open_repository(settings, CAMERA), run=RUN)
        ingester = Ingester(
            "bench", CAMERA, job_queue, writer, repository="bench", sources=(source,), batching=IngestBatchSettings()
        )
        stop = asyncio.Event()
        running = asyncio.create_task(ingester.run(stop))
        await ingester.ready.wait()
        latencies: list[float] = []
        begin = time.monotonic()
        for seq_num in range(1, n_exposures + 1):
            last_message_id = await job_queue.execute(store.last_ingested_id)
            writing = asyncio.create_task(asyncio.to_thread(write_raws, raws, seq_num, names))
            announced_at: dict[int, float] = {}
            while len(announced_at) < len(names) and time.monotonic() < begin + TIMEOUT_S:
                messages = await job_queue.execute(store.follow_ingested, last_message_id, timeout_s=5.0)
                now = time.monotonic()
                for _, message in messages:
                    announced_at |= {detector: now for detector in message.detectors if detector not in announced_at}
                last_message_id = messages[-1][0] if messages else last_message_id
            written_at = await writing
            if announced_at.keys() != written_at.keys():
                sys.exit(f"The rate means little, because {len(announced_at)} of {len(names)} raws were announced.")
            latencies += [announced_at[detector] - written_at[detector] for detector in written_at]
        elapsed_s = time.monotonic() - begin
        stop.set()
        await running
    n = len(names) * n_exposures
    return {
        "raws": n,
        "raws_per_s": round(n / elapsed_s, 1),
        "latency_median_s": round(statistics.median(latencies), 3),
        "latency_p99_s": round(sorted(latencies)[int(0.99 * len(latencies))], 3),
    }


def ingest_one_at_a_time(root: Path, names: list[str], n_peer: int) -> dict[str, float]:
    from lsst.daf.butler import DatasetRef, FileDataset

    repository = open_repository(RepositorySettings(str(root / "peer")), CAMERA)
    butler, registry = repository.butler, repository.butler.registry
    dataset_type = repository.dataset_type("raw", ("instrument", "exposure", "detector"), "RapidRaw")
    repository.register_run(RUN)
    times = []
    for name in names[:n_peer]:
        path = root / "raws" / raw_name(1, name)
        begin = time.monotonic()
        info = inspect_raw(str(path), CAMERA)[0].info
        rows = {
            "physical_filter": records.filter_record(info),
            "day_obs": records.day_record(info) | {"timespan": day_span(info.day_obs)},
            "group": records.group_record(info),
            "exposure": records.exposure_record(info) | {"timespan": exposure_span(info)},
        }
        for element, row in rows.items():
            registry.insertDimensionData(element, row, skip_existing=True)
        data_id = registry.expandDataId(instrument="LSSTCam", exposure=info.exposure_id, detector=info.detector)
        butler.ingest(
            FileDataset(path=to_butler(str(path)), refs=[DatasetRef(dataset_type, data_id, run=RUN)]), transfer="direct"
        )
        times.append(time.monotonic() - begin)
    repository.close()
    return {
        "raws": len(times),
        "raws_per_s": round(len(times) / sum(times), 1),
        "each_median_s": round(statistics.median(times), 4),
        "exposure_of_189_s": round(189 * statistics.median(times), 1),
    }


def require_raws(folder: Path, n_raws: int) -> None:
    """Exit unless a repository has this number of raws."""
    with closing(open_repository(RepositorySettings(str(folder)), CAMERA)) as repository:
        n_found = len(repository.butler.query_datasets("raw", RUN, limit=None, explain=False))
    if n_found != n_raws:
        sys.exit(f"The rate means little, because the {folder.name}'s repository has {n_found} of {n_raws} raws.")


def main() -> None:
    n_detectors, n_exposures, n_peer = (int(text) for text in [*sys.argv[1:], *("189", "3", "60")[len(sys.argv) - 1 :]])
    names = [detector.name for detector in CAMERA.detectors if detector.purpose.value == "SCIENCE"][:n_detectors]
    with tempfile.TemporaryDirectory(prefix="rapid-bench-ingest-") as folder:
        root = Path(folder)
        with EmbeddedValkey(root / "valkey") as valkey:
            role = asyncio.run(ingest_by_role(root, names, n_exposures, valkey.url))
        peer = ingest_one_at_a_time(root, names, n_peer)
        require_raws(root / "role", len(names) * n_exposures)
        require_raws(root / "peer", len(names[:n_peer]))
    ratio = round(role["raws_per_s"] / peer["raws_per_s"], 1)
    print(json.dumps({"role": role, "library_one_at_a_time": peer, "throughput_ratio": ratio}, indent=2))


if __name__ == "__main__":
    main()
